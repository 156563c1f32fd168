/* SPDX-License-Identifier: Apache-2.0 */
#include "bundle/process.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>

#include "base/buf.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/str.h"
#include "bundle/capability.h"

int process_args(const struct rt_strings *command, const struct rt_strings *args,
                 const struct rt_strings *image_entrypoint, const struct rt_strings *image_cmd, char ***ret,
                 struct err *err)
{
    static const struct rt_strings none;
    bool own = command->len > 0;
    /* ENTRYPOINT [""] takes back that of the image below. */
    bool taken_back = image_entrypoint->len == 1 && str_empty(image_entrypoint->items[0]);
    const struct rt_strings *first = own ? command : taken_back ? &none : image_entrypoint;
    const struct rt_strings *second = own || args->len > 0 ? args : image_cmd;
    char **all = strv_new();

    for (size_t i = 0; i < first->len; i++)
        strv_push(&all, first->items[i]);
    for (size_t i = 0; i < second->len; i++)
        strv_push(&all, second->items[i]);
    if (strv_len(all) == 0) {
        strv_free(all);
        return err_set(err, -EINVAL, "no command specified");
    }
    *ret = all;
    return 0;
}

static void process_put(struct map *env, const char *name, const char *value)
{
    free(map_put(env, name, xstrdup(value)));
}

static void put_default(struct map *env, const char *name, const char *value)
{
    if (value && !map_get(env, name))
        process_put(env, name, value);
}

char **process_env(const struct process_env_input *in)
{
    AUTO(map_done) struct map env = MAP_INIT;
    char **list = strv_new();
    const char *name;
    void *value;

    process_put(&env, "PATH", PROCESS_DEFAULT_PATH);
    if (!str_empty(in->hostname))
        process_put(&env, "HOSTNAME", in->hostname);
    for (size_t i = 0; i < in->image->len; i++) {
        const char *pair = in->image->items[i], *equals = strchr(pair, '=');
        AUTO(free) char *key = xstrndup(pair, strcspn(pair, "="));
        process_put(&env, key, equals ? equals + 1 : "");
    }
    for (size_t i = 0; i < in->container_len; i++)
        process_put(&env, in->container[i].key, in->container[i].value);
    if (str_eq(map_get(&env, "HOME"), ""))
        free(map_remove(&env, "HOME"));
    put_default(&env, "HOME", in->home);
    put_default(&env, "TERM", in->tty ? "xterm" : NULL);
    for (size_t i = 0; map_next(&env, &i, &name, &value);) {
        strv_pushf(&list, "%s=%s", name, (const char *)value);
        free(value);
    }
    return list;
}

/* ---- users ----
 * passwd: name:password:uid:gid:comment:home:shell, group: name:password:gid:member,member. A line of another form
 * is nobody's. A numeric user needs no line; without one its group is 0 and its home is "/". */

#define FIELDS_MAX     7
#define LINE_BLANKS    " \t\v\f\r"
#define REFUSED_REASON "CreateContainerConfigError"

struct line {
    const char *text[FIELDS_MAX];
    size_t len[FIELDS_MAX];
    size_t fields;
};

/* The next line's fields; NULL at the end. White space around the line, such as the CR of a CRLF, is ignored. */
static const char *user_next_line(const char *at, struct line *ret)
{
    const char *newline = at + strcspn(at, "\n"), *end = newline;

    if (!*at)
        return NULL;
    at += strspn(at, LINE_BLANKS);
    while (end > at && strchr(LINE_BLANKS, end[-1]))
        end--;
    ret->fields = 0;
    for (const char *p = at; p <= end && ret->fields < FIELDS_MAX;) {
        const char *colon = memchr(p, ':', (size_t)(end - p));
        const size_t len = (size_t)((colon ? colon : end) - p);

        ret->text[ret->fields] = p;
        ret->len[ret->fields++] = len;
        p += len + 1;
    }
    return *newline ? newline + 1 : newline;
}

static bool field_is(const struct line *l, size_t field, const char *s)
{
    return field < l->fields && strlen(s) == l->len[field] && memcmp(l->text[field], s, l->len[field]) == 0;
}

static int64_t field_id(const struct line *l, size_t field) /* -1: none */
{
    char text[16];
    int64_t id;

    if (field >= l->fields || l->len[field] >= sizeof(text))
        return -1;
    memcpy(text, l->text[field], l->len[field]);
    text[l->len[field]] = '\0';
    return rt_id_parse(text, &id) < 0 ? -1 : id;
}

enum { PASSWD_NAME = 0, PASSWD_UID = 2, PASSWD_GID = 3, PASSWD_HOME = 5 };
enum { GROUP_NAME = 0, GROUP_GID = 2, GROUP_MEMBERS = 3 };

/* By name, or by id when name is NULL. */
static bool find_user(const char *passwd, const char *name, int64_t uid, struct line *ret)
{
    for (const char *at = user_next_line(passwd, ret); at; at = user_next_line(at, ret))
        if (field_id(ret, PASSWD_UID) >= 0 &&
            (name ? field_is(ret, PASSWD_NAME, name) : field_id(ret, PASSWD_UID) == uid))
            return true;
    return false;
}

char *user_home(const char *passwd, int64_t uid)
{
    struct line l;

    if (find_user(passwd, NULL, uid, &l) && l.fields > PASSWD_HOME && l.len[PASSWD_HOME] > 0)
        return xstrndup(l.text[PASSWD_HOME], l.len[PASSWD_HOME]);
    return xstrdup("/");
}

struct group_set {
    struct map seen; /* by the decimal gid */
    size_t cap;      /* of user_ids.groups */
};

static void add_group(struct user_ids *u, struct group_set *set, int64_t gid)
{
    char key[24];

    if (u->groups_len > LIMIT_CONTAINER_GROUPS) /* which is refused in the end */
        return;
    (void)snprintf(key, sizeof(key), "%lld", (long long)gid);
    if (map_put(&set->seen, key, set))
        return;
    u->groups = xgrow(u->groups, &set->cap, u->groups_len + 1, sizeof(*u->groups));
    u->groups[u->groups_len++] = gid;
}

static int compare_gids(const void *a, const void *b)
{
    int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;

    return (x > y) - (x < y);
}

/* A comment grants nothing. A group that has the user's name counts like any other, although containerd skips it. */
static bool is_member(const struct line *l, const char *name, size_t name_len)
{
    const char *at, *end;

    if (l->fields <= GROUP_MEMBERS || l->text[GROUP_NAME][0] == '#')
        return false;
    at = l->text[GROUP_MEMBERS];
    end = at + l->len[GROUP_MEMBERS];
    while (at < end) {
        const char *comma = memchr(at, ',', (size_t)(end - at));
        size_t len = (size_t)((comma ? comma : end) - at);

        if (len == name_len && memcmp(at, name, len) == 0)
            return true;
        at += len + 1;
    }
    return false;
}

static int id_out_of_range(const char *what, const char *id, struct err *err)
{
    return err_set_reason(err, -EINVAL, REFUSED_REASON, "%s %s is out of range: ids are between 0 and %d", what, id,
                          RT_ID_MAX);
}

/* user: a name or a number. Fills uid, gid, home and the line (fields == 0: none). */
static int user_take_user(struct user_ids *u, const char *user, const char *passwd, struct line *l, struct err *err)
{
    int64_t uid;
    int r = rt_id_parse(user, &uid);

    if (r == -ERANGE)
        return id_out_of_range("user", user, err);
    if (!find_user(passwd, r == 0 ? NULL : user, uid, l)) {
        l->fields = 0;
        if (r < 0)
            return err_set(err, -EINVAL, "unable to find user %s: no matching entries in passwd file", user);
        u->uid = uid;
        return 0;
    }
    u->uid = field_id(l, PASSWD_UID);
    if (field_id(l, PASSWD_GID) >= 0)
        u->gid = field_id(l, PASSWD_GID);
    if (l->fields > PASSWD_HOME && l->len[PASSWD_HOME] > 0)
        u->home = xstrndup(l->text[PASSWD_HOME], l->len[PASSWD_HOME]);
    return 0;
}

static int take_group(struct user_ids *u, const char *name, const char *group, struct err *err)
{
    struct line l;
    int r = rt_id_parse(name, &u->gid);

    if (r == -ERANGE)
        return id_out_of_range("group", name, err);
    for (const char *at = user_next_line(group, &l); r < 0 && at; at = user_next_line(at, &l))
        if (field_is(&l, GROUP_NAME, name) && field_id(&l, GROUP_GID) >= 0) {
            u->gid = field_id(&l, GROUP_GID);
            r = 0;
        }
    return r == 0 ? 0 : err_set(err, -EINVAL, "unable to find group %s: no matching entries in group file", name);
}

/* What does not fit would be cut to 32 bits further on, and become another number, even that of root. */
static int check_groups(const struct rt_security *security, struct err *err)
{
    int64_t worst = security->has_gid ? security->gid : 0;

    for (size_t i = 0; i < security->supplemental_groups_len && worst >= 0 && worst <= RT_ID_MAX; i++)
        worst = security->supplemental_groups[i];
    if (worst >= 0 && worst <= RT_ID_MAX)
        return 0;
    AUTO(free) char *text = xasprintf("%lld", (long long)worst);
    return id_out_of_range("group", text, err);
}

int user_resolve(const struct rt_security *security, const char *image_user, const char *passwd, const char *group,
                 struct user_ids *ret, struct err *err)
{
    AUTO(user_ids_done) struct user_ids u = { 0 };
    AUTO(free)
    char *user = security->has_uid ? xasprintf("%lld", (long long)security->uid)
                                   : xstrdup(str_or(security->username, str_or(image_user, "0")));
    char *colon = strchr(user, ':');
    struct line l = { .fields = 0 }, g;
    struct group_set set = { .seen = MAP_INIT };

    if (colon)
        *colon++ = '\0';
    const char *name = str_or(user, "0");
    int r = check_groups(security, err);
    if (r == 0)
        r = user_take_user(&u, name, passwd, &l, err);
    if (r == 0 && security->not_root && u.uid == 0)
        r = err_set_reason(err, -EPERM, REFUSED_REASON,
                           "container has runAsNonRoot and image will run as root (its user is \"%s\")", name);
    if (r == 0 && !str_empty(colon) && !security->has_gid)
        r = take_group(&u, colon, group, err);
    if (r < 0)
        return r;
    if (security->has_gid)
        u.gid = security->gid;
    add_group(&u, &set, u.gid);
    if (l.fields > 0 && !security->supplemental_groups_strict)
        for (const char *at = user_next_line(group, &g); at; at = user_next_line(at, &g))
            if (field_id(&g, GROUP_GID) >= 0 && is_member(&g, l.text[PASSWD_NAME], l.len[PASSWD_NAME]))
                add_group(&u, &set, field_id(&g, GROUP_GID));
    for (size_t i = 0; i < security->supplemental_groups_len; i++)
        add_group(&u, &set, security->supplemental_groups[i]);
    map_done(&set.seen);
    if (u.groups_len > LIMIT_CONTAINER_GROUPS)
        return err_set(err, -E2BIG, "user %s is in more than %d groups", name, LIMIT_CONTAINER_GROUPS);
    qsort(u.groups, u.groups_len, sizeof(*u.groups), compare_gids);
    if (!u.home)
        u.home = xstrdup("/");
    *ret = TAKE(u, (struct user_ids){ 0 });
    return 0;
}

static int read_below(int root_fd, const char *path, struct buf *ret, struct err *err)
{
    AUTO(close) int fd = -1;
    struct stat st;
    char link[64];
    int r = path_open_beneath(root_fd, path, O_PATH, 0, &fd, err); /* A device or a FIFO is never opened. */

    if (r == -ENOENT || r == -ENOTDIR) {
        err_clear(err);
        return 0;
    }
    if (r < 0)
        return r;
    if (fstat(fd, &st) < 0 || !S_ISREG(st.st_mode))
        return err_set(err, -EINVAL, "the image's %s is not a file", path);
    (void)snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
    r = file_read(AT_FDCWD, link, ret, NULL);
    if (r == -E2BIG)
        return err_set(err, r, "the image's %s is larger than %zu bytes", path, ret->max_bytes);
    return r < 0 ? err_errno(err, -r, "read the image's %s", path) : 0;
}

int user_resolve_in(int root_fd, const struct rt_security *security, const char *image_user, struct user_ids *ret,
                    struct err *err)
{
    AUTO(buf_done) struct buf passwd = BUF_INIT(LIMIT_CONTAINER_USER_FILE_BYTES);
    AUTO(buf_done) struct buf group = BUF_INIT(LIMIT_CONTAINER_USER_FILE_BYTES);
    int r = read_below(root_fd, "/etc/passwd", &passwd, err);

    if (r == 0)
        r = read_below(root_fd, "/etc/group", &group, err);
    return r < 0 ? r : user_resolve(security, image_user, buf_str(&passwd), buf_str(&group), ret, err);
}

struct rt_user user_as_rt(const struct user_ids *u)
{
    return (struct rt_user){ .uid = u->uid, .gid = u->gid, .groups = { u->groups, u->groups_len } };
}

void user_ids_done(struct user_ids *u)
{
    free(u->groups);
    free(u->home);
    *u = (struct user_ids){ 0 };
}

/* ---- capabilities ---- */

#define BIT(cap) (UINT64_C(1) << (cap))

static const char *const names[CAPABILITY_NR] = {
    [CAP_CHOWN] = "CAP_CHOWN",
    [CAP_DAC_OVERRIDE] = "CAP_DAC_OVERRIDE",
    [CAP_DAC_READ_SEARCH] = "CAP_DAC_READ_SEARCH",
    [CAP_FOWNER] = "CAP_FOWNER",
    [CAP_FSETID] = "CAP_FSETID",
    [CAP_KILL] = "CAP_KILL",
    [CAP_SETGID] = "CAP_SETGID",
    [CAP_SETUID] = "CAP_SETUID",
    [CAP_SETPCAP] = "CAP_SETPCAP",
    [CAP_LINUX_IMMUTABLE] = "CAP_LINUX_IMMUTABLE",
    [CAP_NET_BIND_SERVICE] = "CAP_NET_BIND_SERVICE",
    [CAP_NET_BROADCAST] = "CAP_NET_BROADCAST",
    [CAP_NET_ADMIN] = "CAP_NET_ADMIN",
    [CAP_NET_RAW] = "CAP_NET_RAW",
    [CAP_IPC_LOCK] = "CAP_IPC_LOCK",
    [CAP_IPC_OWNER] = "CAP_IPC_OWNER",
    [CAP_SYS_MODULE] = "CAP_SYS_MODULE",
    [CAP_SYS_RAWIO] = "CAP_SYS_RAWIO",
    [CAP_SYS_CHROOT] = "CAP_SYS_CHROOT",
    [CAP_SYS_PTRACE] = "CAP_SYS_PTRACE",
    [CAP_SYS_PACCT] = "CAP_SYS_PACCT",
    [CAP_SYS_ADMIN] = "CAP_SYS_ADMIN",
    [CAP_SYS_BOOT] = "CAP_SYS_BOOT",
    [CAP_SYS_NICE] = "CAP_SYS_NICE",
    [CAP_SYS_RESOURCE] = "CAP_SYS_RESOURCE",
    [CAP_SYS_TIME] = "CAP_SYS_TIME",
    [CAP_SYS_TTY_CONFIG] = "CAP_SYS_TTY_CONFIG",
    [CAP_MKNOD] = "CAP_MKNOD",
    [CAP_LEASE] = "CAP_LEASE",
    [CAP_AUDIT_WRITE] = "CAP_AUDIT_WRITE",
    [CAP_AUDIT_CONTROL] = "CAP_AUDIT_CONTROL",
    [CAP_SETFCAP] = "CAP_SETFCAP",
    [CAP_MAC_OVERRIDE] = "CAP_MAC_OVERRIDE",
    [CAP_MAC_ADMIN] = "CAP_MAC_ADMIN",
    [CAP_SYSLOG] = "CAP_SYSLOG",
    [CAP_WAKE_ALARM] = "CAP_WAKE_ALARM",
    [CAP_BLOCK_SUSPEND] = "CAP_BLOCK_SUSPEND",
    [CAP_AUDIT_READ] = "CAP_AUDIT_READ",
    [CAP_PERFMON] = "CAP_PERFMON",
    [CAP_BPF] = "CAP_BPF",
    [CAP_CHECKPOINT_RESTORE] = "CAP_CHECKPOINT_RESTORE",
};

const uint64_t capability_all = (UINT64_C(1) << CAPABILITY_NR) - 1;
const uint64_t capability_default = BIT(CAP_CHOWN) | BIT(CAP_DAC_OVERRIDE) | BIT(CAP_FSETID) | BIT(CAP_FOWNER) |
                                    BIT(CAP_MKNOD) | BIT(CAP_NET_RAW) | BIT(CAP_SETGID) | BIT(CAP_SETUID) |
                                    BIT(CAP_SETFCAP) | BIT(CAP_SETPCAP) | BIT(CAP_NET_BIND_SERVICE) |
                                    BIT(CAP_SYS_CHROOT) | BIT(CAP_KILL) | BIT(CAP_AUDIT_WRITE);

const char *capability_name(int number)
{
    return number >= 0 && number < CAPABILITY_NR ? names[number] : NULL;
}

struct capability_list {
    bool all;
    uint64_t named;
};

/* An unknown name is skipped and reported in *cuts. with_prefix: "CAP_CHOWN" is accepted for "CHOWN". */
static struct capability_list parse_capabilities(const struct rt_strings *list, bool with_prefix, unsigned *cuts)
{
    struct capability_list parsed = { .all = false };

    for (size_t i = 0; i < list->len; i++) {
        const char *name = list->items[i];
        int cap = 0;

        if (with_prefix && strncasecmp(name, "CAP_", 4) == 0)
            name += 4;
        while (cap < CAPABILITY_NR && strcasecmp(names[cap] + 4, name) != 0)
            cap++;
        if (cap < CAPABILITY_NR)
            parsed.named |= BIT(cap);
        else if (strcasecmp(name, "ALL") == 0)
            parsed.all = true;
        else
            *cuts |= OWN_CUT_UNKNOWN_NAMES;
    }
    return parsed;
}

uint64_t capability_mask(const struct rt_strings *add, const struct rt_strings *drop, unsigned *cuts)
{
    const struct capability_list added = parse_capabilities(add, false, cuts);
    const struct capability_list dropped = parse_capabilities(drop, true, cuts);
    const uint64_t base = dropped.all ? 0 : added.all ? capability_all : capability_default;

    return (base | added.named) & ~dropped.named;
}

/* ---- what this process may give away ---- */

#define OOM_SCORE_ADJ_MIN (-1000)
#define NR_OPEN           "/proc/sys/fs/nr_open"

static int read_oom_score_adj(int *ret, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(32);
    int64_t value;
    int r = file_read(AT_FDCWD, "/proc/self/oom_score_adj", &text, err);

    if (r < 0)
        return r;
    while (text.len > 0 && text.data[text.len - 1] == '\n')
        text.data[--text.len] = '\0';
    if (str_to_i64(buf_str(&text), OOM_SCORE_ADJ_MIN, 1000, &value) < 0)
        return err_set(err, -EINVAL, "/proc/self/oom_score_adj: \"%s\"", buf_str(&text));
    *ret = (int)value;
    return 0;
}

/* With CAP_SYS_RESOURCE a hard limit can be raised up to the kernel's own. */
static int read_nofile_hard(uint64_t capabilities, uint64_t *ret, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(32);
    struct rlimit nofile;
    int64_t most;

    if (getrlimit(RLIMIT_NOFILE, &nofile) < 0)
        return err_errno(err, errno, "getrlimit");
    *ret = nofile.rlim_max;
    const int r = capabilities & BIT(CAP_SYS_RESOURCE) ? file_read_optional(AT_FDCWD, NR_OPEN, &text, err)
                                                       : PATH_ABSENT;
    if (r != PATH_PRESENT)
        return r < 0 ? r : 0;
    text.data[strcspn(buf_str(&text), "\n")] = '\0';
    if (str_to_i64(text.data, 1, INT64_MAX, &most) == 0)
        *ret = (uint64_t)most;
    return 0;
}

int own_power_read(struct own_power *ret, struct err *err)
{
    struct own_power own = { 0 };
    int r = read_oom_score_adj(&own.oom_score_adj, err);

    if (r < 0)
        return r;
    for (int i = 0; i < CAPABILITY_NR; i++)
        if (prctl(PR_CAPBSET_READ, i, 0, 0, 0) == 1)
            own.capabilities |= BIT(i);
    if (own.capabilities & BIT(CAP_SYS_RESOURCE))
        own.oom_score_adj = OOM_SCORE_ADJ_MIN;
    r = read_nofile_hard(own.capabilities, &own.nofile_hard, err);
    if (r == 0)
        *ret = own;
    return r;
}

uint64_t own_clamp_capabilities(const struct own_power *own, uint64_t wanted, unsigned *cuts)
{
    if (wanted & ~own->capabilities)
        *cuts |= OWN_CUT_CAPABILITIES;
    return wanted & own->capabilities;
}

int own_clamp_oom_score_adj(const struct own_power *own, int wanted, unsigned *cuts)
{
    if (wanted >= own->oom_score_adj)
        return wanted;
    *cuts |= OWN_CUT_OOM_SCORE_ADJ;
    return own->oom_score_adj;
}

uint64_t own_clamp_nofile(const struct own_power *own, uint64_t wanted, unsigned *cuts)
{
    if (wanted <= own->nofile_hard)
        return wanted;
    *cuts |= OWN_CUT_NOFILE;
    return own->nofile_hard;
}

const char *own_cut_text(enum own_cut cut)
{
    switch (cut) {
    case OWN_CUT_CAPABILITIES:
        return "containers are limited to the capability bounding set of this process, which is not complete";
    case OWN_CUT_OOM_SCORE_ADJ:
        return "without CAP_SYS_RESOURCE a container's oom_score_adj cannot be lower than that of this process";
    case OWN_CUT_UNKNOWN_NAMES:
        return "unknown capabilities are ignored; a name in \"add\" must not begin with CAP_";
    case OWN_CUT_NOFILE:
        return "containers may open fewer files than 524288: the hard limit of this process (ulimit -Hn) is lower";
    case OWN_CUT_ALL:
        break;
    }
    return "";
}
