/* SPDX-License-Identifier: Apache-2.0 */
#include "backend.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/limits.h"
#include "base/mem.h"
#include "base/proc.h"
#include "base/str.h"

#define VERSION_DEADLINE_MS 5000

char *discover_version(const char *text)
{
    const char *at = strstr(text, "version ");
    size_t len;

    if (!at)
        return xstrdup("");
    at += strlen("version ");
    len = strcspn(at, " \t\n,");
    return xstrndup(at, len);
}

/* "1.8.1", "1.4.0-rc.1+dev"; wanted: as many numbers as matter. */
static bool at_least(const char *version, const int64_t wanted[3])
{
    AUTO(strv_free) char **parts = strv_split(version, '.');

    for (size_t i = 0; i < 3; i++) {
        int64_t number = 0;

        if (parts[i])
            parts[i][strcspn(parts[i], "-+~")] = '\0';
        if ((i < 2 && !parts[i]) || (parts[i] && str_to_i64(parts[i], 0, INT32_MAX, &number) < 0))
            return false; /* not a release: assume the older behaviour */
        if (number != wanted[i])
            return number > wanted[i];
    }
    return true;
}

bool discover_takes_program(const char *name, const char *version)
{
    return str_eq(name, "crun") && at_least(version, (const int64_t[]){ 0, 17, 0 });
}

bool discover_gives_null_away(const char *name, const char *version)
{
    return str_eq(name, "crun") && !at_least(version, (const int64_t[]){ 1, 24, 0 });
}

enum rt_cgroup_weights discover_weights(const char *name, const char *version)
{
    bool curved = (str_eq(name, "crun") && at_least(version, (const int64_t[]){ 1, 23, 0 })) ||
                  (str_eq(name, "runc") && at_least(version, (const int64_t[]){ 1, 3, 2 }));

    return curved ? RT_CGROUP_WEIGHTS_CURVED : RT_CGROUP_WEIGHTS_LINEAR;
}

bool discover_wants_id_mappings(const char *name, const char *version)
{
    return str_eq(name, "runc") && !at_least(version, (const int64_t[]){ 1, 2, 0 });
}

/* What PROGRAM --version prints, in out. */
static int discover_ask(const char *program, struct buf *out, struct err *err)
{
    const char *argv[] = { program, "--version", NULL };
    struct proc_spec spec = { .path = program, .argv = argv };
    struct proc_exit exit;
    int r = proc_run(&spec, VERSION_DEADLINE_MS, out, NULL, &exit, err);

    if (r < 0)
        return err_wrap(err, "%s --version", program);
    if (exit.code != 0)
        return err_set(err, -EIO, "%s --version failed with exit code %d", program, exit.code);
    return 0;
}

int discover_program(const char *runtime, char **ret_path, struct err *err)
{
    const int r = rt_find_program(runtime ? runtime : "crun", ret_path, err);

    return r < 0 || *ret_path || runtime ? r : rt_find_program("runc", ret_path, err);
}

int discover_installed(const char *runtime, char **ret_path, struct err *err)
{
    if (discover_program(runtime, ret_path, err) < 0)
        return err->code;
    if (!*ret_path && runtime)
        return err_set(err, -ENOENT, "the OCI runtime %s is not installed", runtime);
    if (!*ret_path)
        return err_set(err, -ENOENT, "no OCI runtime is installed: install the package crun (or runc)");
    return 0;
}

int discover(const char *path, const char *executable, struct discovered *ret, struct err *err)
{
    AUTO(discovered_done) struct discovered d = { .runtime = xstrdup(path) };
    AUTO(buf_done) struct buf says = BUF_INIT(LIMIT_PROC_CAPTURE_BYTES);

    if (discover_ask(executable, &says, err) < 0)
        return err->code;
    d.version = discover_version(buf_str(&says));
    /* A wrapper of another name may stand for crun: its own words count. */
    d.name = xstrndup(buf_str(&says), strcspn(buf_str(&says), " \n"));
    d.seccomp_program = discover_takes_program(d.name, d.version);
    d.gives_null_away = discover_gives_null_away(d.name, d.version);
    d.weights = discover_weights(d.name, d.version);
    d.id_mappings = discover_wants_id_mappings(d.name, d.version);
    *ret = TAKE(d, (struct discovered){ 0 });
    return 0;
}

void discovered_done(struct discovered *d)
{
    free(d->runtime);
    free(d->name);
    free(d->version);
    *d = (struct discovered){ 0 };
}
