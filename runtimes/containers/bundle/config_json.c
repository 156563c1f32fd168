/* SPDX-License-Identifier: Apache-2.0 */
#include "bundle/config_json.h"

#include <sys/resource.h>

void bundle_write_strings(struct json_writer *w, const char *key, const char *const *items, size_t len)
{
    json_write_key_array(w, key);
    for (size_t i = 0; i < len; i++)
        json_write_string(w, items[i]);
    json_write_end(w);
}

void bundle_write_root(struct json_writer *w, const char *path, bool readonly)
{
    json_write_key_object(w, "root");
    if (path)
        json_write_key_string(w, "path", path);
    json_write_key_bool(w, "readonly", readonly);
    json_write_end(w);
}

void bundle_write_namespace(struct json_writer *w, const char *type, const char *path)
{
    json_write_object(w);
    json_write_key_string(w, "type", type);
    if (path)
        json_write_key_string(w, "path", path);
    json_write_end(w);
}

void bundle_write_pod_namespaces(struct json_writer *w, const char *net_ns, const char *ipc_ns, const char *uts_ns)
{
    if (net_ns)
        bundle_write_namespace(w, "network", net_ns);
    if (ipc_ns)
        bundle_write_namespace(w, "ipc", ipc_ns);
    if (uts_ns)
        bundle_write_namespace(w, "uts", uts_ns);
}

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
