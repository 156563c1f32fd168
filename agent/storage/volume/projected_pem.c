/* SPDX-License-Identifier: Apache-2.0 */
/* projected_pem.c - the files of the clusterTrustBundle and podCertificate sources of a projected volume. */
#include "environment/projected_pem.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>

#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "k8s/object.h"
#include "kind.h"

static const struct projected_pem *projected_pem_of(const struct payload_args *a, enum reference_kind kind,
                                                    size_t index)
{
    return K8S_OBJECT_AS(fetched_projection(a->req->fetched, kind, a->volume, index), projected_pem);
}

int payload_add_trust_bundle(const struct payload_args *a, const struct k8s_cluster_trust_bundle_projection *source,
                             size_t index, struct err *err)
{
    const struct projected_pem *pem = projected_pem_of(a, REFERENCE_TRUST_BUNDLE, index);

    if (!pem || pem->error)
        return err_set(err, -ENOENT, "%s", pem ? pem->error : "a clusterTrustBundle source needs an API server");
    return payload_add_credential(a, source->path, str_or(pem->certificates, ""), source->user, err);
}

/* Reads a regular file of the volume's current content. No link leads out of the volume. */
static bool projected_file_read(const char *dir, const char *path, struct buf *ret)
{
    AUTO(free) char *relative = xasprintf("..data/%s", path);
    AUTO(close) int dir_fd = open(dir, O_PATH | O_DIRECTORY | O_CLOEXEC), fd = -1;
    struct stat st;

    if (dir_fd < 0)
        return false;
    if (path_open_beneath(dir_fd, relative, O_PATH, 0, &fd, NULL) < 0)
        return false;
    if (fstat(fd, &st) < 0 || !S_ISREG(st.st_mode))
        return false;
    AUTO(free) char *opened = xasprintf("/proc/self/fd/%d", fd);
    return file_read(AT_FDCWD, opened, ret, NULL) == 0;
}

/* Adds the file as the volume shows it now, and returns false if it is not there. */
static bool payload_keep_credential(const struct payload_args *a, const char *path, struct opt_i64 user)
{
    AUTO(buf_done) struct buf text = BUF_INIT(2 * LIMIT_CERTIFICATE_BYTES);
    struct err ignored = ERR_INIT;
    bool kept = false;

    if (!a->dir)
        return false;
    if (projected_file_read(a->dir, path, &text))
        kept = payload_add_credential(a, path, buf_str(&text), user, &ignored) == 0;
    if (text.data)
        explicit_bzero(text.data, text.len);
    return kept;
}

/*
 * A restarted agent has no certificate until the signer issues a new one, and a refresh can be denied. The pod then
 * keeps its files, so its containers can restart and the volume's other sources are still updated.
 */
int payload_add_pod_certificate(const struct payload_args *a, const struct k8s_pod_certificate_projection *source,
                                size_t index, struct err *err)
{
    const struct projected_pem *pem = projected_pem_of(a, REFERENCE_POD_CERTIFICATE, index);
    const struct {
        const char *path;
        bool has_key, has_chain;
    } files[] = {
        { source->credential_bundle_path, true, true },
        { source->key_path, true, false },
        { source->certificate_chain_path, false, true },
    };

    if (!pem)
        return err_set(err, -ENOENT, "a podCertificate source needs an API server");
    for (size_t i = 0; i < ARRAY_LEN(files); i++) {
        if (str_empty(files[i].path))
            continue;
        if (pem->error) {
            if (payload_keep_credential(a, files[i].path, source->user))
                continue;
            return err_set(err, -ENOENT, "%s", pem->error);
        }
        const char *key = files[i].has_key ? pem->private_key : "";
        const char *chain = files[i].has_chain ? pem->certificates : "";
        AUTO(free) char *text = xasprintf("%s%s", key, chain);
        const int r = payload_add_credential(a, files[i].path, text, source->user, err);
        explicit_bzero(text, strlen(text));
        if (r < 0)
            return r;
    }
    return 0;
}
