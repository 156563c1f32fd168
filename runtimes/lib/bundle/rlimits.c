/* SPDX-License-Identifier: Apache-2.0 */
#include "bundle/rlimits.h"

#include <sys/resource.h>

void bundle_write_rlimits(struct json_writer *w, const struct rlimits *limits, uint64_t nofile_soft,
                          uint64_t nofile_hard)
{
    const struct rlimits_entry nofile = { .set = nofile_hard > 0, .soft = nofile_soft, .hard = nofile_hard };
    bool begun = false;

    for (int i = 0; i < RLIMITS_COUNT; i++) {
        const struct rlimits_entry *limit = i == RLIMIT_NOFILE && !limits->of[i].set ? &nofile : &limits->of[i];

        if (!limit->set)
            continue;
        if (!begun)
            json_write_key_array(w, "rlimits");
        begun = true;
        json_write_object(w);
        json_write_key_string(w, "type", rlimits_name(i));
        json_write_key(w, "hard");
        json_write_uint(w, limit->hard);
        json_write_key(w, "soft");
        json_write_uint(w, limit->soft);
        json_write_end(w);
    }
    if (begun)
        json_write_end(w);
}
