/* SPDX-License-Identifier: Apache-2.0 */
/*
 * main.c - oarsman-wasm runs WebAssembly and speaks the OCI runtime command line, so a supervisor of crun's or runc's
 * containers can supervise these the same way. README.md has examples.
 */
#include <sys/prctl.h>

#include "base/mem.h"
#include "engine_config.h"
#include "host.h"

static char **arguments;

char **program_arguments(void)
{
    return arguments;
}

int main(int argc, char **argv)
{
    AUTO(free)
    char *version = xasprintf("oarsman-wasm version " OARSMAN_VERSION "\nspec: 1.0.2\nengine: %s", engine_config_key());
    const struct init_program program = { .name = "oarsman-wasm",
                                          .version = version,
                                          .defaults = { .root = "/run/oarsman-wasm", .cache = "/var/lib/oarsman/wasm" },
                                          .create = command_create };

    arguments = argv;
    /* The guest's process inherits this flag, and other containers may share its PID namespace. */
    (void)prctl(PR_SET_DUMPABLE, 0, 0, 0, 0);
    init_reset_fds(-1); /* the guest's process is a fork of this one */
    return init_run_command_line(&program, argc, argv);
}
