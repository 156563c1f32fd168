/* SPDX-License-Identifier: Apache-2.0 */
/* test_places.c - the folders and notes of volumes, which drivers and kubelets share with us. */
#include <fcntl.h>

#include "base/file.h"
#include "csi_private.h"
#include "fact.h"

#define HASH "7692c3ad3540bb803c020b3aee66cd8887123234ea0c6e7143c0add73ff431ed" /* of "one" */

static const struct csi_data data = { .spec_name = "pv", .volume_handle = "one", .driver = "test.dev" };

static void expect_place(struct csi_place place, const char *dir, const char *path, const char *link)
{
    const char *const got[] = { place.dir, place.path, place.link }, *const wanted[] = { dir, path, link };

    for (size_t i = 0; i < ARRAY_LEN(got); i++)
        if (!str_eq(got[i], wanted[i]))
            fail_msg("expected %s, got %s", str_or(wanted[i], "none"), str_or(got[i], "none"));
    csi_place_done(&place);
}

FACT(volumes_are_where_kubelets_have_them)
{
    struct csi_place place;

    csi_place_staging(&place, "/r", &data, false);
    expect_place(place, "/r/plugins/kubernetes.io/csi/test.dev/" HASH,
                 "/r/plugins/kubernetes.io/csi/test.dev/" HASH "/globalmount", NULL);
    csi_place_staging(&place, "/r", &data, true);
    expect_place(place, "/r/plugins/kubernetes.io/csi/volumeDevices/pv/data",
                 "/r/plugins/kubernetes.io/csi/volumeDevices/staging/pv", NULL);
    csi_place_publishing(&place, "/r", "u1", "pv", false);
    expect_place(place, "/r/pods/u1/volumes/kubernetes.io~csi/pv", "/r/pods/u1/volumes/kubernetes.io~csi/pv/mount",
                 NULL);
    csi_place_publishing(&place, "/r", "u1", "pv", true);
    expect_place(place, NULL, "/r/plugins/kubernetes.io/csi/volumeDevices/publish/pv/u1",
                 "/r/pods/u1/volumeDevices/kubernetes.io~csi/pv");
}

static void expect_found(const struct csi_found_list *found, size_t len, bool block)
{
    assert_int_equal(found->len, len);
    if (!len)
        return;
    assert_string_equal(found->items[0].data.driver, "test.dev");
    assert_string_equal(found->items[0].data.volume_handle, "one");
    assert_int_equal(found->items[0].block, block);
}

FACT(what_is_written_down_is_found_until_it_is_removed)
{
    const char *root = fact_folder();

    for (int block = 0; block < 2; block++) {
        struct csi_place staging, publishing;
        struct csi_found_list staged, published, of_pod, of_other;

        csi_place_staging(&staging, root, &data, block);
        csi_place_publishing(&publishing, root, "u1", "pv", block);
        assert_int_equal(csi_place_record(&staging, &data, NULL), 0);
        assert_int_equal(csi_place_record(&publishing, &data, NULL), 0);
        assert_int_equal(csi_place_record(&publishing, &data, NULL), 0); /* again, after a kill */
        assert_int_equal(csi_find_staged(root, &staged, NULL), 0);
        expect_found(&staged, 1, block);
        assert_string_equal(staged.items[0].dir, staging.dir);
        assert_int_equal(csi_find_published(root, NULL, &published, NULL), 0);
        expect_found(&published, 1, block);
        assert_string_equal(published.items[0].uid, "u1");
        assert_int_equal(csi_find_published(root, "u1", &of_pod, NULL), 0);
        expect_found(&of_pod, 1, block);
        assert_int_equal(csi_find_published(root, "u2", &of_other, NULL), 0);
        expect_found(&of_other, 0, block);
        csi_found_done(&staged);
        csi_found_done(&published);
        csi_found_done(&of_pod);
        csi_found_done(&of_other);
        assert_int_equal(csi_place_forget(&publishing, NULL), 0);
        assert_int_equal(csi_place_forget(&staging, NULL), 0);
        assert_int_equal(csi_find_staged(root, &staged, NULL), 0);
        expect_found(&staged, 0, block);
        assert_false(path_exists(staging.dir));
        csi_found_done(&staged);
        csi_place_done(&staging);
        csi_place_done(&publishing);
    }
}

FACT(a_volume_with_files_in_it_keeps_its_note)
{
    struct csi_place place;
    struct err err = ERR_INIT;
    AUTO(free) char *file = NULL;

    csi_place_staging(&place, fact_folder(), &data, false);
    assert_int_equal(csi_place_record(&place, &data, NULL), 0);
    file = xasprintf("%s/x", place.path);
    assert_int_equal(file_write_atomic(AT_FDCWD, file, "", 0, 0600, 0, NULL), 0);
    assert_int_equal(csi_place_forget(&place, &err), -ENOTEMPTY);
    assert_true(path_exists(file));
    csi_place_done(&place);
}
