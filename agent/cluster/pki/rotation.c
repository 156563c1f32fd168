/* SPDX-License-Identifier: Apache-2.0 */
#include "pki/rotation.h"

#include <libgen.h>
#include <stdlib.h>

#include "base/err.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/transient.h"
#include "request.h"

/* The cluster's signer backdates certificates by five minutes, and clocks differ. */
enum { BACKDATING_S = 10 * 60 };

/* A certificate that is not valid yet counts, because the clock may still be wrong this early after a boot. */
static bool pki_identity_is_valid(const struct certificate *c, const char *node_name, int64_t now_s,
                                  struct certificate_facts *ret)
{
    const struct pki_subject subject = { .use = PKI_CLIENT, .node_name = node_name };

    if (!c)
        return false;
    if (certificate_facts(c, &subject, ret, NULL) != 0)
        return false;
    return ret->fits && now_s < ret->until_s;
}

enum pki_stored_identity pki_compare_identities(const struct certificate *configured, const struct certificate *stored,
                                                const char *node_name, int64_t now_s)
{
    struct certificate_facts configured_facts = { 0 }, stored_facts = { 0 };
    const bool configured_is_valid = pki_identity_is_valid(configured, node_name, now_s, &configured_facts);

    if (!pki_identity_is_valid(stored, node_name, now_s, &stored_facts))
        return configured_is_valid ? PKI_STORED_STALE : PKI_STORED_NONE;
    if (!configured_is_valid)
        return PKI_STORED_ISSUED;
    if (certificate_is_pair(&(struct certificate){ .cert = stored->cert, .key = configured->key }) &&
        stored_facts.until_s == configured_facts.until_s)
        return PKI_STORED_COPY;
    /* kubeadm dates all certificates from the creation of the CA, so only the expiry shows that one was reissued. */
    if (configured_facts.from_s == stored_facts.from_s && configured_facts.until_s > stored_facts.until_s)
        return PKI_STORED_STALE;
    /* The administrator has replaced the kubeconfig, perhaps with one for another cluster. */
    return configured_facts.from_s > stored_facts.from_s + BACKDATING_S ? PKI_STORED_STALE : PKI_STORED_ISSUED;
}

int pki_check_stored_identity(const struct certificate *configured, const char *path, const char *node_name,
                              int64_t now_s, struct err *err)
{
    AUTO(certificate_done) struct certificate stored = { 0 };
    struct err cause = ERR_INIT;
    const int r = certificate_load(path, path, &stored, &cause);

    if (errno_is_transient(r))
        return err_errno(err, -r, "read the client certificate %s", path);
    return (int)pki_compare_identities(configured, r == 0 ? &stored : NULL, node_name, now_s);
}

int pki_copy_identity(const struct certificate *configured, const char *path, struct err *err)
{
    AUTO(free) char *dir = xstrdup(path);

    if (path_mkdirs(dirname(dir), 0755, err) < 0)
        return err->code;
    return pki_store_keep(path, configured, err);
}
