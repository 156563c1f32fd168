/* SPDX-License-Identifier: Apache-2.0 */
/* test_vol_data.c - the paths and records of CSI volumes, which drivers, kubelets and backup tools share. */
#include "base/arena.h"
#include "base/file.h"
#include "base/state_file.h"
#include "fact.h"
#include "vol_data.h"

#define HASH   "7692c3ad3540bb803c020b3aee66cd8887123234ea0c6e7143c0add73ff431ed" /* of "one" */
#define PLUGIN "plugins/kubernetes.io/csi"
#define TARGET "pods/u1/volumes/kubernetes.io~csi/pv"
#define BRIEF  "{\"driverName\":\"test.dev\",\"volumeHandle\":\"one\"}"

static const struct csi_data data = { .spec_name = "pv", .volume_handle = "one", .driver = "test.dev" };

static struct csi_record *scan(struct arena *arena, unsigned flags, size_t expected)
{
    struct csi_record *first = NULL;
    struct err err = ERR_INIT;
    size_t len = 0;

    assert_int_equal(csi_records_scan(fact_folder(), flags, arena, &first, &err), 0);
    for (const struct csi_record *r = first; r; r = r->next)
        len++;
    assert_int_equal(len, expected);
    return first;
}

FACT(paths_follow_the_kubelets_layout)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);

    assert_string_equal(csi_staging_record("/r", &data, false, arena).path,
                        "/r/" PLUGIN "/test.dev/" HASH "/globalmount");
    assert_string_equal(csi_staging_record("/r", &data, true, arena).path, "/r/" PLUGIN "/volumeDevices/staging/pv");
    assert_string_equal(csi_staging_record("/r", &data, true, arena).dir, "/r/" PLUGIN "/volumeDevices/pv/data");
    assert_string_equal(csi_target_record("/r", "u1", "pv", false, arena).path, "/r/" TARGET "/mount");
    assert_string_equal(csi_target_record("/r", "u1", "pv", true, arena).path,
                        "/r/" PLUGIN "/volumeDevices/publish/pv/u1");
    assert_string_equal(csi_target_record("/r", "u1", "pv", true, arena).link,
                        "/r/pods/u1/volumeDevices/kubernetes.io~csi/pv");
}

FACT(a_record_is_found_until_it_is_removed)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    struct err err = ERR_INIT;

    for (int block = 0; block < 2; block++) {
        const struct csi_record staging = csi_staging_record(fact_folder(), &data, block, arena);
        const struct csi_record target = csi_target_record(fact_folder(), "u1", "pv", block, arena);

        for (int i = 0; i < 2; i++) {
            assert_int_equal(csi_record_write(&staging, &data, &err), 0);
            assert_int_equal(csi_record_write(&target, &data, &err), 0);
        }
        const struct csi_record *found = scan(arena, 0, 2);
        assert_string_equal(found->path, staging.path);
        assert_string_equal(found->data.volume_handle, "one");
        assert_string_equal(found->next->path, target.path);
        assert_string_equal(found->next->data.driver, "test.dev");
        assert_false(found->next->is_orphan);
        assert_int_equal(csi_record_remove(&target, &err), 0);
        assert_int_equal(csi_record_remove(&staging, &err), 0);
        (void)scan(arena, 0, 0);
    }
}

FACT(a_path_with_files_keeps_them_and_its_record)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    const struct csi_record target = csi_target_record(fact_folder(), "u1", "pv", false, arena);
    struct err err = ERR_INIT;

    assert_int_equal(csi_record_write(&target, &data, &err), 0);
    (void)fact_file(TARGET "/mount/file", "precious");
    assert_int_equal(csi_record_remove(&target, &err), -ENOTEMPTY);
    fact_file_says(TARGET "/mount/file", "precious");
    assert_false(scan(arena, 0, 1)->is_missing);
}

FACT(a_damaged_record_is_set_aside_and_its_path_is_still_listed)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    const char *const texts[] = { "", "{\"driverName\":\"te", "{}",
                                  "{\"driverName\":\"../x\",\"volumeHandle\":\"one\"}" };
    struct err err = ERR_INIT;

    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        const char *file = fact_file(TARGET "/vol_data.json", texts[i]);
        assert_true(scan(arena, STATE_FILE_READ_ONLY, 1)->is_missing);
        assert_true(path_exists(file));
        assert_true(scan(arena, 0, 1)->is_missing);
        fact_file_says(TARGET "/vol_data.json.damaged", texts[i]);
        assert_int_equal(csi_record_remove(scan(arena, 0, 1), &err), 0);
        assert_false(path_exists(fact_path(TARGET)));
    }
}

FACT(the_copy_replaces_a_damaged_record)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    const struct csi_record target = csi_target_record(fact_folder(), "u1", "pv", false, arena);
    struct err err = ERR_INIT;

    assert_int_equal(csi_record_write(&target, &data, &err), 0);
    (void)fact_file(TARGET "/vol_data.json", "");
    assert_string_equal(scan(arena, 0, 1)->data.volume_handle, "one");
}

FACT(the_staging_path_of_an_old_kubelet_is_found_but_no_file_of_a_driver)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);

    (void)fact_file(PLUGIN "/pv/name/vol_data.json", BRIEF);
    (void)fact_file(PLUGIN "/test.dev/cache/file", "");
    (void)fact_file(PLUGIN "/test.dev/file", "");
    (void)fact_file(PLUGIN "/file", "");
    (void)fact_file("pods/file", "");
    assert_string_equal(scan(arena, 0, 1)->path, fact_path(PLUGIN "/pv/name/globalmount"));
}

FACT(a_block_target_is_found_without_its_pods_directory)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);

    (void)fact_file(PLUGIN "/volumeDevices/data/data/vol_data.json", BRIEF);
    (void)fact_file(PLUGIN "/volumeDevices/publish/data/u1", "");
    const struct csi_record *target = scan(arena, 0, 2)->next;
    assert_string_equal(target->pod_uid, "u1");
    assert_string_equal(target->data.volume_handle, "one");
    assert_true(target->is_block && target->is_orphan);
}
