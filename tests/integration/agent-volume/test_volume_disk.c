/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_volume_disk.c - disks that hold files: loop devices over files of the test's own, which the kernel detaches when
 * the test ends, however it does. Data on a disk is never destroyed.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/loop.h>
#include <sched.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/resource.h>
#include <sys/stat.h>

#include "base/file.h"
#include "base/proc.h"
#include "fact.h"
#include "k8s/object.h"
#include "k8s/persistent_volume.h"
#include "kind.h"

enum { DISK_BYTES = 16 * 1024 * 1024, SECTOR = 512, MARK_AT = 1024 * 1024 };
static const char mark[] = "nobody may overwrite this";
static int loop_fd, file_fd;
static char *disk;
static const char *const *elsewhere;

static int stats_until_error; /* With 0, no call fails. */

int real_stat(const char *path, struct stat *st) __asm__("__real_stat64");
int failing_stat(const char *path, struct stat *st) __asm__("__wrap_stat64");
int real_statx(int fd, const char *path, int flags, unsigned mask, struct statx *st) __asm__("__real_statx");
int failing_statx(int fd, const char *path, int flags, unsigned mask, struct statx *st) __asm__("__wrap_statx");

static bool stat_fails(void)
{
    if (stats_until_error == 0 || --stats_until_error > 0)
        return false;
    errno = ENOMEM;
    return true;
}

int failing_stat(const char *path, struct stat *st)
{
    return stat_fails() ? -1 : real_stat(path, st);
}

int failing_statx(int fd, const char *path, int flags, unsigned mask, struct statx *st)
{
    return stat_fails() ? -1 : real_statx(fd, path, flags, mask, st);
}

static void setup_all(void)
{
    if (geteuid() == 0 && unshare(CLONE_NEWNS) == 0 && mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0 &&
        access("/dev/loop-control", W_OK) == 0)
        return;
    SKIP_PROGRAM("needs root, mounts and loop devices");
}

static void attach(void)
{
    AUTO(close) int control = open("/dev/loop-control", O_RDWR | O_CLOEXEC);
    struct loop_config config = { .info.lo_flags = LO_FLAGS_AUTOCLEAR };

    file_fd = open(fact_path("disk"), O_CREAT | O_RDWR | O_CLOEXEC, 0600);
    assert_int_equal(ftruncate(file_fd, DISK_BYTES), 0);
    config.fd = (unsigned)file_fd;
    for (int tries = 0; !disk && tries < 20; tries++) { /* others take loop devices, too */
        disk = xasprintf("/dev/loop%d", ioctl(control, LOOP_CTL_GET_FREE));
        loop_fd = open(disk, O_RDWR | O_CLOEXEC);
        if (loop_fd >= 0 && ioctl(loop_fd, LOOP_CONFIGURE, &config) == 0)
            return;
        (void)close(loop_fd);
        free(disk);
        disk = NULL;
    }
    fail_msg("no loop device");
}

/* Runs the programs as the agent does; 0, or an error. */
static int run_all(struct volume_tasks *tasks, struct err *err)
{
    int r = 0;

    for (size_t i = 0; r == 0 && i < tasks->len; i++) {
        struct volume_task *t = &tasks->items[i];
        for (r = volume_task_next(t, NULL, err); r > 0;) {
            AUTO(buf_done) struct buf out = BUF_INIT(4096), error_out = BUF_INIT(4096);
            struct proc_exit end;
            assert_int_equal(proc_run(&(struct proc_spec){ .path = t->argv[0], .argv = (const char *const *)t->argv },
                                      20000, &out, &error_out, &end, err),
                             0);
            AUTO(free) char *output = xasprintf("%s%s", buf_str(&out), buf_str(&error_out));
            r = volume_task_next(t, &(struct volume_answer){ .code = end.code, .why = "", .output = output }, err);
        }
    }
    volume_tasks_done(tasks);
    return r;
}

static void assert_is_not_mounted_again(const struct volume_request *req, const struct k8s_volume *v)
{
    struct err err = ERR_INIT;
    struct rlimit usual;

    assert_int_equal(volume_needs_task(req, v, &err), 0);
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &usual), 0);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){ 0, usual.rlim_max }), 0);
    const int r = volume_needs_task(req, v, &err);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &usual), 0);
    assert_int_equal(r, -EMFILE);
}

/* The pod gets the disk as its volume v; "" or the error. */
static char *lend_to(const char *uid, const char *mode)
{
    AUTO(k8s_object_unref) struct k8s_object *pod = NULL, *pv = NULL;
    const char *pod_json = fact_json(
        "{'metadata':{'uid':'%s'},'spec':{'securityContext':{'fsGroup':4242},'containers':[{'name':'c','%s':[{'name':'v'}"
        "]}],'volumes':[{'name':'v','persistentVolumeClaim':{'claimName':'c'}}]}}");
    AUTO(free) char *pod_text = xasprintf(pod_json, uid, str_eq(mode, "Block") ? "volumeDevices" : "volumeMounts");
    AUTO(free)
    char *pv_text =
        xasprintf(fact_json("{'metadata':{'name':'pv'},'spec':{'volumeMode':'%s','local':{'path':'%s'}}}"), mode, disk);
    struct err err = ERR_INIT;

    assert_int_equal(k8s_decode(&k8s_pod_type, pod_text, strlen(pod_text), &pod, &err), 0);
    assert_int_equal(k8s_decode(&k8s_persistent_volume_type, pv_text, strlen(pv_text), &pv, &err), 0);
    const struct fetched claim = { .kind = REFERENCE_CLAIM, .name = "c", .object = pv };
    const struct fetched_set set = { .items = &claim, .len = 1 };
    const struct volume_request req = {
        .root_dir = fact_folder(), .pod = K8S_OBJECT_AS(pod, k8s_pod), .fetched = &set, .elsewhere = elsewhere
    };
    struct volume_tasks tasks = { .len = 0 };
    const struct k8s_volume *v = &req.pod->spec.volumes.items[0];
    if (volumes_prepare(&req, &err) == 0 && volume_needs_task(&req, v, &err) > 0)
        volume_tasks_add(&tasks, &req, v);
    if (tasks.len && run_all(&tasks, &err) == 0 && volumes_prepare(&req, &err) == 0 && !stats_until_error)
        assert_is_not_mounted_again(&req, v);
    volume_tasks_done(&tasks);
    return xstrdup(err.code ? err.msg : "");
}

static const char *in(const char *uid, const char *name)
{
    return fact_path("pods/%s/volumes/kubernetes.io~local-volume/pv/%s", uid, name);
}

static void take_from(const char *uid)
{
    struct volume_tasks tasks;
    struct err err = ERR_INIT;

    assert_int_equal(volumes_unmount(fact_folder(), uid, VOLUMES_ALSO_EXTERNAL, &err), 0);
    assert_int_equal(volumes_teardown(fact_folder(), uid, &err), 0);
    volumes_unused(fact_folder(), &tasks);
    if (run_all(&tasks, &err) < 0)
        fail_msg("%s", err.msg);
}

static void detach(void)
{
    take_from("a");
    take_from("b");
    (void)close(loop_fd);
    (void)close(file_fd);
    free(disk);
    disk = NULL;
}

ALL_FACTS(setup_all, NULL);
EACH_FACT(attach, detach);

static void assert_lent(const char *uid)
{
    AUTO(free) char *wrong = lend_to(uid, "Filesystem");
    assert_string_equal(wrong, "");
}

FACT(an_empty_disk_is_formatted_once_and_mounted_for_as_long_as_a_pod_has_it)
{
    const char *place = fact_path("plugins/kubernetes.io/local-volume/mounts/pv");
    struct stat st;

    assert_lent("a");
    assert_int_equal(is_mount_point(place, NULL), 1);
    assert_int_equal(stat(in("a", "."), &st), 0);
    assert_int_equal(st.st_gid, 4242);
    assert_int_equal(file_write_atomic(AT_FDCWD, in("a", "kept"), "x", 1, 0644, 0, NULL), 0);
    assert_lent("a"); /* again: nothing new */
    assert_lent("b");
    assert_true(path_exists(in("b", "kept")));
    take_from("a");
    assert_true(path_exists(in("b", "kept")));
    assert_int_equal(is_mount_point(place, NULL), 1);
    take_from("b");
    assert_false(path_exists(place));
    assert_lent("b");
    assert_true(path_exists(in("b", "kept")));
}

FACT(after_any_failed_stat_the_disk_is_still_mounted_with_the_pods_group)
{
    int errors = 0;

    for (bool has_failed = true; has_failed; errors += has_failed) {
        struct stat st;

        stats_until_error = errors + 1;
        AUTO(free) char *error = lend_to("a", "Filesystem");
        has_failed = TAKE(stats_until_error, 0) == 0;
        if (*error)
            assert_lent("a");
        if (stat(in("a", "lost+found"), &st) < 0 || st.st_gid != 4242)
            fail_msg("the volume is wrong after call %d has failed with the error \"%s\"", errors + 1, error);
        assert_int_equal(chown(in("a", "lost+found"), 0, 0), 0);
        take_from("a");
    }
    assert_true(errors > 0);
}

static void assert_refused(const char *part, const char *mode)
{
    AUTO(free) char *wrong = lend_to("a", mode);
    if (!strstr(wrong, part))
        fail_msg("\"%s\" is not in \"%s\"", part, wrong);
}

FACT(data_on_a_disk_stays)
{
    /* a partition table: one entry, and the two bytes at the end of the first sector */
    static const unsigned char entry[] = { 0, 0, 2, 0, 0x83, 0, 0, 0, 1, 0, 0, 0, 0, 16, 0, 0 }, end[] = { 0x55, 0xaa };
    char now[sizeof(mark)];

    assert_int_equal(pwrite(loop_fd, entry, sizeof(entry), 446), sizeof(entry));
    assert_int_equal(pwrite(loop_fd, end, sizeof(end), SECTOR - 2), sizeof(end));
    assert_int_equal(pwrite(loop_fd, mark, sizeof(mark), MARK_AT), sizeof(mark));
    assert_refused("MountVolume.MountDevice failed for volume \"pv\" : local: failed to mount device /dev/loop",
                   "Filesystem");
    assert_refused("error mount failed: ", "Filesystem");
    assert_int_equal(pread(loop_fd, now, sizeof(now), MARK_AT), sizeof(now));
    assert_memory_equal(now, mark, sizeof(mark));
}

FACT(a_disk_that_cannot_be_read_is_not_taken_for_an_empty_one)
{
    struct stat st;

    assert_int_equal(ftruncate(file_fd, 0), 0);
    assert_refused("it cannot be read", "Filesystem");
    assert_int_equal(fsync(loop_fd), 0);
    assert_int_equal(fstat(file_fd, &st), 0);
    assert_int_equal(st.st_size, 0);
}

FACT(a_disk_in_use_is_not_formatted)
{
    AUTO(close) int user = open(disk, O_RDWR | O_EXCL | O_CLOEXEC);
    assert_true(user >= 0);
    assert_refused("in use", "Filesystem");
    (void)close(TAKE_FD(user));
    AUTO(free) char *wrong = lend_to("b", "Block");
    assert_string_equal(wrong, "");
    assert_refused("in use by another pod, which writes to it as a raw device", "Filesystem");
}

FACT(a_volume_of_another_node_is_refused_unless_the_pod_has_it_already)
{
    static const char *const names[] = { "other", "pv", NULL };

    elsewhere = names;
    assert_refused("MountVolume.NodeAffinity check failed for volume \"pv\" : no matching NodeSelectorTerms",
                   "Filesystem");
    assert_refused("MapVolume.NodeAffinity check failed for volume \"pv\" : ", "Block");
    elsewhere = NULL;
    assert_lent("a");
    elsewhere = names;
    assert_lent("a");
    elsewhere = NULL;
}

FACT(a_name_that_came_back_for_another_disk_does_not_show_the_first_one)
{
    const int fds[] = { loop_fd, file_fd };
    char *first = disk;

    assert_lent("b");
    disk = NULL;
    attach();
    assert_refused("is still mounted for a volume of this name", "Filesystem");
    (void)close(loop_fd);
    (void)close(file_fd);
    free(disk);
    disk = first;
    loop_fd = fds[0];
    file_fd = fds[1];
}
