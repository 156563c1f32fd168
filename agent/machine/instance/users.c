/* SPDX-License-Identifier: Apache-2.0 */
#include "instance/users.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>

#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/proc.h"
#include "base/str.h"

#define USER "kubelet"

enum { GETSUBIDS_TIMEOUT_MS = 10000, GUEST_PODS = 128, SUBRANGES = 256 };

/* ---- parsing ---- */

/* Parses "0: kubelet 65536 7208960", or "kubelet:65536:7208960". */
static int users_parse_line(const char *text, struct rt_ids *ret, struct err *err)
{
    AUTO(free) char *line = xstrndup(text, strcspn(text, "\n"));
    int64_t first, len;

    if (text[strcspn(text, "\n")] && text[strcspn(text, "\n") + 1])
        return err_set(err, -EINVAL, "error parsing line \"%s\": it must contain only one line", text);
    for (char *c = line; *c; c++)
        *c = *c == ':' ? ' ' : *c;
    char *last = strrchr(line, ' ');
    if (last)
        *last = '\0';
    char *before = strrchr(line, ' ');
    if (!last || !before)
        return err_set(err, -EINVAL, "invalid line \"%s\"", text);
    if (str_to_i64(before + 1, 0, UINT32_MAX, &first) < 0)
        return err_set(err, -EINVAL, "invalid line \"%s\"", text);
    if (str_to_i64(last + 1, 0, UINT32_MAX, &len) < 0)
        return err_set(err, -EINVAL, "invalid line \"%s\"", text);
    *ret = (struct rt_ids){ (uint32_t)first, (uint32_t)len };
    return 0;
}

static int users_check(const struct rt_ids *ids, const struct config *c, struct err *err)
{
    const uint32_t per_pod = (uint32_t)c->ids_per_pod;

    if (ids->first % per_pod)
        return err_set(err, -EINVAL, USER " user assigned ID %u is not a multiple of %u", ids->first, per_pod);
    if (ids->first < per_pod)
        return err_set(err, -EINVAL, USER " user assigned ID %u must be greater or equal to %u", ids->first, per_pod);
    if (ids->len % per_pod)
        return err_set(err, -EINVAL, USER " user assigned IDs length %u is not a multiple of %u", ids->len, per_pod);
    if (ids->len / per_pod < c->max_pods)
        return err_set(err, -EINVAL, USER " user assigned IDs are not enough to support %lld pods",
                       (long long)c->max_pods);
    return 0;
}

static struct rt_ids guest_id_range(struct rt_ids all, const struct config *c)
{
    const uint32_t part = (uint32_t)c->ids_per_pod * GUEST_PODS;
    const uint64_t hash = str_hash(c->run_dir, strlen(c->run_dir));

    if (all.len / c->ids_per_pod < GUEST_PODS * SUBRANGES)
        return all; /* The configured range is too small to divide. */
    return (struct rt_ids){ all.first + part * (1 + (uint32_t)(hash % (SUBRANGES - 1))), part };
}

int instance_users_parse(const char *uids, const char *gids, const struct config *c, struct rt_ids *ret,
                         struct err *err)
{
    const uint32_t per_pod = (uint32_t)c->ids_per_pod;

    *ret = (struct rt_ids){ per_pod, UINT32_MAX - per_pod + 1 };
    if (!str_eq(uids, gids))
        return err_set(err, -EINVAL, "mismatched subuids and subgids for user \"" USER "\"");
    if (!str_empty(uids)) {
        if (users_parse_line(uids, ret, err) < 0)
            return err->code;
        if (users_check(ret, c, err) < 0)
            return err->code;
    }
    if (c->guest)
        *ret = guest_id_range(*ret, c);
    return 0;
}

/* ---- getsubids, or the files ---- */

static int read_lines(const char *path, struct buf *ret)
{
    AUTO(buf_done) struct buf text = BUF_INIT(MIB);
    const int r = file_read_optional(AT_FDCWD, path, &text, NULL);

    if (r < 0)
        return r;
    AUTO(strv_free) char **lines = strv_split(buf_str(&text), '\n');
    for (char **line = lines; *line; line++)
        if (str_has_prefix(*line, USER ":"))
            buf_printf(ret, "%s\n", *line);
    return 0;
}

/* The result is empty if no IDs are assigned. getsubids reports that like any other failure, so the file decides. */
static int read_subordinate_ids(bool groups, struct buf *ret)
{
    static const char *const for_users[] = { "getsubids", USER, NULL };
    static const char *const for_groups[] = { "getsubids", "-g", USER, NULL };
    const char *const *argv = groups ? for_groups : for_users;
    const struct proc_spec spec = { .path = argv[0], .argv = argv };
    struct proc_exit exit;
    const int r = proc_run(&spec, GETSUBIDS_TIMEOUT_MS, ret, NULL, &exit, NULL);

    if (r == 0 && exit.code == 0)
        return 0;
    if (r != 0 && r != -ENOENT && r != -EACCES)
        return r;
    buf_clear(ret);
    return read_lines(groups ? "/etc/subgid" : "/etc/subuid", ret);
}

int instance_users(const struct config *c, struct rt_ids *ret, struct err *err)
{
    AUTO(buf_done) struct buf uids = BUF_INIT(64 * KIB);
    AUTO(buf_done) struct buf gids = BUF_INIT(64 * KIB);
    int r = read_subordinate_ids(false, &uids);

    if (r == 0)
        r = read_subordinate_ids(true, &gids);
    if (r < 0) /* The default range could overlap the ids of other users. */
        return err_errno(err, -r, "read the subordinate ids of the user " USER);
    return instance_users_parse(buf_str(&uids), buf_str(&gids), c, ret, err);
}
