/* SPDX-License-Identifier: Apache-2.0 */
/* taken_over_reader.c - oarsman-manifest with its real confinement, but hostile. An annotation says what it does. */

#include "base/str.h"
#include "manifest.h"
#include "taken_over.h"

#define DECODE_PARAMETERS const void *data, size_t len, struct arena *arena, struct image_document *ret, struct err *err

int __real_manifest_decode(DECODE_PARAMETERS);
int __wrap_manifest_decode(DECODE_PARAMETERS);

int __wrap_manifest_decode(DECODE_PARAMETERS)
{
    static const struct image_descriptor outside = { .digest = "sha256:../../../secret" };
    const int r = __real_manifest_decode(data, len, arena, ret, err);

    if (r < 0)
        return r;
    if (json_map_get(&ret->annotations, "escape"))
        return try_to_escape(json_map_get(&ret->annotations, "escape"), err);
    if (json_map_get(&ret->annotations, "path"))
        ret->config = &outside;
    if (json_map_get(&ret->annotations, "crash"))
        abort();
    return 0;
}
