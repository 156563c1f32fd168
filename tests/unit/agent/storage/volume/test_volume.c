/* SPDX-License-Identifier: Apache-2.0 */
/* test_volume.c - everything that needs no mount: paths, folders on disk, host paths, refusals. */
#include "volume/volume.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

#include "base/file.h"
#include "fact_object.h"
#include "k8s/config_map.h"
#include "k8s/object.h"
#include "k8s/persistent_volume.h"
#include "kind.h"

static const struct pod_facts facts = { .node_name = "n1" };
static const struct fetched_set nothing;

/* A pod of this uid with these volumes. Caller unrefs. */
static struct k8s_object *pod_with(const char *uid, const char *volumes)
{
    AUTO(free)
    char *json =
        xasprintf("{'metadata':{'name':'p','namespace':'ns','uid':'%s'},'spec':{'volumes':[%s]}}", uid, volumes);
    struct k8s_object *o = NULL;
    struct err err = ERR_INIT;
    if (k8s_decode(&k8s_pod_type, fact_json(json), strlen(json), &o, &err) < 0)
        fail_msg("%s", err.msg);
    return o;
}

static struct volume_request request(struct k8s_object *o)
{
    return (struct volume_request){
        .root_dir = fact_folder(), .pod = K8S_OBJECT_AS(o, k8s_pod), .facts = &facts, .fetched = &nothing
    };
}

/* "" or the message. */
static char *prepare(const char *uid, const char *volumes)
{
    AUTO(k8s_object_unref) struct k8s_object *o = pod_with(uid, volumes);
    const struct volume_request req = request(o);
    struct err err = ERR_INIT;
    if (volumes_prepare(&req, &err) == 0)
        return xstrdup("");
    assert_string_equal(err.reason, "FailedMount");
    return xstrdup(err.msg);
}

FACT(paths_are_where_other_programs_look)
{
    AUTO(k8s_object_unref)
    struct k8s_object *o = pod_with("u1", "{'name':'e','emptyDir':{}},{'name':'s','secret':{'secretName':'x'}},"
                                          "{'name':'h','hostPath':{'path':'/etc'}},{'name':'n','iscsi':{}}");
    const struct volume_request req = request(o);
    const char *const expected[] = { fact_path("pods/u1/volumes/kubernetes.io~empty-dir/e"),
                                     fact_path("pods/u1/volumes/kubernetes.io~secret/s"), "/etc", NULL };
    for (size_t i = 0; i < ARRAY_LEN(expected); i++) {
        AUTO(free) char *path = volume_mount_source(&req, &req.pod->spec.volumes.items[i]);
        assert_true(str_eq(path, expected[i]));
    }
}

FACT(an_empty_dir_is_made_once_and_open_to_all)
{
    const char *path = fact_path("pods/u1/volumes/kubernetes.io~empty-dir/e");
    const char *pod = fact_path("pods/u1");
    struct stat st;
    mode_t old = umask(077);
    AUTO(free) char *e1 = prepare("u1", "{'name':'e','emptyDir':{}}");
    umask(old);
    assert_string_equal(e1, "");
    assert_int_equal(stat(path, &st), 0);
    assert_int_equal(st.st_mode & 07777, 0777);
    assert_int_equal(stat(pod, &st), 0);
    assert_int_equal(st.st_mode & 0007, 0); /* others of the node cannot look in */
    assert_int_equal(chmod(path, 0700), 0); /* as a container might */
    AUTO(free) char *e2 = prepare("u1", "{'name':'e','emptyDir':{}}");
    assert_string_equal(e2, "");
    assert_int_equal(stat(path, &st), 0);
    assert_int_equal(st.st_mode & 07777, 0700);
}

FACT(host_paths_by_type)
{
    static const struct {
        const char *type, *name, *complaint; /* "": fine */
    } cases[] = {
        { "", "folder", "" },
        { "", "made", "" },
        { "Directory", "folder", "" },
        { "Directory", "file", "directory, it's a File" },
        { "DirectoryOrCreate", "deep/new", "" },
        { "DirectoryOrCreate", "file", "directory, it's a File" },
        { "File", "file", "" },
        { "File", "folder", "file, it's a Directory" },
        { "FileOrCreate", "new-file", "" },
        { "FileOrCreate", "folder", "file, it's a Directory" },
        { "Socket", "socket", "" },
        { "Socket", "file", "socket file, it's a File" },
        { "CharDevice", "socket", "character device, it's a Socket" },
        { "BlockDevice", "file", "block device, it's a File" },
    };
    const char *folder = fact_path("folder"), *file = fact_path("file");
    struct sockaddr_un at = { .sun_family = AF_UNIX };
    snprintf(at.sun_path, sizeof(at.sun_path), "%s/socket", fact_folder());
    AUTO(close) int s = socket(AF_UNIX, SOCK_STREAM, 0);
    assert_int_equal(bind(s, (struct sockaddr *)&at, sizeof(at)), 0);
    assert_int_equal(mkdir(folder, 0755), 0);
    assert_int_equal(file_write_atomic(AT_FDCWD, file, "x", 1, 0644, 0, NULL), 0);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(free)
        char *volume = xasprintf("{'name':'h','hostPath':{'path':'%s/%s','type':'%s'}}", fact_folder(), cases[i].name,
                                 cases[i].type);
        AUTO(free) char *got = prepare("u1", volume);
        AUTO(free)
        char *want =
            !*cases[i].complaint
                ? xstrdup("")
                : xasprintf("MountVolume.SetUp failed for volume \"h\" : hostPath type check failed: %s/%s is not a %s",
                            fact_folder(), cases[i].name, cases[i].complaint);
        assert_string_equal(got, want);
    }
    const char *deep = fact_path("deep/new"), *new_file = fact_path("new-file");
    struct stat st;
    assert_int_equal(stat(deep, &st), 0);
    assert_true(S_ISDIR(st.st_mode));
    assert_int_equal(stat(new_file, &st), 0);
    assert_true(S_ISREG(st.st_mode));
    assert_int_equal(st.st_mode & 0777, 0644);
    AUTO(free)
    char *device = prepare("u1", "{'name':'h','hostPath':{'path':'/dev/null','type':'CharDevice'}}");
    assert_string_equal(device, "");
}

FACT(errors_name_the_volume)
{
    static const struct {
        const char *uid, *volumes, *message;
    } cases[] = {
        { "u1", "{'name':'c','configMap':{'name':'no'}}",
          "MountVolume.SetUp failed for volume \"c\" : configmap \"no\" not found" },
        { "u1", "{'name':'n','iscsi':{}}",
          "MountVolume.SetUp failed for volume \"n\" : volumes of this kind are not supported by this node" },
        { "u1", "{'name':'n','nfs':{'server':'-o','path':'/'}}",
          "MountVolume.SetUp failed for volume \"n\" : nfs \"-o:/\" is not a server and an absolute path" },
        { "u1", "{'name':'e','emptyDir':{'medium':'HugePages'}}",
          "MountVolume.SetUp failed for volume \"e\" : medium HugePages: hugePages storage requested, but there is no "
          "resource request for huge pages" },
        { "u1", "{'name':'e','emptyDir':{'medium':'Paper'}}",
          "MountVolume.SetUp failed for volume \"e\" : unknown storage medium \"Paper\"" },
        { "u1", "{'name':'e','csi':{'driver':'a.b'}}",
          "MountVolume.SetUp failed for volume \"e\" : kubernetes.io/csi: mounter.SetUpAt failed to get CSI client: driver "
          "name a.b not found in the list of registered CSI drivers (without a cluster there are none)" },
        { "u1", "{'name':'h','hostPath':{'path':''}}",
          "MountVolume.SetUp failed for volume \"h\" : hostPath \"\" is not an absolute path" },
        { "u1", "{'name':'h','hostPath':{'path':'/no/such','type':'Directory'}}",
          "MountVolume.SetUp failed for volume \"h\" : hostPath type check failed, /no/such is not a directory, "
          "unable to determine its type: path \"/no/such\" does not exist" },
        { "u1", "{'name':'h','hostPath':{'path':'/x','type':'Magic'}}",
          "MountVolume.SetUp failed for volume \"h\" : hostPath type \"Magic\" is not known" },
        { "u1", "{'name':'../../x','emptyDir':{}}",
          "MountVolume.SetUp failed for volume \"../../x\" : the volume name is not a file name" },
        { "../u", "{'name':'e','emptyDir':{}}", "pod uid \"../u\" is not a file name" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(free) char *got = prepare(cases[i].uid, cases[i].volumes);
        assert_string_equal(got, cases[i].message);
    }
}

FACT(a_volume_that_fails_does_not_stop_the_next_one)
{
    AUTO(free)
    char *error = prepare("u1", "{'name':'a','configMap':{'name':'first'}},{'name':'e','emptyDir':{}},"
                                "{'name':'b','configMap':{'name':'second'}}");

    assert_string_equal(error, "MountVolume.SetUp failed for volume \"a\" : configmap \"first\" not found");
    assert_true(path_exists(fact_path("pods/u1/volumes/kubernetes.io~empty-dir/e")));
}

FACT(files_of_a_volume_are_read_and_no_others)
{
    static const struct {
        const char *path, *text; /* NULL: refused */
    } cases[] = { { "file", "x" }, { "link", NULL }, { "../file", "x" }, { "folder", NULL }, { "pipe", NULL } };
    const char *secret = fact_path("secret"), *volume = fact_path("v"), *file = fact_path("v/file");
    assert_int_equal(mkdir(volume, 0755), 0);
    assert_int_equal(mkdir(fact_path("v/folder"), 0755), 0);
    assert_int_equal(mkfifo(fact_path("v/pipe"), 0644), 0);
    assert_int_equal(file_write_atomic(AT_FDCWD, file, "x", 1, 0644, 0, NULL), 0);
    assert_int_equal(file_write_atomic(AT_FDCWD, secret, "s", 1, 0644, 0, NULL), 0);
    assert_int_equal(symlink(secret, fact_path("v/link")), 0);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(buf_done) struct buf text = BUF_INIT(16);
        struct err err = ERR_INIT;
        int r = volume_file_read(volume, cases[i].path, &text, &err);
        if ((r == 0) != (cases[i].text != NULL) || !str_eq(buf_str(&text), str_or(cases[i].text, "")))
            fail_msg("%s: %d, %s", cases[i].path, r, buf_str(&text));
    }
}

FACT(unsupported_volumes_are_found_beforehand)
{
    static const struct {
        const char *volumes, *path; /* NULL: all is well */
    } cases[] = {
        { "", NULL },
        { "{'name':'a','emptyDir':{'medium':'Memory'}},{'name':'b','secret':{}}", NULL },
        { "{'name':'a','emptyDir':{}},{'name':'b','iscsi':{}}", "spec.volumes[1].iscsi" },
        { "{'name':'a','rbd':{'monitors':[],'image':'x'}}", "spec.volumes[0].rbd" },
        { "{'name':'a','storageos':{}}", "spec.volumes[0].storageos" },
        { "{'name':'a','emptyDir':{},'flocker':null}", NULL },
        { "{'name':'unused','iscsi':{}},{'name':'debug','iscsi':{}}", NULL },
        { "{'name':'a','persistentVolumeClaim':{'claimName':'x'}}", NULL },
        { "{'name':'a','projected':{'sources':[{'secret':{'name':'x'}},{'clusterTrustBundle':{'path':'x'}}]}}", NULL },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(free)
        char *json = xasprintf("{'spec':{'containers':[{'volumeMounts':[{'name':'a'},{'name':'b'}]}],"
                               "'ephemeralContainers':[{'volumeMounts':[{'name':'debug'}]}],'volumes':[%s]}}",
                               cases[i].volumes);
        AUTO(k8s_object_unref) struct k8s_object *o = fact_object(&k8s_pod_type, json);
        const char *got = volumes_unsupported(K8S_OBJECT_AS(o, k8s_pod));
        if (!str_eq(got, cases[i].path))
            fail_msg("%s: %s", cases[i].volumes, got ? got : "(none)");
    }
}

FACT(teardown_removes_the_pod_and_nothing_else)
{
    const char *pods = fact_path("pods"), *outside = fact_path("outside"), *kept = fact_path("outside/kept"),
               *one = fact_path("pods/u1"), *two = fact_path("pods/u2");
    struct err err = ERR_INIT;
    assert_int_equal(mkdir(outside, 0755), 0);
    assert_int_equal(file_write_atomic(AT_FDCWD, kept, "x", 1, 0644, 0, NULL), 0);
    AUTO(free)
    char *e1 = prepare("u1", "{'name':'e','emptyDir':{}}"), *e2 = prepare("u2", "{'name':'e','emptyDir':{}}");
    assert_string_equal(e1, "");
    assert_string_equal(e2, "");
    assert_int_equal(symlink(outside, fact_path("pods/u1/volumes/kubernetes.io~empty-dir/e/escape")),
                     0); /* as a container might */
    assert_int_equal(volumes_teardown(fact_folder(), "u1", &err), 0);
    assert_false(path_exists(one));
    assert_true(path_exists(two));
    assert_true(path_exists(kept));
    assert_int_equal(volumes_teardown(fact_folder(), "u1", &err), 0); /* again */
    assert_true(volumes_teardown(fact_folder(), "..", &err) < 0);
    assert_true(volumes_teardown(fact_folder(), "", &err) < 0);
    assert_true(volumes_teardown(fact_folder(), NULL, &err) < 0);
    assert_true(volumes_teardown(fact_folder(), "a/b", &err) < 0);
    assert_true(path_exists(pods));
}

/* Caller unrefs. */
static struct k8s_object *persistent_volume(const char *rest)
{
    AUTO(free) char *json = xasprintf("{'metadata':{'name':'pv'%s}}", rest);
    struct k8s_object *o = NULL;
    struct err err = ERR_INIT;

    if (k8s_decode(&k8s_persistent_volume_type, fact_json(json), strlen(json), &o, &err) < 0)
        fail_msg("%s", err.msg);
    return o;
}

FACT(mount_options_are_sorted_and_apply_to_bind_mounts)
{
    static const struct {
        const char *rest;
        bool readonly;
        const char *want;
        uint64_t set, clear;
    } cases[] = {
        { "", false, "", 0, 0 },
        { "", true, "ro", MOUNT_ATTR_RDONLY, MOUNT_ATTR_RDONLY },
        { "},'spec':{'mountOptions':['noexec','data=journal','','noexec']", true, "data=journal,noexec,ro",
          MOUNT_ATTR_NOEXEC | MOUNT_ATTR_RDONLY, MOUNT_ATTR_NOEXEC | MOUNT_ATTR_RDONLY },
        { "},'spec':{'mountOptions':['suid','noatime','nosuid']", false, "noatime,nosuid,suid", MOUNT_ATTR_NOATIME,
          MOUNT_ATTR__ATIME | MOUNT_ATTR_NOSUID },
        { ",'annotations':{'volume.beta.kubernetes.io/mount-options':'nodev,dirsync'}},'spec':{'mountOptions':['x']",
          false, "dirsync,nodev", MOUNT_ATTR_NODEV, MOUNT_ATTR_NODEV },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(k8s_object_unref) struct k8s_object *pv = persistent_volume(cases[i].rest);
        AUTO(free)
        char *options = volume_mount_options(K8S_OBJECT_AS(pv, k8s_persistent_volume), cases[i].readonly);
        const struct mount_attr attr = volume_bind_attributes(options);
        assert_string_equal(options, cases[i].want);
        assert_int_equal(attr.attr_set, cases[i].set);
        assert_int_equal(attr.attr_clr, cases[i].clear);
    }
}

FACT(a_disk_is_mounted_with_the_defaults_last)
{
    AUTO(k8s_object_unref)
    struct k8s_object *pv = persistent_volume("},'spec':{'local':{'path':'/dev/x'},'mountOptions':['sync','discard']");
    struct volume_tasks tasks = { .items = xcalloc(1, sizeof(*tasks.items)), .len = 1 };

    volume_disk_task(K8S_OBJECT_AS(pv, k8s_persistent_volume), xstrdup("/p"), true, tasks.items);
    assert_string_equal(tasks.items[0].options, "discard,ro,sync,defaults");
    volume_tasks_done(&tasks);
}

FACT(a_claimed_host_path_has_no_mount_options)
{
    AUTO(k8s_object_unref)
    struct k8s_object *pv = persistent_volume("},'spec':{'hostPath':{'path':'/tmp'},'mountOptions':['noexec']"),
                      *o = pod_with("u1", "{'name':'v','persistentVolumeClaim':{'claimName':'c'}}");
    const struct fetched claim = { .kind = REFERENCE_CLAIM, .name = "c", .object = pv };
    const struct fetched_set set = { .items = &claim, .len = 1 };
    struct volume_request req = request(o);
    struct err err = ERR_INIT;

    req.fetched = &set;
    assert_int_equal(volumes_prepare(&req, &err), -ENOTSUP);
    assert_string_equal(err.msg,
                        "MountVolume.MountOptionSupport check failed for volume \"pv\" : mount options are not "
                        "supported for this volume type");
}

FACT(what_a_volume_shows_is_as_new_as_what_the_node_remembers)
{
    AUTO(k8s_object_unref)
    struct k8s_object *o = pod_with("u7", "{'name':'v','configMap':{'name':'m'}}"),
                      *now = fact_object(&k8s_config_map_type, "{'metadata':{'name':'m'},'data':{'k':'new'}}"),
                      *once = fact_object(&k8s_config_map_type, "{'metadata':{'name':'m'},'data':{'k':'old'}}");
    const struct fetched map = { .kind = REFERENCE_CONFIG_MAP, .name = "m", .object = once },
                         fresh = { .kind = REFERENCE_CONFIG_MAP, .name = "m", .object = now };
    const struct fetched_set kept = { .items = &map, .len = 1, .remembered = true },
                             set = { .items = &fresh, .len = 1 };
    static const char path[] = "pods/u7/volumes/kubernetes.io~configmap/v/k";
    struct volume_request req = request(o);

    req.fetched = &kept;
    assert_int_equal(volumes_prepare(&req, NULL), 0);
    fact_file_says(path, "old"); /* it showed nothing */
    req.fetched = &set;
    assert_int_equal(volumes_prepare(&req, NULL), 0);
    fact_file_says(path, "new");
    req.fetched = &kept;
    assert_int_equal(volumes_prepare(&req, NULL), 0);
    fact_file_says(path, "new");
}

FACT(a_remembered_object_holds_back_only_its_own_volume_and_replaced_content_is_reported)
{
    AUTO(k8s_object_unref)
    struct k8s_object *o = pod_with("u", "{'name':'a','configMap':{'name':'a'}},{'name':'b','configMap':{'name':'b'}}"),
                      *first = fact_object(&k8s_config_map_type, "{'data':{'k':'first'}}"),
                      *second = fact_object(&k8s_config_map_type, "{'data':{'k':'second'}}");
    struct fetched maps[] = { { .kind = REFERENCE_CONFIG_MAP, .name = "a", .object = first },
                              { .kind = REFERENCE_CONFIG_MAP, .name = "b", .object = first, .is_current = true } };
    const struct fetched_set set = { .items = maps, .len = ARRAY_LEN(maps), .remembered = true };
    AUTO(strv_free) char **old_contents = strv_new();
    struct volume_request req = request(o);

    req.fetched = &set;
    req.old_contents = &old_contents;
    assert_int_equal(volumes_prepare(&req, NULL), 0);
    AUTO(free) char *old_file = realpath(fact_path("pods/u/volumes/kubernetes.io~configmap/b/k"), NULL);
    maps[0].object = maps[1].object = second;
    assert_int_equal(volumes_prepare(&req, NULL), 0);
    assert_int_equal(strv_len(old_contents), 1);
    assert_true(path_exists(old_file));
    assert_int_equal(volume_remove_old_content(old_contents[0], NULL), 0);
    assert_false(path_exists(old_file));
    fact_file_says("pods/u/volumes/kubernetes.io~configmap/a/k", "first");
    fact_file_says("pods/u/volumes/kubernetes.io~configmap/b/k", "second");
}

FACT(a_missing_host_path_is_created_for_a_container_only_if_its_type_allows_it)
{
    const char *directory = fact_path("directory");

    assert_int_equal(host_path_prepare(directory, "", NULL), 0);
    assert_false(path_exists(directory));
    assert_int_equal(volume_host_path_provide(directory, "", NULL), 0);
    assert_true(path_exists(fact_path("directory/.")));
    assert_int_equal(volume_host_path_provide(directory, "File", NULL), 0); /* It is not missing. */
    assert_int_equal(volume_host_path_provide(fact_path("socket"), "Socket", NULL), -EINVAL);
    assert_false(path_exists(fact_path("socket")));
}

FACT(file_or_create_follows_a_dangling_link)
{
    assert_int_equal(symlink("target", fact_path("link")), 0);
    assert_int_equal(host_path_prepare(fact_path("link"), "FileOrCreate", NULL), 0);
    fact_file_says("target", "");
}

FACT(an_nfs_server_gets_brackets_only_if_it_is_a_bare_ipv6_address)
{
    static const char *const cases[][2] = { { "files", "files:/x" },
                                            { "fd00::1", "[fd00::1]:/x" },
                                            { "[fd00::1]", "[fd00::1]:/x" } };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(free) char *volume = xasprintf("{'name':'v','nfs':{'server':'%s','path':'/x'}}", cases[i][0]);
        AUTO(k8s_object_unref) struct k8s_object *o = pod_with("u", volume);
        const struct volume_request req = request(o);
        struct volume_tasks tasks = { .len = 0 };

        volume_tasks_add(&tasks, &req, req.pod->spec.volumes.items);
        assert_string_equal(tasks.items[0].source, cases[i][1]);
        volume_tasks_done(&tasks);
    }
}

FACT(nested_mount_points_are_found_however_their_paths_are_written)
{
    AUTO(k8s_object_unref)
    struct k8s_object *o = fact_object(
        &k8s_pod_type,
        "{'metadata':{'uid':'u'},'spec':{'volumes':[{'name':'v','configMap':{'name':'m','optional':true}}],"
        "'containers':[{'volumeMounts':[{'name':'v','mountPath':'etc/./app/'},{'name':'w','mountPath':'/etc//app/in'},"
        "{'name':'w','mountPath':'etc/./app/../out'}]}]}}");
    const struct volume_request req = request(o);

    assert_int_equal(volumes_prepare(&req, NULL), 0);
    assert_true(path_exists(fact_path("pods/u/volumes/kubernetes.io~configmap/v/in")));
    assert_false(path_exists(fact_path("pods/u/volumes/kubernetes.io~configmap/v/out")));
}

FACT(a_failed_volume_does_not_stop_the_refresh_of_later_ones)
{
    AUTO(k8s_object_unref)
    struct k8s_object *o = pod_with(
        "u8",
        "{'name':'a','configMap':{'name':'x'}},{'name':'b','configMap':{'name':'y'}},{'name':'c','configMap':{'name':'m'}}");
    AUTO(k8s_object_unref)
    struct k8s_object *map = fact_object(&k8s_config_map_type, "{'metadata':{'name':'m'},'data':{'k':'new'}}");
    const struct fetched item = { .kind = REFERENCE_CONFIG_MAP, .name = "m", .object = map };
    const struct fetched_set set = { .items = &item, .len = 1 };
    struct volume_request req = request(o);
    struct err err = ERR_INIT;

    req.fetched = &set;
    assert_int_equal(volumes_prepare(&req, &err), -ENOENT);
    assert_string_equal(err.msg, "MountVolume.SetUp failed for volume \"a\" : configmap \"x\" not found");
    fact_file_says("pods/u8/volumes/kubernetes.io~configmap/c/k", "new");
}
