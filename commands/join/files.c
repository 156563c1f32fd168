/* SPDX-License-Identifier: Apache-2.0 */
#include "join/files.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent_service.h"
#include "base/buf.h"
#include "base/certificate.h"
#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/str.h"
#include "base/transient.h"
#include "k8s/rest.h"
#include "pki/k3s.h"
#include "service_flags.h"

#define MARK      "# Written by \"oarsman join\" for node "
#define KEYS_MARK "# Certificate directory: " /* This line follows MARK, except in files of 0.1.0. */

char *join_config_header(const char *node, const char *kubeconfig, const char *cert_dir)
{
    return xasprintf(MARK "%s and %s\n" KEYS_MARK "%s\n", node, kubeconfig, cert_dir);
}

const char *join_config_body(const char *text)
{
    while (str_has_prefix(text, MARK) || str_has_prefix(text, KEYS_MARK)) {
        text += strcspn(text, "\n");
        text += strspn(text, "\n");
    }
    return text;
}

char *join_authority_path(const char *kubeconfig)
{
    AUTO(free) char *copy = xstrdup(kubeconfig);

    return xasprintf("%s/pki/ca.crt", dirname(copy));
}

char *join_client_authority_path(const char *cert_dir)
{
    return xasprintf("%s/" K3S_CLIENT_CA_FILE, cert_dir);
}

char *join_registries_dir(const char *config)
{
    AUTO(free) char *absolute = path_absolute(config);

    return xasprintf("%s/converted-registries", dirname(absolute));
}

int join_remove_foreign_serving_certificate(const char *cert_dir, const char *authority_path, const char *node,
                                            int64_t now_s, struct err *err)
{
    AUTO(free) char *path = pki_store_path(cert_dir, PKI_SERVING);
    AUTO(certificate_done) struct certificate c = { 0 };
    struct err cause = ERR_INIT;

    if (certificate_load(path, path, &c, &cause) == 0 &&
        certificate_verify((const char *const *)&c.cert, 1, authority_path, node, now_s, &cause) == 0)
        return 0;
    return pki_store_forget(path, err);
}

int join_write_file(const char *path, const char *text, struct err *err)
{
    AUTO(free) char *copy = xstrdup(path);

    if (path_mkdirs(dirname(copy), 0755, err) < 0)
        return err->code;
    return file_write_atomic(AT_FDCWD, path, text, strlen(text), 0600, FILE_SYNC, err);
}

/* The file may be the administrator's, so it keeps its mode and its owner. */
static int write_flags_file(const char *text, struct err *err)
{
    struct stat st;

    if (stat(JOIN_FLAGS_FILE, &st) < 0) {
        if (errno != ENOENT)
            return err_errno(err, errno, "stat %s", JOIN_FLAGS_FILE);
        return join_write_file(JOIN_FLAGS_FILE, text, err);
    }
    if (file_write_atomic(AT_FDCWD, JOIN_FLAGS_FILE, text, strlen(text), st.st_mode & 0777, FILE_SYNC, err) < 0)
        return err->code;
    if (chown(JOIN_FLAGS_FILE, st.st_uid, st.st_gid) < 0)
        return err_errno(err, errno, "restore the owner of %s", JOIN_FLAGS_FILE);
    return 0;
}

int join_write_service_flags(const char *flags, struct err *err)
{
    AUTO(buf_done) struct buf before = BUF_INIT(LIMIT_CONFIG_BYTES);

    if (file_read_optional(AT_FDCWD, JOIN_FLAGS_FILE, &before, err) < 0)
        return err->code;
    AUTO(free) char *text = service_flags_replace(buf_str(&before), flags);
    if (*text)
        return write_flags_file(text, err);
    if (unlink(JOIN_FLAGS_FILE) < 0 && errno != ENOENT)
        return err_errno(err, errno, "remove %s", JOIN_FLAGS_FILE);
    return 0;
}

/* A failure to disable is only a warning, because OpenRC also fails if the service is disabled already. */
static int disable_service(struct err *err)
{
    struct err cause = ERR_INIT;

    if (path_presence(JOIN_FLAGS_FILE, NULL) == PATH_ABSENT || !agent_service_is_installed())
        return 0;
    if (agent_service_disable(&cause) < 0)
        (void)fprintf(stderr, "oarsman reset: the service may still start at boot: %s\n", cause.msg);
    return join_write_service_flags(NULL, err);
}

struct membership {
    char node[256], kubeconfig[PATH_MAX], cert_dir[PATH_MAX];
};

/* Returns 1 if "oarsman join" has written config, 0 if not, or a transient error. */
static int membership_read(const char *config, struct membership *ret, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_CONFIG_BYTES);
    struct err cause = ERR_INIT;

    if (file_read(AT_FDCWD, config, &text, &cause) < 0)
        return err_if_transient(err, &cause);
    return sscanf(buf_str(&text), MARK "%255s and %4095[^\n]\n" KEYS_MARK "%4095[^\n]", ret->node, ret->kubeconfig,
                  ret->cert_dir) >= 2;
}

int join_node_name(const char *config, char **ret, struct err *err)
{
    struct membership m = { .node = "" };
    const int r = membership_read(config, &m, err);

    *ret = r > 0 ? xstrdup(m.node) : NULL;
    return r < 0 ? r : 0;
}

char *join_recorded_kubeconfig(const char *config)
{
    struct membership m = { .node = "" };

    return membership_read(config, &m, &(struct err)ERR_INIT) > 0 ? xstrdup(m.kubeconfig) : NULL;
}

char *join_replaced_service(const char *config)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_CONFIG_BYTES);

    if (file_read(AT_FDCWD, config, &text, NULL) < 0)
        return NULL;
    const char *mark = strstr(buf_str(&text), "\n" JOIN_REPLACED_MARK);
    if (!mark)
        return NULL;
    const char *name = mark + strlen("\n" JOIN_REPLACED_MARK);
    return xstrndup(name, strcspn(name, "\n"));
}

static int remove_keys_in(const char *dir, struct err *err)
{
    AUTO(free) char *password = xasprintf("%s/" K3S_PASSWORD_FILE, dir), *client_ca = join_client_authority_path(dir);

    for (enum pki_use use = 0; use < PKI_USE_NR; use++) {
        AUTO(free) char *path = pki_store_path(dir, use);
        AUTO(free) char *next = xasprintf("%s.next", path);
        if (pki_store_forget(path, err) < 0)
            return err->code;
        if (path_unlink(next, err) < 0)
            return err->code;
    }
    if (path_unlink(password, err) < 0)
        return err->code;
    if (path_unlink(client_ca, err) < 0)
        return err->code;
    (void)rmdir(dir);
    return 0;
}

/* An unfinished join leaves keys without a kubeconfig. The kubeconfig's credentials are not loaded, because an earlier
 * reset may have removed some of them. */
static int remove_keys(const struct membership *m, struct err *err)
{
    AUTO(free) char *identity = NULL;
    struct err cause = ERR_INIT;

    if (m->cert_dir[0] == '/') {
        if (remove_keys_in(m->cert_dir, err) < 0)
            return err->code;
    }
    if (k8s_kubeconfig_identity_file(m->kubeconfig, &identity, &cause) < 0 || !identity)
        return err_if_transient(err, &cause);
    return remove_keys_in(dirname(identity), err);
}

static int join_remove(const char *config, bool has_service, struct err *err)
{
    struct membership m = { .node = "" };
    const int joined = membership_read(config, &m, err);

    if (joined <= 0)
        return joined;
    if (remove_keys(&m, err) < 0) /* The files that name the keys must stay for the next attempt. */
        return err->code;
    if (has_service) {
        if (disable_service(err) < 0)
            return err->code;
    }
    AUTO(free) char *registries = join_registries_dir(config);
    if (path_remove_tree(registries, err) < 0)
        return err->code;
    AUTO(free) char *authority = join_authority_path(m.kubeconfig);
    AUTO(free) char *pending = xasprintf("%s" JOIN_PENDING_SUFFIX, m.kubeconfig);
    /* The configuration names the other files, so it is removed last. */
    const char *const files[] = { authority, pending, m.kubeconfig, config };
    for (size_t i = 0; i < ARRAY_LEN(files); i++)
        if (unlink(files[i]) < 0 && errno != ENOENT)
            return err_errno(err, errno, "%s", files[i]);
    return 0;
}

int join_undo(const char *config, struct err *err)
{
    return join_remove(config, true, err);
}

int join_remove_files(const char *config, struct err *err)
{
    return join_remove(config, false, err);
}
