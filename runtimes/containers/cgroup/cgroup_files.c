/* SPDX-License-Identifier: Apache-2.0 */
#include <fcntl.h>

#include "base/effect.h"
#include "base/file.h"
#include "base/str.h"
#include "cgroup/files.h"
#include "cgroup_internal.h"

int rt_cgroup_write_files(const struct rt_cgroups *c, const char *path, const struct json_map *files, struct err *err)
{
    for (size_t i = 0; i < files->len; i++) {
        const struct json_pair *f = &files->items[i];
        const unsigned controller = str_has_prefix(f->key, "cpu.") ? CGROUP_CPU : CGROUP_MEMORY;
        AUTO(free) char *file = cgroup_path_in(c, cgroup_hierarchy_of(c, controller), path, f->key);
        AUTO(strv_free) char **lines = strv_split(f->value, '\n');

        effect("cgroup limit");
        for (char **line = lines; *line; line++) {
            const int r = **line ? file_write_value(AT_FDCWD, file, *line, NULL) : 0;

            if (r < 0)
                return err_errno(err, -r, "set %s of cgroup %s to %s", f->key, path, *line);
        }
    }
    return files->len ? cgroup_delegate_copy_limits(c, path, err) : 0;
}
