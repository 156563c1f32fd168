/* SPDX-License-Identifier: Apache-2.0 */
/* backend_private.h - the pure parts of the backend, and the namespace that guests begin in. */
#pragma once

#include "base/buf.h"
#include "base/err.h"
#include "bundle/process.h"
#include "rt/runtime.h"
#include "sandbox/sandbox.h"
#include "wasm/artifact.h"
#include "wasm/spin.h"
#include "wasm/wasm.h"

/*
 * ---- the arguments of a guest ----
 *
 * command and args count as with any container: command replaces the image's entry point and, with it, the image's
 * arguments. But an artifact is the module and has neither, so there all arguments are but arguments, and the guest
 * finds a name before them: the image's title, else the container's.
 */
struct wasm_argv_input {                       /* all borrowed */
    const struct rt_strings *command, *args;   /* the container's */
    const struct rt_strings *entrypoint, *cmd; /* the image's */
    const char *title;                         /* the image's; NULL: it has none */
    const char *name;                          /* the container's */
    const struct wasm_choice *choice;
};

/* At least one; without the function of "module.wasm#function". Caller owns: strv_free(). */
char **wasm_argv(const struct wasm_argv_input *in);

/*
 * ---- the config.json of a Wasm bundle: what oarsman-wasm reads (host/bundle.h), and no more ----
 *
 * The pod's annotations are not passed on: the prefix is reserved for the agent.
 */
struct wasm_spec_input {
    const struct rt_container_config *config;
    const struct rt_sandbox_place *place;
    const char *rootfs; /* NULL: the image brings none */
    const char *cgroup_path;
    char *const *args, *const *env;
    const char *cwd;
    const struct user_ids *user;
    int oom_score_adj;
    uint64_t nofile;
    enum rt_namespace_mode pid;
    int64_t target_pid;
    const char *artifact;                       /* compiled code */
    const struct wasm_application *application; /* NULL: there is but one module */
    uint16_t port;                              /* of a handler; 0: the usual one */
    const char *files;                          /* folder of the application's files; NULL: it has none */
    enum wasm_kind kind;
    const char *function;     /* NULL: the usual export */
    const char *mount_ns;     /* path of the small namespace */
    const char *cgroup_procs; /* separated by colons */
};

/* -E2BIG beyond LIMIT_CONTAINER_SPEC_BYTES. */
int wasm_spec_write(const struct wasm_spec_input *in, struct buf *out, struct err *err);

/*
 * ---- application.c: what the image of a Spin application holds ----
 */

/* Reads the description, as the container's environment has it. On the loop: it is small. */
int application_read(const char *path, const struct rt_container_config *config, struct arena *arena,
                     struct spin_application *ret, struct err *err);
/* The layer with that content. NULL: the image has none. */
const struct wasm_layer *application_layer(const struct wasm_image *image, const struct spin_content *content);
/* Puts the files of each component into a folder of its own below dir. Blocking. */
int application_files_make(const struct spin_application *app, const struct wasm_image *image, const char *unpack,
                           const char *dir, struct err *err);
