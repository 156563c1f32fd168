/* SPDX-License-Identifier: Apache-2.0 */
/* test_volume_task.c - the order of the programs that mount a disk, by their results. */
#include "fact.h"
#include "kind.h"

/* "CODE OUTPUT" of each program in turn; then the next command, "done", or the error. */
static char *after(const char *type, const char *options, const char *const *answers)
{
    struct volume_tasks tasks = { .items = xcalloc(1, sizeof(*tasks.items)), .len = 1 };
    AUTO(buf_done) struct buf text = BUF_INIT(4096);
    struct err err = ERR_INIT;

    tasks.items[0] = (struct volume_task){ .program = PROGRAM_MAKE,
                                           .failure = xstrdup("failed: "),
                                           .place = xstrdup("/p l"),
                                           .source = xstrdup("/dev/x"),
                                           .type = xstrdup(type),
                                           .options = xstrdup(options) };
    int r = volume_task_next(tasks.items, NULL, &err);
    for (; *answers && r > 0; answers++) {
        char *output;
        AUTO(free) char *why = xasprintf("exit status %ld", strtol(*answers, &output, 10));
        r = volume_task_next(tasks.items,
                             &(struct volume_answer){ .code = (int)strtol(*answers, NULL, 10),
                                                      .why = why,
                                                      .output = *output ? output + 1 : "" },
                             &err);
    }
    for (char **word = tasks.items[0].argv; r > 0 && *word; word++)
        buf_printf(&text, "%s%s", text.len ? " " : "", *word);
    volume_tasks_done(&tasks);
    return xstrdup(r > 0 ? buf_str(&text) : r == 0 ? "done" : err.msg);
}

#define SIZED         "0", "0", "2", "0 10995116277760\n"
#define PROBED(lines) SIZED, "0", "0", "0 DEVNAME=/dev/x\n" lines "LOGICAL_SECTOR_SIZE=512\n"
#define EMPTY         PROBED("")
#define EXT4          "0", "0", "0 TYPE=ext4\n"

FACT(a_disk_is_formatted_only_if_nothing_whatever_was_found_on_it)
{
    static const struct {
        const char *type, *options, *answers[9], *want;
    } cases[] = {
        { "ext4", "defaults", { NULL }, "mkdir -p -m 0750 /p l" },
        { "ext4", "defaults", { "0" }, "dd if=/dev/x of=/dev/null bs=1M count=1 status=none" },
        { "ext4", "defaults", { "0", "0" }, "blkid -p -s TYPE -s PTTYPE -o export /dev/x" },
        { "ext4", "defaults", { SIZED }, "dd if=/dev/x of=/dev/null bs=1M skip=10485758 status=none" },
        { "ext4", "defaults", { "0", "0", "2", "0 524288\n" }, "dd if=/dev/x of=/dev/null bs=1M skip=0 status=none" },
        { "ext4", "defaults", { EMPTY }, "mkfs.ext4 -F -m0 /dev/x" },
        { "ext3", "defaults", { EMPTY }, "mkfs.ext3 -F -m0 /dev/x" },
        { "xfs", "defaults", { EMPTY }, "mkfs.xfs -f /dev/x" },
        { "btrfs", "defaults", { EMPTY }, "mkfs.btrfs /dev/x" },
        { "ext4", "defaults,noatime", { EMPTY, "0" }, "mount -t ext4 -o defaults,noatime /dev/x /p l" },
        { "ext4", "defaults", { EXT4 }, "fsck -a /dev/x" },
        { "ext4", "defaults", { "0", "0", "0 PTTYPE=gpt\n" }, "fsck -a /dev/x" },
        { "ext4", "defaults", { "0", "0", "0 " }, "fsck -a /dev/x" }, /* it found something, whatever that is */
        { "ext4", "ro,defaults", { EXT4 }, "mount -t ext4 -o ro,defaults /dev/x /p l" },
        { "ext4", "defaults", { EXT4, "1 fixed" }, "mount -t ext4 -o defaults /dev/x /p l" },
        { "ext4", "defaults", { EXT4, "8 is mounted" }, "mount -t ext4 -o defaults /dev/x /p l" },
        { "ext4", "defaults", { EXT4, "127" }, "mount -t ext4 -o defaults /dev/x /p l" },
        { "ext4", "defaults", { EXT4, "0", "0" }, "done" },
        /* and not otherwise */
        { "ext4",
          "defaults",
          { SIZED, "1 bad end" },
          "failed: failed to get disk format of disk /dev/x: it cannot be read: exit status 1: bad end" },
        { "ext4",
          "defaults",
          { SIZED, "0", "1 bad start" },
          "failed: failed to get disk format of disk /dev/x: it cannot be read: exit status 1: bad start" },
        { "ext4", "defaults", { PROBED("TYPE=ext4\n") }, "fsck -a /dev/x" },
        { "ext4", "defaults", { PROBED("PTTYPE=gpt\n") }, "fsck -a /dev/x" },
        { "ext4",
          "defaults",
          { SIZED, "0", "0", "2" },
          "failed: failed to get disk format of disk /dev/x: it cannot be read by blkid" },
        { "ext4",
          "defaults",
          { SIZED, "0", "0", "137" },
          "failed: failed to get disk format of disk /dev/x: exit status 137: " },
        { "ext4",
          "defaults",
          { "0", "1 Input/output error" },
          "failed: failed to get disk format of disk /dev/x: it cannot be read: exit status 1: Input/output error" },
        { "ext4",
          "defaults",
          { "0", "0", "2 cannot open" },
          "failed: failed to get disk format of disk /dev/x: exit status 2: cannot open" },
        { "ext4",
          "defaults",
          { "0", "0", "8 ambivalent" },
          "failed: failed to get disk format of disk /dev/x: exit status 8: ambivalent" },
        { "ext4",
          "defaults",
          { "0", "0", "137" },
          "failed: failed to get disk format of disk /dev/x: exit status 137: " },
        { "ext4",
          "ro,defaults",
          { EMPTY },
          "failed: cannot mount unformatted disk /dev/x as we are manipulating it in read-only mode" },
        { "ext4",
          "defaults",
          { EMPTY, "1 in use" },
          "failed: format of disk \"/dev/x\" failed: type:(\"ext4\") target:(\"/p l\") options:(\"defaults\") "
          "errcode:(exit status 1) output:(in use) " },
        { "ext4",
          "defaults",
          { EXT4, "4 bad" },
          "failed: 'fsck' found errors on device /dev/x but could not correct them: bad" },
        { "ext4", "defaults", { EXT4, "137" }, "failed: 'fsck' of device /dev/x did not finish: exit status 137" },
        { "ext4",
          "defaults",
          { EXT4, "0", "32 wrong fs type" },
          "failed: mount failed: exit status 32\nMounting command: mount\nMounting arguments: -t ext4 -o defaults /dev/x "
          "/p l\nOutput: wrong fs type" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(free) char *got = after(cases[i].type, cases[i].options, cases[i].answers);
        assert_string_equal(got, cases[i].want);
    }
}
