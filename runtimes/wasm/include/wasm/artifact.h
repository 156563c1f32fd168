/* SPDX-License-Identifier: Apache-2.0 */
/*
 * artifact.h - is this container a Wasm one, and where is its module?
 *
 * Decided per container, not per pod: by its media types an image is an artifact, of which a layer is the module; else
 * one table combines RuntimeClass, annotations and the platform of the image with the name and the first bytes of the
 * entry point (README of wasm/artifact). A native program in a pod of Wasm is run natively.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/arena.h"
#include "base/err.h"
#include "rt/runtime.h"

#define WASM_SPIN_MANIFEST "/spin.toml"

struct wasm_layer {
    const char *media_type, *digest; /* digest NULL: came from an archive that had none */
    const char *lower_dir;           /* absolute; NULL: not a tar layer */
    const char *blob_path;           /* absolute; NULL: unpacked */
};
struct wasm_image {                  /* all borrowed */
    const char *id;                  /* "sha256:…": part of the identity of a module in its root file system */
    const char *config_media_type;   /* of the manifest's configuration; NULL: not known */
    const char *config_path;         /* of the configuration's blob; NULL: not known */
    const char *artifact_type;       /* as the manifest says; NULL or "": none */
    const char *os, *architecture;   /* NULL: the configuration says nothing */
    struct json_map annotations;     /* of the manifest */
    const struct wasm_layer *layers; /* the lowest first */
    size_t layers_len;
    struct rt_strings lower_dirs; /* absolute, the topmost first */
};
struct wasm_ask {
    bool wanted;                   /* the RuntimeClass handler is one of Wasm */
    const char *variant;           /* annotation module.wasm.image/variant of the pod; NULL: none */
    const char *handler;           /* annotation run.oci.handler of the pod; NULL: none */
    struct rt_strings args;        /* what would be run: command and arguments with the image's own; may be empty */
    const char *cwd, *search_path; /* for a relative first argument; NULL: "/", and no PATH */
    bool text_format;              /* .wat is accepted */
    const struct rt_mount *mounts; /* the container's: they hide the image's files at their paths */
    size_t mounts_len;
};
struct wasm_choice {
    bool wasm;            /* false: an ordinary container, and nothing below is set */
    bool rootfs;          /* the image's root file system is the guest's "/" */
    bool entry;           /* it is the file that the first argument names, which is thus its name */
    bool spin_manifest;   /* WASM_SPIN_MANIFEST in the image names the modules. Nothing below is set. */
    const char *spin;     /* NULL, or the description of a Spin application on this node: it names its modules, and path
                             and identity are not set */
    const char *path;     /* absolute path of the module on this node, in the arena; with a volume: in that */
    const char *layer;    /* The image layer that path is in (bundle/layers.h), or NULL. */
    const char *volume;   /* NULL, or the folder on this node that path is taken from: others may write there */
    const char *identity; /* names its bytes for good: a digest, or the image's id with the path in it; in the arena.
                             NULL with a volume */
    const char *function; /* export to call, of an entry point "module.wasm#function", of an artifact also
                             "#function"; in the arena; NULL: the usual one */
};

/*
 * wasm_choose() - the decision above.
 *
 * Blocking: it reads at most a few bytes of one file, of a layer's blob, below lower_dirs (laid over each other as
 * overlayfs does it, symbolic links as in a chroot) or in a volume, and there only when the pod or the image asks for
 * WebAssembly. ret's strings lie in the arena, in the image or in the mounts.
 * -EOPNOTSUPP: it is Wasm and cannot be run here, in words for the user (several modules, text
 * format that is not allowed, a precompiled artifact, …). -ELOOP: LIMIT_WASM_LOOKUPS. Else what reading gave.
 */
int wasm_choose(const struct wasm_image *image, const struct wasm_ask *ask, struct arena *arena,
                struct wasm_choice *ret, struct err *err);

struct wasm_file { /* The members are those of struct wasm_choice. */
    const char *path, *layer, *identity;
};
/* Finds a regular file in the image's root file system. Returns -EINVAL if there is none. Blocking. */
int wasm_image_find(const struct wasm_image *image, const char *path, struct arena *arena, struct wasm_file *ret,
                    struct err *err);

/* An image of the store as wasm_choose() takes it: borrows from detail, takes the list of layers from the arena.
 * -E2BIG: no room in it. */
struct rt_image_detail;
int wasm_image_of(const struct rt_image_detail *detail, struct arena *arena, struct wasm_image *ret, struct err *err);
