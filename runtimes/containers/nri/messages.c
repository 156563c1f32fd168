/* SPDX-License-Identifier: Apache-2.0 */
#define PROTOBUF_TABLES
#include "nri/messages.h"

#include "base/limits.h"

#define NRI_MOUNT_FIELDS(F)                \
    F(1, value, const char *, destination) \
    F(2, value, const char *, type)        \
    F(3, value, const char *, source)      \
    F(4, values, const char *, options)
PROTOBUF_TYPE(oci_mount, NRI_MOUNT_FIELDS);

#define NRI_HOOK_FIELDS(F)           \
    F(1, value, const char *, path)  \
    F(2, values, const char *, args) \
    F(3, values, const char *, env)  \
    F(4, value, struct opt_i64, timeout)
PROTOBUF_TYPE(oci_hook, NRI_HOOK_FIELDS);

#define NRI_HOOKS_FIELDS(F)                   \
    F(1, objects, oci_hook, prestart)         \
    F(2, objects, oci_hook, create_runtime)   \
    F(3, objects, oci_hook, create_container) \
    F(4, objects, oci_hook, start_container)  \
    F(5, objects, oci_hook, poststart)        \
    F(6, objects, oci_hook, poststop)
PROTOBUF_TYPE(oci_hooks, NRI_HOOKS_FIELDS);

#define NRI_NAMESPACE_FIELDS(F)     \
    F(1, value, const char *, type) \
    F(2, value, const char *, path)
PROTOBUF_TYPE(oci_namespace, NRI_NAMESPACE_FIELDS);

#define NRI_DEVICE_FIELDS(F)               \
    F(1, value, const char *, path)        \
    F(2, value, const char *, type)        \
    F(3, value, int64_t, major)            \
    F(4, value, int64_t, minor)            \
    F(5, value, struct opt_i64, file_mode) \
    F(6, value, struct opt_i64, uid)       \
    F(7, value, struct opt_i64, gid)
PROTOBUF_TYPE(oci_device, NRI_DEVICE_FIELDS);

#define NRI_DEVICE_RULE_FIELDS(F)      \
    F(1, value, bool, allow)           \
    F(2, value, const char *, type)    \
    F(3, value, struct opt_i64, major) \
    F(4, value, struct opt_i64, minor) \
    F(5, value, const char *, access)
PROTOBUF_TYPE(oci_device_rule, NRI_DEVICE_RULE_FIELDS);

#define NRI_RLIMIT_FIELDS(F)        \
    F(1, value, const char *, type) \
    F(2, value, uint64_t, hard)     \
    F(3, value, uint64_t, soft)
PROTOBUF_TYPE(oci_rlimit, NRI_RLIMIT_FIELDS);

#define NRI_USER_FIELDS(F)    \
    F(1, value, int64_t, uid) \
    F(2, value, int64_t, gid) \
    F(3, values, int64_t, additional_gids)
PROTOBUF_TYPE(oci_user, NRI_USER_FIELDS);

int nri_decode(const struct protobuf_type *type, struct json_bytes data, struct arena *arena, void *ret,
               struct err *err)
{
    AUTO(arena_unref) struct arena *trial = arena_new(LIMIT_JSON_ARENA_BYTES);
    const void *bytes = data.len ? (const void *)data.data : "";
    const int r = protobuf_decode(type, bytes, data.len, trial, ret, err);

    return r < 0 ? r : protobuf_decode(type, bytes, data.len, arena, ret, err);
}

struct json_bytes nri_encode(const struct protobuf_type *type, const void *message, struct arena *arena)
{
    AUTO(buf_done) struct buf out = BUF_TEXT;

    protobuf_encode(type, message, &out);
    return (struct json_bytes){ arena_copy(arena, buf_str(&out), out.len), out.len };
}

const struct nri_int *nri_int_new(struct arena *arena, int64_t value)
{
    return arena_copy(arena, &value, sizeof(value));
}
