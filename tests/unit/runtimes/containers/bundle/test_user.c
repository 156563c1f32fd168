/* SPDX-License-Identifier: Apache-2.0 */
#include <fcntl.h>

#include "bundle/process.h"
#include "fact.h"

static const char passwd[] = "root:x:0:0:root:/root:/bin/sh\n"
                             "broken line\n"
                             "4294967295:x:0:0:::\n"
                             "toor:x:0:0::/root:\n"
                             "noid:x:abc:1::/:\n"
                             "alice:x:1000:1001::/home/alice:/bin/sh\n"
                             "twin:x:1000:7::/home/twin:\n"
                             "bare:x:5:6\n"
                             " dos:x:20:21::/dos\r\n"
                             " \r\n"
                             "last:x:9:9::/last:/bin/sh";
static const char group[] =
    "dos:x:21:dos\r\n\tstaff:x:50:dos \r\n #old:x:51:dos\n"
    "root:x:0:\nalice:x:1001:\nwheel:x:10:bob,alice\ndocker:x:11:alice2,al\nbroken\ntwins:x:12:alice";

static char *said(const struct user_ids *u)
{
    struct buf text = BUF_INIT(256);
    buf_printf(&text, "%lld:%lld", (long long)u->uid, (long long)u->gid);
    for (size_t i = 0; i < u->groups_len; i++)
        buf_printf(&text, " %lld", (long long)u->groups[i]);
    buf_printf(&text, " %s", u->home);
    return buf_take(&text);
}

FACT(users_are_resolved)
{
    static const int64_t more[] = { 10, 77, 77, -(INT64_C(1) << 32) };
    static const struct {
        const char *name;
        struct rt_security security;
        const char *image_user;
        const char *result; /* "!" and the message */
    } cases[] = {
        { "nobody says", GROUP(.has_uid = false), NULL, "0:0 0 /root" },
        { "the image says a name", GROUP(.has_uid = false), "alice", "1000:1001 10 12 1001 /home/alice" },
        { "the image says a number", GROUP(.has_uid = false), "1000", "1000:1001 10 12 1001 /home/alice" },
        { "a number without a line", GROUP(.has_uid = false), "4242", "4242:0 0 /" },
        { "user and group", GROUP(.has_uid = false), "alice:wheel", "1000:10 10 12 /home/alice" },
        { "user and number", GROUP(.has_uid = false), "alice:55", "1000:55 10 12 55 /home/alice" },
        { "an empty group", GROUP(.has_uid = false), "alice:", "1000:1001 10 12 1001 /home/alice" },
        { "the context's uid wins", GROUP(.has_uid = true, .uid = 9), "alice", "9:9 9 /last" },
        { "the context's gid wins", GROUP(.has_gid = true, .gid = 3), "alice:wheel", "1000:3 3 10 12 /home/alice" },
        { "the context's name", GROUP(.username = "bare"), "alice", "5:6 6 /" },
        { "more groups, each once", GROUP(.supplemental_groups = more, .supplemental_groups_len = 3), "alice",
          "1000:1001 10 12 77 1001 /home/alice" },
        { "white space around lines, and a comment", GROUP(.has_uid = false), "dos", "20:21 21 50 /dos" },
        { "a member of the group of its own name", GROUP(.has_uid = false), "dos:staff", "20:50 21 50 /dos" },
        { "no member of the group of its own name", GROUP(.has_uid = false), "alice:wheel",
          "1000:10 10 12 /home/alice" },
        { "strict",
          GROUP(.supplemental_groups = more, .supplemental_groups_len = 2, .supplemental_groups_strict = true), "alice",
          "1000:1001 10 77 1001 /home/alice" },
        { "an unknown user", GROUP(.has_uid = false), "eve",
          "!unable to find user eve: no matching entries in passwd file" },
        { "an unknown group", GROUP(.has_uid = false), "alice:eves",
          "!unable to find group eves: no matching entries in group file" },
        { "a number that nobody can have is no name", GROUP(.has_uid = false), "4294967295",
          "!user 4294967295 is out of range: ids are between 0 and 2147483647" },
        { "a number that becomes 0 in 32 bits", GROUP(.has_uid = true, .uid = INT64_C(1) << 32), "alice",
          "!user 4294967296 is out of range: ids are between 0 and 2147483647" },
        { "the same as a group", GROUP(.has_gid = true, .gid = INT64_C(1) << 32), "alice",
          "!group 4294967296 is out of range: ids are between 0 and 2147483647" },
        { "the same as one more group", GROUP(.supplemental_groups = &more[3], .supplemental_groups_len = 1), "alice",
          "!group -4294967296 is out of range: ids are between 0 and 2147483647" },
        { "the same as the image's group", GROUP(.has_uid = false), "alice:4294967296",
          "!group 4294967296 is out of range: ids are between 0 and 2147483647" },
        { "not root, and it is not", GROUP(.not_root = true), "alice", "1000:1001 10 12 1001 /home/alice" },
        { "not root, and a name of the image's is", GROUP(.not_root = true), "toor",
          "!container has runAsNonRoot and image will run as root (its user is \"toor\")" },
        { "not root, and 00 is", GROUP(.not_root = true), "00",
          "!container has runAsNonRoot and image will run as root "
          "(its user is \"00\")" },
        { "a user whose id is none", GROUP(.has_uid = false), "noid",
          "!unable to find user noid: no matching entries in passwd file" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(user_ids_done) struct user_ids u = { 0 };
        struct err err = ERR_INIT;
        int r = user_resolve(&cases[i].security, cases[i].image_user, passwd, group, &u, &err);
        AUTO(free) char *text = r < 0 ? xasprintf("!%s", err.msg) : said(&u);

        if (!str_eq(text, cases[i].result))
            fail_msg("%s: %s", cases[i].name, text);
    }
}

FACT(who_has_more_groups_than_are_kept_is_refused)
{
    static int64_t many[LIMIT_CONTAINER_GROUPS + 1];
    struct rt_security security = { .supplemental_groups = many, .supplemental_groups_len = ARRAY_LEN(many) - 1 };
    for (size_t i = 0; i < ARRAY_LEN(many); i++)
        many[i] = (int64_t)i;
    for (int more = 0; more < 2; more++) {
        AUTO(user_ids_done) struct user_ids u = { 0 };
        security.supplemental_groups_len += (size_t)more;
        assert_int_equal(user_resolve(&security, "", "", "", &u, NULL), more ? -E2BIG : 0);
    }
}

FACT(a_group_file_cannot_give_a_user_more_groups_than_the_limit)
{
    const struct rt_security security = { .has_uid = false };
    AUTO(buf_done) struct buf groups = BUF_TEXT;
    AUTO(user_ids_done) struct user_ids u = { 0 };

    for (int gid = 0; gid <= LIMIT_CONTAINER_GROUPS; gid++)
        buf_printf(&groups, "g:x:%d:alice\n", gid);
    assert_int_equal(user_resolve(&security, "alice", passwd, buf_str(&groups), &u, NULL), -E2BIG);
}

FACT(an_image_without_files_has_root)
{
    const struct rt_security security = { .has_uid = false };
    AUTO(user_ids_done) struct user_ids u = { 0 };
    assert_int_equal(user_resolve(&security, "", "", "", &u, NULL), 0);
    assert_int_equal(u.uid, 0);
    assert_string_equal(u.home, "/");
}

FACT(a_file_that_is_too_large_is_named_by_its_path_in_the_image)
{
    AUTO(close) int root_fd = open(fact_folder(), O_PATH | O_DIRECTORY | O_CLOEXEC);
    AUTO(free)
    char *expected = xasprintf("the image's /etc/passwd is larger than %llu bytes", LIMIT_CONTAINER_USER_FILE_BYTES);
    struct err err = ERR_INIT;
    struct user_ids u;

    assert_int_equal(truncate(fact_file("etc/passwd", passwd), LIMIT_CONTAINER_USER_FILE_BYTES + 1), 0);
    assert_int_equal(user_resolve_in(root_fd, &(struct rt_security){ .has_uid = false }, "alice", &u, &err), -E2BIG);
    assert_string_equal(err.msg, expected);
}
