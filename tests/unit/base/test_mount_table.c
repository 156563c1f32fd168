/* SPDX-License-Identifier: Apache-2.0 */
#include "base/mount_table.h"
#include "fact.h"

FACT(paths_are_decoded_and_options_are_not)
{
    AUTO(mount_table_done)
    struct mount_table table =
        mount_table_parse(xstrdup("43 27 0:50 /a\\040b /c\\134d\\012\\9 rw - overlay e\\011f ro,lowerdir=/g\\054h\n"));

    assert_int_equal(table.len, 1);
    assert_int_equal(table.entries[0].parent_id, 27);
    assert_string_equal(table.entries[0].device, "0:50");
    assert_string_equal(table.entries[0].root, "/a b");
    assert_string_equal(table.entries[0].point, "/c\\d\n\\9");
    assert_string_equal(table.entries[0].type, "overlay");
    assert_string_equal(table.entries[0].source, "e\tf");
    assert_string_equal(table.entries[0].options, "ro,lowerdir=/g\\054h");
}

FACT(a_mount_with_peers_is_shared)
{
    AUTO(mount_table_done)
    struct mount_table table =
        mount_table_parse(xstrdup("22 27 0:21 / /proc rw,relatime - proc  rw\n"
                                  "4 27 0:22 / /torn rw\n\n"
                                  "42 27 254:0 /a /a rw,relatime shared:1 - ext4 /dev/vda rw\n"
                                  "43 27 254:0 /b /b rw master:7 - ext4 shared:8 rw,x= shared:9\n"
                                  "44 27 254:0 /c /c rw shared:2 master:7 - ext4 /dev/vda rw"));

    assert_true(mount_table_find(&table, 42)->shared);
    assert_true(mount_table_find(&table, 44)->shared);
    assert_false(mount_table_find(&table, 22)->shared);
    assert_false(mount_table_find(&table, 43)->shared);
    assert_null(mount_table_find(&table, 4));
}
