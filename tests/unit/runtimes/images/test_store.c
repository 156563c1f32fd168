/* SPDX-License-Identifier: Apache-2.0 */
#include <fcntl.h>
#include <sys/resource.h>

#include "base/file.h"
#include "base/mem.h"
#include "base/str.h"
#include "fact.h"
#include "store/store.h"

#define DIGEST(digits) "sha256:" digits digits digits digits digits digits digits digits

static char *hold_for_a_retry(struct store *s, char *path)
{
    assert_int_equal(path_mkdirs(path, 0700, NULL), 0);
    int fd = -1;
    assert_int_equal(file_hold(path, false, &fd), 0);
    store_hold_given(s, path, fd);
    store_release_later(s, path);
    return path;
}

FACT(a_failed_pull_keeps_only_the_parts_that_no_stored_image_has)
{
    AUTO(free) char *root = xstrdup(fact_path("store"));
    struct image_layer_record layer = { .digest = DIGEST("aaaaaaaa"), .chain = DIGEST("bbbbbbbb") };
    struct stored_image image = { .record = { .config_digest = DIGEST("cccccccc"), .layers = { &layer, 1 } } };
    struct stored_image *images[] = { &image };
    struct store s = { .root = root, .images = { images, 1 } };

    free(hold_for_a_retry(&s, blob_file_path(root, image.record.config_digest)));
    free(hold_for_a_retry(&s, layer_fs_path(root, layer.chain)));
    AUTO(free) char *partial = hold_for_a_retry(&s, layer_fs_path(root, DIGEST("dddddddd")));
    store_release_indexed(&s);
    assert_int_equal(map_len(&s.held), 1);
    assert_non_null(map_get(&s.held, partial));

    layer.chain = DIGEST("dddddddd"); /* The retry has succeeded. */
    store_release_indexed(&s);
    assert_int_equal(map_len(&s.held), 0);
    assert_null(s.lingering);
    map_done(&s.held);
}

FACT(a_collection_that_lacks_descriptors_requests_another_run)
{
    AUTO(free) char *root = xstrdup(fact_path("store"));
    AUTO(free) char *blob = xstrdup(fact_file("store/blobs/sha256/unused", "x"));
    AUTO(close) int root_fd = open(root, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct rlimit limit;

    assert_int_equal(getrlimit(RLIMIT_NOFILE, &limit), 0);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){ 0, limit.rlim_max }), 0);
    const bool again = store_collect_run(root, root_fd, "/bin/false", NULL, false).needs_another;
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &limit), 0);
    assert_true(again);
    assert_true(path_exists(blob));
    assert_false(store_collect_run(root, root_fd, "/bin/false", NULL, false).needs_another);
    assert_false(path_exists(blob));
}
