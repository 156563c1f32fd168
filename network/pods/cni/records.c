/* SPDX-License-Identifier: Apache-2.0 */
/* records.c - the files of CNI attachments, and the scan for attachments without a sandbox. */
#include "pods/cni/records.h"

#include <errno.h>
#include <fcntl.h>

#include "base/effect.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/state_file.h"
#include "base/str.h"

enum { SANDBOX_ID_CHARS = 64 };

/* ---- one file ---- */

static int cni_create_record_dir(const char *dir, struct err *err)
{
    AUTO(free) char *parent = xasprintf("%s/..", dir);

    if (path_presence(dir, NULL) == PATH_PRESENT)
        return 0;
    if (path_mkdirs(dir, 0700, err) < 0)
        return err->code;
    AUTO(close) int fd = open(parent, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return err_errno(err, errno, "sync %s", parent);
    if (fsync(fd) < 0)
        return err_errno(err, errno, "sync %s", parent);
    return 0;
}

static int cni_record_write(const char *dir, const char *sandbox_id, const struct json_raw *text, struct err *err)
{
    AUTO(free) char *path = xasprintf("%s/%s", dir, sandbox_id);

    effect("cni record");
    if (cni_create_record_dir(dir, err) < 0)
        return err->code;
    return file_write_atomic(AT_FDCWD, path, text->text, text->len, 0600, FILE_SYNC, err);
}

struct record_saving {
    const char *dir;
    const struct network_record *record;
};

static int save_record_file(void *user, struct err *err)
{
    const struct record_saving *saving = user;
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    struct json_raw text;

    const int r = network_record_print(saving->record, arena, &text, err);
    if (r < 0)
        return r;
    return cni_record_write(saving->dir, saving->record->sandbox_id, &text, err);
}

int cni_record_save(const struct rt_network *n, const struct network_record *record, struct err *err)
{
    struct record_saving saving = { .dir = n->cni.record_dir, .record = record };

    if (!saving.dir)
        return 0;
    return fiber_run_on_worker(WORKER_DISK, save_record_file, &saving, err);
}

struct record_removal {
    const char *named_netns, *path; /* Each may be NULL. */
};

/* If the removal fails or a power cut undoes it, the next start repeats the DEL, which plugins must accept. */
static int remove_record_files(void *user, struct err *err)
{
    const struct record_removal *removal = user;

    if (removal->named_netns) {
        const int r = cni_netns_remove(removal->named_netns, err);
        if (r < 0)
            return r;
    }
    if (removal->path) {
        effect("cni record removal");
        state_file_remove(removal->path);
    }
    return 0;
}

int cni_record_remove(const struct rt_network *n, const char *sandbox_id, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    struct record_removal removal = { .named_netns = cni_netns_path(arena, n->cni.netns_dir, sandbox_id) };

    if (n->cni.record_dir)
        removal.path = arena_printf(arena, "%s/%s", n->cni.record_dir, sandbox_id);
    return fiber_run_on_worker(WORKER_DISK, remove_record_files, &removal, err);
}

/* ---- attachments that have a file ---- */

struct record_parsing {
    const char *sandbox_id;
    struct arena *arena;
    struct network_record *record;
};

static int parse_cni_record(void *user, const char *text, size_t len, struct err *err)
{
    const struct record_parsing *parsing = user;
    const struct json_raw raw = { text, len };
    int r = network_record_parse(parsing->sandbox_id, &raw, parsing->arena, parsing->record, err);

    for (size_t i = 0; r == 0 && i < parsing->record->ports.len; i++)
        r = network_port_check(&parsing->record->ports.items[i], err);
    return r;
}

/* The record names no configuration, so its DEL uses the one that is active then. If the file cannot be written, the
 * attachment is still released while this process runs. */
static void add_unrecorded(struct cni_scan *scan, const struct rt_lost_sandbox *sandbox)
{
    struct err ignored = ERR_INIT;
    struct json_raw text;

    if (!scan->uses_cni || !path_is_name(sandbox->id) || map_get(&scan->live, sandbox->id) ||
        map_get(&scan->stale, sandbox->id))
        return;
    struct network_record *r = ARENA_NEW(scan->arena, struct network_record);
    *r = (struct network_record){ .version = NETWORK_RECORD_VERSION,
                                  .mode = network_cni.name,
                                  .sandbox_id = arena_strdup(scan->arena, sandbox->id),
                                  .uid = sandbox->uid,
                                  .name = sandbox->name,
                                  .namespace_ = sandbox->namespace_ };
    AUTO(free) char *path = xasprintf("%s/%s", scan->dir, sandbox->id);
    if (path_presence(path, NULL) != PATH_ABSENT) /* The file could not be read, or has a newer format. */
        return;
    (void)map_put(&scan->stale, r->sandbox_id, r);
    if (network_record_print(r, scan->arena, &text, &ignored) == 0)
        (void)cni_record_write(scan->dir, r->sandbox_id, &text, &ignored);
}

/* Plugins such as Calico and Multus need the pod's name for a DEL, so it is taken from the pod's record if possible. */
static void add_damaged(struct cni_scan *scan, const char *id)
{
    for (size_t i = 0; i < scan->lost_len; i++)
        if (str_eq(scan->lost[i].id, id))
            add_unrecorded(scan, &scan->lost[i]);
    add_unrecorded(scan, &(struct rt_lost_sandbox){ .id = id });
}

static int scan_attachment_file(int dir_fd, const char *name, void *user)
{
    struct cni_scan *scan = user;
    AUTO(free) char *id = xstrndup(name, strcspn(name, ".")); /* ID.damaged counts as a damaged ID. */
    AUTO(free) char *path = xasprintf("%s/%s", scan->dir, id);
    struct record_parsing parsing = { id, scan->arena, ARENA_NEW(scan->arena, struct network_record) };
    const struct state_file file = { .path = path,
                                     .max_bytes = LIMIT_NETWORK_RECORD_BYTES,
                                     .version = NETWORK_RECORD_VERSION,
                                     .parse = parse_cni_record,
                                     .user = &parsing };
    struct err err = ERR_INIT;

    if (!id[0] && scan->is_first) /* A kill has left this temporary file. */
        (void)unlinkat(dir_fd, name, 0);
    if (!id[0] || map_get(&scan->stale, id))
        return 0;
    const int r = state_file_load(&file, &err);
    if (r < 0 && !scan->err.code)
        err_copy(&scan->err, &err);
    if (r == STATE_FILE_DAMAGED || (r == STATE_FILE_ABSENT && !str_eq(id, name)))
        add_damaged(scan, id);
    /* A namespace that still exists belongs to an agent with another run directory. */
    if (r == 0 && !map_get(&scan->live, id) && !cni_netns_exists(parsing.record->netns_path))
        (void)map_put(&scan->stale, id, parsing.record);
    return 0;
}

/* A sandbox has no file if an earlier release has attached it, or if its file was damaged. */
static void record_live(struct cni_scan *scan)
{
    const char *id;
    const struct json_raw *text;

    map_each_entry(id, text, &scan->live) {
        AUTO(free) char *path = xasprintf("%s/%s", scan->dir, id);
        struct err err = ERR_INIT;
        if (text->len > 0 && path_presence(path, NULL) != PATH_PRESENT)
            (void)cni_record_write(scan->dir, id, text, &err); /* The pod's record still names the sandbox. */
    }
}

/* ---- attachments that only host-local remembers ---- */

static bool is_cached_by_libcni(const struct cni_scan *scan, const char *id)
{
    for (const char *const *dir = scan->libcni_caches; *dir; dir++) {
        AUTO(free) char *path = xasprintf("%s/%s-%s-" CNI_INTERFACE, *dir, scan->config->name, id);
        if (path_presence(path, NULL) != PATH_ABSENT)
            return true;
    }
    return false;
}

/* Nothing that runs can own a reservation that is older than the boot. A container is never its host's only runtime. */
static bool is_from_our_earlier_boot(const struct cni_scan *scan, const struct host_local_reservation *reservation)
{
    return !scan->host_process && scan->owner_since_wall_ns > 0 &&
           reservation->modified_wall_ns >= scan->owner_since_wall_ns &&
           reservation->modified_wall_ns < scan->boot_wall_ns;
}

static bool is_address_of_stale(const struct cni_scan *scan, const char *address)
{
    const struct network_record *r;

    map_each(r, &scan->stale) {
        if (STRINGS_HAVE(r->addresses, address))
            return true;
    }
    return false;
}

/* A reservation is ours if a pod's record names its sandbox. Otherwise it is ours only by elimination: it was made in
 * an earlier boot while we were the node's agent, it has the form of ours, and libcni does not know it. containerd,
 * CRI-O and podman use libcni, which keeps a file for each attachment until its DEL. */
static void scan_reservation(void *user, const struct host_local_reservation *reservation)
{
    struct cni_scan *scan = user;
    const char *id = reservation->container_id;

    if (!id[0]) {
        if (is_address_of_stale(scan, reservation->address) || is_from_our_earlier_boot(scan, reservation))
            host_local_remove_empty(reservation);
        return;
    }
    for (size_t i = 0; i < scan->lost_len; i++)
        if (str_eq(scan->lost[i].id, id))
            add_unrecorded(scan, &scan->lost[i]);
    if (is_from_our_earlier_boot(scan, reservation) && str_eq(reservation->interface, CNI_INTERFACE) &&
        strlen(id) == SANDBOX_ID_CHARS && strspn(id, "0123456789abcdef") == SANDBOX_ID_CHARS &&
        !is_cached_by_libcni(scan, id))
        add_unrecorded(scan, &(struct rt_lost_sandbox){ .id = id });
}

void cni_scan_run(struct cni_scan *scan)
{
    struct err err = ERR_INIT;

    if (path_each(scan->dir, scan_attachment_file, scan, &err) < 0) {
        err_copy(&scan->err, &err);
        return;
    }
    if (scan->is_first)
        record_live(scan);
    if (!scan->config)
        return;
    for (size_t i = 0; i < scan->lost_len; i++)
        if (scan->lost[i].was_in_use)
            add_unrecorded(scan, &scan->lost[i]);
    host_local_each(scan->config, scan->host_process, scan_reservation, scan);
}
