/* SPDX-License-Identifier: Apache-2.0 */
/*
 * certificates.c - the kubelet API's certificate and trusted clients: read at the start, and again when the files have
 * changed. kubeadm and cert-manager replace them while the agent runs, mostly by a rename, one file after the other.
 *
 * A worker checks the files when a connection arrives, when a client is authenticated, and every minute. An unusable
 * file is reported once for each change, and the previous one stays in use.
 */
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/str.h"
#include "base/subject.h"
#include "base/transient.h"
#include "daemon_private.h"
#include "io/store.h"
#include "k8s/identity_file.h"
#include "pki/k3s.h"
#include "pki/rotation.h"

static const char mod[] = "agent";

enum { FIRST_CHECK_MS = 5000, CHECK_MS = 60000, CLOCK_OFF_S = 30 };

static int read_authorities(const char *path, char **ret, struct err *err)
{
    AUTO(buf_done) struct buf pem = BUF_INIT(LIMIT_CERTIFICATE_BYTES);

    if (file_read(AT_FDCWD, path, &pem, err) < 0)
        return err_wrap(err, "authentication.x509.clientCAFile");
    if (certificate_check_authorities(buf_str(&pem), err) < 0)
        return err_wrap(err, "authentication.x509.clientCAFile: %s", path);
    *ret = buf_take(&pem);
    return 0;
}

static int load_self_signed(struct daemon *d, struct certificate *ret, struct err *err)
{
    AUTO(free) char *dir = config_cert_dir(d->config);

    return certificate_self_signed(dir, d->machine.facts.name, (const char *const *)d->machine.facts.ips,
                                   k8s_client_wall_ns(d->cluster.client) / NS_PER_S, ret, err);
}

int daemon_read_certificates(struct daemon *d, struct err *err)
{
    const struct config *c = d->config;
    struct daemon_certificates *t = &d->cluster.certificates;

    if (!c->enable_server)
        return 0;
    if (!str_empty(c->client_ca_file)) {
        t->client_ca_stamp = file_stamp(c->client_ca_file);
        if (read_authorities(c->client_ca_file, &t->client_ca, err) < 0)
            return err->code;
    }
    if (str_empty(c->tls_cert_file)) {
        if (load_self_signed(d, &t->certificate, err) < 0)
            return err->code;
        return 0;
    }
    t->cert_stamp = file_stamp(c->tls_cert_file);
    t->key_stamp = file_stamp(c->tls_private_key_file);
    return certificate_load(c->tls_cert_file, c->tls_private_key_file, &t->certificate, err);
}

/* Returns whether the file has changed since the last call. */
static bool refresh_file_stamp(const char *path, struct file_stamp *stamp)
{
    struct file_stamp now = str_empty(path) ? *stamp : file_stamp(path);
    bool differs = !file_stamp_eq(&now, stamp);

    *stamp = now;
    return differs;
}

/* After a transient error, *stamp is reset, so that the next check reads the file again. */
static void report_change(const char *what, const char *path, struct file_stamp *stamp, int r, const struct err *err)
{
    if (errno_is_transient(r))
        *stamp = (struct file_stamp){ 0 };
    if (r < 0)
        log_warn(mod, "cannot reload a changed file; the previous one stays in use", "what=%s error=" LOG_Q, what,
                 LOG_QUOTE(err->msg));
    else
        log_info(mod, "reloaded a changed file", "what=%s path=" LOG_Q, what, LOG_QUOTE(path));
}

struct file_check {
    struct daemon *daemon; /* The worker uses only its configuration and the node's name. */
    struct file_stamp client_ca_stamp, cert_stamp, key_stamp;
    bool checks_files, checks_self_signed, is_first_self_signed;
    char **ips;
    int64_t now_s;

    bool has_new_ca, has_new_certificate;
    char *client_ca;
    struct certificate certificate;
    int ca_result, certificate_result;
    struct err ca_err, certificate_err;
};

static void file_check_done(struct file_check *f)
{
    certificate_done(&f->certificate);
    free(f->client_ca);
    strv_free(f->ips);
}
DEFINE_CLEANUP_DONE(struct file_check, file_check_done)

static int run_file_check(void *request, struct err *err)
{
    struct file_check *f = request;
    const struct config *c = f->daemon->config;

    (void)err;
    f->has_new_ca = refresh_file_stamp(c->client_ca_file, &f->client_ca_stamp);
    if (f->has_new_ca)
        f->ca_result = read_authorities(c->client_ca_file, &f->client_ca, &f->ca_err);
    if (f->checks_self_signed) {
        AUTO(free) char *dir = config_cert_dir(c);

        f->certificate_result = certificate_self_signed(dir, f->daemon->machine.facts.name, (const char *const *)f->ips,
                                                        f->now_s, &f->certificate, &f->certificate_err);
    }
    if (!f->checks_files)
        return 0;
    f->has_new_certificate = refresh_file_stamp(c->tls_cert_file, &f->cert_stamp);
    f->has_new_certificate |= refresh_file_stamp(c->tls_private_key_file, &f->key_stamp);
    if (f->has_new_certificate)
        f->certificate_result =
            certificate_load(c->tls_cert_file, c->tls_private_key_file, &f->certificate, &f->certificate_err);
    return 0;
}

/* The self-signed certificate is renewed before it expires, and if the clock was wrong when it was created. */
static void use_self_signed(struct daemon *d, struct file_check *f)
{
    struct daemon_certificates *t = &d->cluster.certificates;
    AUTO(free) char *dir = config_cert_dir(d->config);
    int r = f->certificate_result;

    if (r == 0 && str_eq(f->certificate.cert, t->certificate.cert))
        return;
    /* While the disk is full, each check creates another pair. */
    if (r == CERTIFICATE_NOT_STORED && !f->is_first_self_signed)
        return;
    if (r >= 0)
        r = server_set_certificate(d->server.kubelet_api, f->certificate.cert, f->certificate.key, &f->certificate_err);
    if (r < 0) {
        log_warn(mod, "the serving certificate cannot be renewed", "error=" LOG_Q, LOG_QUOTE(f->certificate_err.msg));
        return;
    }
    log_info(mod, "the serving certificate was renewed", "path=" LOG_Q, LOG_QUOTE(dir));
    f->certificate = TAKE(t->certificate, f->certificate);
}

static void apply_file_check(struct daemon *d, struct file_check *f)
{
    struct daemon_certificates *t = &d->cluster.certificates;

    t->client_ca_stamp = f->client_ca_stamp;
    t->cert_stamp = f->cert_stamp;
    t->key_stamp = f->key_stamp;
    if (f->has_new_ca) {
        if (f->ca_result == 0)
            f->ca_result = server_set_client_ca(d->server.kubelet_api, f->client_ca, &f->ca_err);
        report_change("clientCAFile", d->config->client_ca_file, &t->client_ca_stamp, f->ca_result, &f->ca_err);
    }
    if (f->checks_self_signed && !t->issued)
        use_self_signed(d, f);
    if (f->has_new_certificate && !t->issued) {
        if (f->certificate_result == 0)
            f->certificate_result = server_set_certificate(d->server.kubelet_api, f->certificate.cert,
                                                           f->certificate.key, &f->certificate_err);
        report_change("tlsCertFile", d->config->tls_cert_file, &t->cert_stamp, f->certificate_result,
                      &f->certificate_err);
    }
}

static void check_certificate_files(void *user)
{
    struct daemon *d = user;
    struct daemon_certificates *t = &d->cluster.certificates;
    const int64_t now_ms = clock_boot_ms();
    const bool is_self_signed = !t->issued && str_empty(d->config->tls_cert_file);
    AUTO(file_check_done)
    struct file_check f = { .daemon = d,
                            .client_ca_stamp = t->client_ca_stamp,
                            .cert_stamp = t->cert_stamp,
                            .key_stamp = t->key_stamp,
                            .checks_files = !t->issued && !is_self_signed,
                            .is_first_self_signed = t->self_signed_checked_ms == 0 };

    f.checks_self_signed = is_self_signed && (f.is_first_self_signed || now_ms - t->self_signed_checked_ms >= CHECK_MS);
    if (f.checks_self_signed) {
        t->self_signed_checked_ms = now_ms;
        f.ips = strv_copy((const char *const *)d->machine.facts.ips);
        f.now_s = k8s_client_wall_ns(d->cluster.client) / NS_PER_S;
    }

    (void)fiber_run_on_worker(WORKER_READ, run_file_check, &f, NULL);
    apply_file_check(d, &f);
}

void daemon_check_certificates(void *user)
{
    struct daemon *d = user;
    struct daemon_certificates *t = &d->cluster.certificates;
    SUBJECT_SCOPE(0);

    if (d->server.kubelet_api && fiber_group_is_empty(&t->file_check))
        fiber_spawn(&t->file_check, d->loop, "certificate files", check_certificate_files, d);
}

/* ---- certificates that the cluster signs ----
 *
 * The file names are the kubelet's, so that each program can take over from the other. */

/* An expired identity that cannot be replaced must not keep pods from running: the agent starts, and uses a new one as
 * soon as there is one. Without any identity the start fails. */
static int handle_unusable_bootstrap_kubeconfig(const struct config *c, struct err *err)
{
    AUTO(k8s_access_free) struct k8s_access *access = NULL;

    (void)err_wrap(err, "--bootstrap-kubeconfig");
    if (k8s_kubeconfig_load(c->kubeconfig, NULL, &access, NULL) < 0)
        return err->code;
    AUTO(free) char *expired = k8s_access_expired(access, clock_wall_ns() / NS_PER_S);
    if (!expired)
        return err->code;
    log_error(mod, "the client certificate has expired and cannot be renewed: run oarsman join again",
              "identity=" LOG_Q " error=" LOG_Q, LOG_QUOTE(expired), LOG_QUOTE(err->msg));
    err_clear(err);
    return 0;
}

static char *client_certificate_path(const struct config *c)
{
    AUTO(free) char *dir = config_cert_dir(c);

    return pki_store_path(dir, PKI_CLIENT);
}

/* Returns 1, 0 or an error. An embedded certificate that has expired is no identity, unless rotation has stored a
 * successor at path. */
static int daemon_has_identity(const struct daemon *d, const char *path, struct err *err)
{
    const int64_t now_s = clock_wall_ns() / NS_PER_S;
    AUTO(k8s_access_free) struct k8s_access *access = NULL;
    int r = pki_is_bootstrapped(d->config->kubeconfig, d->machine.facts.name, err);

    if (r <= 0)
        return r;
    if (k8s_kubeconfig_load(d->config->kubeconfig, NULL, &access, err) < 0)
        return err->code;
    AUTO(free) char *expired = k8s_access_expired(access, now_s);
    if (!expired || !d->config->rotate_certificates)
        return !expired;
    r = pki_check_stored_identity(NULL, path, d->machine.facts.name, now_s, err);
    if (r < 0)
        return r;
    return r == PKI_STORED_ISSUED;
}

static void daemon_rotate_identity(struct daemon *d);

static void on_bootstrapped(void *user, const struct err *failure)
{
    struct daemon *d = user;
    struct k8s_access *access = NULL;
    struct err err = ERR_INIT;

    if (!failure) {
        if (k8s_kubeconfig_load(d->config->kubeconfig, NULL, &access, &err) < 0)
            failure = &err;
    }
    if (failure) {
        log_error(mod, "cannot create the kubeconfig: the agent exits, and retries at its next start", "error=" LOG_Q,
                  LOG_QUOTE(failure->msg));
        loop_stop(d->loop);
        return;
    }
    d->cluster.certificates.bootstrap = pki_bootstrapper_free(d->cluster.certificates.bootstrap);
    k8s_client_resume(d->cluster.client, access);
    daemon_rotate_identity(d);
}

/* The start does not wait for the certificate, because the API server may be one of this node's static pods. That is
 * the case in "kubeadm join --control-plane". */
static int daemon_bootstrap(struct daemon *d, struct err *err)
{
    const struct config *c = d->config;
    AUTO(free) char *path = client_certificate_path(c), *records = instance_records_dir(c);
    AUTO(free) char *pod_cidrs = daemon_pod_cidrs_path(d);
    AUTO(k8s_access_free) struct k8s_access *access = NULL;

    pki_store_mend(path);
    if (pki_store_check(path, err) < 0)
        return err->code;
    if (str_empty(c->bootstrap_kubeconfig) || str_empty(c->kubeconfig))
        return 0;
    const int has_identity = daemon_has_identity(d, path, err);
    if (has_identity < 0)
        return has_identity;
    if (has_identity)
        return 0;
    if (k8s_kubeconfig_load(c->bootstrap_kubeconfig, NULL, &access, err) < 0)
        return handle_unusable_bootstrap_kubeconfig(c, err);
    if (pod_store_forget_objects(records, err) < 0) /* the pods that are known may be another cluster's */
        return err->code;
    (void)unlink(pod_cidrs);
    const struct pki_bootstrap_opts opts = { .credentials = TAKE_PTR(access),
                                             .kubeconfig = c->kubeconfig,
                                             .pem_path = path,
                                             .node_name = d->machine.facts.name,
                                             .done = on_bootstrapped,
                                             .user = d };
    return pki_bootstrapper_new(d->loop, &opts, &d->cluster.certificates.bootstrap, err);
}

/* Sets identity_path. With rotateCertificates, a certificate issued earlier replaces that of access. */
static int daemon_choose_identity(struct daemon *d, struct k8s_access *access, struct err *ret_err)
{
    struct daemon_certificates *t = &d->cluster.certificates;
    struct err err = ERR_INIT;

    t->identity_path = xstrdup(k8s_access_identity_file(access));
    if (t->identity_path || !d->config->rotate_certificates)
        return 0;
    if (k8s_access_has_plugin(access)) {
        log_warn(mod, "rotateCertificates has no effect, because an exec plugin supplies the credentials",
                 "kubeconfig=" LOG_Q, LOG_QUOTE(d->config->kubeconfig));
        return 0;
    }
    t->identity_path = client_certificate_path(d->config);
    AUTO(certificate_done) struct certificate configured = { 0 };
    const bool has_certificate = k8s_access_get_certificate(access, &configured, &err) == 0;
    if (err_if_transient(ret_err, &err) < 0)
        return err.code;
    const int stored = pki_check_stored_identity(has_certificate ? &configured : NULL, t->identity_path,
                                                 d->machine.facts.name, clock_wall_ns() / NS_PER_S, ret_err);

    if (stored < 0)
        return stored;
    if (stored == PKI_STORED_ISSUED) {
        if (k8s_access_use_identity_file(access, t->identity_path, &err) < 0)
            log_warn(mod, "the rotated client certificate cannot be used", "error=" LOG_Q, LOG_QUOTE(err.msg));
        return 0;
    }
    t->renew_identity_at_once = k8s_access_embeds_certificate(access);
    t->identity_is_copy = stored != PKI_STORED_NONE;
    if (stored != PKI_STORED_STALE)
        return 0;
    if (pki_copy_identity(&configured, t->identity_path, &err) < 0)
        log_warn(mod, "the kubeconfig's client certificate cannot be stored", "error=" LOG_Q, LOG_QUOTE(err.msg));
    return 0;
}

int daemon_open_client(struct daemon *d, const struct k8s_client_opts *opts, struct err *err)
{
    const struct config *c = d->config;
    struct daemon_certificates *t = &d->cluster.certificates;
    AUTO(k8s_access_free) struct k8s_access *access = NULL;

    if (daemon_bootstrap(d, err) < 0)
        return err->code;
    if (k8s_kubeconfig_load(t->bootstrap ? c->bootstrap_kubeconfig : c->kubeconfig, NULL, &access, err) < 0)
        return err->code;
    if (t->bootstrap)
        t->identity_path = client_certificate_path(c);
    else if (daemon_choose_identity(d, access, err) < 0)
        return err->code;
    struct k8s_client_opts client_opts = *opts;
    client_opts.checks_files_in_background = true;
    d->cluster.client = k8s_client_new(d->loop, TAKE_PTR(access), &client_opts);
    if (t->bootstrap)
        k8s_client_suspend(d->cluster.client, "the cluster has not issued this node's client certificate yet");
    return 0;
}

static void use_issued_identity(struct daemon *d)
{
    struct err err = ERR_INIT;

    if (k8s_client_use_identity_file(d->cluster.client, d->cluster.certificates.identity_path, &err) < 0)
        log_warn(mod, "the rotated client certificate cannot be used", "error=" LOG_Q, LOG_QUOTE(err.msg));
    d->cluster.certificates.identity_needs_retry = errno_is_transient(err.code);
}

/* The kubeconfig's credentials stay in use until the cluster has issued a certificate. From then on the client checks
 * the file before each request. */
static void on_client_certificate(void *user, const struct certificate *c)
{
    struct daemon *d = user;

    (void)c;
    if (!d->cluster.certificates.identity_is_copy || pki_has_renewed(d->cluster.certificates.client))
        use_issued_identity(d);
}

static void on_serving_certificate(void *user, const struct certificate *c)
{
    struct daemon *d = user;
    struct err err = ERR_INIT;
    int64_t from_s;

    if (!certificate_life(c->cert, &from_s, &d->cluster.certificates.issued_until_s))
        d->cluster.certificates.issued_until_s = 0;
    d->cluster.certificates.issued = server_set_certificate(d->server.kubelet_api, c->cert, c->key, &err) == 0;
    if (!d->cluster.certificates.issued)
        log_warn(mod, "the serving certificate from the cluster cannot be used", "error=" LOG_Q, LOG_QUOTE(err.msg));
}

static struct pki *renew(struct daemon *d, enum pki_use use, const char *path,
                         void (*usable)(void *user, const struct certificate *c))
{
    char **addresses = d->node.cloud_names ? d->node.cloud_names : d->machine.facts.ips;

    return pki_new(
        &(struct pki_opts){ .client = d->cluster.client,
                            .subject = { .use = use,
                                         .node_name = d->machine.facts.name,
                                         .addresses = (const char *const *)addresses,
                                         .k3s_program = k3s_program(d->config->k3s_url) },
                            .path = path,
                            .renew_at_once = use == PKI_CLIENT && d->cluster.certificates.renew_identity_at_once,
                            .sends_no_request = use == PKI_SERVING && d->node.awaits_cloud_addresses,
                            .tries_approval = use == PKI_SERVING && d->config->virtual_node,
                            .send_to_k3s = daemon_send_to_k3s,
                            .usable = usable,
                            .user = d });
}

static void daemon_rotate_identity(struct daemon *d)
{
    struct daemon_certificates *t = &d->cluster.certificates;

    if (d->config->rotate_certificates && t->identity_path && !t->bootstrap)
        t->client = renew(d, PKI_CLIENT, t->identity_path, on_client_certificate);
}

/* Reports each problem once. */
static void check_node_identity(struct loop_timer *timer)
{
    struct daemon *d = container_of(timer, struct daemon, cluster.certificates.check);
    struct daemon_certificates *t = &d->cluster.certificates;
    int64_t ahead_s = (clock_wall_ns() - k8s_client_wall_ns(d->cluster.client)) / NS_PER_S;

    if (t->identity_needs_retry)
        use_issued_identity(d);
    char *expired = k8s_client_expired(d->cluster.client);
    if (expired && !str_empty(d->config->bootstrap_kubeconfig) &&
        path_presence(d->config->bootstrap_kubeconfig, NULL) == PATH_PRESENT) {
        log_error(mod, "the client certificate has expired: the agent exits, and its next start requests another",
                  "identity=" LOG_Q " with=" LOG_Q, LOG_QUOTE(expired), LOG_QUOTE(d->config->bootstrap_kubeconfig));
        free(expired);
        loop_stop(d->loop); /* The pods keep running. */
        return;
    }
    if (expired && !str_eq(expired, t->expired))
        log_error(mod, "the client certificate has expired: run oarsman join again", "error=" LOG_Q,
                  LOG_QUOTE(expired));
    free(t->expired);
    t->expired = expired;
    if (llabs(ahead_s) <= CLOCK_OFF_S)
        ahead_s = 0;
    if (ahead_s && llabs(ahead_s - t->ahead_s) > CLOCK_OFF_S)
        log_warn(mod, "this machine's clock differs from the API server's", "ahead_s=%lld", (long long)ahead_s);
    else if (!ahead_s && t->ahead_s)
        log_info(mod, "this machine's clock is in sync again", "ahead_s=0");
    t->ahead_s = ahead_s;
    daemon_check_certificates(d);
    loop_timer_start(timer, CHECK_MS);
}

static void renew_serving(struct daemon *d)
{
    if (!d->config->server_tls_bootstrap || !d->config->enable_server)
        return;
    AUTO(free) char *dir = config_cert_dir(d->config);
    AUTO(free) char *path = pki_store_path(dir, PKI_SERVING);

    (void)pki_store_check(path, NULL); /* Without the file, another certificate is requested. */
    pki_free(d->cluster.certificates.serving);
    d->cluster.certificates.serving = renew(d, PKI_SERVING, path, on_serving_certificate);
}

/* The old certificate stays in use until the cluster has signed the new one. */
void daemon_renew_addresses(struct daemon *d)
{
    d->cluster.certificates.self_signed_checked_ms = 0;
    daemon_check_certificates(d);
    renew_serving(d);
}

void daemon_renew_certificates(struct daemon *d)
{
    struct daemon_certificates *t = &d->cluster.certificates;

    loop_timer_init(&t->check, d->loop, "identity", check_node_identity);
    loop_timer_start(&t->check, FIRST_CHECK_MS);
    daemon_rotate_identity(d);
    renew_serving(d);
}
