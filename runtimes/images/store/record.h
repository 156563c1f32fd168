/* SPDX-License-Identifier: Apache-2.0 */
/*
 * record.h - what is stored about an image, and its form in memory.
 *
 * A stored_image is immutable and counted; a change of names makes a new one. Everything here is pure
 * but for memory.
 */
#pragma once

#include "base/json.h"
#include "images/image.h"
#include "images/ref.h"
#include "manifest/manifest.h"

#define IMAGE_INDEX_VERSION 1

#define IMAGE_LAYER_RECORD_FIELDS(F)                                                              \
    F(value, const char *, media_type, "mediaType", 0)                                            \
    F(value, const char *, digest, "digest", 0) /* of the blob as it came; "" from docker save */ \
    F(value, int64_t, size, "size", 0)                                                            \
    F(value, const char *, diff_id, "diffID", 0) /* absent in artifacts */                        \
    F(value, const char *, chain, "chain", 0)    /* absent: kept as a blob */                     \
    F(value, bool, is_erofs, "erofs", 0)                                                          \
    F(value, int64_t, disk_bytes, "unpacked", 0) /* of its files; absent in a blob */
JSON_STRUCT(image_layer_record, IMAGE_LAYER_RECORD_FIELDS);

#define IMAGE_RECORD_FIELDS(F)                                                                  \
    F(value, const char *, id, "id", JSON_REQUIRED)                                             \
    F(value, const char *, config_digest, "config", JSON_REQUIRED)                              \
    F(value, const char *, manifest_digest, "manifest", 0)                                      \
    F(value, const char *, artifact_type, "artifactType", 0)                                    \
    F(values, const char *, tags, "tags", 0)       /* "docker.io/library/busybox:latest" */     \
    F(values, const char *, digests, "digests", 0) /* "docker.io/library/busybox@sha256:…" */ \
    F(value, int64_t, size, "size", 0)             /* of all blobs as they came */              \
    F(objects, image_layer_record, layers, "layers", 0)                                         \
    F(values, const char *, grants, "grants", 0)             /* see image/access.h */           \
    F(values, const char *, pins, "pins", 0)                 /* see preload.h */                \
    F(value, const char *, unsynced_boot, "unsyncedBoot", 0) /* gone once the disk has it all */
JSON_STRUCT(image_record, IMAGE_RECORD_FIELDS);

#define IMAGE_INDEX_FIELDS(F)                            \
    F(value, int64_t, version, "version", JSON_REQUIRED) \
    F(objects, image_record, images, "images", JSON_ALWAYS)
JSON_STRUCT(image_index, IMAGE_INDEX_FIELDS);

/* One image in memory. detail is what others see. */
struct stored_image {
    unsigned refs;
    struct rt_image_detail detail;
    struct image_record record;
    struct arena *arena;       /* of detail and record, or of what differs from base */
    struct stored_image *base; /* NULL: none */
    bool amends, sets_pins;    /* See stored_image_amendment(). */
};

/* Copies record; manifest NULL: it came without one; spec NULL: an artifact whose configuration is
 * not an image's. root: of the store. */
struct stored_image *stored_image_new(const char *root, const struct image_record *record,
                                      const struct image_document *manifest, const struct image_spec *spec);
/* The same image under other names, or with another note about the disk. */
struct stored_image *stored_image_renamed(const struct stored_image *s, char *const *tags, char *const *digests,
                                          const char *unsynced_boot);
/* Returns the same image with only these grants. It takes the reference to s. */
struct stored_image *stored_image_granted(struct stored_image *s, char *const *grants);
/* Returns a change for image_set_with() that adds grants and replaces the pins. Either may be NULL. It has no effect
 * if the image has been removed by then. */
struct stored_image *stored_image_amendment(const struct stored_image *s, char *const *grants, char *const *pins);
struct stored_image *stored_image_ref(struct stored_image *s);
struct stored_image *stored_image_unref(struct stored_image *s); /* NULL */
DEFINE_CLEANUP(struct stored_image *, stored_image_unref)

bool stored_image_has_name(const struct stored_image *s,
                           const char *name); /* a full reference, among tags and digests */

/* All images of the store at one moment. Sets are small: tens to hundreds. */
struct image_set {
    struct stored_image **items; /* one reference each */
    size_t len;
};
struct image_set image_set_new(size_t capacity); /* It is empty. */
void image_set_done(struct image_set *set);
DEFINE_CLEANUP_DONE(struct image_set, image_set_done)
/* set with one image more: what had the same id gives its names, grants and pins to it, what had one of its names
 * loses that (a tag has moved; of one index, another entry was chosen). Takes the reference to s. */
struct image_set image_set_with(const struct image_set *set, struct stored_image *s);
struct image_set image_set_without(const struct image_set *set, const char *id);
/* Without one name, a tag or a digest; with the last tag of a repository go its digests, with the last name the
 * image. */
struct image_set image_set_untagged(const struct image_set *set, const char *name);
struct image_set image_set_synced(const struct image_set *set,
                                  char *const *ids);                      /* these have no unsynced_boot any more */
bool image_set_has_blob(const struct image_set *set, const char *digest); /* a layer that is kept as it came */
/* A reference as it is kept: "busybox" is "docker.io/library/busybox:latest", a file's stays as it is. ret or image;
 * NULL: it is none. */
const char *image_full_name(const char *image, char ret[RT_IMAGE_REF_TEXT_MAX]);
/* By id, with or without "sha256:", or its first 12 or more digits when they say it; by any
 * reference. NULL: not here. */
struct stored_image *image_set_find(const struct image_set *set, const char *image);
struct stored_image *image_set_find_name(const struct image_set *set, const char *name); /* by a full name alone */

/* The lower directory of its topmost unpacked layer, or where none is unpacked, the one that files.h makes of them;
 * caller frees; NULL: there is none. */
char *stored_image_top_layer(const char *root, const struct stored_image *s);

/* Directory of an unpacked layer: <root>/layers/<24 digits of chain>. Short, because overlayfs
 * takes the lower directories of an image in one string of a page; the store sees to it that two
 * chains never share one. */
#define LAYER_NAME_DIGITS 24
char *layer_dir_path(const char *root, const char *chain);
char *layer_fs_path(const char *root, const char *chain); /* the lower directory in it */
char *blob_file_path(const char *root, const char *digest);
char *layer_record_path(const char *root, const struct image_layer_record *l); /* its lower directory or its blob */
