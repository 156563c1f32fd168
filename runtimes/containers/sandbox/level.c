/* SPDX-License-Identifier: Apache-2.0 */
/* level.c - assigns SELinux levels. The records of the sandboxes are the only list of the levels in use. */
#include <errno.h>

#include "base/mem.h"
#include "base/str.h"
#include "sandbox_internal.h"
#include "selinux_labels/policy.h"

/* A pod's sandboxes have the same level, because they have the same volumes. */
static const char *find_free_level(const struct sandbox *b)
{
    const struct map *all = &b->s->objects.by_id;
    AUTO(free) const char **in_use = xcalloc(map_len(all) + 1, sizeof(*in_use));
    const struct sandbox *other;
    size_t len = 0;

    map_each(other, all) {
        if (!other->record.selinux_level)
            continue;
        if (str_eq(other->record.uid, b->record.uid))
            return arena_strdup(b->object.arena, other->record.selinux_level);
        in_use[len++] = other->record.selinux_level;
    }
    return selinux_level_choose(b->record.uid, &(struct rt_strings){ in_use, len }, b->object.arena);
}

int sandbox_assign_level(struct sandbox *b, const struct rt_selinux_options *options, struct err *err)
{
    const struct selinux_defaults *defaults = selinux_policy_defaults();
    struct selinux_labels labels;

    if (!defaults)
        return 0;
    const char *level = str_empty(options->level) ? find_free_level(b) : arena_strdup(b->object.arena, options->level);
    if (!level)
        return err_set(err, -E2BIG, "the sandbox's configuration is too large");
    /* Only oarsman-pause takes the sandbox's process label. The pod's containers may be privileged or name another. */
    if (selinux_labels_choose(defaults, options, level, b->object.arena, &labels, err) < 0)
        return err->code;
    if (selinux_label_check(b->record.shared_pid ? labels.process : labels.file, NULL, err) < 0)
        return err->code;
    b->record.selinux_level = b->place.selinux_level = level;
    b->pause_label = labels.process;
    return 0;
}
