/* SPDX-License-Identifier: Apache-2.0 */
#include "selinux_labels/label.h"

#include <errno.h>
#include <stdio.h>

#include "base/mem.h"
#include "base/str.h"

#define NAME_CHARS  "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-"
#define LEVEL_CHARS "sc0123456789:,.-"

/* fsconfig(2) takes no longer value than LABEL_CHARS_MAX. */
enum { CATEGORIES = 1024, LEVELS = CATEGORIES * (CATEGORIES - 1) / 2, LABEL_CHARS_MAX = 255 };

bool selinux_label_split(const char *label, struct arena *arena, struct rt_selinux_options *ret)
{
    const char **const names[] = { &ret->user, &ret->role, &ret->type };

    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        const size_t len = strspn(label, NAME_CHARS);

        if (len == 0 || label[len] != ':')
            return false;
        *names[i] = arena_strndup(arena, label, len);
        label += len + 1;
    }
    ret->level = arena_strdup(arena, label);
    return *label && !arena_failed(arena);
}

struct rt_selinux_options selinux_options_copy(struct arena *arena, const struct rt_selinux_options *from)
{
    return (struct rt_selinux_options){ .user = arena_strdup(arena, from->user),
                                        .role = arena_strdup(arena, from->role),
                                        .type = arena_strdup(arena, from->type),
                                        .level = arena_strdup(arena, from->level) };
}

const char *selinux_config_value(const char *text, const char *key, struct arena *arena)
{
    for (const char *line = text; *line; line += strcspn(line, "\n")) {
        line += strspn(line, " \t\n");
        if (!str_has_prefix(line, key))
            continue;
        const char *value = line + strlen(key);
        value += strspn(value, " \t");
        if (*value != '=')
            continue;
        value += strspn(value, "= \t\"");
        return arena_strndup(arena, value, strcspn(value, "\" \t\r\n"));
    }
    return NULL;
}

int selinux_defaults_parse(const char *text, struct arena *arena, struct selinux_defaults *ret, struct err *err)
{
    ret->shared_file = selinux_config_value(text, "file", arena);
    ret->readonly_file = str_or(selinux_config_value(text, "ro_file", arena), ret->shared_file);
    if (!selinux_label_split(str_or(selinux_config_value(text, "process", arena), ""), arena, &ret->process))
        return err_set(err, -EINVAL, "\"process\" and \"file\" must have the form user:role:type:level");
    if (!selinux_label_split(str_or(ret->shared_file, ""), arena, &ret->file))
        return err_set(err, -EINVAL, "\"process\" and \"file\" must have the form user:role:type:level");
    return 0;
}

static int check_label_part(const char *field, const char *value, const char *allowed, struct err *err)
{
    if (value && value[strspn(value, allowed)])
        return err_set(err, -EINVAL, "seLinuxOptions.%s: \"%.64s\" is not an SELinux %s", field, value, field);
    return 0;
}

int selinux_labels_choose(const struct selinux_defaults *defaults, const struct rt_selinux_options *options,
                          const char *pod_level, struct arena *arena, struct selinux_labels *ret, struct err *err)
{
    const struct rt_selinux_options *process = &defaults->process, *file = &defaults->file;
    const char *level = str_or(options->level, pod_level);

    if (check_label_part("user", options->user, NAME_CHARS, err) < 0)
        return -EINVAL;
    if (check_label_part("role", options->role, NAME_CHARS, err) < 0)
        return -EINVAL;
    if (check_label_part("type", options->type, NAME_CHARS, err) < 0)
        return -EINVAL;
    if (check_label_part("level", level, LEVEL_CHARS, err) < 0)
        return -EINVAL;
    const struct selinux_labels labels = {
        .process = arena_printf(arena, "%s:%s:%s:%s", str_or(options->user, process->user),
                                str_or(options->role, process->role), str_or(options->type, process->type), level),
        .file = arena_printf(arena, "%s:%s:%s:%s", str_or(options->user, file->user), file->role, file->type, level),
    };
    if (!labels.process || !labels.file || strlen(labels.process) > LABEL_CHARS_MAX ||
        strlen(labels.file) > LABEL_CHARS_MAX)
        return err_set(err, -EINVAL, "seLinuxOptions: the label is longer than %d characters", LABEL_CHARS_MAX);
    *ret = labels;
    return 0;
}

static bool has_level(const struct rt_strings *levels, unsigned first, unsigned second)
{
    char level[32];

    (void)snprintf(level, sizeof(level), "s0:c%u,c%u", first, second);
    return STRINGS_HAVE(*levels, level);
}

const char *selinux_level_choose(const char *pod_uid, const struct rt_strings *in_use, struct arena *arena)
{
    const unsigned start = (unsigned)(str_hash(pod_uid, strlen(pod_uid)) % LEVELS);

    for (unsigned i = 0; i < LEVELS; i++) {
        unsigned low = (start + i) % LEVELS, high = 1;

        while (low >= high) /* The pairs are numbered in the order (0, 1), (0, 2), (1, 2), (0, 3) and so on. */
            low -= high++;
        if (!has_level(in_use, low, high) && !has_level(in_use, high, low))
            return arena_printf(arena, "s0:c%u,c%u", low, high);
    }
    return NULL;
}
