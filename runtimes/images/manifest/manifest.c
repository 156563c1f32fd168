/* SPDX-License-Identifier: Apache-2.0 */
#include "manifest.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <sys/utsname.h>

#include "base/err.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"

#define OCI    "application/vnd.oci.image."
#define DOCKER "application/vnd.docker."

enum manifest_kind manifest_config_kind(const struct image_descriptor *config)
{
    static const struct {
        const char *type;
        enum manifest_kind says;
    } types[] = {
        { OCI "config.v1+json", MANIFEST_IMAGE },
        { DOCKER "container.image.v1+json", MANIFEST_IMAGE },
        { "application/octet-stream", MANIFEST_KIND_OPEN },
        { "application/json", MANIFEST_KIND_OPEN },
        { "text/html", MANIFEST_KIND_OPEN },
    };
    if (str_empty(config->media_type))
        return MANIFEST_KIND_OPEN;
    for (size_t i = 0; i < ARRAY_LEN(types); i++)
        if (str_eq(config->media_type, types[i].type))
            return types[i].says;
    return MANIFEST_ARTIFACT;
}

/* Modules, and what lies beside them in the artifacts of WebAssembly. */
bool manifest_is_tar_layer(const struct image_descriptor *layer)
{
    const char *type = str_or(layer->media_type, "");
    return !str_has_suffix(type, "/wasm") && !str_has_suffix(type, "+wasm") &&
           !str_has_prefix(type, "application/vnd.wasm.") && !str_has_prefix(type, "application/vnd.fermyon.spin.");
}

static bool names_wasm(const char *type)
{
    return type && strstr(type, "wasm");
}

int manifest_check_usable(const struct image_document *d, bool is_image, bool for_files, struct err *err)
{
    bool wasm = names_wasm(d->artifact_type) || names_wasm(d->config->media_type);
    for (size_t i = 0; i < d->layers.len; i++) {
        const char *type = d->layers.items[i].media_type;
        if (is_image && type && strstr(type, "+encrypted"))
            return err_set(err, -EOPNOTSUPP, "layer %s is encrypted (%s): there are no keys on this node",
                           d->layers.items[i].digest, type);
        wasm = wasm || names_wasm(type);
    }
    if (is_image || for_files || wasm)
        return 0;
    return err_set(err, -EOPNOTSUPP, "it is not an image but an artifact of type %s: there is nothing in it to run",
                   str_or(d->artifact_type, str_or(d->config->media_type, "unknown")));
}

int manifest_check_limits(const struct image_document *d, const struct rt_image_limits *limits, struct err *err)
{
    if (d->layers.len > limits->layers)
        return err_set(err, -E2BIG, "the manifest has %zu layers, but images.maxLayers is %" PRIu64, d->layers.len,
                       limits->layers);
    if ((uint64_t)d->config->size > limits->config_bytes)
        return err_set(err, -E2BIG,
                       "the image configuration has %" PRId64 " bytes, but images.maxConfigSize is %" PRIu64,
                       d->config->size, limits->config_bytes);
    for (size_t i = 0; i < d->layers.len; i++) {
        const struct image_descriptor *l = &d->layers.items[i];
        if ((uint64_t)l->size > limits->layer_bytes)
            return err_set(err, -E2BIG, "layer %s has %" PRId64 " bytes, but images.maxLayerSize is %" PRIu64,
                           l->digest, l->size, limits->layer_bytes);
    }
    return 0;
}

void manifest_of_module(const char *digest, int64_t size_bytes, struct buf *ret)
{
    char empty[DIGEST_TEXT_MAX];
    digest_of(NULL, MANIFEST_EMPTY_CONFIG, strlen(MANIFEST_EMPTY_CONFIG), empty);
    const struct image_descriptor config = {
        .media_type = "application/vnd.oci.empty.v1+json",
        .digest = empty,
        .size = (int64_t)strlen(MANIFEST_EMPTY_CONFIG),
    };
    const struct image_descriptor layer = {
        .media_type = "application/wasm",
        .digest = digest,
        .size = size_bytes,
    };
    const struct image_document d = {
        .schema_version = 2,
        .media_type = OCI "manifest.v1+json",
        .artifact_type = "application/vnd.wasm.config.v0+json",
        .config = &config,
        .layers = { &layer, 1 },
    };
    buf_init(ret, LIMIT_IMAGE_MANIFEST_BYTES);
    if (json_encode(&image_document_type, &d, ret) < 0)
        abort(); /* some hundred bytes */
}

static size_t tar_layers_below(const struct image_document *d, size_t end)
{
    size_t n = 0;
    for (size_t i = 0; i < end; i++)
        n += manifest_is_tar_layer(&d->layers.items[i]);
    return n;
}

bool manifest_only_tar_layers(const struct image_document *d)
{
    return tar_layers_below(d, d->layers.len) == d->layers.len;
}

const char *manifest_diff_id(const struct image_document *d, const struct image_spec *spec, size_t i)
{
    bool all = spec->rootfs.diff_ids.len == d->layers.len;
    return spec->rootfs.diff_ids.items[all ? i : tar_layers_below(d, i)];
}

int manifest_check_layers(const struct image_document *d, const struct image_spec *spec, struct err *err)
{
    size_t n = spec->rootfs.diff_ids.len;
    if (n != d->layers.len && n != tar_layers_below(d, d->layers.len))
        return err_set(err, -EINVAL, "image configuration: rootfs.diff_ids has %zu entries for %zu layers", n,
                       d->layers.len);
    for (size_t i = 0; i < n; i++) {
        int rc = digest_check(spec->rootfs.diff_ids.items[i], err);
        if (rc < 0) {
            (void)err_wrap(err, "image configuration: rootfs.diff_ids[%zu]", i);
            return rc;
        }
    }
    return 0;
}

/* ---- choosing by platform ---- */

enum { FIT_NONE, FIT_UNNAMED, FIT_OTHER_VARIANT, FIT_NO_VARIANT, FIT_LOWER, FIT_EXACT = FIT_LOWER + 10 };

static int fit(const struct rt_platform *wanted, const struct image_descriptor *d)
{
    const struct image_platform *p = d->platform;
    if (!p || (str_empty(p->os) && str_empty(p->architecture)))
        return FIT_UNNAMED;
    const struct rt_platform want = platform_normal(wanted->os, wanted->architecture, wanted->variant);
    const struct rt_platform have = platform_normal(p->os, p->architecture, p->variant);
    if (strcasecmp(have.os, want.os) != 0 || strcasecmp(have.architecture, want.architecture) != 0)
        return FIT_NONE;
    if (str_eq(want.variant, have.variant))
        return FIT_EXACT;
    if (str_empty(p->variant) && str_eq(have.architecture, p->architecture)) /* "armhf" says it, too */
        return FIT_NO_VARIANT;
    const char *w = want.variant, *h = have.variant;
    if (w[0] == 'v' && h[0] == 'v' && w[1] && h[1] && !w[2] && !h[2]) /* v5 … v9: a higher one runs the lower ones */
        return h[1] < w[1] ? FIT_LOWER + (9 - (w[1] - h[1])) : FIT_NONE;
    return str_empty(wanted->variant) ? FIT_NONE : FIT_OTHER_VARIANT;
}

static int no_platform(const struct image_document *index, const struct rt_platform *wanted, size_t wanted_len,
                       struct err *err)
{
    struct buf have = BUF_TEXT, want = BUF_TEXT;
    for (size_t i = 0; i < wanted_len; i++)
        buf_printf(&want, "%s%s/%s",
                   i == 0                ? ""
                   : i + 1 == wanted_len ? " or "
                                         : ", ",
                   wanted[i].os, wanted[i].architecture);
    for (size_t i = 0; i < index->manifests.len; i++) {
        const struct image_platform *p = index->manifests.items[i].platform;
        if (p)
            buf_printf(&have, "%s%s/%s%s%s", have.len ? ", " : "", str_or(p->os, "?"), str_or(p->architecture, "?"),
                       str_empty(p->variant) ? "" : "/", str_or(p->variant, ""));
    }
    int rc = err_set(err, -ENOENT, "no match for platform in manifest: wanted %s, found %s",
                     str_or(buf_str(&want), "?"), str_or(buf_str(&have), "none"));
    buf_done(&want);
    buf_done(&have);
    return rc;
}

/* The 32-bit platforms that a 64-bit machine also runs, in containerd's order of preference. */
static const struct {
    const char *machine, *architecture, *variant;
} compatible[] = {
    { "amd64", "386", "" },   { "arm64", "arm", "v8" }, { "arm64", "arm", "v7" },
    { "arm64", "arm", "v6" }, { "arm64", "arm", "v5" },
};

static const struct image_descriptor *choose_compatible(const struct image_document *index,
                                                        const struct rt_platform *wanted)
{
    const struct rt_platform machine = platform_normal(wanted->os, wanted->architecture, wanted->variant);
    for (size_t c = 0; c < ARRAY_LEN(compatible); c++) {
        const struct rt_platform platform = { machine.os, compatible[c].architecture, compatible[c].variant };
        for (size_t i = 0; str_eq(machine.architecture, compatible[c].machine) && i < index->manifests.len; i++)
            if (fit(&platform, &index->manifests.items[i]) == FIT_EXACT)
                return &index->manifests.items[i];
    }
    return NULL;
}

int manifest_choose(const struct image_document *index, const struct rt_platform *wanted, size_t wanted_len,
                    const struct image_descriptor **ret, struct err *err)
{
    const struct image_descriptor *unnamed = NULL;
    for (size_t w = 0; w < wanted_len; w++) {
        const struct image_descriptor *best = NULL;
        int best_fit = FIT_UNNAMED;
        for (size_t i = 0; i < index->manifests.len; i++) {
            const struct image_descriptor *d = &index->manifests.items[i];
            int f = fit(&wanted[w], d);
            if (f == FIT_UNNAMED && !unnamed)
                unnamed = d;
            if (f > best_fit) {
                best = d;
                best_fit = f;
            }
        }
        if (best) {
            *ret = best;
            return 0;
        }
    }
    const struct image_descriptor *fallback = NULL;
    for (size_t w = 0; !fallback && w < wanted_len; w++)
        fallback = choose_compatible(index, &wanted[w]);
    if (!fallback && !unnamed)
        return no_platform(index, wanted, wanted_len, err);
    *ret = fallback ? fallback : unnamed;
    return 0;
}

void manifest_chain(const char *below, const char *diff_id, char ret[DIGEST_TEXT_MAX])
{
    char both[2 * DIGEST_TEXT_MAX + 1];
    if (!below) {
        (void)snprintf(ret, DIGEST_TEXT_MAX, "%s", diff_id);
        return;
    }
    int len = snprintf(both, sizeof(both), "%s %s", below, diff_id);
    digest_of(NULL, both, (size_t)len, ret);
}

/* ---- what platforms are called, and in which order the entries of an index are asked for ---- */

const struct rt_platform rt_platforms_wasm[RT_PLATFORMS_WASM_NR] = {
    { "wasi", "wasm", NULL },
    { "wasi", "wasm32", NULL },
    { "wasip2", "wasm", NULL },
    { "wasip1", "wasm", NULL },
};

bool rt_platform_is_wasm(const char *os, const char *architecture)
{
    for (size_t i = 0; i < RT_PLATFORMS_WASM_NR; i++)
        if (str_eq(os, rt_platforms_wasm[i].os) || str_eq(architecture, rt_platforms_wasm[i].architecture))
            return true;
    return false;
}

/* What kernels, distributions and tools call them. */
static const struct {
    const char *alias, *architecture, *variant; /* variant NULL: the alias does not say */
} aliases[] = {
    { "x86_64", "amd64", NULL }, { "x86-64", "amd64", NULL }, { "aarch64", "arm64", NULL }, { "armv8l", "arm", "v7" },
    { "armv7l", "arm", "v7" },   { "armhf", "arm", "v7" },    { "armv6l", "arm", "v6" },    { "armel", "arm", "v6" },
    { "i386", "386", NULL },     { "i486", "386", NULL },     { "i586", "386", NULL },      { "i686", "386", NULL },
};

struct rt_platform platform_normal(const char *os, const char *architecture, const char *variant)
{
    static const struct {
        const char *architecture, *variant;
    } usual[] = { { "amd64", "v1" }, { "arm", "v7" }, { "arm64", "v8" } };
    static const char *const numbers[][2] = { { "5", "v5" }, { "6", "v6" },   { "7", "v7" },
                                              { "8", "v8" }, { "8.0", "v8" }, { "v8.0", "v8" } };
    struct rt_platform p = { str_or(os, ""), str_or(architecture, ""), str_or(variant, "") };
    if (strcasecmp(p.os, "macos") == 0)
        p.os = "darwin";
    for (size_t i = 0; i < ARRAY_LEN(aliases); i++)
        if (strcasecmp(p.architecture, aliases[i].alias) == 0) {
            p.architecture = aliases[i].architecture;
            p.variant = str_or(p.variant, str_or(aliases[i].variant, ""));
            break;
        }
    for (size_t i = 0; i < ARRAY_LEN(numbers); i++)
        if (str_eq(p.variant, numbers[i][0]))
            p.variant = numbers[i][1];
    for (size_t i = 0; str_empty(p.variant) && i < ARRAY_LEN(usual); i++)
        if (str_eq(p.architecture, usual[i].architecture))
            p.variant = usual[i].variant;
    return p;
}

struct rt_platform rt_platform_native(void)
{
    static struct utsname u;
    (void)uname(&u);
    return (struct rt_platform){ "linux", platform_normal("linux", u.machine, NULL).architecture, NULL };
}

struct platform_order platform_order_of(const struct rt_platform *platforms, size_t len, bool wasm_first,
                                        struct arena *arena)
{
    struct rt_platform *items = arena_alloc(arena, (len ? len : 1) * sizeof(*items));
    size_t n = 0;
    if (!items)
        abort(); /* a handful, from the agent */
    for (int round = 0; round < 2; round++)
        for (size_t i = 0; i < len; i++) {
            const struct rt_platform *p = &platforms[i];
            bool wasm = rt_platform_is_wasm(p->os, p->architecture);
            bool now = wasm_first ? wasm == (round == 0) : round == 0;
            if (now)
                items[n++] = (struct rt_platform){ arena_strdup(arena, p->os), arena_strdup(arena, p->architecture),
                                                   arena_strdup(arena, p->variant) };
        }
    return (struct platform_order){ items, n };
}

/* ---- layouts ---- */

#define ENTRIES_MAX 4096 /* each is compared with each */

const char *layout_name(const struct image_descriptor *entry)
{
    const char *full = json_map_get(&entry->annotations, "io.containerd.image.name");
    return str_or(full, str_or(json_map_get(&entry->annotations, "org.opencontainers.image.ref.name"), NULL));
}

/* Two entries for two platforms; one that names none is an image, or an index, of its own. */
static bool same_image(const struct image_descriptor *a, const struct image_descriptor *b)
{
    return a == b ||
           (a->platform && b->platform && !str_eq(a->digest, b->digest) && str_eq(layout_name(a), layout_name(b)));
}

int layout_for_us(const struct image_document *layout, struct platform_order platforms, struct arena *arena,
                  struct image_document *ret, struct err *err)
{
    size_t len = layout->manifests.len, kept = 0;
    if (len > ENTRIES_MAX)
        return err_set(err, -E2BIG, "%zu images: at most %d can be loaded together", len, ENTRIES_MAX);
    struct image_descriptor *chosen = arena_alloc(arena, (len + 1) * sizeof(*chosen));
    struct image_descriptor *group = arena_alloc(arena, (len + 1) * sizeof(*group));
    if (!chosen || !group)
        return err_set(err, -E2BIG, "it lists too many images");
    for (size_t i = 0; i < len; i++) {
        const struct image_descriptor *entry = &layout->manifests.items[i], *one = entry;
        size_t n = 0, first = i;
        for (size_t k = 0; k < len; k++)
            if (same_image(entry, &layout->manifests.items[k])) {
                first = k < first ? k : first;
                group[n++] = layout->manifests.items[k];
            }
        if (first < i)
            continue; /* has been looked at with the first of its group */
        const struct image_document index = { .manifests = { group, n } };
        int rc = n > 1 ? manifest_choose(&index, platforms.items, platforms.len, &one, err) : 0;
        if (rc < 0)
            return rc;
        chosen[kept++] = *one;
    }
    *ret = *layout;
    ret->manifests.items = chosen;
    ret->manifests.len = kept;
    return 0;
}
