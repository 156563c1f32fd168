/* SPDX-License-Identifier: Apache-2.0 */
/* artifact_private.h - classifies media types, entry point names and file contents for wasm/artifact.h. */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "wasm/artifact.h"

/* ---- choose.c. Pure, except for content_read() ---- */

enum media {
    MEDIA_OTHER,
    MEDIA_MODULE, /* a layer that contains a module or component */
    MEDIA_CNCF,   /* the config of a CNCF artifact, which has exactly one layer */
    MEDIA_CONFIG, /* the config of an older artifact format */
    MEDIA_SPIN,   /* a configuration or a layer: the description of a Spin application */
};

/* Classifies a descriptor's media type or an artifactType. NULL is MEDIA_OTHER. */
enum media media_of(const char *type);

/* A file's type is detected from its first bytes. */
enum content {
    CONTENT_ABSENT, /* The file does not exist. */
    CONTENT_OTHER,  /* any other file, including an empty one */
    CONTENT_MODULE, /* a core module or a component of any version */
    CONTENT_TEXT,   /* the WebAssembly text format */
    CONTENT_ELF,    /* a native program or precompiled Wasm code */
    CONTENT_SCRIPT, /* #!… */
    CONTENT_NR,
};

#define CONTENT_BYTES 64 /* This many bytes are read, because the text format may begin with white space. */

enum content content_of(const void *bytes, size_t len);       /* Never returns CONTENT_ABSENT. */
int content_read(int fd, enum content *ret, struct err *err); /* Reads at the current offset of fd. */

/* A container's first argument: "/app.wasm", "app.wasm#handle", "#handle", "sleep". */
enum entry_name { ENTRY_PLAIN, ENTRY_WASM, ENTRY_WAT, ENTRY_NAME_NR }; /* The file extension decides. */

struct entry {
    const char *given;    /* the text before the first '#' */
    const char *path;     /* its absolute path, or "". It is relative to the root until the file has been found. */
    const char *function; /* the text after the first '#', or NULL */
    enum entry_name name;
    bool bare; /* The name has no slash and no known extension, so a native program would be searched in PATH. */
};

/* Parses the first argument into the arena. Returns false if the arena is full. */
bool entry_of(const struct rt_strings *args, struct arena *arena, struct entry *ret);

/*
 * ---- merged.c: opens a file of an image as a container would see it, without mounting anything ----
 *
 * The layers are merged as in overlayfs: an upper entry hides the lower ones, a device 0:0 is a whiteout, and an
 * opaque directory hides the lower directories of the same name. Symlinks are resolved in the merged tree as in a
 * chroot, so a link and its target may be in different layers.
 */
struct merged_file {
    int fd;             /* The file is open for reading at offset 0. The caller closes it. */
    const char *path;   /* the absolute path on the node, without symlinks below the layer; in the arena */
    const char *layer;  /* The entry of lower_dirs that has the file. layer_file_open() needs it with path. */
    const char *inside; /* the resolved path in the image, such as "/bin/x.wasm"; in the arena */
};
enum { MERGED_ABSENT = 1 }; /* The path does not exist or is not a regular file. */

/*
 * merged_open() - opens path relative to the image's root. A leading slash is optional.
 *
 * lower_dirs: absolute, the topmost first
 *
 * Returns 0; MERGED_ABSENT; -ELOOP if the lookup takes more than LIMIT_WASM_LOOKUPS steps; or the error from opening
 * a layer's directory. It blocks for a few system calls per path component and layer.
 */
int merged_open(const struct rt_strings *lower_dirs, const char *path, struct arena *arena, struct merged_file *ret,
                struct err *err);
/* The same for one of several paths that share the limit. *lookups counts their steps. */
int merged_open_counted(const struct rt_strings *lower_dirs, const char *path, unsigned *lookups, struct arena *arena,
                        struct merged_file *ret, struct err *err);
