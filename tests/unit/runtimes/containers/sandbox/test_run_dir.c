/* SPDX-License-Identifier: Apache-2.0 */
#include "base/mount_table.h"
#include "fact.h"
#include "sandbox_internal.h"

FACT(a_file_system_that_was_there_before_is_not_ours)
{
    static const char run[] = "50 27 0:30 / /run rw shared:3 - tmpfs tmpfs rw\n"
                              "51 27 0:31 / /x rw shared:3 - tmpfs oarsman rw\n"
                              "52 50 0:30 /oarsman /run/oarsman rw shared:3 - tmpfs tmpfs rw\n";
    AUTO(mount_table_done) struct mount_table table = mount_table_parse(xstrdup(run));

    assert_false(run_dir_is_ours(mount_table_find(&table, 50)));
    assert_true(run_dir_is_ours(mount_table_find(&table, 51)));
    assert_true(run_dir_is_ours(mount_table_find(&table, 52)));
    assert_false(run_dir_is_ours(mount_table_find(&table, 5)));
}
