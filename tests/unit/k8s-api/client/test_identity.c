/* SPDX-License-Identifier: Apache-2.0 */
/* test_identity.c - certificates, keys and tokens that others replace on disk while a client uses them. */
#include "client_private.h"

#include <fcntl.h>
#include <gnutls/x509.h>
#include <sys/resource.h>

#include "base/file.h"
#include "fact.h"
#include "pki.h"

#define CONFIG(cluster, user)                                                                                   \
    "{apiVersion: v1, kind: Config, clusters: [{name: c, cluster: " cluster "}], users: [{name: u, user: " user \
    "}], contexts: [{name: x, context: {cluster: c, user: u}}], current-context: x}"
#define SERVER "server: 'https://10.0.0.1:6443'"
#define FILES  CONFIG("{" SERVER ", certificate-authority: ca}", "{client-certificate: cert, client-key: key}")

static const char *dir;
static struct pki_pair ca, one, two;
static struct k8s_access *a;
static struct err err;

static void put(const char *name, const char *text)
{
    const char *path = fact_path("%s", name);
    assert_int_equal(file_write_atomic(AT_FDCWD, path, text, strlen(text), 0600, 0, NULL), 0);
}

static void setup(void)
{
    ca = pki_make(&(struct pki_wish){ .name = "ca", .is_ca = true });
    one = pki_make(&(struct pki_wish){ .name = "system:node:n1", .groups = { "system:nodes" }, .issuer = &ca });
    two = pki_make(&(struct pki_wish){ .name = "system:node:n1", .groups = { "system:nodes" }, .issuer = &ca });
    dir = fact_folder();
}

static void teardown(void)
{
    pki_done(&ca);
    pki_done(&one);
    pki_done(&two);
}

static void close_access(void)
{
    a = k8s_access_free(a);
    err_clear(&err);
}
ALL_FACTS(setup, teardown);
EACH_FACT(NULL, close_access);

static void open_access(const char *config)
{
    put("ca", ca.cert);
    put("cert", one.cert);
    put("key", one.key);
    if (k8s_kubeconfig_parse("f", dir, config, strlen(config), NULL, &a, &err) < 0)
        fail_msg("%s", err.msg);
    assert_int_equal(access_renew(a, &err), 0);
}

FACT(files_that_stay_are_not_read_again)
{
    open_access(FILES);
    struct http_tls *before = a->tls;
    assert_int_equal(access_renew(a, &err), 0);
    assert_ptr_equal(a->tls, before);
}

FACT(a_file_that_is_replaced_is_taken)
{
    open_access(FILES);
    AUTO(http_tls_unref) struct http_tls *before = http_tls_ref(a->tls); /* as a request under way has it */
    AUTO(free) char *bundle = xasprintf("%s%s", ca.cert, two.cert);
    put("ca", bundle);
    assert_int_equal(access_renew(a, &err), ACCESS_RENEWED);
    assert_ptr_not_equal(a->tls, before);
    assert_int_equal(access_renew(a, &err), 0);
}

FACT(a_certificate_without_its_new_key_keeps_the_old_pair_and_is_reported_once)
{
    open_access(FILES);
    struct http_tls *before = a->tls;
    put("cert", two.cert);
    assert_int_equal(access_renew(a, &err), -EINVAL);
    assert_true(str_has_prefix(err.msg, "client certificate and key: "));
    assert_int_equal(access_renew(a, &err), 0);
    assert_ptr_equal(a->tls, before);
    put("key", two.key);
    assert_int_equal(access_renew(a, &err), ACCESS_RENEWED);
}

FACT(a_file_that_is_gone_or_empty_changes_nothing)
{
    const char *path = fact_path("key");
    open_access(FILES);
    struct http_tls *before = a->tls;
    assert_int_equal(unlink(path), 0);
    assert_int_equal(access_renew(a, &err), -ENOENT);
    assert_int_equal(access_renew(a, &err), 0);
    put("key", "");
    assert_int_equal(access_renew(a, &err), -EINVAL);
    assert_true(str_has_suffix(err.msg, "/key is empty"));
    assert_ptr_equal(a->tls, before);
    put("key", one.key);
    assert_int_equal(access_renew(a, &err), ACCESS_RENEWED);
}

/* As the kubelet and kubeadm keep it: certificate and key in one file, named by a link that is switched. */
FACT(one_file_for_both_may_hang_on_a_link)
{
    AUTO(free) char *first = xasprintf("%s%s", one.cert, one.key), *second = xasprintf("%s%s", two.cert, two.key);
    const char *link = fact_path("current"), *next = fact_path("next");
    put("first", first);
    put("second", second);
    assert_int_equal(symlink("first", link) | symlink("second", next), 0);
    open_access(
        CONFIG("{" SERVER ", certificate-authority: ca}", "{client-certificate: current, client-key: current}"));
    assert_int_equal(rename(next, link), 0);
    assert_int_equal(access_renew(a, &err), ACCESS_RENEWED);
    assert_int_equal(access_renew(a, &err), 0);
}

FACT(inline_credentials_can_be_combined_with_files)
{
    open_access(CONFIG("{" SERVER ", certificate-authority: ca}", "{token: abc}"));
    put("ca", two.cert);
    assert_int_equal(access_renew(a, &err), ACCESS_RENEWED);
    assert_string_equal(a->authorization, "Bearer abc");
    close_access();
    open_access(CONFIG("{" SERVER "}", "{token: abc}"));
    assert_null(k8s_access_identity_file(a));
}

FACT(a_token_file_is_read_again_after_a_shortage)
{
    struct rlimit usual;
    put("token", "one\n");
    open_access(CONFIG("{" SERVER "}", "{tokenFile: token}"));
    put("token", "two\n");
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &usual), 0);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){ 0, usual.rlim_max }), 0);
    const int r = access_renew(a, &err);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &usual), 0);
    assert_int_equal(r, -EMFILE);
    assert_int_equal(access_renew(a, &err), 0);
    assert_string_equal(a->authorization, "Bearer two");
}

FACT(an_unreadable_token_file_does_not_block_new_certificates)
{
    put("unreadable", "one\n");
    open_access(CONFIG("{" SERVER ", certificate-authority: ca}", "{tokenFile: unreadable}"));
    assert_int_equal(unlink(fact_path("unreadable")), 0);
    assert_int_equal(symlink("/proc/self/mem", fact_path("unreadable")), 0); /* A read at offset 0 fails with EIO. */
    assert_int_equal(access_renew(a, &err), -EIO);
    put("ca", two.cert);
    assert_int_equal(access_renew(a, &err), ACCESS_RENEWED);
    assert_int_equal(access_renew(a, &err), -EIO);
    assert_string_equal(a->authorization, "Bearer one");
}

FACT(a_token_file_is_followed)
{
    const char *path = fact_path("token");
    put("token", "one\n");
    open_access(CONFIG("{" SERVER "}", "{tokenFile: token, token: old}"));
    assert_string_equal(a->authorization, "Bearer one");
    put("token", "two\n");
    assert_int_equal(access_renew(a, &err), 0); /* connections need not change for it */
    assert_string_equal(a->authorization, "Bearer two");
    put("token", "t w o");
    assert_int_equal(access_renew(a, &err), -EINVAL);
    assert_true(str_has_prefix(err.msg, "tokenFile: "));
    assert_int_equal(unlink(path), 0);
    assert_int_equal(access_renew(a, &err), -ENOENT);
    assert_int_equal(access_renew(a, &err), 0);
    assert_string_equal(a->authorization, "Bearer two");
}
