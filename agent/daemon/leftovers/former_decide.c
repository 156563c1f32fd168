/* SPDX-License-Identifier: Apache-2.0 */
/* former_decide.c - decides whether a process belongs to a container of a former node agent. Pure. */
#include "leftovers/former.h"

#include "base/mem.h"
#include "base/str.h"

enum { UID_MIN_CHARS = 32, STAT_STATE = 0, STAT_PARENT = 1, STAT_START_TIME = 19 };

/* A pod's cgroup is "podUID", or with systemd "kubepods-QOS-podUID.slice" with underscores in the UID. A runtime with
 * the other cgroup driver appends ":PREFIX:ID" to the second form. */
static const char *former_uid_of_cgroup(const char *name, struct arena *arena)
{
    const char *start = str_has_prefix(name, "pod") ? name + strlen("pod") : NULL;

    if (!start && strstr(name, "kubepods")) {
        const char *mark = strstr(strstr(name, "kubepods"), "-pod");

        start = mark ? mark + strlen("-pod") : NULL;
    }
    if (!start)
        return NULL;
    const size_t len = strspn(start, "0123456789abcdef-_");
    if (len < UID_MIN_CHARS || (start[len] && !str_has_prefix(start + len, ".slice")))
        return NULL;
    char *uid = arena_strndup(arena, start, len);
    for (char *underscore = strchr(uid, '_'); underscore; underscore = strchr(underscore, '_'))
        *underscore = '-';
    return uid;
}

bool former_parse_cgroup(const char *text, struct arena *arena, struct former_process *p)
{
    AUTO(strv_free) char **lines = strv_split(text, '\n');

    for (char **line = lines; *line; line++) {
        AUTO(strv_free) char **names = strv_split(*line, '/');

        for (char **name = names; *name; name++) {
            p->pod_uid = former_uid_of_cgroup(*name, arena);
            if (!p->pod_uid)
                continue;
            p->cgroup = arena_printf(arena, "%s/%s", *name, str_or(name[1], ""));
            return true;
        }
    }
    return false;
}

bool former_parse_stat(const char *text, struct arena *arena, struct former_process *p)
{
    const char *open = strchr(text, '('), *close = strrchr(text, ')');
    int64_t parent_pid;

    if (!open || !close || close < open || close[1] != ' ')
        return false;
    AUTO(strv_free) char **fields = strv_split(close + 2, ' ');
    if (strv_len(fields) <= STAT_START_TIME || str_eq(fields[STAT_STATE], "Z") || str_eq(fields[STAT_STATE], "X"))
        return false;
    if (str_to_i64(fields[STAT_PARENT], 0, INT32_MAX, &parent_pid) < 0)
        return false;
    if (str_to_u64(fields[STAT_START_TIME], UINT64_MAX, &p->start_ticks) < 0)
        return false;
    p->parent_pid = (pid_t)parent_pid;
    p->name = arena_strndup(arena, open + 1, (size_t)(close - open - 1));
    return true;
}

enum former_supervisor former_supervisor_of(const char *process_name)
{
    if (str_has_prefix(process_name, "oarsman"))
        return SUPERVISOR_OARSMAN;
    return str_has_prefix(process_name, "containerd-shim") ? SUPERVISOR_SHIM : SUPERVISOR_UNKNOWN;
}

/* The agent records a pod before it starts a container, but a record can outlast a return to the kubelet. */
bool former_is_foreign(const struct former_evidence *e)
{
    if (e->supervisor == SUPERVISOR_OARSMAN)
        return false;
    if (e->supervisor == SUPERVISOR_SHIM && !e->uses_cri)
        return true;
    return e->has_kubelet_dir && !e->has_record;
}
