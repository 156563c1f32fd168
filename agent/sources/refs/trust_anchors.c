/* SPDX-License-Identifier: Apache-2.0 */
#include "trust_anchors.h"

#include <stdlib.h>

#include "base/map.h"
#include "base/mem.h"
#include "base/str.h"
#include "k8s/label_selector.h"
#include "pem_certificates.h"

bool trust_anchors_selects(const struct k8s_cluster_trust_bundle_projection *source,
                           const struct k8s_cluster_trust_bundle *bundle)
{
    if (source->name)
        return str_eq(source->name, bundle->metadata.name);
    return source->signer_name && str_eq(source->signer_name, bundle->spec.signer_name) &&
           k8s_label_selector_matches(source->label_selector, &bundle->metadata.labels);
}

char *trust_anchors_key(const struct k8s_cluster_trust_bundle_projection *source)
{
    const struct k8s_cluster_trust_bundle_projection selection = { .name = source->name,
                                                                   .signer_name = source->signer_name,
                                                                   .label_selector = source->label_selector,
                                                                   .optional = source->optional };
    AUTO(buf_done) struct buf key = BUF_TEXT;

    (void)json_encode(&k8s_cluster_trust_bundle_projection_type, &selection, &key);
    return buf_take(&key);
}

static struct k8s_object *trust_anchors_missing(const struct k8s_cluster_trust_bundle_projection *source)
{
    if (!source->name && !source->signer_name)
        return projected_pem_failed("ClusterTrustBundle projection requires either name or signerName to be set");
    if (source->optional.has && source->optional.value)
        return projected_pem_new(NULL, "");
    if (source->name)
        return projected_pem_failed(
            "while getting ClusterTrustBundle: clustertrustbundle.certificates.k8s.io \"%s\" not found", source->name);
    return projected_pem_failed("combination of signerName and labelSelector matched zero ClusterTrustBundles");
}

/* Adds the bundle's certificates to a set of PEM blocks, and returns the size of those that were new. */
static size_t trust_anchors_add(struct map *blocks, const struct k8s_cluster_trust_bundle *bundle)
{
    const char *cursor = str_or(bundle->spec.trust_bundle, "");
    size_t bytes = 0, len = 0;

    for (unsigned char *der; (der = pem_next_certificate(&cursor, &len)); free(der)) {
        AUTO(buf_done) struct buf block = BUF_TEXT;

        pem_write_certificate(&block, der, len);
        if (!map_put(blocks, block.data, blocks))
            bytes += block.len;
    }
    return bytes;
}

static int compare_pem_blocks(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

struct k8s_object *trust_anchors_merge(const struct k8s_cluster_trust_bundle_projection *source,
                                       const struct k8s_cluster_trust_bundle *const *selected, size_t len)
{
    AUTO(map_done) struct map blocks = MAP_INIT;
    AUTO(buf_done) struct buf text = BUF_TEXT;
    size_t bytes = 0, count = 0;
    void *unused;

    if (len == 0)
        return trust_anchors_missing(source);
    for (size_t i = 0; i < len; i++) {
        bytes += trust_anchors_add(&blocks, selected[i]);
        if (bytes > LIMIT_TRUST_ANCHORS_BYTES)
            return projected_pem_failed("the selected ClusterTrustBundles hold more than %zu bytes of certificates",
                                        (size_t)LIMIT_TRUST_ANCHORS_BYTES);
    }
    /* A sorted file stays the same when the agent restarts, so applications see no needless change. */
    AUTO(free) const char **sorted = xcalloc(map_len(&blocks) + 1, sizeof(*sorted));
    for (size_t i = 0; map_next(&blocks, &i, &sorted[count], &unused);)
        count++;
    qsort(sorted, count, sizeof(*sorted), compare_pem_blocks);
    for (size_t i = 0; i < count; i++)
        buf_puts(&text, sorted[i]);
    return projected_pem_new(NULL, buf_str(&text));
}
