/* SPDX-License-Identifier: Apache-2.0 */
/*
 * image.h - the images of this node: a registry client, a content-addressed store, layers ready for
 * overlayfs.
 *
 * What is asked for through struct rt_images (rt/runtime.h) is answered from here by every backend.
 * The rest of this header is for those who build containers from images (lower directories,
 * configuration) and for the command line.
 *
 * Below the root directory:
 *   index.json          which images there are, replaced atomically
 *   blobs/sha256/HEX    manifests, configurations, and layers that are not tar archives
 *   layers/HEX/fs       one unpacked layer, a directory or an EROFS file (bundle/layers.h); named for it and all below
 *                       it, so images that share a base share its layers; or the files of an artifact that is mounted
 *   fields/HEX.KIND     a cache of what oarsman-manifest has read from a blob (manifest/fields_reader.h)
 *   partial/HEX         the bytes of a layer that an unfinished pull has downloaded (partial/partial.h)
 *   ingest/NAME         what one process is making or taking away
 * Apart from partial/, nothing is visible under its name before it is complete and verified.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/cleanup.h"
#include "rt/runtime.h"

struct loop;
struct err;

struct rt_platform {
    const char *os, *architecture, *variant; /* variant NULL: none */
};
struct rt_platform rt_platform_native(void); /* of this machine; its strings live for ever */
/* What indexes call modules and components, the best first: appended to the native one by an agent
 * whose node runs them. */
#define RT_PLATFORMS_WASM_NR 4
extern const struct rt_platform rt_platforms_wasm[RT_PLATFORMS_WASM_NR];
/* Does this configuration or entry say WebAssembly? NULL is fine. Pure. */
bool rt_platform_is_wasm(const char *os, const char *architecture);

/* How new layers are stored. A store reads all formats, whichever it writes. */
enum rt_layer_format {
    RT_LAYERS_DIRECTORY,
    RT_LAYERS_EROFS,      /* One EROFS file per layer, mounted from the file. */
    RT_LAYERS_EROFS_LOOP, /* The same file, mounted through a loop device. */
    RT_LAYERS_AUTO,       /* The first EROFS format that works on this machine, or else directories. */
};

/* Each member is a setting, which its errors name. 0 selects the default. */
struct rt_image_limits {
    uint64_t layer_bytes;         /* images.maxLayerSize */
    uint64_t layer_entries;       /* images.maxLayerEntries */
    uint64_t layers;              /* images.maxLayers */
    uint64_t config_bytes;        /* images.maxConfigSize */
    uint64_t min_free_bytes;      /* images.minFreeSpace; its default depends on the file system */
    uint64_t progress_timeout_ms; /* images.progressTimeout */
};

struct rt_images_opts {
    const char *root;                    /* "/var/lib/oarsman/images": made if missing, ours alone */
    const char *unpack_path;             /* the program oarsman-unpack; the other helpers are beside it */
    const struct rt_strings *plain_http; /* hosts (with port) spoken to in plain HTTP; loopback ones need no mention */
    const char *certs_dir;               /* DIR/HOST[:PORT]/ca.crt, where it exists, is trusted instead of the
                              system's; NULL: nowhere */
    const struct rt_platform *platforms; /* in order of preference, which a pull's wasm_first
                                            changes; NULL: this machine's */
    size_t platforms_len;
    bool local_modules;     /* references may name WebAssembly modules that are files of this node
                           (rt_image_ref_local()); else those are refused: -EPERM, InvalidImageName */
    bool read_only;         /* nothing is made or changed, not even the root: for queries */
    const char *user_agent; /* NULL: "oarsman/VERSION" */
    unsigned pulls_max;     /* at the same time; 0: no bound. Those who ask for the same image share one */
    int64_t pulls_per_second, pulls_burst; /* how many begin; 0: no bound */
    const struct rt_strings *hosts_dirs;   /* The directories with HOST/hosts.toml, in order, or NULL. */
    const char *containerd_content_dir;    /* Blobs in its blobs/ALGORITHM/HEX are used first. It may be NULL. */
    const char *verifier_dir;              /* The programs that must accept each image, or NULL. */
    uint64_t pull_memory_bytes;            /* The budget for the buffers of all pulls; 0 means 64 MiB. */
    struct rt_image_limits limits;
    enum rt_layer_format layer_format;
    void (*warn)(const char *message); /* It gets ignored settings and corrupt sources, at each pull. It may be NULL. */
};

/*
 * rt_images_open() - read the index, sweep what an earlier process left half done, be ready for
 * operations.
 *
 * Reads small files, so it belongs to the start of a process. Any number of processes may have the same root open.
 * Everything in opts is copied.
 */
int rt_images_open(struct loop *loop, const struct rt_images_opts *opts, struct rt_images **ret, struct err *err);
/* Cancels the operations, and runs the loop until they have ended. NULL is fine. Not from a callback or a fiber. */
struct rt_images *rt_images_close(struct rt_images *images); /* NULL */
DEFINE_CLEANUP(struct rt_images *, rt_images_close)
/* An image has been pulled. fn NULL: no calls (any more). */
void rt_images_on_pulled(struct rt_images *images, void (*fn)(void *user), void *user);
/* How far each pull is, whatever caller asked for it. progress NULL: it has ended. fn NULL: no calls (any more). */
typedef void (*rt_images_progress_fn)(void *user, const char *image, const struct rt_pull_progress *progress);
void rt_images_on_progress(struct rt_images *images, rt_images_progress_fn fn, void *user);

struct rt_image_layer {
    const char *media_type, *digest; /* digest NULL: came from an archive that had none */
    uint64_t size_bytes;
    const char *diff_id;   /* NULL for artifacts */
    const char *lower_dir; /* absolute; NULL: not a tar layer, or of an artifact */
    const char *blob_path; /* absolute; NULL: unpacked, and no longer kept as it came */
    const char *title;     /* the file that it is (org.opencontainers.image.title); NULL: the manifest does not say */
};
struct rt_image_detail {
    struct rt_image image;
    const char *os, *architecture;       /* NULL: the configuration does not say */
    struct rt_image_run run;             /* empty texts are NULL */
    struct rt_strings lower_dirs;        /* absolute, the topmost first: the order of overlayfs */
    const struct rt_image_layer *layers; /* the lowest first: the order of the manifest */
    size_t layers_len;
    /* Of the manifest. Digest NULL: it came without one, and the rest is empty, too. */
    const char *manifest_digest;
    const char *config_media_type; /* NULL: the manifest does not say */
    const char *config_path;       /* The configuration's blob has this absolute path. */
    const char *artifact_type;     /* the manifest's own word; NULL: none */
    struct json_map annotations;
};
/* By id ("sha256:…", also without the prefix, also its first 12 or more digits) or by any
 * reference. NULL: not here. Immutable; lives until the last reference is gone, but its directories
 * only as long as they are mounted. */
const struct rt_image_detail *rt_images_get(struct rt_images *images,
                                            const char *image); /* borrowed until the loop turns */
/* Is this blob, a layer that is kept as it came, here? digest: "sha256:…". */
bool rt_images_have_blob(struct rt_images *images, const char *digest);
const struct rt_image_detail *rt_image_detail_ref(const struct rt_image_detail *detail);
const struct rt_image_detail *rt_image_detail_unref(const struct rt_image_detail *detail); /* NULL */

struct rt_load_request {
    /* an OCI layout (directory or tar), or an archive of `docker save`, packed or not; "/dev/stdin" is fine */
    const char *path;
    /* one name more for the one image in it; with a tag that only the archive says, if it has none of its own. NULL: it
     * goes by the names that it brings, or else by its id */
    const char *name;
    bool with_digests; /* Each image of an OCI layout also gets the name REPOSITORY@DIGEST, as after a pull. */
    void (*progress)(void *user, const struct rt_pull_progress *p); /* as in rt_pull_request */
};
struct rt_loaded {
    struct rt_image image;
    struct rt_strings names; /* it has come with; others it may have had before */
};
struct rt_loaded_list {
    const struct rt_loaded *items;
    size_t len;
};
/* result: struct rt_loaded_list. */
struct rt_op *rt_images_load(struct rt_images *images, const struct rt_load_request *req, const struct rt_call *call);

/* Watches a directory of image archives, loads them, and pins their images while the archives are there. Until those
 * that are there now have been loaded, status operations wait. It is called at most once. */
void rt_images_preload(struct rt_images *images, const char *dir);

/* One name more for an image that is here. result: struct rt_image. -ENOENT, -EINVAL. */
struct rt_op *rt_images_tag(struct rt_images *images, const char *image, const char *name, const struct rt_call *call);
/* Takes one name away, and with its last name the image: result NULL then, else the struct rt_image that remains. By
 * id: only what has no more than one name (-EINVAL). -ENOENT; -EBUSY: it is the last name, and a container uses the
 * image. */
struct rt_op *rt_images_untag(struct rt_images *images, const char *image, const struct rt_call *call);
