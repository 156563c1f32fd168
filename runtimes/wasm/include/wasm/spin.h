/* SPDX-License-Identifier: Apache-2.0 */
/*
 * spin.h - turns the description of a Spin application into the components and routes to run.
 *
 * The description is either a locked application, which "spin registry push" writes, or a manifest (spin.toml). Both
 * are untrusted. All functions are pure, except that they allocate in the arena.
 */
#pragma once

#include <netinet/in.h>

#include "base/arena.h"
#include "base/err.h"
#include "rt/runtime.h"
#include "wasm/application.h"
#include "wasm/scan.h"
#include "wasm/wasm.h"

/* An application that exceeds one of these limits is rejected. */
#define LIMIT_SPIN_DESCRIPTION_BYTES (4ull << 20)
#define LIMIT_SPIN_MEMORY_BYTES      (32ull << 20) /* for reading it, and again for searching its files */
#define LIMIT_SPIN_COMPONENTS        64
#define LIMIT_SPIN_ROUTES            256
#define LIMIT_SPIN_VARIABLES         1024
#define LIMIT_SPIN_FILES             20000
#define LIMIT_SPIN_FILES_BYTES       (8ull << 30)
#define LIMIT_SPIN_SEARCH_MS         120000 /* for collecting the files of a manifest */
#define LIMIT_SPIN_TOML_MS           30000  /* for converting a manifest to JSON */

#define SPIN_PORT_DEFAULT 80

/* The first member that is set locates the content. */
struct spin_content {
    struct json_bytes inline_;
    const char *digest; /* of a layer, or of a file in an archive layer */
    const char *path;   /* in the image's root file system */
};
struct spin_file {
    const char *path; /* as the component sees it */
    struct spin_content content;
};
/* This is one entry of "files" in a manifest. */
struct spin_mount {
    const char *source;
    const char *destination; /* If it is NULL, the source may be a glob, and the files keep their paths. */
};
/* The image holds these for one component. A locked application lists files, and a manifest lists mounts. */
struct spin_assets {
    struct spin_content module;
    enum wasm_role role;
    const struct spin_file *files;
    size_t files_len;
    const struct spin_mount *mounts;
    size_t mounts_len;
    struct rt_strings excludes;
};
struct spin_application {
    enum wasm_kind kind; /* WASM_COMMAND if a command is the only trigger, and otherwise WASM_HTTP */
    struct wasm_application app;
    struct wasm_part *parts;          /* The caller adds the compiled code to app's parts through this pointer. */
    const struct spin_assets *assets; /* for each part */
    bool has_more_commands;           /* Only the first one runs. */
};

/*
 * spin_read() - reads a locked application, and applies the container's environment to it.
 *
 * env: "NAME=value". SPIN_VARIABLE_NAME, or else NAME, sets a variable. SPIN_COMPONENTS_TO_RETAIN lists the components
 *      to run.
 *
 * Returns 0; -EINVAL or -EOPNOTSUPP, and err names the component or trigger; -E2BIG beyond LIMIT_SPIN_*.
 */
int spin_read(const char *text, size_t len, const struct rt_strings *env, struct arena *arena,
              struct spin_application *ret, struct err *err);
/* Does the same for a manifest of version 1 or 2 that has been converted to JSON. */
int spin_read_manifest(const char *text, size_t len, const struct rt_strings *env, struct arena *arena,
                       struct spin_application *ret, struct err *err);

struct spin_listen {
    char address[INET6_ADDRSTRLEN]; /* It is empty for all addresses. */
    uint16_t port;                  /* It is 0 if the variable is not set. */
};
/* Parses "ADDRESS:PORT" or "". */
bool spin_listen_parse(const char *text, struct spin_listen *ret);
/* Parses SPIN_HTTP_LISTEN_ADDR. */
int spin_listen_read(const struct rt_strings *env, struct spin_listen *ret, struct err *err);

/* A glob has "?", "*", "[a-z]", "[!a-z]", and "**" for any number of directories. It has no escapes. */
bool spin_is_glob(const char *text);
int spin_glob_check(const char *glob, struct err *err);
/* Wildcards also match slashes and leading dots. */
bool spin_glob_matches(const char *glob, const char *path);

/* Returns true if the import is one of Spin's interfaces for Redis, PostgreSQL, MySQL or MQTT. */
bool spin_is_database_import(const char *name);
