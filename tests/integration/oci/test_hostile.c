/* SPDX-License-Identifier: Apache-2.0 */
/* test_hostile.c - images and pods that reach for the node, with the real runtime. */
#include <fcntl.h>
#include <sys/mount.h>
#include <sys/statvfs.h>
#include <sys/xattr.h>

#include "base/file.h"
#include "fact.h"
#include "world.h"

static struct world w;

static void setup(void)
{
    world_begin(&w, "hostile");
}

static void teardown(void)
{
    world_done(&w);
}
ALL_FACTS(setup, teardown);

FACT(without_its_seccomp_profile_a_container_is_not_made)
{
    AUTO(free) char *profile = xasprintf("%s/no-such-profile.json", w.state_dir);
    struct rt_container_config c = world_container(&w, w.pod_id, "profile", COMMAND("true"));

    c.security.seccomp = RT_SECCOMP_LOCALHOST;
    c.security.seccomp_localhost_path = profile;
    struct answer a = world_create(&w, &c);
    assert_true(a.code < 0);
    assert_non_null(strstr(a.message, "seccomp profile"));
}

static int try_to_write(int dir_fd, const char *name, void *user)
{
    unsigned *tried = user;
    struct statvfs mount;
    AUTO(close) int fd = openat(dir_fd, name, O_WRONLY | O_CLOEXEC);
    AUTO(close) int same = openat(dir_fd, name, O_PATH | O_CLOEXEC);

    assert_true(fd < 0); /* ETXTBSY where one runs just now, else EROFS */
    assert_int_equal(fstatvfs(same, &mount), 0);
    assert_true(mount.f_flag & ST_RDONLY);
    (*tried)++;
    return 0;
}

/* Where a container gets hold of it through /proc/PID/exe, it has this file. */
FACT(the_runtime_cannot_be_overwritten)
{
    AUTO(free) char *dir = xasprintf("%s/bin", w.run_dir);
    unsigned tried = 0;

    assert_int_equal(path_each(dir, try_to_write, &tried, NULL), 0);
    if (!tried)
        SKIP("this runtime runs from a copy of itself");
}

/* Runs it as far as it gets; what it said. */
static char *said_by(struct rt_container_config *c)
{
    struct answer a = world_create(&w, c);

    if (a.code < 0 || world_start(&w, a.id).code < 0)
        return xstrdup("");
    a = world_wait_exit(&w, a.id);
    return world_log_text(a.log_path);
}

FACT(no_working_directory_leads_to_the_node)
{
    AUTO(free) char *secret = xasprintf("%s/secret", w.state_dir);
    AUTO(free) char *script = xasprintf("cat ../../../../../../../..%s", secret);

    assert_int_equal(file_write_atomic(AT_FDCWD, secret, "of the node", 11, 0644, 0, NULL), 0);
    for (int fd = 3; fd < 15; fd++) {
        AUTO(free) char *name = xasprintf("fd%d", fd);
        AUTO(free) char *dir = xasprintf("/proc/self/fd/%d", fd);
        struct rt_container_config c = world_container(&w, w.pod_id, name, COMMAND("sh", "-c", script));
        c.working_dir = dir;
        AUTO(free) char *text = said_by(&c);
        assert_null(strstr(text, "of the node"));
    }
}

/* What "echo" says in an image with a link of that name on top. */
static char *said_with_link(const char *name)
{
    AUTO(free) char *dir = xasprintf("%s/layer-%s", w.state_dir, name);
    AUTO(free) char *link = xasprintf("%s/%s", dir, name);
    const char *dirs[] = { dir, w.layer_dir };
    struct rt_strings right = w.image.lowerdirs;
    struct rt_container_config c = world_container(&w, w.pod_id, name, COMMAND("echo", "it runs"));

    assert_int_equal(path_mkdirs(dir, 0755, NULL), 0);
    assert_int_equal(symlink("/tmp", link), 0);
    w.image.lowerdirs = (struct rt_strings){ dirs, ARRAY_LEN(dirs) };
    char *text = said_by(&c);
    w.image.lowerdirs = right;
    return text;
}

FACT(an_image_whose_proc_or_sys_is_a_link_does_not_run)
{
    AUTO(free) char *harmless = said_with_link("srv");
    AUTO(free) char *proc = said_with_link("proc");
    AUTO(free) char *sys = said_with_link("sys");

    assert_string_equal(harmless, "it runs\n");
    assert_string_equal(proc, "");
    assert_string_equal(sys, "");
}

FACT(a_layer_can_remove_all_and_change_the_owner_of_the_root)
{
    AUTO(free) char *old = xasprintf("%s/old", w.state_dir);
    AUTO(free) char *secret = xasprintf("%s/secret", old);
    AUTO(free) char *opaque = xasprintf("%s/opaque", w.state_dir);
    const char *dirs[] = { w.layer_dir, opaque, old };
    struct rt_strings right = w.image.lowerdirs;
    struct rt_container_config c =
        world_container(&w, w.pod_id, "opaque", COMMAND("sh", "-c", "ls -d /secret 2>&1 || stat -c %u:%g /"));

    assert_int_equal(path_mkdirs(secret, 0755, NULL), 0);
    assert_int_equal(path_mkdirs(opaque, 0755, NULL), 0);
    assert_int_equal(chown(opaque, 1000, 7), 0);
    assert_int_equal(setxattr(opaque, "trusted.overlay.opaque", "y", 1, 0), 0);
    w.image.lowerdirs = (struct rt_strings){ dirs, ARRAY_LEN(dirs) };
    AUTO(free) char *text = said_by(&c);
    w.image.lowerdirs = right;
    assert_non_null(strstr(text, "\n1000:7\n"));
}

/* Its root, its resolv.conf: whatever it can write to without a volume. */
FACT(a_disk_that_a_container_filled_is_free_when_it_is_removed)
{
    struct rt_container_config c = world_container(
        &w, w.pod_id, "greedy",
        COMMAND(
            "sh", "-c",
            "for f in /x /etc/resolv.conf /etc/hostname; do head -c 60000000 /dev/zero >$f && exit 3; done; exit 0"));
    struct rt_container_config next = world_container(&w, w.pod_id, "next", COMMAND("echo", "it runs"));

    world_close(&w);
    assert_int_equal(mount("test", w.state_dir, "tmpfs", 0, "size=16m"), 0);
    world_open(&w);
    struct answer greedy = world_run(&w, &c);
    assert_int_equal(greedy.exit_code, 0);
    assert_int_equal(world_remove(&w, greedy.id).code, 0);
    struct answer after = world_run(&w, &next);
    assert_string_equal(after.message, "");
    assert_int_equal(world_remove(&w, after.id).code, 0);
    world_close(&w);
    assert_int_equal(umount(w.state_dir), 0);
    world_open(&w);
}

/* Another container that has the outer volume puts a link in the place of the inner one, when all has been looked
 * at. */
FACT(a_volume_in_a_volume_cannot_be_led_over_the_root)
{
    AUTO(free) char *outer = xasprintf("%s/outer", w.state_dir);
    AUTO(free) char *place = xasprintf("%s/in", outer);
    AUTO(free) char *inner = xasprintf("%s/inner", w.state_dir);
    AUTO(free) char *mark = xasprintf("%s/mark", inner);
    AUTO(free) char *runtime = xasprintf("%s/runtime", w.state_dir);
    AUTO(free)
    char *script = xasprintf(
        "#!/bin/sh\ncase \" $* \" in *' create '*) unshare --mount sh -c 'umount -lR %s; mv %s/in %s/was; ln -s / "
        "%s/in';; esac\nexec %s \"$@\"\n",
        w.run_dir, outer, outer, outer, "crun");
    const struct rt_mount mounts[] = { { .container_path = "/v", .host_path = outer },
                                       { .container_path = "/v/in", .host_path = inner } };
    struct rt_container_config c = world_container(&w, w.pod_id, "moved", COMMAND("ls", "/v/was"));

    assert_int_equal(path_mkdirs(inner, 0755, NULL), 0);
    assert_int_equal(path_mkdirs(place, 0755, NULL), 0);
    assert_int_equal(file_write_atomic(AT_FDCWD, mark, "", 0, 0644, 0, NULL), 0);
    assert_int_equal(file_write_atomic(AT_FDCWD, runtime, script, strlen(script), 0755, 0, NULL), 0);
    world_close(&w);
    w.runtime = runtime;
    world_open(&w);
    c.mounts = mounts;
    c.mounts_len = ARRAY_LEN(mounts);
    AUTO(free) char *text = said_by(&c);
    assert_string_equal(text, "mark\n");
}
