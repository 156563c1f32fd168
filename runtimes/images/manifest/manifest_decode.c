/* SPDX-License-Identifier: Apache-2.0 */
/* manifest_decode.c - the part of manifest.h that oarsman-manifest needs. */
#include <errno.h>
#include <string.h>

#include "base/err.h"
#include "base/limits.h"
#include "manifest.h"

JSON_TYPE(image_platform, IMAGE_PLATFORM_FIELDS);
JSON_TYPE(image_descriptor, IMAGE_DESCRIPTOR_FIELDS);
JSON_TYPE(image_document, IMAGE_DOCUMENT_FIELDS);
JSON_TYPE(image_rootfs, IMAGE_ROOTFS_FIELDS);
JSON_TYPE(image_spec, IMAGE_SPEC_FIELDS);

bool manifest_is_index(const struct image_document *d)
{
    return d->manifests.len > 0 || (!d->config && d->media_type && strstr(d->media_type, "index.v1"));
}

static int check_descriptor(const struct image_descriptor *d, const char *list, size_t i, struct err *err)
{
    const int r = digest_check(d->digest, err);

    if (r < 0) {
        (void)err_wrap(err, "%s[%zu]", list, i);
        return r;
    }
    if (d->size < 0)
        return err_set(err, -E2BIG, "%s[%zu]: a size of %lld bytes is not accepted", list, i, (long long)d->size);
    return 0;
}

static int check_descriptors(const struct image_descriptor *items, size_t len, const char *list, struct err *err)
{
    for (size_t i = 0; i < len; i++) {
        const int r = check_descriptor(&items[i], list, i, err);

        if (r < 0)
            return r;
    }
    return 0;
}

int manifest_check(const struct image_document *d, struct err *err)
{
    if (manifest_is_index(d)) {
        if (d->config || d->layers.len)
            return err_set(err, -EINVAL, "it claims to be both an index and a manifest");
        return check_descriptors(d->manifests.items, d->manifests.len, "manifests", err);
    }

    if (d->schema_version == 1)
        return err_set(err, -EOPNOTSUPP, "it is a Docker manifest of schema 1, which is not supported any more");
    if (!d->config)
        return err_set(err, -EINVAL, "it is neither a manifest (no config) nor an index (no manifests)");
    const int r = check_descriptor(d->config, "config", 0, err);
    if (r < 0)
        return r;
    return check_descriptors(d->layers.items, d->layers.len, "layers", err);
}

int manifest_decode(const void *data, size_t len, struct arena *arena, struct image_document *ret, struct err *err)
{
    const struct json_decode_opts opts = { .max_bytes = LIMIT_IMAGE_MANIFEST_BYTES, .like_go = true };
    struct image_document d;

    int r = json_decode(&image_document_type, data, len, &opts, arena, &d, err);
    if (r == 0)
        r = manifest_check(&d, err);
    if (r < 0) {
        (void)err_wrap(err, "manifest");
        return r;
    }
    *ret = d;
    return 0;
}

int manifest_decode_spec(const void *data, size_t len, struct arena *arena, struct image_spec *ret, struct err *err)
{
    const struct json_decode_opts opts = { .max_bytes = LIMIT_IMAGE_CONFIG_BYTES, .like_go = true };
    const int r = json_decode(&image_spec_type, data, len, &opts, arena, ret, err);

    if (r < 0)
        (void)err_wrap(err, "image configuration");
    return r;
}
