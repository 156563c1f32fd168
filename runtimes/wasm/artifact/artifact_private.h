/* SPDX-License-Identifier: Apache-2.0 */
/* artifact_private.h - the evidence for wasm/artifact.h: media types, names, first bytes, files of layers. */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "wasm/artifact.h"

/* ---- choose.c. Pure, but for content_read() ---- */

enum media {
    MEDIA_OTHER,
    MEDIA_MODULE, /* a layer: the bytes of a module or component */
    MEDIA_CNCF,   /* a configuration: of an artifact with one layer and no more */
    MEDIA_CONFIG, /* a configuration of the older artifacts */
    MEDIA_SPIN,   /* a configuration or a layer: the description of a Spin application */
};

enum media media_of(const char *type); /* of a descriptor, or an artifactType; NULL: OTHER */

/* What a file is, by its first bytes. */
enum content {
    CONTENT_ABSENT, /* there is no such file */
    CONTENT_OTHER,  /* also an empty one */
    CONTENT_MODULE, /* a core module or a component, of whatever version */
    CONTENT_TEXT,   /* their text format */
    CONTENT_ELF,    /* a native program, or code that an engine has compiled before */
    CONTENT_SCRIPT, /* #!… */
    CONTENT_NR,
};

#define CONTENT_BYTES 64 /* that are read: the text format may begin with white space */

enum content content_of(const void *bytes, size_t len);       /* never ABSENT. Pure */
int content_read(int fd, enum content *ret, struct err *err); /* from the position of fd */

/* A container's first argument: "/app.wasm", "app.wasm#handle", "#handle", "sleep". */
enum entry_name { ENTRY_PLAIN, ENTRY_WASM, ENTRY_WAT, ENTRY_NAME_NR }; /* by its ending */

struct entry {
    const char *path;     /* in the image, absolute; "": none */
    const char *function; /* what follows the first '#'; NULL: none */
    enum entry_name name;
    bool bare; /* no slash and no known ending: native programs are looked up in PATH then */
};

/* In the arena. False: no room in it. */
bool entry_of(const struct rt_strings *args, struct arena *arena, struct entry *ret);

/*
 * ---- merged.c: a file of an image as a container would see it, without mounting anything ----
 *
 * The layers' directories are merged as overlayfs does it: an upper entry hides the lower ones; a device 0:0 marks a
 * removed one; an opaque directory hides its namesakes below. Symbolic links are followed as in a chroot, each in all
 * layers together: a link and its target need not come with the same layer.
 */
struct merged_file {
    int fd;             /* caller closes; for reading, at the beginning */
    const char *path;   /* on this node, absolute, without symbolic links below the layer's directory; in the arena */
    const char *layer;  /* The entry of lower_dirs that has the file. layer_file_open() needs it with path. */
    const char *inside; /* in the image: "/bin/x.wasm", likewise; in the arena */
};
enum { MERGED_ABSENT = 1 }; /* nothing there, or no regular file */

/*
 * merged_open() - opens path, which is taken from "/" with or without a slash in front.
 *
 * lower_dirs: absolute, the topmost first
 *
 * Returns 0; MERGED_ABSENT; -ELOOP when the image takes more than LIMIT_WASM_LOOKUPS steps to look through; what
 * opening a directory of a layer gave. Blocking, a few system calls for each component and layer.
 */
int merged_open(const struct rt_strings *lower_dirs, const char *path, struct arena *arena, struct merged_file *ret,
                struct err *err);
