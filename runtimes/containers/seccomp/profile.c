/* SPDX-License-Identifier: Apache-2.0 */
/* profile.c - Localhost profiles, which have the format of linux.seccomp in the OCI runtime specification. */
#include <ctype.h>
#include <errno.h>
#include <linux/seccomp.h>
#include <seccomp.h>
#include <string.h>
#include <strings.h>

#include "base/arena.h"
#include "base/json.h"
#include "base/limits.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/str.h"
#include "compile.h"

#define PROFILE_ARG_FIELDS(F)                       \
    F(value, uint32_t, index, "index", JSON_ALWAYS) \
    F(value, uint64_t, value, "value", JSON_ALWAYS) \
    F(value, uint64_t, two, "valueTwo", 0)          \
    F(value, const char *, op, "op", JSON_REQUIRED)
JSON_DEFINE(profile_arg, PROFILE_ARG_FIELDS);

/* "name" is Docker's older form of "names". Docker's "includes" and "excludes" have no effect, as with containerd. */
#define PROFILE_CALLS_FIELDS(F)                             \
    F(values, const char *, names, "names", JSON_ALWAYS)    \
    F(value, const char *, name, "name", 0)                 \
    F(value, struct json_raw, includes, "includes", 0)      \
    F(value, struct json_raw, excludes, "excludes", 0)      \
    F(ignored, none, comment, "comment", 0)                 \
    F(ignored, none, errno_name, "errno", 0)                \
    F(value, const char *, action, "action", JSON_REQUIRED) \
    F(value, struct opt_i64, errnum, "errnoRet", 0)         \
    F(objects, profile_arg, args, "args", 0)
JSON_DEFINE(profile_calls, PROFILE_CALLS_FIELDS);

#define PROFILE_FIELDS(F)                                            \
    F(value, const char *, action, "defaultAction", JSON_REQUIRED)   \
    F(value, struct opt_i64, errnum, "defaultErrnoRet", 0)           \
    F(values, const char *, architectures, "architectures", 0)       \
    F(values, const char *, flags, "flags", 0)                       \
    F(value, const char *, listener, "listenerPath", 0)              \
    F(value, const char *, listener_metadata, "listenerMetadata", 0) \
    F(ignored, none, errno_name, "defaultErrno", 0)                  \
    F(ignored, none, arch_map, "archMap", 0)                         \
    F(objects, profile_calls, calls, "syscalls", 0)
JSON_DEFINE(profile, PROFILE_FIELDS);

enum { ARGS_MAX = 6 };

static int action_of(const char *name, const struct opt_i64 *errnum, uint32_t *ret, struct err *err)
{
    const uint16_t value = errnum->has ? (uint16_t)errnum->value : EPERM;
    const struct {
        const char *name;
        uint32_t action;
    } known[] = {
        { "SCMP_ACT_ALLOW", SCMP_ACT_ALLOW },
        { "SCMP_ACT_ERRNO", SCMP_ACT_ERRNO(value) },
        { "SCMP_ACT_KILL", SCMP_ACT_KILL },
        { "SCMP_ACT_KILL_PROCESS", SCMP_ACT_KILL_PROCESS },
        { "SCMP_ACT_KILL_THREAD", SCMP_ACT_KILL_THREAD },
        { "SCMP_ACT_LOG", SCMP_ACT_LOG },
        { "SCMP_ACT_TRACE", SCMP_ACT_TRACE(value) },
        { "SCMP_ACT_TRAP", SCMP_ACT_TRAP },
    };

    if (errnum->has && (errnum->value < 0 || errnum->value > UINT16_MAX))
        return err_set(err, -EINVAL, "errno %lld is out of range", (long long)errnum->value);
    if (str_eq(name, "SCMP_ACT_NOTIFY"))
        return err_set(err, -EOPNOTSUPP, "SCMP_ACT_NOTIFY is not supported");
    for (size_t i = 0; i < ARRAY_LEN(known); i++)
        if (str_eq(known[i].name, name)) {
            *ret = known[i].action;
            return 0;
        }
    return err_set(err, -EINVAL, "unknown action \"%s\"", name);
}

static int condition_of(const struct profile_arg *a, struct scmp_arg_cmp *ret, struct err *err)
{
    static const struct {
        const char *name;
        enum scmp_compare op;
    } known[] = { { "SCMP_CMP_NE", SCMP_CMP_NE },
                  { "SCMP_CMP_LT", SCMP_CMP_LT },
                  { "SCMP_CMP_LE", SCMP_CMP_LE },
                  { "SCMP_CMP_EQ", SCMP_CMP_EQ },
                  { "SCMP_CMP_GE", SCMP_CMP_GE },
                  { "SCMP_CMP_GT", SCMP_CMP_GT },
                  { "SCMP_CMP_MASKED_EQ", SCMP_CMP_MASKED_EQ } };

    if (a->index >= ARGS_MAX)
        return err_set(err, -EINVAL, "a system call has no argument %u", a->index);
    for (size_t i = 0; i < ARRAY_LEN(known); i++)
        if (str_eq(known[i].name, a->op)) {
            *ret = (struct scmp_arg_cmp){ a->index, known[i].op, a->value, a->two };
            return 0;
        }
    return err_set(err, -EINVAL, "unknown operator \"%s\"", a->op);
}

/* As with runc, all conditions must hold, unless several test the same argument. Then any one of them is enough. */
static int add_call(scmp_filter_ctx ctx, const char *name, uint32_t action, const struct scmp_arg_cmp *conditions,
                    unsigned len, struct err *err)
{
    int number = seccomp_syscall_resolve_name(name);
    unsigned per_rule = len, seen = 0;
    int r = 0;

    if (number == __NR_SCMP_ERROR)
        return 0; /* The system call belongs to another architecture, or is newer than libseccomp. */
    for (unsigned i = 0; i < len; i++) {
        per_rule = seen & (1U << conditions[i].arg) ? 1 : per_rule;
        seen |= 1U << conditions[i].arg;
    }
    if (len == 0)
        r = seccomp_rule_add_array(ctx, action, number, 0, conditions);
    for (unsigned i = 0; r == 0 && i < len; i += per_rule)
        r = seccomp_rule_add_array(ctx, action, number, per_rule, conditions + i);
    if (r == -EEXIST)
        return err_set(err, r, "the rule for %s conflicts with an earlier one", name);
    return r < 0 ? err_errno(err, -r, "%s", name) : 0;
}

static int add_calls(scmp_filter_ctx ctx, const struct profile_calls *c, uint32_t default_action,
                     struct seccomp_newest *newest, struct err *err)
{
    struct scmp_arg_cmp conditions[2 * ARGS_MAX] = { 0 };
    uint32_t action = 0;

    if (action_of(c->action, &c->errnum, &action, err) < 0)
        return err->code;
    if (c->args.len > ARRAY_LEN(conditions))
        return err_set(err, -E2BIG, "args: more than %zu", ARRAY_LEN(conditions));
    for (size_t i = 0; i < c->args.len; i++)
        if (condition_of(&c->args.items[i], &conditions[i], err) < 0)
            return err_wrap(err, "args[%zu]", i);
    for (size_t i = 0; i < c->names.len; i++) {
        seccomp_note_call(newest, c->names.items[i]);
        if (action != default_action) {
            if (add_call(ctx, c->names.items[i], action, conditions, (unsigned)c->args.len, err) < 0)
                return err->code;
        }
    }
    return 0;
}

static int add_architecture(scmp_filter_ctx ctx, const char *name, struct err *err)
{
    static const char prefix[] = "SCMP_ARCH_";
    AUTO(free) char *plain = xstrdup(str_has_prefix(name, prefix) ? name + strlen(prefix) : "");

    for (char *c = plain; *c; c++)
        *c = (char)tolower((unsigned char)*c);
    uint32_t token = seccomp_arch_resolve_name(plain);
    int r = token ? seccomp_arch_add(ctx, token) : -EINVAL;
    return r < 0 && r != -EEXIST ? err_errno(err, -r, "architecture \"%s\"", name) : 0;
}

static int flags_of(const struct profile *p, unsigned *ret, struct err *err)
{
    static const struct {
        const char *name;
        unsigned flag;
    } known[] = { { "SECCOMP_FILTER_FLAG_TSYNC", 0 }, /* The process has only one thread. */
                  { "SECCOMP_FILTER_FLAG_LOG", SECCOMP_FILTER_FLAG_LOG },
                  { "SECCOMP_FILTER_FLAG_SPEC_ALLOW", SECCOMP_FILTER_FLAG_SPEC_ALLOW } };

    *ret = 0;
    for (size_t i = 0; i < p->flags.len; i++) {
        size_t k = 0;

        while (k < ARRAY_LEN(known) && !str_eq(known[k].name, p->flags.items[i]))
            k++;
        if (k == ARRAY_LEN(known))
            return err_set(err, -EOPNOTSUPP, "flags[%zu]: \"%s\" is not supported", i, p->flags.items[i]);
        *ret |= known[k].flag;
    }
    return 0;
}

static int profile_fill_filter(scmp_filter_ctx ctx, const struct profile *p, uint32_t default_action,
                               struct seccomp_newest *newest, struct err *err)
{
    for (size_t i = 0; i < p->architectures.len; i++)
        if (add_architecture(ctx, p->architectures.items[i], err) < 0)
            return err->code;
    for (size_t i = 0; i < p->calls.len; i++)
        if (add_calls(ctx, &p->calls.items[i], default_action, newest, err) < 0)
            return err_wrap(err, "syscalls[%zu]", i);
    return 0;
}

/* ---- parsing: no rule may be lost without an error ---- */

/* The keys of the top level come first. */
enum { TOP_LEVEL_KEYS = 5 };
static const char *const rule_keys[] = { "syscalls",     "architectures", "flags",  "defaultErrnoRet",
                                         "listenerPath", "names",         "action", "args",
                                         "errnoRet",     "index",         "value",  "valueTwo" };

static const char *rule_key_at(const void *user, size_t i)
{
    (void)user;
    return rule_keys[i];
}

/* A misspelt key would drop a rule. Unknown keys that resemble no real one are comments. */
static int check_unknown_keys(const struct json_paths *unknown, struct err *err)
{
    if (unknown->more > 0)
        return err_set(err, -E2BIG, "more than %zu unknown keys, such as %s", unknown->len, unknown->items[0]);
    for (size_t i = 0; i < unknown->len; i++) {
        const char *dot = strrchr(unknown->items[i], '.'), *key = dot ? dot + 1 : unknown->items[i];
        const char *meant = str_nearest(key, dot ? ARRAY_LEN(rule_keys) : TOP_LEVEL_KEYS, rule_key_at, NULL);

        for (size_t k = 0; k < ARRAY_LEN(rule_keys); k++)
            meant = strcasecmp(key, rule_keys[k]) == 0 ? rule_keys[k] : meant;
        if (meant)
            return err_set(err, -EINVAL, "unknown key %s: did you mean \"%s\"?", unknown->items[i], meant);
    }
    return 0;
}

static bool action_permits(const char *action)
{
    return str_eq(action, "SCMP_ACT_ALLOW") || str_eq(action, "SCMP_ACT_LOG");
}

static bool has_docker_conditions(const struct profile_calls *c)
{
    return c->includes.len > strlen("{}") || c->excludes.len > strlen("{}");
}

/* A rule without args hides all other rules for its system call, and libseccomp reports no error for that. */
static int check_hidden_denials(const struct profile *p, struct err *err)
{
    struct map permitted = { .len = 0 }; /* system call → its entry */
    int r = 0;

    for (const struct profile_calls *c = p->calls.items; c < p->calls.items + p->calls.len; c++)
        if (action_permits(c->action) && !str_eq(c->action, p->action) && !c->args.len && !has_docker_conditions(c))
            for (size_t i = 0; i < c->names.len; i++)
                (void)map_put(&permitted, c->names.items[i], (void *)(uintptr_t)c);
    for (size_t n = 0; r == 0 && n < p->calls.len; n++) {
        const struct profile_calls *c = &p->calls.items[n];

        if (action_permits(c->action) || has_docker_conditions(c))
            continue;
        for (size_t i = 0; r == 0 && i < c->names.len; i++) {
            const struct profile_calls *other = map_get(&permitted, c->names.items[i]);

            if (other)
                r = err_set(err, -EEXIST,
                            "syscalls[%zu]: the rule for %s conflicts with syscalls[%td], which always allows it", n,
                            c->names.items[i], other - p->calls.items);
        }
    }
    map_done(&permitted);
    return r;
}

/* Rewrites the entries with the keys of the OCI runtime specification. */
static int normalize_entries(struct profile *p, bool has_unknown_keys, struct arena *arena, struct err *err)
{
    struct profile_calls *entries = arena_alloc(arena, (p->calls.len + 1) * sizeof(*entries));

    if (!entries)
        return err_set(err, -E2BIG, "the profile is too large");
    for (size_t i = 0; i < p->calls.len; i++) {
        const struct profile_calls *c = &p->calls.items[i];

        if (!str_empty(c->name) && c->names.len > 0)
            return err_set(err, -EINVAL, "syscalls[%zu]: both \"name\" and \"names\" are set", i);
        if (str_empty(c->name) && c->names.len == 0 && has_unknown_keys)
            return err_set(err, -EINVAL, "syscalls[%zu]: \"names\" is missing", i);
        entries[i] = *c;
        if (!str_empty(c->name)) {
            entries[i].names.items = &c->name;
            entries[i].names.len = 1;
        }
        entries[i].name = NULL;
    }
    p->calls.items = entries;
    if (check_hidden_denials(p, err) < 0)
        return err->code;
    for (size_t i = 0; i < p->calls.len; i++)
        entries[i].includes = entries[i].excludes = (struct json_raw){ .len = 0 };
    return 0;
}

static int profile_parse(const char *text, size_t len, struct arena *arena, struct profile *ret, struct err *err)
{
    struct json_paths unknown = { .len = 0 };
    const struct json_decode_opts opts = { .unknown_below = "", .ret_unknown = &unknown, .like_go = true };

    if (json_decode(&profile_type, text, len, &opts, arena, ret, err) < 0)
        return err->code;
    if (check_unknown_keys(&unknown, err) < 0)
        return err->code;
    return normalize_entries(ret, unknown.len > 0, arena, err);
}

/* ret_program: NULL only checks that libseccomp accepts every rule. */
static int profile_compile(const struct profile *p, struct buf *ret_program, struct err *err)
{
    struct seccomp_newest newest = { { 0 } };
    uint32_t default_action = 0;

    if (action_of(p->action, &p->errnum, &default_action, err) < 0)
        return err_wrap(err, "defaultAction");
    scmp_filter_ctx ctx = seccomp_init(default_action);
    if (!ctx)
        return err_set(err, -ENOMEM, "cannot initialize libseccomp");
    int r = profile_fill_filter(ctx, p, default_action, &newest, err);
    if (r == 0 && ret_program) {
        /* System calls that are newer than the profile fail with ENOSYS, so that programs fall back to older ones. */
        if (default_action != SCMP_ACT_ALLOW && default_action != SCMP_ACT_LOG &&
            default_action != SCMP_ACT_ERRNO(ENOSYS))
            seccomp_add_newer_calls(ctx, &newest, ret_program);
        r = seccomp_export(ctx, ret_program, err);
    }
    seccomp_release(ctx);
    return r;
}

int rt_seccomp_profile(const char *text, size_t len, struct buf *ret_program, unsigned *ret_flags, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(8 * LIMIT_SECCOMP_PROFILE_BYTES);
    struct profile p;

    if (profile_parse(text, len, arena, &p, err) < 0 || flags_of(&p, ret_flags, err) < 0)
        return err->code;
    if (!str_empty(p.listener))
        return err_set(err, -EOPNOTSUPP, "listenerPath is not supported");
    return profile_compile(&p, ret_program, err);
}

int rt_seccomp_normalize(struct buf *text, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(8 * LIMIT_SECCOMP_PROFILE_BYTES);
    struct profile p;

    if (profile_parse(buf_str(text), text->len, arena, &p, err) < 0)
        return err->code;
    if (profile_compile(&p, NULL, err) < 0 && err->code != -EOPNOTSUPP) /* OCI runtimes support SCMP_ACT_NOTIFY. */
        return err->code;
    err_clear(err);
    buf_clear(text);
    return json_encode(&profile_type, &p, text) < 0 ? err_set(err, -E2BIG, "the profile is too large") : 0;
}
