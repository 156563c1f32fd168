/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_volume_claims.c - the layout of claims, mount propagation, fsGroup on awkward file systems, and the mounts that
 * a kubelet or an earlier release has left. Each test has a shared tmpfs in a private mount namespace, because the
 * mounts of a node with systemd are shared.
 */
#include <fcntl.h>
#include <linux/loop.h>
#include <sched.h>
#include <sys/fsuid.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "base/file.h"
#include "base/mount_table.h"
#include "fact_object.h"
#include "k8s/persistent_volume.h"
#include "kind.h"

#define LOCAL_DIR "root/pods/a/volumes/kubernetes.io~local-volume"
#define CLAIM     "{'name':'v','persistentVolumeClaim':{'claimName':'c'}}"
#define ONCE      "'accessModes':['ReadWriteOncePod'],"

enum { FS_GROUP = 4242, NOBODY = 65534 };

static char *root_dir;
static struct k8s_object *persistent;
static struct volume_brought published; /* The name is NULL unless a driver has published the volume. */
static struct ownership_refusals refusals;
static struct err last_error;

static void enter_namespace(void)
{
    if (geteuid() != 0 || unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0)
        SKIP_PROGRAM("needs root");
}
ALL_FACTS(enter_namespace, NULL);

static void setup(void)
{
    assert_int_equal(mount("node", fact_folder(), "tmpfs", 0, "mode=755"), 0);
    assert_int_equal(mount(NULL, fact_folder(), NULL, MS_SHARED, NULL), 0);
    root_dir = xstrdup(fact_path("root"));
    published = (struct volume_brought){ .name = NULL };
    refusals = (struct ownership_refusals){ .len = 0 };
    (void)fact_file("media/file", "precious");
}

static void teardown(void)
{
    assert_int_equal(umount2(fact_folder(), MNT_DETACH), 0);
    persistent = k8s_object_unref(persistent);
    free(root_dir);
}
EACH_FACT(setup, teardown);

/* The claim "c" leads to the PersistentVolume "pv". The path of its source is the directory media. */
static void use_volume(const char *more, const char *type)
{
    AUTO(free)
    char *json = xasprintf("{'metadata':{'name':'pv'},'spec':{%s'%s':{'server':'files','path':'%s'}}}", more, type,
                           fact_path("media"));

    k8s_object_unref(persistent);
    persistent = fact_object(&k8s_persistent_volume_type, json);
}

static int set_up_with(const char *uid, const char *volumes, struct volume_tasks *tasks)
{
    AUTO(free)
    char *json = xasprintf("{'metadata':{'uid':'%s'},'spec':{'securityContext':{'fsGroup':%d},'volumes':[%s]}}", uid,
                           FS_GROUP, volumes);
    AUTO(k8s_object_unref) struct k8s_object *pod = fact_object(&k8s_pod_type, json);
    const struct fetched claim = { .kind = REFERENCE_CLAIM, .name = "c", .object = persistent };
    const struct fetched_set set = { .items = &claim, .len = 1 };
    const struct volume_request req = { .root_dir = root_dir,
                                        .pod = K8S_OBJECT_AS(pod, k8s_pod),
                                        .fetched = &set,
                                        .brought = &published,
                                        .brought_len = published.name != NULL,
                                        .refusals = &refusals };

    err_clear(&last_error);
    const int r = volumes_prepare(&req, &last_error);
    for (size_t i = 0; tasks && i < req.pod->spec.volumes.len; i++)
        if (volume_needs_task(&req, &req.pod->spec.volumes.items[i], NULL) > 0)
            volume_tasks_add(tasks, &req, &req.pod->spec.volumes.items[i]);
    return r;
}

static void set_up(const char *uid)
{
    if (set_up_with(uid, CLAIM, NULL) < 0)
        fail_msg("%s", last_error.msg);
}

static void count_mount(const struct mount_entry *m, void *user)
{
    *(unsigned *)user += strstr(m->point, "/pods/") != NULL;
}

static unsigned count_mounts_of_pods(void)
{
    unsigned len = 0;

    assert_int_equal(mount_table_each(fact_folder(), count_mount, &len, NULL), 0);
    return len;
}

/* These are the steps of the volume manager. */
static void tear_down(const char *uid)
{
    struct err err = ERR_INIT;
    int r = volumes_teardown(root_dir, uid, &err);

    if (r == VOLUMES_EXTERNAL_MOUNTS && volumes_unmount(root_dir, uid, VOLUMES_ALSO_EXTERNAL, &err) == 0)
        r = volumes_teardown(root_dir, uid, &err);
    if (r != 0)
        fail_msg("%d: %s", r, err.msg);
    assert_false(path_exists(fact_path("root/pods/%s", uid)));
}

static void mount_disk(const char *directory)
{
    AUTO(free) char *file = xasprintf("%s/list", directory);

    assert_int_equal(path_mkdirs(fact_path("%s", directory), 0755, NULL), 0);
    assert_int_equal(mount("disk", fact_path("%s", directory), "tmpfs", 0, "mode=755"), 0);
    (void)fact_file(file, "films");
}

static void bind_directory(const char *source, const char *target)
{
    assert_int_equal(path_mkdirs(fact_path("%s", target), 0755, NULL), 0);
    assert_int_equal(mount(fact_path("%s", source), fact_path("%s", target), NULL, MS_BIND, NULL), 0);
}

static gid_t group_of(const char *name)
{
    struct stat st;

    assert_int_equal(stat(fact_path("%s", name), &st), 0);
    return st.st_gid;
}

/* ---- the layout ---- */

FACT(a_local_volume_is_named_after_its_persistent_volume)
{
    use_volume("", "local");
    set_up("a");
    fact_file_says(LOCAL_DIR "/pv/file", "precious");
    fact_file_says("root/pods/a/claims/v/file", "precious");
    assert_false(path_exists(fact_path(LOCAL_DIR "/v")));
    tear_down("a");
    fact_file_says("media/file", "precious");
}

FACT(an_nfs_claim_is_mounted_once_and_never_on_an_inline_volume)
{
    static const char twice[] = CLAIM ",{'name':'w','persistentVolumeClaim':{'claimName':'c','readOnly':true}}";
    struct volume_tasks tasks = { .len = 0 };

    use_volume("", "nfs");
    assert_int_equal(set_up_with("a", twice, &tasks), 0);
    assert_int_equal(tasks.len, 1);
    for (size_t i = 0; i < tasks.len; i++) {
        assert_string_equal(tasks.items[i].place, fact_path("root/pods/a/volumes/kubernetes.io~nfs/pv"));
        assert_string_equal(tasks.items[i].options, "rw");
    }
    volume_tasks_done(&tasks);
    assert_int_equal(set_up_with("b", CLAIM ",{'name':'pv','nfs':{'server':'other','path':'/'}}", &tasks), 0);
    assert_int_equal(tasks.len, 2);
    volume_tasks_done(&tasks);
}

FACT(a_read_only_use_of_a_claim_does_not_affect_the_same_pods_other_use)
{
    struct statvfs fs;

    use_volume(ONCE, "local");
    assert_int_equal(
        set_up_with("a", "{'name':'r','persistentVolumeClaim':{'claimName':'c','readOnly':true}}," CLAIM, NULL), 0);
    assert_int_equal(count_mounts_of_pods(), 1);
    (void)fact_file("root/pods/a/claims/v/new", "x");
    tear_down("a");
    assert_int_equal(set_up_with("a", "{'name':'r','persistentVolumeClaim':{'claimName':'c','readOnly':true}}", NULL),
                     0);
    assert_int_equal(statvfs(fact_path("root/pods/a/claims/r"), &fs), 0);
    assert_true(fs.f_flag & ST_RDONLY);
}

FACT(a_read_write_once_pod_volume_of_any_type_has_one_user)
{
    static const char *const types[] = { "local", "hostPath", "nfs" };

    for (size_t i = 0; i < ARRAY_LEN(types); i++) {
        use_volume(ONCE, types[i]);
        set_up("a");
        assert_int_equal(set_up_with("b", CLAIM, NULL), -EBUSY);
        set_up("a");
        tear_down("a");
        set_up("b");
        tear_down("b");
    }
}

/* ---- hostPath ---- */

FACT(a_host_path_claim_shows_the_file_systems_below_it_and_a_replaced_directory)
{
    mount_disk("media/disk");
    use_volume("", "hostPath");
    set_up("a");
    fact_file_says("root/pods/a/claims/v/disk/list", "films");
    assert_int_equal(rename(fact_path("media"), fact_path("old")), 0);
    (void)fact_file("media/file", "replaced");
    fact_file_says("root/pods/a/claims/v/file", "replaced");
    tear_down("a");
    fact_file_says("media/file", "replaced");
    fact_file_says("old/disk/list", "films");
}

FACT(the_type_of_a_host_path_claim_is_checked)
{
    persistent = fact_object(&k8s_persistent_volume_type, "{'spec':{'hostPath':{'path':'/dev/null','type':'File'}}}");
    assert_int_equal(set_up_with("a", CLAIM, NULL), -EINVAL);
    assert_non_null(strstr(last_error.msg, "hostPath type check failed: /dev/null is not a file"));
}

/* ---- propagation ---- */

FACT(a_disk_that_the_node_mounts_on_or_below_a_volume_outlives_the_pod)
{
    static const char *const disks[] = { "media/part/disk", "media/part", "media" };

    bind_directory("root", "root");
    bind_directory("root", "alias");
    use_volume("", "local");
    for (size_t i = 0; i < ARRAY_LEN(disks); i++) {
        AUTO(free) char *list = xasprintf("%s/list", disks[i]);
        AUTO(free) char *seen = xasprintf("root/pods/a/claims/v%s", list + strlen("media"));

        set_up("a");
        assert_int_equal(volume_subpath_mount(fact_path("root/pods/a/claims/v"), "part",
                                              fact_path("root/pods/a/volume-subpaths/pv/c/0"), SUBPATH_EXTERNAL, NULL),
                         0);
        mount_disk(disks[i]);
        fact_file_says(seen, "films"); /* HostToContainer depends on this. */
        tear_down("a");
        fact_file_says(list, "films");
        assert_int_equal(count_mounts_of_pods(), 0);
        assert_int_equal(umount(fact_path("%s", disks[i])), 0);
    }
    fact_file_says("media/file", "precious");
}

FACT(replacing_a_subpath_keeps_the_disks_below_the_old_one)
{
    AUTO(free) char *target = xstrdup(fact_path("root/pods/a/volume-subpaths/v/c/0"));

    assert_int_equal(volume_subpath_mount(fact_path("media"), "first", target, SUBPATH_EXTERNAL, NULL), 0);
    mount_disk("media/first/disk");
    assert_int_equal(volume_subpath_mount(fact_path("media"), "second", target, SUBPATH_EXTERNAL, NULL), 0);
    fact_file_says("media/first/disk/list", "films");
    assert_int_equal(count_mounts_of_pods(), 1);
}

FACT(a_subpath_that_contains_the_root_directory_leaves_other_pods_mounted)
{
    use_volume("", "local");
    assert_int_equal(path_mkdirs(fact_path("root/pods/a/volumes/kubernetes.io~csi"), 0755, NULL), 0);
    assert_int_equal(volume_subpath_mount(fact_folder(), "root", fact_path("root/pods/a/volume-subpaths/v/c/0"),
                                          SUBPATH_EXTERNAL, NULL),
                     0);
    mount_disk("root/pods/b/volumes/kubernetes.io~csi/pv/mount");
    assert_int_equal(volumes_unmount(root_dir, "a", VOLUMES_KEEP_DRIVERS | VOLUMES_ALSO_EXTERNAL, NULL), 0);
    tear_down("a");
    fact_file_says("root/pods/b/volumes/kubernetes.io~csi/pv/mount/list", "films");
}

FACT(a_private_copy_of_a_pods_mount_does_not_block_its_teardown)
{
    mount_disk("root/pods/a/volumes/kubernetes.io~secret/token");
    mount_disk("root/pods/b/volumes/kubernetes.io~secret/token");
    assert_int_equal(mkdir(fact_path("copy"), 0755), 0);
    assert_int_equal(mount(root_dir, fact_path("copy"), NULL, MS_BIND | MS_REC, NULL), 0);
    assert_int_equal(mount(NULL, fact_path("copy"), NULL, MS_PRIVATE | MS_REC, NULL), 0);
    tear_down("a");
    assert_int_equal(count_mounts_of_pods(), 2);
}

FACT(the_mounts_of_drivers_stay_when_nested_mounts_are_removed)
{
    mount_disk("root/pods/a/volumes/kubernetes.io~csi/pv/mount");
    mount_disk("root/pods/a/volumes/kubernetes.io~csi/pv/mount/inner");
    assert_int_equal(volumes_unmount(root_dir, "a", VOLUMES_KEEP_DRIVERS, NULL), 0);
    bind_directory("root/pods/a/volumes/kubernetes.io~csi/pv/mount", "root/pods/a/volume-subpaths/pv/c/0");
    mount_disk("root/pods/a/volume-subpaths/pv/c/0/later");
    assert_int_equal(volumes_unmount(root_dir, "a", VOLUMES_KEEP_DRIVERS | VOLUMES_ALSO_EXTERNAL, NULL), 0);
    assert_int_equal(count_mounts_of_pods(), 3);
    fact_file_says("root/pods/a/volumes/kubernetes.io~csi/pv/mount/list", "films");
}

FACT(a_root_directory_that_is_a_symbolic_link_does_not_block_a_teardown)
{
    assert_int_equal(mkdir(fact_path("elsewhere"), 0755) | symlink("elsewhere", root_dir), 0);
    use_volume("", "local");
    set_up("a");
    assert_int_equal(volume_subpath_mount(fact_path("root/pods/a/claims/v"), "file",
                                          fact_path("root/pods/a/volume-subpaths/pv/c/0"), SUBPATH_EXTERNAL, NULL),
                     0);
    tear_down("a");
    assert_int_equal(count_mounts_of_pods(), 0);
    fact_file_says("media/file", "precious");
}

/* ---- subPaths of content ---- */

FACT(old_content_is_removed_except_for_the_entries_that_subpaths_have_mounted)
{
#define OLD_CONTENT "root/pods/a/volumes/kubernetes.io~configmap/v/..2026_01_01"
    (void)fact_file(OLD_CONTENT "/with space/deep/file", "mounted");
    (void)fact_file(OLD_CONTENT "/with/file", "unused");
    bind_directory(OLD_CONTENT, "root/pods/a/volume-subpaths/v/c/0");
    bind_directory(OLD_CONTENT "/with space/deep", "root/pods/a/volume-subpaths/v/c/1");
    assert_int_equal(volume_remove_old_content(fact_path(OLD_CONTENT), NULL), 0);
    fact_file_says(OLD_CONTENT "/with/file", "unused");
    assert_int_equal(umount(fact_path("root/pods/a/volume-subpaths/v/c/0")), 0);
    assert_int_equal(volume_remove_old_content(fact_path(OLD_CONTENT), NULL), 0);
    assert_false(path_exists(fact_path(OLD_CONTENT "/with")));
    fact_file_says("root/pods/a/volume-subpaths/v/c/1/file", "mounted");
    assert_int_equal(umount(fact_path("root/pods/a/volume-subpaths/v/c/1")), 0);
    assert_int_equal(volume_remove_old_content(fact_path(OLD_CONTENT), NULL), 0);
    assert_false(path_exists(fact_path(OLD_CONTENT)));
}

/* ---- fsGroup ---- */

FACT(a_second_pod_does_not_change_the_group_of_a_local_volume_and_that_is_reported)
{
    use_volume("", "local");
    set_up("a");
    set_up("b");
    assert_false(refusals.is_shared);
    assert_int_equal(chown(fact_path("media"), 0, FS_GROUP + 1), 0);
    set_up("c");
    assert_true(refusals.is_shared);
    assert_int_equal(group_of("media"), FS_GROUP + 1);
}

FACT(fs_group_does_not_reach_a_disk_that_the_pod_does_not_see)
{
    mount_disk("media/disk");
    use_volume("", "local");
    set_up("a");
    assert_int_equal(group_of("media/file"), FS_GROUP);
    assert_int_equal(group_of("media/disk/list"), 0);
}

/* Without its file system capabilities, root is treated as on an NFS export with root_squash. */
FACT(refused_changes_of_the_group_are_counted_and_do_not_stop_the_walk)
{
    AUTO(k8s_object_unref)
    struct k8s_object *pod = fact_object(&k8s_pod_type, "{'spec':{'securityContext':{'fsGroup':4242}}}");
    const struct volume_request req = { .pod = K8S_OBJECT_AS(pod, k8s_pod), .refusals = &refusals };
    AUTO(close) int fd = open(fact_path("media"), O_PATH | O_CLOEXEC);
    struct stat st;

    (void)fact_file("media/closed/file", "x");
    assert_int_equal(chmod(fact_path("media/closed"), 0700), 0);
    const char *own = fact_file("media/open/own", "x");
    assert_int_equal(chown(own, NOBODY, 0) | chmod(own, 0600), 0);
    (void)setfsuid(NOBODY);
    const int r = volume_apply_fs_group(&req, fd, &last_error);
    (void)setfsuid(0);
    assert_int_equal(r, 0);
    assert_true(refusals.len >= 5);
    assert_int_equal(refusals.first_errnum, EPERM);
    assert_int_equal(stat(own, &st), 0);
    assert_int_equal(st.st_mode & 0777, 0660);
}

FACT(a_tree_of_any_depth_gets_its_group_with_few_descriptors)
{
    enum { LEVELS = 3000, DESCRIPTORS = 32 };
    AUTO(close) int fd = open(fact_path("media"), O_PATH | O_CLOEXEC);
    struct rlimit usual;
    struct stat st;

    for (int i = 0; i < LEVELS; i++) { /* The neighbours make the walk come back up. */
        AUTO(close) int parent = fd;
        assert_int_equal(mkdirat(parent, "a", 0700) | mkdirat(parent, "m", 0700) | mkdirat(parent, "z", 0700), 0);
        assert_int_equal(mkdirat(parent, "a/x", 0700) | mkdirat(parent, "z/x", 0700), 0);
        fd = openat(parent, "m", O_PATH | O_CLOEXEC);
    }
    use_volume("", "local");
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &usual), 0);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){ DESCRIPTORS, usual.rlim_max }), 0);
    const int r = set_up_with("a", CLAIM, NULL);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &usual), 0);
    assert_int_equal(r, 0);
    assert_int_equal(fstat(fd, &st), 0);
    assert_int_equal(st.st_gid, FS_GROUP);
    assert_int_equal(group_of("media/a/x"), FS_GROUP);
    assert_int_equal(group_of("media/z/x"), FS_GROUP);
}

/* ---- pods that others have set up ---- */

FACT(a_pod_in_the_layout_of_earlier_releases_keeps_its_mount_and_its_exclusive_use)
{
    static const char *const types[] = { "local", "hostPath" };

    for (size_t i = 0; i < ARRAY_LEN(types); i++) {
        bind_directory("media", LOCAL_DIR "/v");
        mount_disk("media/disk");
        use_volume(ONCE, types[i]);
        assert_int_equal(set_up_with("b", CLAIM, NULL), -EBUSY);
        set_up("a");
        fact_file_says("root/pods/a/claims/v/file", "precious");
        fact_file_says(LOCAL_DIR "/v/file", "precious");
        assert_int_equal(group_of("media/file"), 0); /* The ownership is changed only for the first mount. */
        tear_down("a");
        assert_int_equal(count_mounts_of_pods(), 0);
        fact_file_says("media/disk/list", "films");
    }
}

FACT(a_csi_claim_gets_its_group_once_also_if_an_earlier_release_has_linked_it)
{
    AUTO(free) char *path = xstrdup(fact_path("media"));

    published = (struct volume_brought){ .name = "v", .path = path, .to_own = true };
    use_volume("", "csi");
    assert_int_equal(path_mkdirs(fact_path(LOCAL_DIR), 0755, NULL) | symlink(path, fact_path(LOCAL_DIR "/v")), 0);
    set_up("a");
    fact_file_says("root/pods/a/claims/v/file", "precious");
    assert_int_equal(group_of("media/file"), 0);
    set_up("b");
    assert_int_equal(group_of("media/file"), FS_GROUP);
    assert_false(path_exists(fact_path("root/pods/b/volumes/kubernetes.io~local-volume")));
    assert_int_equal(chown(fact_path("media/file"), 0, 0), 0);
    set_up("b");
    assert_int_equal(group_of("media/file"), 0);
}

FACT(a_csi_claim_gets_its_group_again_with_each_new_mount_and_each_republish)
{
    static const enum volume_publication kinds[] = { VOLUME_NEW_MOUNT, VOLUME_NEW_MOUNT, VOLUME_REPUBLISHED };
    AUTO(free) char *path = xstrdup(fact_path("media"));

    use_volume("", "csi");
    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        published = (struct volume_brought){ .name = "v", .path = path, .to_own = true, .publication = kinds[i] };
        assert_int_equal(chown(fact_path("media/file"), 0, 0), 0);
        set_up("a");
        assert_int_equal(group_of("media/file"), FS_GROUP);
        fact_file_says("root/pods/a/claims/v/file", "precious");
    }
}

FACT(the_mounts_of_a_kubelet_are_reused_and_removed_without_their_files)
{
    (void)fact_file("root/pods/a/plugins/kubernetes.io~empty-dir/memory/ready", "");
    (void)fact_file("root/pods/a/volumes/kubernetes.io~empty-dir/disk/scratch", "x");
    mount_disk("root/pods/a/volumes/kubernetes.io~empty-dir/memory");
    mount_disk("server");
    bind_directory("media", LOCAL_DIR "/pv");
    bind_directory("server", "root/pods/a/volumes/kubernetes.io~nfs/remote");
    bind_directory(LOCAL_DIR "/pv", "root/pods/a/volume-subpaths/pv/c/0");
    const char *file = fact_file("root/pods/a/volume-subpaths/remote/c/1", "");
    assert_int_equal(mount(fact_path("server/list"), file, NULL, MS_BIND, NULL), 0);
    use_volume(ONCE, "local");
    set_up("a");
    assert_int_equal(count_mounts_of_pods(), 5);
    tear_down("a");
    assert_int_equal(count_mounts_of_pods(), 0);
    fact_file_says("media/file", "precious");
    fact_file_says("server/list", "films");
}

static int attach_loop_device(const char *path)
{
    AUTO(close) int control = open("/dev/loop-control", O_RDWR | O_CLOEXEC);
    AUTO(close) int file = open(path, O_RDWR | O_CLOEXEC);
    const struct loop_config config = { .fd = (unsigned)file };

    for (int tries = 0; tries < 20; tries++) { /* Other tests take loop devices too. */
        AUTO(free) char *device = xasprintf("/dev/loop%d", ioctl(control, LOOP_CTL_GET_FREE));
        AUTO(close) int fd = open(device, O_RDWR | O_CLOEXEC);

        if (fd >= 0 && ioctl(fd, LOOP_CONFIGURE, &config) == 0)
            return TAKE_FD(fd);
    }
    fail_msg("no loop device");
    return -1;
}

FACT(a_raw_disk_that_a_kubelet_has_mapped_is_released)
{
#define MAPS "root/plugins/kubernetes.io~local-volume/volumeDevices/pv"
    const char *map = fact_file(MAPS "/a", ""), *other = fact_file(MAPS "/b", "");
    struct loop_info64 info = { .lo_flags = 0 };
    struct err err = ERR_INIT;

    assert_int_equal(mount(fact_path("media/file"), map, NULL, MS_BIND, NULL), 0);
    AUTO(close) int loop_fd = attach_loop_device(map);
    const int on_worker = volumes_teardown(root_dir, "a", &err);
    const int in_child = volumes_unmount(root_dir, "a", VOLUMES_ALSO_EXTERNAL, &err);
    (void)ioctl(loop_fd, LOOP_GET_STATUS64, &info);
    (void)ioctl(loop_fd, LOOP_CLR_FD, 0); /* The device must not outlive a failed test. */
    assert_int_equal(on_worker, VOLUMES_EXTERNAL_MOUNTS);
    assert_int_equal(in_child, 0);
    assert_true(info.lo_flags & LO_FLAGS_AUTOCLEAR); /* The kernel defers the detachment while the device is open. */
    assert_false(path_exists(map));
    assert_true(path_exists(other));
    fact_file_says("media/file", "precious");
}
