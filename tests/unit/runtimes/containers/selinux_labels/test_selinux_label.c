/* SPDX-License-Identifier: Apache-2.0 */
#include "fact.h"
#include "selinux_labels/label.h"

static const char contexts[] = "# process = \"a:b:comment:s0\"\n"
                               "process_of_another = \"a:b:other:s0\"\n"
                               "ro_file=\"system_u:object_r:container_ro_file_t:s0\"\n\n"
                               "  process = \"system_u:system_r:container_t:s0\"\n"
                               "file = \"system_u:object_r:container_file_t:s0\"";
static struct arena *arena;
static struct selinux_defaults defaults;

static void parse_defaults(void)
{
    arena = arena_new(SIZE_MAX);
    assert_int_equal(selinux_defaults_parse(contexts, arena, &defaults, NULL), 0);
}

static void free_defaults(void)
{
    arena_unref(arena);
}
EACH_FACT(parse_defaults, free_defaults);

FACT(the_defaults_need_a_process_and_a_file_label_with_levels)
{
    static const char *const invalid[] = { "", "process=a:b:c:s0", "process=a:b:c\nfile=a:b:c", "process=\nfile=" };

    assert_string_equal(defaults.readonly_file, "system_u:object_r:container_ro_file_t:s0");
    assert_int_equal(selinux_defaults_parse("process=a:b:c:s0\nfile=d:e:f:s0\n", arena, &defaults, NULL), 0);
    assert_string_equal(defaults.readonly_file, "d:e:f:s0");
    for (size_t i = 0; i < ARRAY_LEN(invalid); i++)
        assert_int_equal(selinux_defaults_parse(invalid[i], arena, &defaults, NULL), -EINVAL);
}

FACT(options_replace_parts_of_the_process_label_and_the_user_and_level_of_files)
{
    static const struct {
        struct rt_selinux_options options;
        const char *process, *file;
    } cases[] = {
        { GROUP(.level = ""), "system_u:system_r:container_t:s0:c1,c5", "system_u:object_r:container_file_t:s0:c1,c5" },
        { GROUP(.type = "spc_t"), "system_u:system_r:spc_t:s0:c1,c5", "system_u:object_r:container_file_t:s0:c1,c5" },
        { GROUP("u", "r", "t.process", "s0-s0:c0.c9"), "u:r:t.process:s0-s0:c0.c9",
          "u:object_r:container_file_t:s0-s0:c0.c9" },
    };
    struct selinux_labels labels;

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        assert_int_equal(selinux_labels_choose(&defaults, &cases[i].options, "s0:c1,c5", arena, &labels, NULL), 0);
        assert_string_equal(labels.process, cases[i].process);
        assert_string_equal(labels.file, cases[i].file);
    }
}

FACT(an_option_cannot_replace_another_part_or_add_a_mount_option)
{
    const struct {
        struct rt_selinux_options options;
        const char *error;
    } cases[] = {
        { GROUP(.user = "u:r:spc_t"), "seLinuxOptions.user: \"u:r:spc_t\" is not an SELinux user" },
        { GROUP(.role = "a b"), "seLinuxOptions.role: \"a b\" is not an SELinux role" },
        { GROUP(.type = "a,b"), "seLinuxOptions.type: \"a,b\" is not an SELinux type" },
        { GROUP(.level = "s0\",suid"), "seLinuxOptions.level: \"s0\",suid\" is not an SELinux level" },
        { GROUP(.level = arena_printf(arena, "s%0300d", 0)),
          "seLinuxOptions: the label is longer than 255 characters" },
    };
    struct selinux_labels labels;

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct err err = ERR_INIT;

        assert_int_equal(selinux_labels_choose(&defaults, &cases[i].options, "s0", arena, &labels, &err), -EINVAL);
        assert_string_equal(err.msg, cases[i].error);
    }
}

FACT(a_level_has_two_categories_and_differs_from_those_in_use_in_either_order)
{
    const char *chosen[100], *in_use[ARRAY_LEN(chosen)] = { NULL };

    for (size_t i = 0; i < ARRAY_LEN(chosen); i++) {
        char *rest;

        chosen[i] = selinux_level_choose("uid", &(struct rt_strings){ in_use, i }, arena);
        const unsigned long low = strtoul(chosen[i] + strlen("s0:c"), &rest, 10);
        const unsigned long high = strtoul(rest + strlen(",c"), NULL, 10);
        assert_string_equal(chosen[i], arena_printf(arena, "s0:c%lu,c%lu", low, high));
        assert_true(low < high && high < 1024);
        assert_false(strings_have(chosen, i, chosen[i]));
        in_use[i] = i % 2 ? chosen[i] : arena_printf(arena, "s0:c%lu,c%lu", high, low);
    }
}

FACT(a_free_level_depends_only_on_the_pod)
{
    const char *other = selinux_level_choose("other", &(struct rt_strings){ NULL, 0 }, arena);
    const char *level = selinux_level_choose("uid", &(struct rt_strings){ NULL, 0 }, arena);

    assert_string_not_equal(level, other);
    assert_string_equal(selinux_level_choose("uid", &(struct rt_strings){ &other, 1 }, arena), level);
}
