/* SPDX-License-Identifier: Apache-2.0 */
/*
 * startup.c - makes a statically linked program independent of the machine, before main() runs.
 * It is also linked into nft, whose names collide with those of base/, so it calls only libc.
 */
#include <libgen.h>
#include <limits.h>
#include <nss.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/mem.h"

#define STANDARD_PATH "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
#define SBIN_PATH     "/usr/local/sbin:/usr/sbin:/sbin"

/*
 * A static glibc has the services "files" and "dns" built in. For any other one in nsswitch.conf it would load the
 * machine's module and a second, different glibc, which can crash the program.
 */
__attribute__((constructor)) static void use_builtin_name_services(void)
{
    static const char *const databases[] = { "passwd", "group", "services", "protocols", "networks" };

    /* These calls fail only if nsswitch.conf cannot be parsed, and then every lookup fails without loading a module. */
    (void)__nss_configure_lookup("hosts", "files dns");
    for (size_t i = 0; i < ARRAY_LEN(databases); i++)
        (void)__nss_configure_lookup(databases[i], "files");
}

/* The bundled nft comes last in PATH, because the machine's nft may not be able to list the rules of a newer one.
 * The inherited PATH may lack the sbin directories, and main() would add them too late. */
__attribute__((constructor)) static void append_own_directory_to_path(void)
{
    const char *inherited = getenv("PATH");
    char self[PATH_MAX] = "";
    char *path;

    if (readlink("/proc/self/exe", self, sizeof(self) - 1) < 0)
        return; /* The agent reports this error when it looks for its helper programs. */
    if (!inherited || !*inherited)
        inherited = STANDARD_PATH;
    if (asprintf(&path, "%s:" SBIN_PATH ":%s", inherited, dirname(self)) < 0 || setenv("PATH", path, 1) < 0)
        abort(); /* Both fail only when memory is exhausted. */
    free(path);
}
