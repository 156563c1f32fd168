/* SPDX-License-Identifier: Apache-2.0 */
/* backend_private.h - the internal interfaces of the Wasm backend. */
#pragma once

#include "base/buf.h"
#include "base/err.h"
#include "base/fiber.h"
#include "bundle/capability.h"
#include "bundle/process.h"
#include "rt/runtime.h"
#include "sandbox/sandbox.h"
#include "selinux_labels/label.h"
#include "wasm/artifact.h"
#include "wasm/backend.h"
#include "wasm/spin.h"
#include "wasm/wasm.h"

struct wasm_backend {
    struct loop *loop;
    char *program, *compile, *unpack, *state_dir;
    char **handlers;
    bool text_format;
    struct rt_cgroups *cgroups;
    struct wasm_cache *cache;
    struct rt_images *images;
    struct own_power own;
    int mount_ns_fd;
    char *mount_ns; /* path by which others find it */
    struct fiber_group renewals;
    struct rt_op *images_op; /* the list that wasm_backend_renew() asks for; NULL: none under way */
};

void wasm_renewals_cancel(struct wasm_backend *b);
/* Returns the image's PATH, or the default one. */
const char *wasm_search_path(const struct rt_image_run *image);

/*
 * ---- the arguments of a guest ----
 *
 * As in any container, command replaces the image's entry point and the image's arguments. An artifact is only a
 * module and has neither, so command and args are all plain arguments. Its argv[0] is the image's title, or else the
 * container's name.
 */
struct wasm_argv_input {                       /* all borrowed */
    const struct rt_strings *command, *args;   /* from the container */
    const struct rt_strings *entrypoint, *cmd; /* from the image */
    const char *title;                         /* the image's title, or NULL */
    const char *name;                          /* the container's name */
    const struct wasm_choice *choice;
    const char *component; /* The id of a Spin command precedes all arguments. It is NULL for other guests. */
};

/* Returns at least one argument, with "#function" removed from the module's name. The caller calls strv_free(). */
char **wasm_argv(const struct wasm_argv_input *in);

/*
 * ---- the config.json of a Wasm bundle, with only the fields that oarsman-wasm reads (host/bundle.h) ----
 *
 * The pod's annotations are not passed on: the prefix is reserved for the agent.
 */
struct wasm_spec_input {
    const struct rt_container_config *config;
    const struct rt_sandbox_place *place;
    const char *rootfs; /* NULL if the image has no root file system */
    const char *cgroup_path;
    char *const *args, *const *env;
    const char *cwd;
    const struct user_ids *user;
    int oom_score_adj;
    uint64_t nofile;
    struct selinux_labels selinux;
    enum rt_namespace_mode pid;
    int64_t target_pid;
    const char *artifact;                       /* compiled code */
    const struct wasm_application *application; /* NULL for a single module */
    uint16_t port;                              /* an HTTP handler's port; 0: the default */
    const char *files;                          /* the directory of the application's files, or NULL */
    const char *address;                        /* A handler listens on this IP address, or on all if it is NULL. */
    bool databases;                             /* A module needs the database drivers. */
    bool files_have_volumes;                    /* oarsman-wasm must create mount points among the files. */
    enum wasm_kind kind;
    const char *function;     /* the export to call; NULL: the default entry point */
    const char *mount_ns;     /* the path of the empty mount namespace */
    const char *cgroup_procs; /* the files for joining the cgroup, separated by colons */
};

struct oci_config;
/* The result borrows from in, and the arena must have no maximum. Returns -EINVAL for an invalid pod annotation. */
int wasm_spec_build(const struct wasm_spec_input *in, struct arena *arena, struct oci_config *ret, struct err *err);

/* ---- settings.c. Pure ---- */

struct wasm_settings_input {
    const struct rt_container_config *config;
    struct rt_strings env; /* as in struct application_input */
    const char *cwd;
    enum wasm_kind kind;
    bool spin; /* The container is a Spin application. */
};
/* Rejects what is invalid for every kind of guest. */
int wasm_settings_check(const struct rt_container_config *config, struct err *err);
/* For each setting that has no effect, appends a space and a sentence to warning. */
int wasm_settings_read(const struct wasm_settings_input *in, struct spin_listen *ret_listen, struct buf *warning,
                       struct err *err);

/* ---- application.c ---- */

struct loop;
struct application_job;

struct application_input {
    const struct rt_image_detail *detail;
    const char *description;        /* This is the path of a locked application, or NULL for the image's manifest. */
    const char *compile;            /* the path of oarsman-wasm-compile */
    struct rt_strings env, volumes; /* The volumes are clean mount paths. */
};
struct application { /* Its pointers lead into the arena and into the image's detail. */
    struct arena *arena;
    struct spin_application spin;
    struct wasm_file modules[LIMIT_SPIN_COMPONENTS]; /* for each part */
};
/* The application is borrowed. To keep it, copy the struct and reference its arena. */
typedef void (*application_fn)(void *user, const struct err *err, const struct application *app);

/* Copies the input. done is called once, later, on the loop, unless the job is cancelled before. */
struct application_job *application_load(struct loop *loop, const struct application_input *in, application_fn done,
                                         void *user);
void application_cancel(struct application_job *job);
/* Returns the blob layer with that digest, or NULL. */
const struct wasm_layer *application_layer(const struct wasm_image *image, const char *digest);

/* ---- placement.c. Pure ---- */

#define LIMIT_SPIN_PLACEMENTS 128

struct placement {
    size_t part, volume; /* These index the application's parts and the container's mounts. */
    char *path;          /* The component sees the volume here. */
    bool granted;        /* The pod's annotation has requested it, not the component's "files". */
};
struct placements {
    struct placement items[LIMIT_SPIN_PLACEMENTS];
    size_t len;
    char **unmatched; /* the entries of the annotation that grant nothing, each with its reason; NULL: none */
    char *omitted;    /* the first entry of "files" that needs a part of a volume, with the reason; NULL: none */
};
void placements_done(struct placements *all);
DEFINE_CLEANUP_DONE(struct placements, placements_done)

enum volume_shape {
    VOLUME_TREE, /* It may be a directory with subdirectories. */
    VOLUME_FLAT, /* a directory that has only files */
    VOLUME_FILE,
};
struct placement_input {
    const struct spin_application *app;
    const char *grants;              /* the value of WASM_POD_VOLUMES, or NULL */
    struct rt_strings volumes;       /* clean mount paths */
    const struct rt_mount *mounts;   /* for each volume */
    const enum volume_shape *shapes; /* likewise */
};
/* Appends to *ret, even if it fails. */
int placements_plan(const struct placement_input *in, struct placements *ret, struct err *err);
/* Describes the volumes that no component receives, and the unmatched grants. Returns NULL if there are none. The
 * caller frees the text. */
char *placements_warning(const struct placement_input *in, const struct placements *all);
/* Returns the innermost volume at or above the path, or NULL. */
const char *volume_containing(const struct rt_strings *volumes, const char *path);

/* ---- files.c. Blocking ---- */

struct files_input {
    const struct wasm_image *image;
    const char *unpack; /* the path of oarsman-unpack */
    int root_fd;        /* The image's root file system is needed only for a manifest. */
    struct rt_strings volumes;
    const struct placements *placements;
};
/* Creates dir/ID for each component that has files. */
int application_files_create(const struct spin_application *app, const struct files_input *in, const char *dir,
                             struct err *err);

/* ---- search.c. Blocking ---- */

struct search_input {
    int root_fd;
    struct rt_strings volumes, excludes;
    int64_t deadline_boot_ms;
    /* Receives each regular file. A mounted directory comes first, without content, because it may be empty. */
    int (*found)(void *user, const struct spin_file *file, struct err *err);
    void *user;
};
int search_mount(const struct search_input *in, const struct spin_mount *mount, struct err *err);

/* ---- filter.c. Blocking ---- */

struct filter {
    const char *const *argv; /* The first entry is the program's path. */
    const char *cwd;
    int deadline_ms;
};
/* out may be NULL. If the program fails, the first line of its standard error becomes the error. */
int filter_run(const struct filter *filter, int input_fd, struct buf *out, struct err *err);
