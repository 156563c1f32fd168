/* SPDX-License-Identifier: Apache-2.0 */
/* test_hung_mount.c - the code that must get along with a mount on which processes cannot be killed. */
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statfs.h>

#include "base/file.h"
#include "base/isolate.h"
#include "base/presence.h"
#include "base/proc.h"
#include "fact.h"
#include "kind.h"
#include "programs.h"
#include "volume/stats.h"

#define CLAIM "pods/u1/volumes/kubernetes.io~local-volume/v"

static struct loop *loop;
static struct proc server;
static char *remote;
static const char *accessed; /* by access_remote() */
static bool finished;
static struct err result;

#define RUN_UNTIL(condition) \
    while (!(condition))     \
    (void)loop_once(loop, 20)

static void setup_all(void)
{
    if (geteuid() == 0 && unshare(CLONE_NEWNS) == 0 && mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0 &&
        path_exists("/dev/fuse"))
        return;
    SKIP_PROGRAM("needs root, a mount namespace and FUSE");
}

static void server_on_exit(struct proc *p, const struct proc_exit *exit)
{
    (void)p, (void)exit;
    fail_msg("the FUSE server has ended");
}

static void make_directory(const char *path)
{
    assert_int_equal(path_mkdirs(path, 0755, NULL), 0);
}

/* The server ends after a minute at the latest, so a test that hangs in its file system fails. */
static void setup(void)
{
    remote = xstrdup(fact_path("tree/remote"));
    const char *const argv[] = { "timeout", "60", HANGING_FS, remote, fact_folder(), NULL };

    accessed = remote;
    make_directory(remote);
    assert_int_equal(loop_new(&loop, NULL), 0);
    proc_init(&server, loop, "server", server_on_exit);
    assert_int_equal(
        proc_start(&server, &(struct proc_spec){ .path = argv[0], .argv = argv, .death_signal = SIGTERM }, NULL, NULL),
        0);
    RUN_UNTIL(path_exists(fact_path("requests")));
}

static void freeze(void)
{
    (void)fact_file("frozen", "");
}

static void thaw(void)
{
    assert_int_equal(path_unlink(fact_path("frozen"), NULL), 0);
}

static void ignore_exit(struct proc *p, const struct proc_exit *exit)
{
    (void)p, (void)exit;
}

static void teardown(void)
{
    server.fn = ignore_exit;
    proc_kill(&server, SIGTERM);
    loop_run(loop);
    proc_done(&server);
    loop = loop_free(loop);
    assert_int_equal(unmount_below(fact_folder(), NULL, true, NULL), 0);
    free(remote);
}

ALL_FACTS(setup_all, NULL);
EACH_FACT(setup, teardown);

static size_t count_requests(void)
{
    AUTO(buf_done) struct buf text = BUF_TEXT;
    size_t lines = 0;

    assert_int_equal(file_read(AT_FDCWD, fact_path("requests"), &text, NULL), 0);
    for (size_t i = 0; i < text.len; i++)
        lines += text.data[i] == '\n';
    return lines;
}

static void bind_mount(const char *source, const char *target)
{
    make_directory(source);
    make_directory(target);
    assert_int_equal(mount(source, target, NULL, MS_BIND, NULL), 0);
}

/* ---- children ---- */

static int access_remote(struct isolated *job, struct err *err)
{
    struct statfs fs;

    (void)job;
    return isolated_enter(accessed, err) < 0 ? err->code : statfs(accessed, &fs) < 0 ? -errno : 0;
}

static void keep_result(struct isolated *job, const struct isolated_result *r)
{
    (void)job;
    result = r->err ? *r->err : (struct err)ERR_INIT;
    finished = true;
}

static int access_in_child(int64_t deadline_ms)
{
    struct isolated job = { .child = NULL };

    finished = false;
    assert_int_equal(isolated_start(&job, loop, deadline_ms, access_remote, keep_result, NULL), 0);
    RUN_UNTIL(finished);
    return result.code;
}

/* Leaves one child stuck. It could still be killed if the server had not read its request by the deadline. */
static void get_stuck(void)
{
    assert_int_equal(access_in_child(ISOLATED_DEADLINE_MS), 0);
    const size_t before = count_requests();
    freeze();
    while (count_requests() == before)
        assert_int_equal(access_in_child(500), -ETIMEDOUT);
}

FACT(retries_leave_only_one_stuck_child_and_succeed_when_the_server_is_back)
{
    get_stuck();
    const size_t before = count_requests();
    for (int i = 0; i < 20; i++)
        assert_int_equal(access_in_child(ISOLATED_DEADLINE_MS), -ETIMEDOUT);
    assert_int_equal(count_requests(), before);
    assert_int_equal(isolated_stuck_len(loop), 1);
    assert_int_equal(isolated_check_path(loop, fact_path("tree/remote/below"), NULL), -ETIMEDOUT);
    assert_int_equal(isolated_check_path(loop, fact_path("tree"), NULL), 0);
    thaw();
    RUN_UNTIL(isolated_stuck_len(loop) == 0);
    assert_int_equal(access_in_child(ISOLATED_DEADLINE_MS), 0);
}

FACT(a_path_is_tried_again_when_its_hung_mount_has_been_detached)
{
    get_stuck();
    assert_int_equal(umount2(remote, MNT_DETACH), 0);
    assert_int_equal(access_in_child(ISOLATED_DEADLINE_MS), 0);
    assert_int_equal(isolated_stuck_len(loop), 1);
}

FACT(a_path_with_a_space_is_tried_again_when_its_hung_mount_has_been_replaced)
{
    AUTO(free) char *point = xstrdup(fact_path("my share"));

    bind_mount(remote, point);
    accessed = point;
    get_stuck();
    assert_int_equal(umount2(point, MNT_DETACH), 0);
    bind_mount(fact_path("local"), point);
    assert_int_equal(access_in_child(ISOLATED_DEADLINE_MS), 0);
}

FACT(a_child_is_stuck_on_the_target_of_a_link)
{
    AUTO(free) char *link = xstrdup(fact_path("link"));

    assert_int_equal(symlink("tree/../tree/remote", link), 0);
    accessed = link;
    get_stuck();
    assert_non_null(strstr(result.msg, "/link does not respond"));
    assert_int_equal(isolated_check_path(loop, remote, NULL), -ETIMEDOUT);
    assert_int_equal(umount2(remote, MNT_DETACH), 0);
    assert_int_equal(access_in_child(ISOLATED_DEADLINE_MS), 0);
}

FACT(the_paths_below_a_hung_directory_share_one_stuck_child)
{
    AUTO(free) char *first = xasprintf("%s/jobs/1", remote);
    AUTO(free) char *second = xasprintf("%s/jobs/2", remote);

    make_directory(first);
    accessed = first;
    get_stuck();
    const size_t before = count_requests();
    accessed = second;
    assert_int_equal(access_in_child(ISOLATED_DEADLINE_MS), -ETIMEDOUT);
    assert_non_null(strstr(result.msg, "/jobs/2 does not respond"));
    assert_int_equal(count_requests(), before);
}

static void programs_on_done(struct programs *p)
{
    result = p->todo.items[0].err;
    finished = true;
}

static void start_reading_disk(struct programs *p)
{
    *p = (struct programs){ .done = programs_on_done, .todo = { xcalloc(1, sizeof(*p->todo.items)), 1 } };
    p->todo.items[0] = (struct volume_task){
        .program = PROGRAM_READ, .failure = xstrdup(""), .source = xasprintf("%s/disk", remote), .place = xstrdup("/p")
    };
    finished = false;
    programs_start(p, loop);
}

FACT(a_volume_program_that_cannot_be_killed_is_given_up_and_not_started_again)
{
    struct programs p;

    assert_int_equal(access_in_child(ISOLATED_DEADLINE_MS), 0);
    const size_t before = count_requests();
    freeze();
    start_reading_disk(&p);
    RUN_UNTIL(count_requests() > before);
    programs_cancel(&p);
    RUN_UNTIL(finished);
    programs_done(&p);
    start_reading_disk(&p);
    assert_true(finished);
    assert_non_null(strstr(result.msg, "/disk does not respond"));
    programs_done(&p);
}

/* ---- code that runs on workers ---- */

FACT(workers_do_not_access_the_mounts_of_pods)
{
    int64_t files;

    (void)fact_file("tree/a/b/file", "x");
    bind_mount(remote, fact_path(CLAIM));
    bind_mount(fact_path("local"), fact_path("pods/u2/volumes/kubernetes.io~local-volume/v"));
    const size_t before = count_requests();
    assert_true(path_disk_use(fact_path("tree"), &files) > 0);
    assert_int_equal(files, 4);
    assert_int_equal(path_disk_use(remote, NULL), 0);
    assert_int_equal(volume_is_lent(fact_folder(), fact_path("local"), NULL), 1);
    assert_int_equal(volume_is_lent(fact_folder(), fact_path("tree"), NULL), 0);
    assert_int_equal(volumes_teardown(fact_folder(), "u1", NULL), VOLUMES_EXTERNAL_MOUNTS);
    assert_int_equal(count_requests(), before);
    (void)path_disk_use(fact_path("tree/remote/."), &files);
    assert_int_equal(files, 1);
}

FACT(unmounting_looks_nothing_up_in_a_mount_and_follows_no_link_below_it)
{
    make_directory(fact_path(CLAIM));
    assert_int_equal(symlink(fact_path("other"), fact_path(CLAIM "/link")), 0);
    bind_mount(fact_path("local"), fact_path("other/inner"));
    (void)fact_file("local/file", "x");
    bind_mount(remote, fact_path(CLAIM));
    bind_mount(fact_path("local"), fact_path(CLAIM "/link/inner"));
    freeze();
    assert_int_equal(volumes_unmount(fact_folder(), "u1", VOLUMES_ALSO_EXTERNAL, NULL), 0);
    assert_int_equal(volumes_teardown(fact_folder(), "u1", NULL), 0);
    fact_file_says("other/inner/file", "x");
}

/* ---- mounts that have been replaced ---- */

static void mount_subpaths(void)
{
    assert_int_equal(volume_subpath_mount(remote, "directory", fact_path("subpaths/0"), SUBPATH_EXTERNAL, NULL), 0);
    assert_int_equal(volume_subpath_mount(remote, "file", fact_path("subpaths/1"), SUBPATH_EXTERNAL, NULL), 0);
}

static void replace_remote_and_check_subpaths(void)
{
    assert_int_equal(umount2(remote, MNT_DETACH), 0);
    (void)fact_file("tree/remote/directory/file", "inner");
    (void)fact_file("tree/remote/file", "outer");
    mount_subpaths();
    fact_file_says("subpaths/0/file", "inner");
    fact_file_says("subpaths/1", "outer");
}

FACT(subpaths_move_from_a_hung_mount_to_its_replacement)
{
    mount_subpaths();
    freeze();
    replace_remote_and_check_subpaths();
}

FACT(subpaths_move_from_a_disconnected_mount_to_its_replacement)
{
    struct statfs fs;

    mount_subpaths();
    server.fn = ignore_exit;
    proc_kill(&server, SIGTERM);
    RUN_UNTIL(statfs(remote, &fs) < 0 && errno == ENOTCONN);
    replace_remote_and_check_subpaths();
}

/* ---- statistics ---- */

static void set_finished(void *user)
{
    (void)user;
    finished = true;
}

static void scrape(struct volume_stats *stats, char **paths)
{
    finished = false;
    volume_stats_refresh(stats, (const char *const *)paths, strv_len(paths), set_finished, NULL);
    RUN_UNTIL(finished);
}

FACT(hung_volumes_cost_only_their_own_statistics)
{
    enum { HUNG = 3 };
    struct volume_stats *stats = volume_stats_new(loop);
    AUTO(strv_free) char **paths = strv_new();

    for (int i = 0; i < HUNG; i++) {
        strv_push(&paths, fact_path("volume%d", i));
        bind_mount(remote, paths[i]);
    }
    do
        scrape(stats, paths);
    while (!volume_stats_get(stats, paths[0]) || !volume_stats_get(stats, paths[HUNG - 1]));
    assert_int_equal(volume_stats_get(stats, paths[0])->bytes, 1000 * 4096);
    freeze();
    strv_push(&paths, fact_folder());
    for (int i = 0; i < HUNG; i++)
        while (volume_stats_get(stats, paths[i]) || !volume_stats_get(stats, paths[HUNG]))
            scrape(stats, paths);
    for (int i = 0; i < 20; i++)
        scrape(stats, paths);
    assert_non_null(volume_stats_get(stats, paths[HUNG]));
    assert_in_range(isolated_stuck_len(loop), 1, HUNG);
    volume_stats_free(stats);
}

FACT(a_slow_volume_keeps_its_statistics)
{
    struct volume_stats *stats = volume_stats_new(loop);
    char *paths[] = { remote, NULL };

    (void)fact_file("slow", "");
    for (scrape(stats, paths); !volume_stats_get(stats, remote); scrape(stats, paths))
        (void)loop_once(loop, 20);
    for (const size_t before = count_requests(); count_requests() < before + 2; scrape(stats, paths)) {
        assert_non_null(volume_stats_get(stats, remote));
        (void)loop_once(loop, 20);
    }
    volume_stats_free(stats);
}
