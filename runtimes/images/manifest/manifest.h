/* SPDX-License-Identifier: Apache-2.0 */
/*
 * manifest.h - the three documents of which an image consists besides its layers: index, manifest,
 * configuration.
 *
 * Docker's older media types (schema 2, manifest list) have the same fields as OCI's and are read
 * by the same tables. Spec: OCI image specification, image-index.md, manifest.md, config.md
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/json.h"
#include "digest.h"
#include "images/image.h"

#define IMAGE_PLATFORM_FIELDS(F)                            \
    F(value, const char *, architecture, "architecture", 0) \
    F(value, const char *, os, "os", 0)                     \
    F(value, const char *, variant, "variant", 0)
JSON_STRUCT(image_platform, IMAGE_PLATFORM_FIELDS);

#define IMAGE_DESCRIPTOR_FIELDS(F)                           \
    F(value, const char *, media_type, "mediaType", 0)       \
    F(value, const char *, digest, "digest", JSON_REQUIRED)  \
    F(value, int64_t, size, "size", 0)                       \
    F(object, image_platform, platform, "platform", 0)       \
    F(value, struct json_map, annotations, "annotations", 0) \
    F(value, const char *, artifact_type, "artifactType", 0)
JSON_STRUCT(image_descriptor, IMAGE_DESCRIPTOR_FIELDS);

/* Either an index (manifests) or a manifest (config, layers); one with both is refused. */
#define IMAGE_DOCUMENT_FIELDS(F)                             \
    F(value, int64_t, schema_version, "schemaVersion", 0)    \
    F(value, const char *, media_type, "mediaType", 0)       \
    F(value, const char *, artifact_type, "artifactType", 0) \
    F(objects, image_descriptor, manifests, "manifests", 0)  \
    F(object, image_descriptor, config, "config", 0)         \
    F(objects, image_descriptor, layers, "layers", 0)        \
    F(value, struct json_map, annotations, "annotations", 0)
JSON_STRUCT(image_document, IMAGE_DOCUMENT_FIELDS);

#define IMAGE_ROOTFS_FIELDS(F)              \
    F(value, const char *, type, "type", 0) \
    F(values, const char *, diff_ids, "diff_ids", 0)
JSON_STRUCT(image_rootfs, IMAGE_ROOTFS_FIELDS);

#define IMAGE_SPEC_FIELDS(F)                                \
    F(value, const char *, architecture, "architecture", 0) \
    F(value, const char *, os, "os", 0)                     \
    F(value, const char *, variant, "variant", 0)           \
    F(embed, rt_image_run, config, "config", 0)             \
    F(embed, image_rootfs, rootfs, "rootfs", 0)
JSON_STRUCT(image_spec, IMAGE_SPEC_FIELDS);

bool manifest_is_index(const struct image_document *d); /* Pure */

/* What the type of a configuration says about the whole. UNSAID: Docker 1.10 and its like wrote any type for an
 * image's; the configuration itself tells, by the layers that it lists. Pure. */
enum manifest_kind { MANIFEST_ARTIFACT, MANIFEST_IMAGE, MANIFEST_KIND_OPEN };
enum manifest_kind manifest_config_kind(const struct image_descriptor *config);

/* A layer of an image is a module or belongs to one, which is kept as a blob, or it is taken for an archive and
 * unpacked, whatever its type says: what is in it is compared with the diff id, and what cannot be unpacked is an
 * error. None is ever left out. Pure. */
bool manifest_is_tar_layer(const struct image_descriptor *layer);
/* Encrypted layers, which cannot be read; an artifact that is to be run and in which nothing is WebAssembly:
 * -EOPNOTSUPP. Pure. */
int manifest_check_usable(const struct image_document *d, bool is_image, bool for_files, struct err *err);

/* Checks that it is either an index or a manifest, that every digest is one, and that no size is negative. Pure. */
int manifest_check(const struct image_document *d, struct err *err);
/* These decode JSON, and the first also checks it. -EINVAL, -E2BIG. Pure but for the arena. What a registry has sent
 * goes to fields.h instead. */
int manifest_decode(const void *data, size_t len, struct arena *arena, struct image_document *ret, struct err *err);
int manifest_decode_spec(const void *data, size_t len, struct arena *arena, struct image_spec *ret, struct err *err);
/* Checks a manifest against the settings. They apply to new images only, so that a lower limit hides no stored one. */
int manifest_check_limits(const struct image_document *d, const struct rt_image_limits *limits, struct err *err);
/* As many diff ids as layers, or as layers that are tar archives (builders of images with a Wasm
 * module in a layer of its own do it either way), all digests. Pure. */
int manifest_check_layers(const struct image_document *d, const struct image_spec *spec, struct err *err);
/* The diff id of layer i, which is a tar archive, after that check. Pure. */
const char *manifest_diff_id(const struct image_document *d, const struct image_spec *spec, size_t i);
/* Does the configuration alone, by its diff ids, say what the image contains? Only tar archives are
 * compared with them. Pure. */
bool manifest_only_tar_layers(const struct image_document *d);

/* The manifest of an artifact whose one layer is this WebAssembly module, of size_bytes > 0 and
 * without a configuration; equal modules have equal ones. Spec: OCI image specification,
 * manifest.md, "Guidelines for Artifact Usage". Pure but for ret. */
#define MANIFEST_EMPTY_CONFIG "{}" /* the bytes of its configuration */
void manifest_of_module(const char *digest, int64_t size_bytes, struct buf *ret);

/*
 * manifest_choose() - the entry of an index for the first platform of the list that it has.
 *
 * A platform's variant: the same, else for arm the next lower one (v7 runs v6), else one without a
 * variant. If no platform of the list fits, a 32-bit one that the machine also runs is taken, and else an entry that
 * names no platform. -ENOENT: none; the message names what there is. Pure.
 */
int manifest_choose(const struct image_document *index, const struct rt_platform *wanted, size_t wanted_len,
                    const struct image_descriptor **ret, struct err *err);

/* Name of a layer together with all below it: chain(i) = digest(chain(i - 1) + " " + diff_id(i)).
 * Pure. */
void manifest_chain(const char *below /* NULL: the lowest */, const char *diff_id, char ret[DIGEST_TEXT_MAX]);

/* ---- platforms ---- */

struct platform_order {
    const struct rt_platform *items;
    size_t len;
};

/* A copy in the arena; wasm_first: those of WebAssembly stand before the others, otherwise the order
 * is kept. */
struct platform_order platform_order_of(const struct rt_platform *platforms, size_t len, bool wasm_first,
                                        struct arena *arena);

/* The names that Go uses, whatever an index says (x86_64, aarch64, armhf, macos …), and the variant that goes without
 * saying; variant "": there is none. Borrowed from the arguments, or static. */
struct rt_platform platform_normal(const char *os, const char *architecture, const char *variant);

/* ---- layouts: what index.json lists, and what of it is loaded ---- */

/* "docker.io/library/busybox:1", or a tag alone; NULL: it goes by no name. */
const char *layout_name(const struct image_descriptor *entry);

/*
 * Entries that go by one name, or by none, and are for different platforms are one image: ret has the one of them that
 * is for us, and all others as they are. In the arena. -ENOENT: there is one that is not for us.
 */
int layout_for_us(const struct image_document *layout, struct platform_order platforms, struct arena *arena,
                  struct image_document *ret, struct err *err);
