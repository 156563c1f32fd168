/* SPDX-License-Identifier: Apache-2.0 */
#include "base/mount_table.h"
#include "fact.h"
#include "store/store.h"

FACT(layers_are_found_in_the_list_of_mounts)
{
    static const struct {
        const char *text;
        bool mounted, top;
    } cases[] = {
        { "", false, false },
        { "36 35 98:0 / / rw - ext4 /dev/vda rw\n", false, false },
        { "40 35 0:50 / /m ro - overlay overlay ro,lowerdir=/s/layers/aa00/fs:/s/layers/bb00/fs\n", true, true },
        { "40 35 0:50 / /m ro - overlay overlay ro,lowerdir=/s/layers/bb00/fs:/s/layers/aa00/fs,upperdir=/u\n", true,
          false },
        { "40 35 0:50 / /m ro - overlay overlay ro,lowerdir=/other/layers/aa00/fs:/s/layers/bb00/fs\n", false, false },
        { "40 35 0:50 / /m ro - overlay overlay ro,lowerdir+=/s/layers/aa00/fs,lowerdir+=/s/layers/bb00/fs\n", true,
          true },
        { "40 35 0:50 / /m ro - overlay overlay ro,lowerdir+=/s/layers/bb00/fs,lowerdir+=/s/layers/aa00/fs\n", true,
          false },
        { "40 35 0:50 / /m ro - overlay /s/layers/aa00/fs ro,lowerdir=/proc/self/fd/7:/proc/self/fd/8\n", true, true },
        { "40 35 0:50 / /m ro - overlay overlay ro,lowerdir=/s/layers/bb00/fs\n"
          "41 35 0:51 / /n ro - overlay overlay ro,lowerdir=/s/layers/aa00/fs\n",
          true, true },
        { "40 35 0:50 / /m ro - overlay overlay ro,lowerdir=/s/layers/cc00/fs\n", false, false },
        { "40 35 0:50 / /m ro - overlay overlay ro,lowerdir=/s/layers/aa001/fs:/s/xaa00/fs\n", false, false },
        { "aa00/fs", false, false },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(mount_table_done) struct mount_table mounts = mount_table_parse(xstrdup(cases[i].text));

        if (mounted_layer_in(&mounts, "/s/layers/aa00/fs") != cases[i].mounted ||
            mounted_top_in(&mounts, "/s/layers/aa00/fs") != cases[i].top)
            fail_msg("%s", cases[i].text);
    }
}

FACT(a_path_that_the_list_escapes_is_known_by_its_name)
{
    static const char text[] =
        "40 35 0:50 / /m ro - overlay overlay ro,lowerdir=/a\\040b/layers/aa00/fs:/a\\040b/layers/bb00/fs\n";
    AUTO(mount_table_done) struct mount_table mounts = mount_table_parse(xstrdup(text));

    assert_true(mounted_layer_in(&mounts, "/a b/layers/bb00/fs"));
    assert_true(mounted_top_in(&mounts, "/a b/layers/aa00/fs"));
    assert_false(mounted_layer_in(&mounts, "/a b/layers/cc00/fs"));
}
