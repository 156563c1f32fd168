/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_volume_manager.c - each volume of a pod has its own result, whatever happens to the others.
 *
 * mount.nfs, dd and the CSI drivers are fakes. Mounts are made in a mount namespace of the test's own.
 */
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/loop.h"
#include "csi/csi.h"
#include "decide/volume_readiness.h"
#include "fact_object.h"
#include "k8s/persistent_volume.h"
#include "kind.h"
#include "pod/settings.h"
#include "pod/volumes.h"
#include "volume_manager/manager.h"

enum { VOLUMES_MAX = 24, ANY_ATTEMPTS = -1 };

static const char mount_nfs[] = "#!/bin/sh\n"
                                "case $1 in\n"
                                "no:*) echo \"access to $1 denied\" >&2; exit 32 ;;\n"
                                "slow:*) d=${0%/*}; echo >>$d/attempts\n"
                                "  until [ -s $d/code ]; do sleep 0.05; done\n"
                                "  [ $(cat $d/code) = 0 ] && exec mount -t tmpfs slow \"$2\"\n"
                                "  echo too late; exit 32 ;;\n"
                                "*) exec mount -t tmpfs \"$1\" \"$2\" ;;\n"
                                "esac\n";

/* It is the first program that reads a disk. */
static const char dd[] = "#!/bin/sh\n"
                         "d=${0%/*}; echo >>$d/attempts\n"
                         "until [ -s $d/code ]; do sleep 0.05; done\n"
                         "echo bad sector; exit 1\n";

static struct loop *loop;
static struct volume_result results[VOLUMES_MAX];

static void enter(void)
{
    if (geteuid() != 0 || unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0)
        SKIP_PROGRAM("needs root");
    AUTO(free) char *search = xasprintf("%s:%s", fact_folder(), getenv("PATH"));
    assert_int_equal(file_write_atomic(AT_FDCWD, fact_path("mount.nfs"), mount_nfs, strlen(mount_nfs), 0755, 0, NULL),
                     0);
    assert_int_equal(file_write_atomic(AT_FDCWD, fact_path("dd"), dd, strlen(dd), 0755, 0, NULL), 0);
    assert_int_equal(setenv("PATH", search, 1), 0);
}
ALL_FACTS(enter, NULL);

/* ---- fakes: the name of a volume decides what happens to it ---- */

int real_set_up(const struct volume_request *req, const struct k8s_volume *v,
                struct err *err) __asm__("__real_volume_set_up");
int dying_set_up(const struct volume_request *req, const struct k8s_volume *v,
                 struct err *err) __asm__("__wrap_volume_set_up");

int dying_set_up(const struct volume_request *req, const struct k8s_volume *v, struct err *err)
{
    if (str_eq(v->name, "hangs")) /* The child ends as it does at its deadline. */
        (void)kill(getpid(), SIGKILL);
    return real_set_up(req, v, err);
}

static struct {
    csi_done_fn done; /* of a set-up that waits for a volume whose name starts with "slow" */
    void *user;
} drivers;

const struct err *csi_set_up_error(const struct csi *c, const char *uid, const char *name)
{
    static struct err err;

    (void)c, (void)uid;
    err_set(&err, -EIO, "the driver refuses %s", name);
    return str_has_prefix(name, "bad") ? &err : NULL;
}

const char *csi_published(const struct csi *c, const char *uid, const char *name, bool *ret_to_own)
{
    (void)c, (void)uid;
    *ret_to_own = false;
    return str_has_prefix(name, "good") ? fact_folder() : NULL;
}

void csi_set_up(struct csi *c, struct k8s_object *pod, const struct csi_volume *volumes, size_t len, csi_done_fn done,
                void *user)
{
    (void)pod;
    for (size_t i = 0; i < len; i++) {
        if (csi_is_setting_up(c, "u", volumes[i].volume->name)) {
            drivers.done = done;
            drivers.user = user;
            return;
        }
    }
    done(user, &(struct err){ .code = -EIO, .msg = "the first error" });
}

struct csi_publication csi_last_publication(const struct csi *c, const char *uid, const char *name)
{
    (void)c, (void)uid, (void)name;
    return (struct csi_publication){ .number = 0 };
}

bool csi_is_setting_up(const struct csi *c, const char *uid, const char *name)
{
    (void)c, (void)uid;
    return str_has_prefix(name, "slow");
}

bool csi_is_unstaging(const struct csi *c)
{
    (void)c;
    return false;
}

static void drivers_on_detached(struct loop_defer *d)
{
    const csi_done_fn done = TAKE(drivers.done, NULL);

    (void)d;
    done(drivers.user, NULL);
}

void csi_detach_set_up(struct csi *c, const char *uid)
{
    static struct loop_defer detached;

    (void)c, (void)uid;
    loop_defer_init(&detached, loop, "detached", drivers_on_detached);
    loop_defer_start(&detached);
}

void csi_mark_broken(struct csi *c, const char *uid, const char *name)
{
    (void)c, (void)uid, (void)name;
}

void csi_cancel(struct csi *c, const char *uid)
{
    if (drivers.done)
        csi_detach_set_up(c, uid);
}

void csi_tear_down(struct csi *c, const char *uid, csi_done_fn done, void *user)
{
    (void)c, (void)uid;
    done(user, NULL);
}

bool csi_knows(const struct csi *c, const char *uid)
{
    (void)c, (void)uid;
    return false;
}

bool csi_has_target(const struct csi *c, const char *uid, const char *persistent_volume)
{
    (void)c, (void)uid, (void)persistent_volume;
    return false;
}

/* ---- the cases ---- */

static void on_done(void *user, const struct err *err)
{
    *(bool *)user = true;
    assert_string_equal(err ? err->msg : "", "");
}

/* Prepares the volumes once, stores their results, and tears them down. The claim "refused" has an NFS volume. */
static void prepare(const char *volumes)
{
    AUTO(free) char *json = xasprintf("{'metadata':{'uid':'u'},'spec':{'volumes':[%s]}}", volumes);
    AUTO(k8s_object_unref) struct k8s_object *object = fact_object(&k8s_pod_type, json);
    AUTO(k8s_object_unref)
    struct k8s_object *pv = fact_object(&k8s_persistent_volume_type,
                                        "{'metadata':{'name':'pv'},'spec':{'nfs':{'server':'no','path':'/pv'}}}");
    const struct k8s_pod *pod = K8S_OBJECT_AS(object, k8s_pod);
    const struct pod_settings settings = { .root_dir = fact_folder() };
    struct pod_volumes_request request = { .pod = object, .volumes = results, .volumes_len = pod->spec.volumes.len };
    bool is_prepared = false, is_torn_down = false;

    fetched_add(&request.objects, &(struct reference){ .kind = REFERENCE_CLAIM, .name = "refused" }, pv);
    for (size_t i = 0; i < request.volumes_len; i++)
        results[i] = (struct volume_result){ .spec = &pod->spec.volumes.items[i] };
    assert_int_equal(loop_new(&loop, NULL), 0);
    struct pod_volumes *manager = pod_volumes_new(loop, &settings, (struct csi *)loop);
    pod_volumes_prepare(manager, &request, on_done, &is_prepared);
    loop_run(loop);
    pod_volumes_teardown(manager, "u", on_done, &is_torn_down);
    loop_run(loop);
    assert_true(is_prepared && is_torn_down);
    pod_volumes_free(manager);
    loop_free(loop);
}

static void expect_set_up(size_t i)
{
    assert_string_equal(results[i].err.msg, "");
    assert_true(results[i].is_set_up);
}

static void expect_error(size_t i, const char *text)
{
    assert_false(results[i].is_set_up);
    if (!results[i].err.code || !strstr(results[i].err.msg, text))
        fail_msg("volume %zu: \"%s\" lacks \"%s\"", i, results[i].err.msg, text);
}

FACT(each_csi_volume_has_its_own_result)
{
    prepare("{'name':'bad1','csi':{}},{'name':'good','csi':{}},{'name':'bad2','csi':{}},{'name':'not-begun','csi':{}}");
    expect_error(0, "refuses bad1");
    expect_set_up(1);
    expect_error(2, "refuses bad2");
    expect_error(3, "the first error");
}

FACT(each_nfs_volume_has_its_own_result)
{
    prepare("{'name':'a','persistentVolumeClaim':{'claimName':'refused'}},"
            "{'name':'b','nfs':{'server':'yes','path':'/b'}},{'name':'c','nfs':{'server':'no','path':'/c'}},"
            "{'name':'d','persistentVolumeClaim':{'claimName':'refused'}},{'name':'e','hostPath':{'path':'/'}}");
    expect_error(0, "access to no:/pv denied");
    expect_set_up(1);
    expect_error(2, "access to no:/c denied");
    expect_error(3, "access to no:/pv denied");
    expect_set_up(4);
}

FACT(more_volumes_are_mounted_than_programs_run_at_once)
{
    AUTO(buf_done) struct buf volumes = BUF_TEXT;

    for (size_t i = 0; i < VOLUMES_MAX; i++)
        buf_printf(&volumes, "%s{'name':'v%zu','nfs':{'server':'yes','path':'/'}}", i ? "," : "", i);
    prepare(buf_str(&volumes));
    for (size_t i = 0; i < VOLUMES_MAX; i++)
        expect_set_up(i);
}

FACT(a_hung_volume_does_not_hold_back_later_ones)
{
    prepare("{'name':'a','nfs':{'server':'yes','path':'/a'}},{'name':'hangs','hostPath':{'path':'/'}},"
            "{'name':'c','hostPath':{'path':'/'}},{'name':'d','nfs':{'server':'yes','path':'/d'}}");
    expect_set_up(0);
    expect_error(1, "MountVolume.SetUp failed for volume \"hangs\"");
    expect_set_up(2);
    expect_set_up(3);
}

/* ---- a server that does not respond ---- */

struct slow_pod {
    struct pod_settings settings;
    struct pod_volumes *manager;
    struct k8s_object *object;
    bool has_news;
    bool is_prepared;
};

static void on_news(void *user, const char *uid)
{
    (void)uid;
    *(bool *)user = true;
}

static void run_until(const bool *flag)
{
    while (!*flag)
        (void)loop_once(loop, 50);
}

static void on_prepared(void *user, const struct err *err)
{
    struct slow_pod *p = user;

    if (!err || err->code != -ECANCELED)
        on_done(&p->is_prepared, err);
}

/* All claims have the same block device, which no driver of the kernel serves. */
static void add_disk(struct fetched_set *objects, const char *claim)
{
    AUTO(free)
    char *json = xasprintf("{'metadata':{'name':'%s'},'spec':{'local':{'path':'%s/disk'}}}", claim, fact_folder());
    AUTO(k8s_object_unref) struct k8s_object *pv = fact_object(&k8s_persistent_volume_type, json);

    (void)mknod(fact_path("disk"), S_IFBLK | 0600, 0);
    fetched_add(objects, &(struct reference){ .kind = REFERENCE_CLAIM, .name = claim }, pv);
}

static void prepare_start(struct slow_pod *p)
{
    const struct k8s_pod *pod = K8S_OBJECT_AS(p->object, k8s_pod);
    struct pod_volumes_request request = { .pod = p->object, .volumes = results, .volumes_len = pod->spec.volumes.len };

    for (size_t i = 0; i < request.volumes_len; i++) {
        const struct k8s_volume *v = &pod->spec.volumes.items[i];

        results[i] = (struct volume_result){ .spec = v };
        if (v->persistent_volume_claim)
            add_disk(&request.objects, v->persistent_volume_claim->claim_name);
    }
    p->is_prepared = false;
    pod_volumes_prepare(p->manager, &request, on_prepared, p);
}

static void prepare_again(struct slow_pod *p)
{
    prepare_start(p);
    run_until(&p->is_prepared);
}

static void slow_pod_init(struct slow_pod *p, const char *json)
{
    assert_int_equal(file_write_atomic(AT_FDCWD, fact_path("attempts"), "", 0, 0644, 0, NULL), 0);
    (void)unlink(fact_path("code"));
    assert_int_equal(loop_new(&loop, NULL), 0);
    *p = (struct slow_pod){ .settings.root_dir = fact_folder(), .object = fact_object(&k8s_pod_type, json) };
    p->manager = pod_volumes_new(loop, &p->settings, (struct csi *)loop);
    pod_volumes_on_damage(p->manager, on_news, &p->has_news);
}

static void wait_for_first_attempt(void)
{
    struct stat st;

    while (stat(fact_path("attempts"), &st) < 0 || st.st_size == 0)
        (void)loop_once(loop, 50);
}

/* Afterwards the first volume still hangs, and the second has been set up by its retry. */
static void slow_pod_begin(struct slow_pod *p)
{
    AUTO(free)
    char *json = xasprintf("{'metadata':{'uid':'u'},'spec':{'volumes':[{'name':'a','nfs':{'server':'slow','path':'/'}},"
                           "{'name':'b','hostPath':{'path':'%s/late','type':'Directory'}}]}}",
                           fact_folder());

    (void)rmdir(fact_path("late"));
    slow_pod_init(p, json);
    prepare_again(p);
    assert_int_equal(results[0].err.code, -EINPROGRESS);
    expect_error(1, "is not a directory");
    wait_for_first_attempt();

    assert_int_equal(mkdir(fact_path("late"), 0755), 0);
    prepare_again(p);
    assert_int_equal(results[0].err.code, -EINPROGRESS);
    expect_set_up(1);
}

static void slow_server_answers(struct slow_pod *p, const char *code)
{
    assert_int_equal(file_write_atomic(AT_FDCWD, fact_path("code"), code, strlen(code), 0644, 0, NULL), 0);
    run_until(&p->has_news);
}

static void slow_pod_end(struct slow_pod *p, off_t attempts)
{
    bool is_torn_down = false;
    struct stat st;

    pod_volumes_teardown(p->manager, "u", on_done, &is_torn_down);
    run_until(&is_torn_down);
    assert_int_equal(stat(fact_path("attempts"), &st), 0);
    if (attempts != ANY_ATTEMPTS)
        assert_int_equal(st.st_size, attempts);
    pod_volumes_free(p->manager);
    loop_free(loop);
    k8s_object_unref(p->object);
}

FACT(a_volume_is_retried_while_an_nfs_mount_hangs)
{
    struct slow_pod p;

    slow_pod_begin(&p);
    slow_server_answers(&p, "0");
    prepare_again(&p);
    expect_set_up(0);
    slow_pod_end(&p, 1);
}

FACT(the_late_error_of_an_nfs_mount_is_reported_once)
{
    struct slow_pod p;

    slow_pod_begin(&p);
    slow_server_answers(&p, "32");
    prepare_again(&p);
    expect_error(0, "too late");
    slow_server_answers(&p, "0");
    prepare_again(&p);
    expect_set_up(0);
    slow_pod_end(&p, 2);
}

FACT(a_teardown_ends_an_nfs_mount_that_has_outlasted_its_prepare)
{
    struct slow_pod p;

    slow_pod_begin(&p);
    slow_pod_end(&p, 1);
}

/* ---- volumes that only an ephemeral container uses ---- */

/* A regular container mounts "good" and "slow-and-needed", and an ephemeral one mounts "slow" and "added". */
static char *debugged_pod_json(const char *volumes)
{
    return xasprintf("{'metadata':{'uid':'u'},'spec':{'volumes':[%s],"
                     "'containers':[{'name':'c','volumeMounts':[{'name':'good'},{'name':'slow-and-needed'}]}],"
                     "'ephemeralContainers':[{'name':'e','volumeMounts':[{'name':'slow'},{'name':'added'}]}]}}",
                     volumes);
}

static void debugged_pod_init(struct slow_pod *p, const char *volumes)
{
    AUTO(free) char *json = debugged_pod_json(volumes);

    slow_pod_init(p, json);
}

static void on_time_passed(struct loop_timer *t)
{
    (void)t;
}

/* The manager looks at a waiting prepare once a second. */
static void expect_prepare_to_wait(struct slow_pod *p)
{
    struct loop_timer timer;

    prepare_start(p);
    loop_timer_init(&timer, loop, "test", on_time_passed);
    loop_timer_start(&timer, 1500);
    while (loop_timer_running(&timer))
        (void)loop_once(loop, 50);
    assert_false(p->is_prepared);
}

FACT(a_prepare_does_not_wait_for_the_driver_of_an_ephemeral_container)
{
    struct slow_pod p;

    debugged_pod_init(&p, "{'name':'slow','csi':{}},{'name':'good','csi':{}}");
    prepare_again(&p);
    assert_int_equal(results[0].err.code, -EINPROGRESS);
    expect_set_up(1);
    slow_pod_end(&p, 0);
}

FACT(a_prepare_waits_for_the_driver_of_a_regular_container)
{
    struct slow_pod p;

    debugged_pod_init(&p, "{'name':'slow','csi':{}},{'name':'slow-and-needed','csi':{}}");
    expect_prepare_to_wait(&p);
    slow_pod_end(&p, 0);
}

FACT(a_prepare_does_not_wait_for_the_nfs_server_of_an_ephemeral_container)
{
    struct slow_pod p;

    debugged_pod_init(&p, "{'name':'slow','nfs':{'server':'slow','path':'/'}},"
                          "{'name':'good','nfs':{'server':'yes','path':'/'}}");
    prepare_again(&p);
    run_until(&p.has_news);
    prepare_again(&p);
    assert_int_equal(results[0].err.code, -EINPROGRESS);
    expect_set_up(1);

    p.has_news = false;
    slow_server_answers(&p, "0");
    prepare_again(&p);
    expect_set_up(0);
    slow_pod_end(&p, 1);
}

FACT(a_prepare_does_not_wait_for_the_disk_of_an_ephemeral_container_and_disks_still_take_turns)
{
    struct slow_pod p;
    struct stat st;
    AUTO(free)
    char *later = debugged_pod_json("{'name':'slow','persistentVolumeClaim':{'claimName':'first'}},"
                                    "{'name':'added','persistentVolumeClaim':{'claimName':'second'}}");

    debugged_pod_init(&p, "{'name':'slow','persistentVolumeClaim':{'claimName':'first'}},"
                          "{'name':'good','hostPath':{'path':'/'}}");
    prepare_again(&p);
    assert_int_equal(results[0].err.code, -EINPROGRESS);
    expect_set_up(1);

    k8s_object_unref(p.object);
    p.object = fact_object(&k8s_pod_type, later);
    expect_prepare_to_wait(&p);
    assert_int_equal(stat(fact_path("attempts"), &st), 0);
    assert_in_range(st.st_size, 0, 1);
    slow_server_answers(&p, "1");
    run_until(&p.is_prepared);
    assert_int_not_equal(results[1].err.code, 0); /* It has had its turn, which may not have ended yet. */
    slow_pod_end(&p, ANY_ATTEMPTS);
}
