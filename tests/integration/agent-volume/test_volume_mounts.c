/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_volume_mounts.c - volumes in memory, their teardown, and a maker that is killed before each of its effects.
 * All mounts are made in a mount namespace of the test's own, so that nothing can be left on the machine.
 */
#include <fcntl.h>
#include <linux/magic.h>
#include <sched.h>
#include <signal.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/wait.h>

#include "base/file.h"
#include "fact_object.h"
#include "k8s/config_map.h"
#include "k8s/object.h"
#include "k8s/persistent_volume.h"
#include "k8s/secret.h"
#include "k8s/token_request.h"
#include "kind.h"
#include "volume/volume.h"

static const char pod_json[] =
    "{\"metadata\":{\"name\":\"p\",\"namespace\":\"ns\",\"uid\":\"u1\",\"labels\":{\"a\":\"b\"}},\"spec\":{\"volumes\":["
    "{\"name\":\"disk\",\"emptyDir\":{}},"
    "{\"name\":\"ram\",\"emptyDir\":{\"medium\":\"Memory\",\"sizeLimit\":\"2Mi\"}},"
    "{\"name\":\"bigram\",\"emptyDir\":{\"medium\":\"Memory\",\"sizeLimit\":\"1Gi\"}},"
    "{\"name\":\"cm\",\"configMap\":{\"name\":\"cm\"}},"
    "{\"name\":\"se\",\"secret\":{\"secretName\":\"se\",\"defaultMode\":256}},"
    "{\"name\":\"data\",\"persistentVolumeClaim\":{\"claimName\":\"c\"}},"
    "{\"name\":\"da\",\"downwardAPI\":{\"items\":[{\"path\":\"labels\",\"fieldRef\":{\"fieldPath\":\"metadata.labels\"}}]}},"
    "{\"name\":\"pr\",\"projected\":{\"sources\":[{\"serviceAccountToken\":{\"path\":\"token\"}},"
    "{\"configMap\":{\"name\":\"cm\",\"items\":[{\"key\":\"k\",\"path\":\"deep/k\"}]}}]}}]}}";

static char dir[32], outliving[32]; /* outliving: the claimed folder */
static struct k8s_object *claimed, *pod, *cm, *cm2, *se, *token;
static struct fetched fetched[4];
static const struct fetched_set set = { .items = fetched, .len = ARRAY_LEN(fetched) };
static const struct pod_facts facts = { .node_name = "n1" };
static struct volume_request req;

static void setup_all(void)
{
    if (geteuid() != 0 || unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0)
        SKIP_PROGRAM("needs root, and a mount namespace of its own");
    pod = fact_object(&k8s_pod_type, pod_json);
    cm = fact_object(&k8s_config_map_type, "{\"metadata\":{\"name\":\"cm\"},\"data\":{\"k\":\"one\",\"old\":\"x\"}}");
    cm2 = fact_object(&k8s_config_map_type, "{\"metadata\":{\"name\":\"cm\"},\"data\":{\"k\":\"two\",\"new\":\"x\"}}");
    se = fact_object(&k8s_secret_type, "{\"metadata\":{\"name\":\"se\"},\"data\":{\"s\":\"c2VjcmV0\"}}");
    token = fact_object(&k8s_token_request_type, "{\"status\":{\"token\":\"tok\"}}");
}
static void teardown_all(void)
{
    k8s_object_unref(pod);
    k8s_object_unref(cm);
    k8s_object_unref(cm2);
    k8s_object_unref(se);
    k8s_object_unref(token);
}
ALL_FACTS(setup_all, teardown_all);

/* Every step runs in a child: effects are counted for a whole process. */
static int say(int r, const struct err *err)
{
    if (r < 0)
        (void)fprintf(stderr, "%s\n", err->msg);
    return r < 0;
}
static int do_prepare(void)
{
    struct err err = ERR_INIT;
    return say(volumes_prepare(&req, &err), &err);
}
static int tear_down(const char *uid)
{
    struct err err = ERR_INIT;
    return say(volumes_unmount(dir, uid, VOLUMES_ALSO_EXTERNAL, &err), &err) ||
           say(volumes_teardown(dir, uid, &err), &err);
}
static int do_teardown(void)
{
    return tear_down("u1");
}

/* Runs step in a child that dies before its n-th effect (0: never). Whether it was killed; else it must have
 * succeeded. */
static bool killed_at(int (*step)(void), unsigned n)
{
    AUTO(free) char *at_text = xasprintf("%u", n);
    int status;
    pid_t child = fork();

    assert_true(child >= 0);
    if (child == 0) {
        (void)setenv("CRASH_AT", at_text, 1);
        _exit(step());
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    if (WIFSIGNALED(status)) {
        assert_int_equal(WTERMSIG(status), SIGKILL);
        return true;
    }
    assert_int_equal(WEXITSTATUS(status), 0);
    return false;
}

static void prepare(void)
{
    assert_false(killed_at(do_prepare, 0));
}
static void take_down(void)
{
    assert_false(killed_at(do_teardown, 0));
}

static void setup(void)
{
    fetched[0] = (struct fetched){ .kind = REFERENCE_CONFIG_MAP, .name = "cm", .object = cm };
    fetched[1] = (struct fetched){ .kind = REFERENCE_SECRET, .name = "se", .object = se };
    fetched[2] = (struct fetched){ .kind = REFERENCE_TOKEN, .expiration_s = 3600, .object = token };
    strcpy(dir, "/tmp/volumes-XXXXXX");
    strcpy(outliving, "/tmp/claimed-XXXXXX");
    assert_true(mkdtemp(dir) && mkdtemp(outliving));
    AUTO(free) char *kept = xasprintf("%s/kept", outliving);
    AUTO(free)
    char *json = xasprintf(
        "{\"spec\":{\"accessModes\":[\"ReadWriteOncePod\"],\"mountOptions\":[\"noexec\",\"noatime\",\"nfsvers=4\"],\"local\":{\"path\":\"%s\"}}}",
        outliving);
    claimed = fact_object(&k8s_persistent_volume_type, json);
    fetched[3] = (struct fetched){ .kind = REFERENCE_CLAIM, .name = "c", .object = claimed };
    assert_int_equal(file_write_atomic(AT_FDCWD, kept, "x", 1, 0644, 0, NULL), 0);
    req = (struct volume_request){ .root_dir = dir,
                                   .pod = K8S_OBJECT_AS(pod, k8s_pod),
                                   .facts = &facts,
                                   .fetched = &set,
                                   .memory_limit_bytes = 64 << 20 };
}
static void teardown(void)
{
    (void)killed_at(do_teardown, 0);
    claimed = k8s_object_unref(claimed);
    assert_int_equal(path_remove_tree(outliving, NULL) | path_remove_tree(dir, NULL), 0);
}
EACH_FACT(setup, teardown);

static char *at(const char *folder, const char *rest)
{
    return xasprintf("%s/pods/u1/volumes/kubernetes.io~%s/%s", dir, folder, rest);
}

static unsigned mounts_below(const char *path)
{
    AUTO(buf_done) struct buf text = BUF_INIT(16u << 20);
    unsigned n = 0;

    assert_int_equal(file_read(AT_FDCWD, "/proc/self/mountinfo", &text, NULL), 0);
    for (const char *s = buf_str(&text); (s = strstr(s, path)) != NULL; s++)
        n++;
    return n;
}

static void assert_nothing_left(const char *when)
{
    AUTO(free) char *path = xasprintf("%s/pods/u1", dir), *kept = xasprintf("%s/kept", outliving);

    if (!path_exists(kept))
        fail_msg("%s: what was claimed is gone", when);

    if (mounts_below(dir) || path_exists(path))
        fail_msg("%s: %u mounts are left, the folder is %s", when, mounts_below(dir),
                 path_exists(path) ? "there" : "gone");
}

static void assert_content(const char *folder, const char *rest, const char *want)
{
    AUTO(free) char *path = at(folder, rest);
    AUTO(buf_done) struct buf text = BUF_INIT(1 << 16);
    struct err err = ERR_INIT;

    if (file_read(AT_FDCWD, path, &text, &err) < 0)
        fail_msg("%s", err.msg);
    assert_string_equal(buf_str(&text), want);
}

static void assert_all_there(const char *k)
{
    assert_content("configmap", "cm/k", k);
    assert_content("secret", "se/s", "secret");
    assert_content("downward-api", "da/labels", "a=\"b\"");
    assert_content("projected", "pr/token", "tok");
    assert_content("projected", "pr/deep/k", k);
    assert_content("local-volume", "data/kept", "x");
}

static bool is_tmpfs(const char *folder, const char *rest, uint64_t *ret_bytes)
{
    AUTO(free) char *path = at(folder, rest);
    struct statfs s;

    assert_int_equal(statfs(path, &s), 0);
    *ret_bytes = (uint64_t)s.f_blocks * (uint64_t)s.f_bsize;
    return s.f_type == TMPFS_MAGIC;
}

FACT(secrets_lie_in_memory_and_memory_is_bounded)
{
    AUTO(free) char *ram = at("empty-dir", "ram"), *s = at("secret", "se/s");
    uint64_t bytes;
    struct stat st;

    prepare();
    assert_true(is_tmpfs("empty-dir", "ram", &bytes));
    assert_int_equal(bytes, 2 << 20);
    assert_true(is_tmpfs("empty-dir", "bigram", &bytes));
    assert_int_equal(bytes, 64 << 20); /* no more than the pod may have */
    assert_true(is_tmpfs("secret", "se", &bytes));
    assert_true(is_tmpfs("downward-api", "da", &bytes));
    assert_true(is_tmpfs("projected", "pr", &bytes));
    assert_int_equal(stat(ram, &st), 0);
    assert_int_equal(st.st_mode & 07777, 01777);
    assert_int_equal(stat(s, &st), 0);
    assert_int_equal(st.st_mode & 07777, 0400);
    assert_all_there("one");
    assert_int_equal(mounts_below(dir), 6);
}

FACT(folders_are_as_open_as_a_kubelets)
{
    static const struct {
        const char *folder, *name;
        mode_t mode;
    } cases[] = { { "empty-dir", "disk", 0777 }, { "empty-dir", "ram", 01777 },   { "configmap", "cm", 0777 },
                  { "secret", "se", 01777 },     { "downward-api", "da", 01777 }, { "projected", "pr", 01777 } };

    prepare();
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(free) char *path = at(cases[i].folder, cases[i].name);
        struct stat st;

        assert_int_equal(stat(path, &st), 0);
        if ((st.st_mode & 07777) != cases[i].mode)
            fail_msg("%s: %o", cases[i].name, st.st_mode & 07777);
    }
}

FACT(a_claimed_folder_is_mounted_as_its_volume_asks)
{
    AUTO(free) char *data = at("local-volume", "data");
    struct statfs s;

    prepare();
    assert_int_equal(statfs(data, &s), 0);
    assert_int_equal(s.f_flags & (MS_NOEXEC | MS_NOATIME | MS_NOSUID), MS_NOEXEC | MS_NOATIME);
}

FACT(all_but_its_token_is_there_first_and_a_token_that_is_shown_stays)
{
    AUTO(free) char *shown = at("projected", "pr/token");

    fetched[2].object = NULL;
    req.tokens_follow = true;
    prepare();
    assert_content("projected", "pr/deep/k", "one");
    assert_false(path_exists(shown));
    fetched[2].object = token;
    req.tokens_follow = false;
    prepare();
    assert_all_there("one");
    fetched[2].object = NULL;
    req.tokens_follow = true;
    prepare();
    assert_all_there("one");
}

FACT(a_second_prepare_updates_and_mounts_nothing_twice)
{
    AUTO(free) char *old = at("configmap", "cm/old"), *kept = at("empty-dir", "ram/kept");

    prepare();
    assert_int_equal(file_write_atomic(AT_FDCWD, kept, "x", 1, 0644, 0, NULL), 0);
    fetched[0].object = cm2;
    prepare();
    assert_all_there("two");
    assert_content("configmap", "cm/new", "x");
    assert_int_equal(access(old, F_OK), -1);
    assert_true(path_exists(kept));
    assert_int_equal(mounts_below(dir), 6);
}

FACT(teardown_removes_foreign_mounts_but_not_their_contents)
{
    AUTO(free)
    char *outside = xasprintf("%s/outside", dir), *file = xasprintf("%s/outside/file", dir),
         *inside = at("empty-dir", "disk/bind"), *stacked = at("empty-dir", "ram");

    prepare();
    assert_int_equal(mkdir(outside, 0755), 0);
    assert_int_equal(file_write_atomic(AT_FDCWD, file, "x", 1, 0644, 0, NULL), 0);
    assert_int_equal(mkdir(inside, 0755), 0);
    assert_int_equal(mount(outside, inside, NULL, MS_BIND, NULL), 0);
    assert_int_equal(mount("tmpfs", stacked, "tmpfs", 0, NULL), 0); /* one on top of another */
    AUTO(close) int busy = open(stacked, O_DIRECTORY | O_CLOEXEC);  /* and in use */
    assert_true(busy >= 0);
    take_down();
    assert_nothing_left("after the teardown");
    assert_true(path_exists(file));
}

static int do_unmount_content(void)
{
    AUTO(free) char *pods = xasprintf("%s/pods", dir);
    return !unmount_content_volumes(pods, "u1");
}
static int do_find_other_mounts(void)
{
    return !do_unmount_content();
}

FACT(content_volumes_are_unmounted_without_the_table_unless_anything_else_is_mounted)
{
    AUTO(free) char *pods = xasprintf("%s/pods", dir), *secret = at("secret", "se");
    AUTO(free) char *nested = at("secret", "se/nested"), *file = xasprintf("%s/pods/u1/file", dir);

    assert_int_equal(path_mkdirs(secret, 0755, NULL), 0);
    assert_int_equal(mount("tmpfs", secret, "tmpfs", 0, NULL), 0);
    assert_int_equal(mkdir(nested, 0755), 0);
    assert_int_equal(mount("tmpfs", nested, "tmpfs", 0, NULL), 0);
    assert_false(killed_at(do_find_other_mounts, 0));
    assert_int_equal(mounts_below(pods), 2);
    assert_int_equal(umount(nested), 0);

    assert_int_equal(file_write_atomic(AT_FDCWD, file, "x", 1, 0644, 0, NULL), 0);
    assert_int_equal(mount(file, file, NULL, MS_BIND, NULL), 0);
    assert_false(killed_at(do_find_other_mounts, 0));
    assert_int_equal(umount(file), 0);

    assert_false(killed_at(do_unmount_content, 0));
    assert_int_equal(mounts_below(pods), 0);
}

FACT(a_name_with_a_space_is_found_in_the_list_of_mounts)
{
    AUTO(free) char *odd = at("empty-dir", "disk/a b\\c");

    prepare();
    assert_int_equal(mkdir(odd, 0755), 0);
    assert_int_equal(mount("tmpfs", odd, "tmpfs", 0, NULL), 0);
    take_down();
    assert_nothing_left("after the teardown");
}

static int do_refuse(void)
{
    struct err err = ERR_INIT;
    return volumes_prepare(&req, &err) != -EBUSY ||
           !str_eq(err.msg, "MountVolume.SetUp failed for volume \"other\" : volume uses the ReadWriteOncePod access "
                            "mode and is already in use by another pod");
}
static int do_teardown_other(void)
{
    return tear_down("u2");
}

FACT(a_volume_for_one_pod_is_not_lent_to_two)
{
    static const char json[] = "{\"metadata\":{\"uid\":\"u2\"},\"spec\":{\"volumes\":["
                               "{\"name\":\"other\",\"persistentVolumeClaim\":{\"claimName\":\"c\"}}]}}";
    AUTO(k8s_object_unref) struct k8s_object *other = fact_object(&k8s_pod_type, json);

    prepare();
    prepare(); /* its own mount is no other's */
    req.pod = K8S_OBJECT_AS(other, k8s_pod);
    assert_false(killed_at(do_refuse, 0));
    take_down();
    prepare();
    assert_false(killed_at(do_teardown_other, 0));
}

/* ---- killed ---- */

FACT(killed_while_making_and_torn_down)
{
    unsigned n = 1;

    for (; killed_at(do_prepare, n); n++) {
        AUTO(free) char *when = xasprintf("killed before effect %u", n);
        take_down();
        assert_nothing_left(when);
    }
    assert_true(n > 20);
    print_message("%u effects\n", n - 1);
}

FACT(killed_while_making_and_made_again)
{
    for (unsigned n = 1; killed_at(do_prepare, n); n++) {
        prepare();
        assert_all_there("one");
        assert_int_equal(mounts_below(dir), 6);
        take_down();
        assert_nothing_left("afterwards");
    }
}

FACT(killed_while_updating_and_updated_again)
{
    bool more = true;

    for (unsigned n = 1; more; n++) {
        AUTO(free) char *old = at("configmap", "cm/old");
        fetched[0].object = cm;
        prepare();
        fetched[0].object = cm2;
        more = killed_at(do_prepare, n);
        prepare();
        assert_all_there("two");
        assert_int_equal(access(old, F_OK), -1);
    }
}

FACT(killed_while_taking_down_and_taken_down_again)
{
    bool more = true;

    for (unsigned n = 1; more; n++) {
        prepare();
        more = killed_at(do_teardown, n);
        take_down();
        assert_nothing_left("afterwards");
    }
}
