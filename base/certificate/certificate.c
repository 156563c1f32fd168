/* SPDX-License-Identifier: Apache-2.0 */
#include "base/certificate.h"

#include <errno.h>
#include <fcntl.h>
#include <gnutls/gnutls.h>
#include <gnutls/x509.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/effect.h"
#include "base/err.h"
#include "base/file.h"
#include "base/ip.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/pem.h"
#include "base/state_file.h"

enum { YEAR_S = 365 * 24 * 3600, RENEW_BEFORE_S = 30 * 24 * 3600 };

void certificate_done(struct certificate *c)
{
    if (c->key)
        explicit_bzero(c->key, strlen(c->key));
    free(c->cert);
    free(c->key);
    *c = (struct certificate){ 0 };
}

static int certificate_read_text(const char *path, char **ret, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_CERTIFICATE_BYTES);

    int r = file_read(AT_FDCWD, path, &text, err);

    if (r < 0)
        return r;
    *ret = buf_take(&text);
    if (!*ret)
        *ret = xstrdup("");
    return 0;
}

static int check_cert(const char *pem, struct err *err)
{
    const gnutls_datum_t text = pem_datum(pem);
    gnutls_x509_crt_t *list = NULL;
    unsigned len = 0;
    int r = gnutls_x509_crt_list_import2(&list, &len, &text, GNUTLS_X509_FMT_PEM, 0);

    for (unsigned i = 0; r >= 0 && i < len; i++)
        gnutls_x509_crt_deinit(list[i]);
    gnutls_free(list);
    return r < 0 ? err_set(err, -EINVAL, "no certificate in PEM form: %s", gnutls_strerror(r)) : 0;
}

static int check_key(const char *pem, struct err *err)
{
    const gnutls_datum_t text = pem_datum(pem);
    gnutls_x509_privkey_t key;
    int r = gnutls_x509_privkey_init(&key);

    if (r < 0)
        return err_set(err, -ENOMEM, "%s", gnutls_strerror(r));
    r = gnutls_x509_privkey_import2(key, &text, GNUTLS_X509_FMT_PEM, NULL, 0);
    gnutls_x509_privkey_deinit(key);
    return r < 0 ? err_set(err, -EINVAL, "no private key in PEM form: %s", gnutls_strerror(r)) : 0;
}

bool certificate_life(const char *pem, int64_t *ret_from_s, int64_t *ret_until_s)
{
    const gnutls_datum_t text = pem_datum(pem);
    gnutls_x509_crt_t crt;

    if (gnutls_x509_crt_init(&crt) < 0)
        return false;
    bool good = gnutls_x509_crt_import(crt, &text, GNUTLS_X509_FMT_PEM) >= 0;
    *ret_from_s = good ? gnutls_x509_crt_get_activation_time(crt) : 0;
    *ret_until_s = good ? gnutls_x509_crt_get_expiration_time(crt) : 0;
    gnutls_x509_crt_deinit(crt);
    return good;
}

bool certificate_is_pair(const struct certificate *c)
{
    gnutls_certificate_credentials_t credentials;
    const gnutls_datum_t cert = pem_datum(c->cert), key = pem_datum(c->key);

    if (gnutls_certificate_allocate_credentials(&credentials) < 0)
        return false;
    int r = gnutls_certificate_set_x509_key_mem(credentials, &cert, &key, GNUTLS_X509_FMT_PEM);
    gnutls_certificate_free_credentials(credentials);
    return r >= 0;
}

static int check_pair(const struct certificate *c, const char *cert_path, const char *key_path, struct err *err)
{
    if (check_cert(c->cert, err) < 0)
        return err_wrap(err, "%s", cert_path);
    if (check_key(c->key, err) < 0)
        return err_wrap(err, "%s", key_path);
    if (!certificate_is_pair(c))
        return err_set(err, -EINVAL, "%s does not belong to the key in %s", cert_path, key_path);
    return 0;
}

int certificate_load(const char *cert_path, const char *key_path, struct certificate *ret, struct err *err)
{
    struct certificate c = { 0 };

    if (certificate_read_text(cert_path, &c.cert, err) < 0 || certificate_read_text(key_path, &c.key, err) < 0 ||
        check_pair(&c, cert_path, key_path, err) < 0) {
        certificate_done(&c);
        return err_wrap(err, "serving certificate");
    }
    *ret = c;
    return 0;
}

int certificate_check_authorities(const char *pem, struct err *err)
{
    return check_cert(pem, err);
}

int certificate_check_key(const char *pem, struct err *err)
{
    return check_key(pem, err);
}

int certificate_key_new(char **ret_pem, struct err *err)
{
    gnutls_x509_privkey_t key = NULL;
    gnutls_datum_t pem = { 0 };
    int r = gnutls_x509_privkey_init(&key);

    if (r >= 0)
        r = gnutls_x509_privkey_generate(key, GNUTLS_PK_ECDSA, GNUTLS_CURVE_TO_BITS(GNUTLS_ECC_CURVE_SECP256R1), 0);
    if (r >= 0)
        r = gnutls_x509_privkey_export2(key, GNUTLS_X509_FMT_PEM, &pem);
    gnutls_x509_privkey_deinit(key);
    if (r < 0)
        return err_set(err, -EIO, "generate a key: %s", gnutls_strerror(r));
    *ret_pem = pem_take(&pem);
    return 0;
}

static int set_names(gnutls_x509_crt_t crt, const char *name, const char *const *addresses)
{
    int r = gnutls_x509_crt_set_dn_by_oid(crt, GNUTLS_OID_X520_COMMON_NAME, 0, name, (unsigned)strlen(name));

    if (r >= 0)
        r = gnutls_x509_crt_set_subject_alt_name(crt, GNUTLS_SAN_DNSNAME, name, (unsigned)strlen(name),
                                                 GNUTLS_FSAN_SET);
    for (; r >= 0 && addresses && *addresses; addresses++) {
        unsigned char bytes[16];
        size_t len = ip_parse(*addresses, bytes);
        if (len)
            r = gnutls_x509_crt_set_subject_alt_name(crt, GNUTLS_SAN_IPADDRESS, bytes, (unsigned)len,
                                                     GNUTLS_FSAN_APPEND);
    }
    return r;
}

static int certificate_fill(gnutls_x509_crt_t crt, gnutls_x509_privkey_t key, const char *name,
                            const char *const *addresses, int64_t now_s)
{
    int64_t now_ns = clock_wall_ns();
    unsigned char serial[8];
    int r = gnutls_x509_crt_set_version(crt, 3);

    for (size_t i = 0; i < sizeof(serial); i++) /* big-endian: a first bit would make it negative, which Go refuses */
        serial[i] = (unsigned char)((uint64_t)now_ns >> (56 - 8 * i));
    serial[0] &= 0x7f;
    if (r >= 0)
        r = gnutls_x509_crt_set_serial(crt, serial, sizeof(serial));
    if (r >= 0)
        r = gnutls_x509_crt_set_activation_time(crt, (time_t)now_s - 3600);
    if (r >= 0)
        r = gnutls_x509_crt_set_expiration_time(crt, (time_t)now_s + YEAR_S);
    if (r >= 0)
        r = gnutls_x509_crt_set_basic_constraints(crt, 0, -1);
    if (r >= 0)
        r = gnutls_x509_crt_set_key_usage(crt, GNUTLS_KEY_DIGITAL_SIGNATURE);
    if (r >= 0)
        r = gnutls_x509_crt_set_key_purpose_oid(crt, GNUTLS_KP_TLS_WWW_SERVER, 0);
    if (r >= 0)
        r = set_names(crt, name, addresses);
    if (r >= 0)
        r = gnutls_x509_crt_set_key(crt, key);
    if (r >= 0)
        r = gnutls_x509_crt_sign2(crt, crt, key, GNUTLS_DIG_SHA256, 0);
    return r;
}

int certificate_make(const char *name, const char *const *addresses, int64_t now_s, struct certificate *ret,
                     struct err *err)
{
    gnutls_x509_privkey_t key = NULL;
    gnutls_x509_crt_t crt = NULL;
    gnutls_datum_t pem = { 0 };
    struct certificate c = { 0 };

    if (certificate_key_new(&c.key, err) < 0)
        return err->code;
    const gnutls_datum_t key_pem = pem_datum(c.key);
    int r = gnutls_x509_privkey_init(&key);
    if (r >= 0)
        r = gnutls_x509_privkey_import(key, &key_pem, GNUTLS_X509_FMT_PEM);
    if (r >= 0)
        r = gnutls_x509_crt_init(&crt);
    if (r >= 0)
        r = certificate_fill(crt, key, name, addresses, now_s);
    if (r >= 0)
        r = gnutls_x509_crt_export2(crt, GNUTLS_X509_FMT_PEM, &pem);
    gnutls_x509_crt_deinit(crt);
    gnutls_x509_privkey_deinit(key);
    if (r < 0) {
        certificate_done(&c);
        return err_set(err, -EIO, "generate a serving certificate: %s", gnutls_strerror(r));
    }
    c.cert = pem_take(&pem);
    *ret = c;
    return 0;
}

static bool fits(gnutls_x509_crt_t crt, const char *name, const char *const *addresses, int64_t now_s)
{
    if (gnutls_x509_crt_get_expiration_time(crt) < now_s + RENEW_BEFORE_S ||
        gnutls_x509_crt_get_activation_time(crt) > now_s || !gnutls_x509_crt_check_hostname(crt, name))
        return false;
    for (; addresses && *addresses; addresses++)
        if (!gnutls_x509_crt_check_hostname(crt, *addresses))
            return false;
    return true;
}

static bool is_usable(const struct certificate *c, const char *name, const char *const *addresses, int64_t now_s)
{
    const gnutls_datum_t pem = pem_datum(c->cert);
    gnutls_x509_crt_t crt;
    bool usable;

    if (gnutls_x509_crt_init(&crt) < 0)
        return false;
    usable = gnutls_x509_crt_import(crt, &pem, GNUTLS_X509_FMT_PEM) >= 0 && fits(crt, name, addresses, now_s);
    gnutls_x509_crt_deinit(crt);
    return usable;
}

static int parse_stored_cert(void *user, const char *text, size_t len, struct err *err)
{
    const int r = check_cert(text, err);

    if (r == 0)
        ((struct certificate *)user)->cert = xstrndup(text, len);
    return r;
}

static int parse_stored_key(void *user, const char *text, size_t len, struct err *err)
{
    const int r = check_key(text, err);

    if (r == 0)
        ((struct certificate *)user)->key = xstrndup(text, len);
    return r;
}

int certificate_self_signed(const char *dir, const char *name, const char *const *addresses, int64_t now_s,
                            struct certificate *ret, struct err *err)
{
    AUTO(free) char *cert_path = xasprintf("%s/oarsman.crt", dir);
    AUTO(free) char *key_path = xasprintf("%s/oarsman.key", dir);
    AUTO(certificate_done) struct certificate c = { 0 };
    const struct state_file files[] = {
        { .path = cert_path, .max_bytes = LIMIT_CERTIFICATE_BYTES, .parse = parse_stored_cert, .user = &c },
        { .path = key_path, .max_bytes = LIMIT_CERTIFICATE_BYTES, .parse = parse_stored_key, .user = &c },
    };

    if (state_file_load(&files[0], err) < 0 || state_file_load(&files[1], err) < 0)
        return err_wrap(err, "serving certificate");
    if (c.cert && c.key && certificate_is_pair(&c) && is_usable(&c, name, addresses, now_s)) {
        *ret = TAKE(c, ((struct certificate){ 0 }));
        return 0;
    }
    certificate_done(&c);
    int r = certificate_make(name, addresses, now_s, &c, err);
    if (r < 0)
        return r;
    effect("serving certificate");
    /* the key first: a certificate without its key would be taken for damage, the other way round it is made anew */
    r = path_mkdirs(dir, 0755, err);
    if (r == 0)
        r = file_write_atomic(AT_FDCWD, key_path, c.key, strlen(c.key), 0600, FILE_SYNC, err);
    if (r == 0)
        r = file_write_atomic(AT_FDCWD, cert_path, c.cert, strlen(c.cert), 0644, FILE_SYNC, err);
    if (r < 0 && !state_file_disk_refuses(r))
        return err_wrap(err, "save the serving certificate");
    err_clear(err);
    *ret = TAKE(c, ((struct certificate){ 0 }));
    return r < 0 ? CERTIFICATE_NOT_STORED : 0;
}

int certificate_forget_self_signed(const char *dir, struct err *err)
{
    AUTO(free) char *cert_path = xasprintf("%s/oarsman.crt", dir);
    AUTO(free) char *key_path = xasprintf("%s/oarsman.key", dir);

    int r = state_file_unlink(key_path, err);
    if (r == 0)
        r = state_file_unlink(cert_path, err);
    (void)rmdir(dir);
    return r;
}
