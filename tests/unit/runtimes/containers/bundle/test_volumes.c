/* SPDX-License-Identifier: Apache-2.0 */
#include <fcntl.h>
#include <sys/stat.h>

#include "base/file.h"
#include "bundle/rootfs.h"
#include "fact.h"

static int root_fd = -1;

static void setup(void)
{
    root_fd = open(fact_folder(), O_PATH | O_DIRECTORY | O_CLOEXEC);
    assert_int_equal(mkdirat(root_fd, "there", 0700), 0);
    assert_int_equal(symlinkat("/there", root_fd, "link"), 0);
    assert_int_equal(symlinkat("/run/deep", root_fd, "run-link"), 0); /* to nothing yet */
    assert_int_equal(symlinkat("there/nowhere", root_fd, "relative-link"), 0);
    assert_int_equal(symlinkat("circle", root_fd, "circle"), 0);
    assert_int_equal(symlinkat("../../../tmp", root_fd, "out"), 0);
}

static void teardown(void)
{
    (void)close(root_fd);
}
ALL_FACTS(setup, teardown);

/* The mounts that come of one volume, as "PLACE=FOLDER-BELOW-ROOT …"; or why there are none. */
static const char *mounts_of(const char *volume)
{
    static char text[ERR_MSG_MAX];
    static const struct rt_mount own = { .container_path = "/own/", .host_path = "/x", .readonly = true };
    const struct rt_container_config config = { .mounts = &own, .mounts_len = 1 };
    const struct rt_names volumes = { &volume, 1 };
    AUTO(arena_unref) struct arena *arena = arena_new(64 * KIB);
    struct rt_container_config ret;
    struct err err = ERR_INIT;
    size_t n = 0;
    text[0] = '\0';
    if (volumes_add(root_fd, &volumes, &config, arena, &ret, &err) < 0)
        (void)snprintf(text, sizeof(text), "%s", err.msg);
    for (size_t i = 1; !err.code && i < ret.mounts_len; i++) {
        assert_true(str_has_prefix(ret.mounts[i].host_path, fact_folder()) && !ret.mounts[i].readonly);
        n += (size_t)snprintf(text + n, sizeof(text) - n, "%s=%s", ret.mounts[i].container_path,
                              ret.mounts[i].host_path + strlen(fact_folder()));
    }
    return text;
}

FACT(a_volume_is_a_mount_of_the_roots_own_folder)
{
    static const struct {
        const char *volume, *mounts;
    } cases[] = {
        { "/there", "/there=/there" },
        { "/new/folder/", "/new/folder=/new/folder" },
        { "relative//./x", "/relative/x=/relative/x" },
        { "/own", "" }, /* the pod mounts something there */
        { "/own/below", "/own/below=/own/below" },
        { "/link/sub", "/link/sub=/there/sub" }, /* no link is left for whoever mounts it */
        { "/out", "/out=/tmp" },                 /* and none leaves the fact_folder() */
        { "/run-link/x/y", "/run-link/x/y=/run/deep/x/y" },
        { "/relative-link", "/relative-link=/there/nowhere" },
        { "/circle/x", "the image's volume /circle/x: open /circle/x: Too many levels of symbolic links" },
        { "/dev/shm", "" },
        { "/proc", "" },
        { "/device", "/device=/device" },
        { "/", "" },
        { "../x", "/x=/x" },
        { "/link/../data", "/data=/data" },
        { "/there/../own", "" },
        { "/there/../proc", "" },
    };
    assert_int_equal(mkdirat(root_fd, "tmp", 0755), 0);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const char *mounts = mounts_of(cases[i].volume);
        if (!str_eq(mounts, cases[i].mounts))
            fail_msg("%s: %s", cases[i].volume, mounts);
    }
}

FACT(a_folder_that_the_image_lacks_is_made)
{
    struct stat st;
    assert_string_equal(mounts_of("/made/here"), "/made/here=/made/here");
    assert_int_equal(fstatat(root_fd, "made/here", &st, 0), 0);
    assert_true(S_ISDIR(st.st_mode));
}
