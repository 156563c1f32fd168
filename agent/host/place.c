/* SPDX-License-Identifier: Apache-2.0 */
/*
 * place.c - a file holds its process's kind and pid, and then flags as an agent takes them, a line each:
 *
 *   play 4711
 *   --run-dir=/run/oarsman-play
 *
 * It is written in place, with one call: a rename would take the lock away.
 */
#include "host/place.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <ifaddrs.h>
#include <inttypes.h>
#include <net/if.h>
#include <netinet/in.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "backends.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/state_file.h"
#include "base/str.h"
#include "base/transient.h"
#include "config/config.h"

#define GUEST_RUN_DIR "/run/oarsman-play"
#define PLACE_BYTES   (64 * KIB)

/* A child between fork and exec holds its parent's lock for a moment longer than the parent lives. */
enum { TRIES = 100, TRY_US = 10000, GUESTS_MAX = 1000 };

/* Where things lie, and what is needed to take them away. */
static const struct {
    const char *flag;
    size_t offset;
    bool list;
} kept[] = {
    { "run-dir", offsetof(struct config, run_dir), false },
    { "state-dir", offsetof(struct config, state_dir), false },
    { "root-dir", offsetof(struct config, root_dir), false },
    { "cert-dir", offsetof(struct config, cert_dir), false },
    { "pod-logs-dir", offsetof(struct config, pod_logs_dir), false },
    { "cgroup-root", offsetof(struct config, cgroup_root), false },
    { "cgroup-driver", offsetof(struct config, cgroup_driver), false },
    { "runtime", offsetof(struct config, runtime_path), false },
    { "conmon", offsetof(struct config, conmon_path), false },
    { "cri-endpoint", offsetof(struct config, cri_endpoint), false },
    { "network-mode", offsetof(struct config, network_mode), false },
    { "bridge-name", offsetof(struct config, bridge_name), false },
    { "bridge-cidr", offsetof(struct config, bridge_cidr), false },
    { "cni-conf-dir", offsetof(struct config, cni_conf_dir), false },
    { "cni-bin-dir", offsetof(struct config, cni_bin_dirs), true },
};

static char *place_file(const char *dir, const char *run_dir)
{
    AUTO(free) char *clean = path_clean(run_dir);

    return xasprintf("%s/%016" PRIx64, dir, str_hash(clean, strlen(clean)));
}

static int host_place_parse(void *user, const char *text, size_t text_len, struct err *err)
{
    struct host_place *ret = user;
    AUTO(strv_free) char **lines = strv_split(text, '\n');
    size_t len = strv_len(lines);
    const char *space = len > 1 ? strchr(lines[0], ' ') : NULL;

    if (!space || str_to_i64(space + 1, 1, INT32_MAX, &ret->pid) < 0 || !str_empty(lines[len - 1]) ||
        strlen(text) != text_len || config_parse(&ret->config, (int)len - 1, lines, NULL, NULL) < 0)
        return err_set(err, -EINVAL, "the file does not contain a process ID and flags");
    ret->config.guest = str_has_prefix(lines[0], "play ");
    return 0;
}

/* Returns the results of state_file_load(). A damaged file stays, because its lock counts, and its owner rewrites it.
 * An empty file is no damage, because its process may be about to write it. */
static int host_place_read(const char *path, struct host_place *ret, struct err *err)
{
    const struct state_file file = {
        .path = path, .max_bytes = PLACE_BYTES, .flags = STATE_FILE_READ_ONLY, .parse = host_place_parse, .user = ret
    };
    struct stat st;

    return stat(path, &st) == 0 && st.st_size == 0 ? STATE_FILE_ABSENT : state_file_load(&file, err);
}

/* ---- taking one ---- */

static int place_open(const char *dir, const char *path, int *ret_fd, struct err *err)
{
    const struct timespec pause = { .tv_nsec = TRY_US * 1000L };
    int r = -EBUSY;

    for (int i = 0; i < TRIES && (r == -EBUSY || r == -ENOENT); i++) {
        if (path_mkdirs(dir, 0700, err) < 0)
            return err->code;
        int made = open(path, O_RDONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
        if (made < 0 && errno != ENOENT)
            return err_errno(err, errno, "%s", path);
        if (made >= 0)
            (void)close(made);
        r = file_hold(path, true, ret_fd);
        if (r == -EBUSY)
            (void)nanosleep(&pause, NULL);
    }
    return r < 0 && r != -EBUSY ? err_errno(err, -r, "%s", path) : r;
}

static void report_if_damaged(const char *path)
{
    struct host_place before = { .pid = 0 };

    config_init(&before.config);
    (void)host_place_read(path, &before, NULL);
    config_done(&before.config);
}

static int place_sync(const char *dir, int fd, struct err *err)
{
    AUTO(close) int dir_fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    return dir_fd < 0 || fsync(fd) < 0 || fsync(dir_fd) < 0 ? err_errno(err, errno, "sync %s", dir) : 0;
}

int host_place_take(const char *dir, const struct config *config, int *lock_fd, struct err *err)
{
    AUTO(free) char *path = place_file(dir, config->run_dir);
    AUTO(buf_done) struct buf text = BUF_INIT(PLACE_BYTES);
    AUTO(close) int fd = -1;
    int r = *lock_fd < 0 ? place_open(dir, path, lock_fd, err) : 0;

    if (r == -EBUSY) {
        (void)file_read(AT_FDCWD, path, &text, NULL);
        return err_set(err, -EBUSY, "--run-dir %s: another process runs pods there (%.*s)", config->run_dir,
                       (int)strcspn(buf_str(&text), "\n"), buf_str(&text));
    }
    if (r < 0)
        return r;
    report_if_damaged(path);
    buf_printf(&text, "%s %d\n", config->guest ? "play" : "agent", (int)getpid());
    for (size_t i = 0; i < ARRAY_LEN(kept); i++) {
        const void *at = (const char *)config + kept[i].offset;
        char *const one[] = { kept[i].list ? NULL : *(char *const *)at, NULL };
        for (char *const *item = kept[i].list ? *(char *const *const *)at : one; item && !str_empty(*item); item++)
            buf_printf(&text, "--%s=%s\n", kept[i].flag, *item);
    }
    for (size_t i = 0; i < config->runtime_handlers.len;
         i++) /* A handler's own name could be one of the default Wasm handlers. */
        if (str_has_prefix(config->runtime_handlers.items[i].value, CONFIG_CRI_SCHEME))
            buf_printf(&text, "--runtime-handlers=cri-%zu=%s\n", i, config->runtime_handlers.items[i].value);
    if (buf_too_large(&text))
        return err_set(err, -E2BIG, "the settings of %s are longer than %llu bytes", config->run_dir, PLACE_BYTES);
    fd = open(path, O_WRONLY | O_CLOEXEC | O_NOFOLLOW);
    if (fd < 0 || pwrite(fd, buf_str(&text), text.len, 0) != (ssize_t)text.len || ftruncate(fd, (off_t)text.len) < 0)
        return err_errno(err, errno, "%s", path);
    /* After a power cut, "oarsman reset" finds the node's pods through this file. */
    return config->guest ? 0 : place_sync(dir, fd, err);
}

void host_place_forget(const char *dir, const char *run_dir)
{
    AUTO(free) char *path = place_file(dir, run_dir);

    (void)unlink(path);
}

/* ---- finding them ---- */

struct place_search {
    const char *dir;
    host_place_fn fn;
    void *user;
    struct err *err;
};

static bool place_is_alive(const char *path)
{
    AUTO(close) int fd = -1;

    return file_hold(path, false, &fd) == -EBUSY;
}

static int is_in_folder(int dirfd, const char *name, void *user)
{
    (void)dirfd;
    (void)name;
    (void)user;
    return 1;
}

/* A process was killed, and a user has removed its folders since: the file goes, too. */
static bool place_is_empty(const char *path, const struct host_place *place)
{
    AUTO(free) char *attachments = host_attachments_dir(&place->config);
    AUTO(free) char *layers = xasprintf("%s/containers", place->config.state_dir);
    AUTO(close) int fd = -1;

    return !place->alive && path_presence(place->config.run_dir, NULL) == PATH_ABSENT &&
           !host_has_pods(&place->config) && path_each(attachments, is_in_folder, NULL, NULL) == 0 &&
           (place->config.guest || path_each(layers, is_in_folder, NULL, NULL) == 0) &&
           file_hold(path, true, &fd) == 0 && unlink(path) == 0;
}

static int on_place(int dirfd, const char *name, void *user)
{
    const struct place_search *search = user;
    AUTO(free) char *path = xasprintf("%s/%s", search->dir, name);
    struct host_place place = { .alive = place_is_alive(path) };

    (void)dirfd;
    config_init(&place.config);
    int r = host_place_read(path, &place, search->err);
    if (r == 0 && !place_is_empty(path, &place))
        r = search->fn(search->user, &place);
    else if (r > 0)
        r = 0;
    config_done(&place.config);
    return r;
}

struct unknown_search {
    const char *dir, *own_path;
    struct err *err;
};

static int check_if_unknown(int dirfd, const char *name, void *user)
{
    const struct unknown_search *search = user;
    AUTO(free) char *path = xasprintf("%s/%s", search->dir, name);
    struct host_place place = { .pid = 0 };
    AUTO(close) int fd = -1;

    (void)dirfd;
    if (str_eq(path, search->own_path))
        return 0;
    config_init(&place.config);
    const int r = host_place_read(path, &place, search->err);
    config_done(&place.config);
    if (r <= 0)
        return r;
    const int held = file_hold(path, false, &fd);
    return held == -EBUSY || errno_is_transient(held);
}

int host_places_have_unknown(const char *dir, const char *own_run_dir, struct err *err)
{
    AUTO(free) char *own_path = place_file(dir, own_run_dir);
    struct unknown_search search = { dir, own_path, err };

    return path_each(dir, check_if_unknown, &search, err);
}

int host_places_each(const char *dir, host_place_fn fn, void *user, struct err *err)
{
    struct place_search search = { dir, fn, user, err };

    return path_each(dir, on_place, &search, err);
}

char *host_place_for_guest(const char *dir)
{
    char *run_dir = xstrdup(GUEST_RUN_DIR);

    for (int i = 2; i < GUESTS_MAX; i++) {
        AUTO(free) char *path = place_file(dir, run_dir);
        if (!place_is_alive(path))
            break;
        free(run_dir);
        run_dir = xasprintf(GUEST_RUN_DIR "-%d", i);
    }
    return run_dir;
}

/* ---- guests ---- */

#define AGENT_BRIDGE "oarsman0" /* the default of a node's agent: never a guest's */

static void set_text(char **field, char *text)
{
    free(*field);
    *field = text;
}

void host_guest_configure(struct config *c)
{
    AUTO(free) char *folder = path_clean(c->run_dir);
    uint64_t hash = str_hash(folder, strlen(folder));
    AUTO(free)
    char *name = xasprintf("oarsman-%07" PRIx64, hash & 0xfffffff); /* 15: as long as an interface's may be */
    unsigned range = (unsigned)(hash >> 32) & 0xfff;

    c->guest = true;
    set_text(&c->root_dir, xasprintf("%s/guests/%s", c->state_dir, name));
    set_text(&c->cgroup_root, xasprintf("%s/%s", str_eq(c->cgroup_root, "/") ? "" : c->cgroup_root, name));
    if (str_eq(c->bridge_name, AGENT_BRIDGE))
        set_text(&c->bridge_name, xstrdup(name));
    if (str_empty(c->bridge_cidr)) /* 4096 in 10.64.0.0/12, apart from what other container engines take */
        set_text(&c->bridge_cidr, xasprintf("10.%u.%u.0/24", 64 + (range >> 8), range & 0xff));
}

char *host_records_dir(const struct config *c)
{
    return xasprintf("%s/pods", c->guest ? c->run_dir : c->state_dir);
}

char *host_attachments_dir(const struct config *c)
{
    return c->guest ? xasprintf("%s.attachments", c->root_dir) : xasprintf("%s/attachments", c->state_dir);
}

int host_has_sandboxes(const struct config *c, struct err *err)
{
    AUTO(free) char *sandboxes = xasprintf("%s/sandboxes", c->run_dir);
    AUTO(free) char *routes = xasprintf("%s/" HOST_ROUTES_DIR, c->run_dir);
    const int r = path_each(sandboxes, is_in_folder, NULL, err);

    return r != 0 ? r : path_each(routes, is_in_folder, NULL, err);
}

bool host_has_pods(const struct config *c)
{
    AUTO(free) char *records = host_records_dir(c);

    return path_each(records, is_in_folder, NULL, NULL) != 0 || host_has_sandboxes(c, NULL) != 0;
}

void host_address(char *ret[2])
{
    AUTO(close) int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    struct sockaddr_in at = { .sin_family = AF_INET, .sin_port = htons(9), .sin_addr = { htonl(0xc0000201) } };
    socklen_t len = sizeof(at);
    struct in_addr address = { htonl(INADDR_LOOPBACK) };
    struct ifaddrs *all = NULL;
    char text[INET_ADDRSTRLEN];

    /* Connecting a datagram socket sends nothing: it asks the routing table which address would be used. */
    if (fd >= 0 && connect(fd, (struct sockaddr *)&at, sizeof(at)) == 0 &&
        getsockname(fd, (struct sockaddr *)&at, &len) == 0)
        address = at.sin_addr;
    else
        (void)getifaddrs(&all);
    for (struct ifaddrs *i = all; i; i = i->ifa_next)
        if (i->ifa_addr && i->ifa_addr->sa_family == AF_INET && !(i->ifa_flags & IFF_LOOPBACK)) {
            address = ((struct sockaddr_in *)(void *)i->ifa_addr)->sin_addr;
            break;
        }
    if (all)
        freeifaddrs(all);
    ret[0] = xstrdup(inet_ntop(AF_INET, &address, text, sizeof(text)));
    ret[1] = NULL;
}
