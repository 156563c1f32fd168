/* SPDX-License-Identifier: Apache-2.0 */
/*
 * record.c - builds stored images and their sets.
 *
 * Grants and pins are part of an image's record, so they are written atomically with it. The configuration's media
 * type, artifactType and annotations are read from the manifest instead, so the index of an earlier release needs no
 * migration.
 */
#include "record.h"

#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "images/access.h"
#include "images/ref.h"

JSON_TYPE(image_layer_record, IMAGE_LAYER_RECORD_FIELDS);
JSON_TYPE(image_record, IMAGE_RECORD_FIELDS);
JSON_TYPE(image_index, IMAGE_INDEX_FIELDS);

#define SHORT_ID_DIGITS 12

char *layer_dir_path(const char *root, const char *chain)
{
    return xasprintf("%s/layers/%.*s", root, LAYER_NAME_DIGITS, digest_hex(chain));
}

char *layer_fs_path(const char *root, const char *chain)
{
    return xasprintf("%s/layers/%.*s/fs", root, LAYER_NAME_DIGITS, digest_hex(chain));
}

char *blob_file_path(const char *root, const char *digest)
{
    return xasprintf("%s/blobs/%.6s/%s", root, digest, digest_hex(digest));
}

char *layer_record_path(const char *root, const struct image_layer_record *l)
{
    return l->chain ? layer_fs_path(root, l->chain) : blob_file_path(root, l->digest);
}

/* ---- an image's parts, each copied into its arena ----
 * Sizes are bounded by the documents that they come from, so the arena's maximum is never met. */

static void *image_record_take(struct arena *a, size_t bytes)
{
    void *p = arena_alloc(a, bytes ? bytes : 1);
    if (!p)
        abort();
    return p;
}

static const char *image_record_text(struct arena *a, const char *s)
{
    return str_empty(s) ? NULL : arena_strdup(a, s);
}

static struct rt_strings image_record_strings(struct arena *a, const char *const *items, size_t len)
{
    const char **copy = image_record_take(a, len * sizeof(*copy));
    for (size_t i = 0; i < len; i++)
        copy[i] = arena_strdup(a, str_or(items[i], ""));
    return (struct rt_strings){ copy, len };
}

/* A deep copy. */
static void copy_by_table(struct arena *a, const struct json_type *type, const void *from, void *to)
{
    void *copy;
    if (json_copy(type, from, 0, a, &copy) < 0)
        abort();
    memcpy(to, copy, type->size);
}

static void fill_layers(struct stored_image *s, const char *root, const struct image_document *manifest)
{
    const struct image_record *r = &s->record;
    struct rt_image_layer *layers = image_record_take(s->arena, r->layers.len * sizeof(*layers));
    const char **dirs = image_record_take(s->arena, r->layers.len * sizeof(*dirs));
    size_t dirs_len = 0;
    for (size_t i = 0; i < r->layers.len; i++) {
        const struct image_layer_record *l = &r->layers.items[i];
        layers[i] = (struct rt_image_layer){
            .media_type = l->media_type,
            .digest = l->digest,
            .size_bytes = (uint64_t)l->size,
            .diff_id = l->diff_id,
        };
        if (manifest && i < manifest->layers.len)
            layers[i].title = image_record_text(
                s->arena, json_map_get(&manifest->layers.items[i].annotations, "org.opencontainers.image.title"));
        if (l->chain) {
            AUTO(free) char *path = layer_fs_path(root, l->chain);
            layers[i].lower_dir = arena_strdup(s->arena, path);
        } else if (l->digest) {
            AUTO(free) char *path = blob_file_path(root, l->digest);
            layers[i].blob_path = arena_strdup(s->arena, path);
        }
    }
    for (size_t i = r->layers.len; i-- > 0;)
        if (layers[i].lower_dir)
            dirs[dirs_len++] = layers[i].lower_dir;
    s->detail.layers = layers;
    s->detail.layers_len = r->layers.len;
    s->detail.lower_dirs = (struct rt_strings){ dirs, dirs_len };
}

struct stored_image *stored_image_new(const char *root, const struct image_record *record,
                                      const struct image_document *manifest, const struct image_spec *spec)
{
    struct stored_image *s = NEW(struct stored_image);
    const struct image_record *r = &s->record;
    struct rt_image_detail *d = &s->detail;
    s->refs = 1;
    s->arena = arena_new(LIMIT_IMAGE_ARENA_BYTES);
    copy_by_table(s->arena, &image_record_type, record, &s->record);
    if (manifest) {
        AUTO(free) char *config_path = r->config_digest ? blob_file_path(root, r->config_digest) : NULL;
        d->config_path = arena_strdup(s->arena, config_path);
        d->config_media_type = image_record_text(s->arena, manifest->config->media_type);
        d->artifact_type = image_record_text(s->arena, manifest->artifact_type);
        d->annotations = rt_labels_copy(s->arena, &manifest->annotations);
    }
    if (spec) {
        d->os = image_record_text(s->arena, spec->os);
        d->architecture = image_record_text(s->arena, spec->architecture);
        copy_by_table(s->arena, &rt_image_run_type, &spec->config, &d->run);
        d->run.user = str_empty(d->run.user) ? NULL : d->run.user;
        d->run.working_dir = str_empty(d->run.working_dir) ? NULL : d->run.working_dir;
    }
    fill_layers(s, root, manifest);
    d->manifest_digest = r->manifest_digest;
    d->image = (struct rt_image){
        .id = r->id,
        .repo_tags = { r->tags.items, r->tags.len },
        .repo_digests = { r->digests.items, r->digests.len },
        .size_bytes = (uint64_t)r->size,
        .artifact_type = str_or(r->artifact_type, ""),
        .grants = { r->grants.items, r->grants.len },
        .pinned = r->pins.len > 0,
    };
    for (size_t i = 0; i < r->layers.len; i++)
        d->image.disk_bytes +=
            (uint64_t)(r->layers.items[i].chain ? r->layers.items[i].disk_bytes : r->layers.items[i].size);
    /* "user", "user:group", "1000", "1000:1000": the user part, a number or a name. */
    const char *user = str_or(d->run.user, "");
    AUTO(free) char *part = xstrndup(user, strcspn(user, ":"));
    d->image.has_uid = rt_id_parse(part, &d->image.uid) == 0;
    d->image.username = part[0] && !d->image.has_uid ? arena_strdup(s->arena, part) : NULL;
    return s;
}

/* Each list is copied, because an image keeps only its base alive. */
static void stored_image_set_access(struct stored_image *s, const char *const *grants, size_t grants_len,
                                    const char *const *pins, size_t pins_len)
{
    const struct rt_strings g = image_record_strings(s->arena, grants, grants_len);
    const struct rt_strings p = image_record_strings(s->arena, pins, pins_len);
    s->record.grants.items = g.items;
    s->record.grants.len = g.len;
    s->record.pins.items = p.items;
    s->record.pins.len = p.len;
    s->detail.image.grants = g;
    s->detail.image.pinned = p.len > 0;
}

struct stored_image *stored_image_renamed(const struct stored_image *s, char *const *tags, char *const *digests,
                                          const char *unsynced_boot)
{
    struct stored_image *n = NEW(struct stored_image);
    n->refs = 1;
    n->arena = arena_new(LIMIT_IMAGE_ARENA_BYTES);
    n->base = stored_image_ref(s->base ? s->base : (struct stored_image *)(uintptr_t)s);
    n->record = s->record;
    n->detail = s->detail;
    struct rt_strings t = image_record_strings(n->arena, (const char *const *)tags, strv_len(tags));
    struct rt_strings d = image_record_strings(n->arena, (const char *const *)digests, strv_len(digests));
    n->record.tags.items = t.items;
    n->record.tags.len = t.len;
    n->record.digests.items = d.items;
    n->record.digests.len = d.len;
    n->record.unsynced_boot = image_record_text(n->arena, unsynced_boot);
    n->detail.image.repo_tags = t;
    n->detail.image.repo_digests = d;
    stored_image_set_access(n, s->record.grants.items, s->record.grants.len, s->record.pins.items, s->record.pins.len);
    return n;
}

static void push_all(char ***v, const struct rt_strings *list)
{
    for (size_t i = 0; i < list->len; i++)
        strv_push(v, list->items[i]);
}

static struct stored_image *stored_image_copy(const struct stored_image *s, const char *unsynced_boot)
{
    AUTO(strv_free) char **tags = strv_new();
    AUTO(strv_free) char **digests = strv_new();
    push_all(&tags, &s->detail.image.repo_tags);
    push_all(&digests, &s->detail.image.repo_digests);
    return stored_image_renamed(s, tags, digests, unsynced_boot);
}

struct stored_image *stored_image_granted(struct stored_image *s, char *const *grants)
{
    struct stored_image *n = stored_image_copy(s, s->record.unsynced_boot);
    stored_image_set_access(n, (const char *const *)grants, strv_len(grants), NULL, 0);
    (void)stored_image_unref(s);
    return n;
}

struct stored_image *stored_image_amendment(const struct stored_image *s, char *const *grants, char *const *pins)
{
    struct stored_image *n = stored_image_renamed(s, NULL, NULL, NULL);
    stored_image_set_access(n, (const char *const *)grants, strv_len(grants), (const char *const *)pins,
                            strv_len(pins));
    n->amends = true;
    n->sets_pins = pins != NULL;
    return n;
}

struct stored_image *stored_image_ref(struct stored_image *s)
{
    s->refs++;
    return s;
}

struct stored_image *stored_image_unref(struct stored_image *s)
{
    if (!s || --s->refs)
        return NULL;
    (void)stored_image_unref(s->base);
    (void)arena_unref(s->arena);
    free(s);
    return NULL;
}

static bool listed(const struct rt_strings *list, const char *name)
{
    for (size_t i = 0; i < list->len; i++)
        if (str_eq(list->items[i], name))
            return true;
    return false;
}

bool stored_image_has_name(const struct stored_image *s, const char *name)
{
    return listed(&s->detail.image.repo_tags, name) || listed(&s->detail.image.repo_digests, name);
}

/* ---- sets ---- */

void image_set_done(struct image_set *set)
{
    for (size_t i = 0; i < set->len; i++)
        (void)stored_image_unref(set->items[i]);
    free(set->items);
    *set = (struct image_set){ .items = NULL };
}

struct image_set image_set_new(size_t capacity)
{
    return (struct image_set){ .items = xcalloc(capacity + 1, sizeof(struct stored_image *)) };
}

/* Those of a that are not in b. */
static char **difference(const struct rt_strings *a, const struct rt_strings *b)
{
    char **v = strv_new();
    for (size_t i = 0; i < a->len; i++)
        if (!listed(b, a->items[i]))
            strv_push(&v, a->items[i]);
    return v;
}

/* Returns what is stored when s is added over old, which may be NULL. */
static struct stored_image *stored_image_merged(const struct stored_image *s, const struct stored_image *old)
{
    static const struct rt_image nothing;
    const struct rt_image *have = &s->detail.image, *had = old ? &old->detail.image : &nothing;
    const struct stored_image *content = s->amends ? old : s, *pinned = old && !s->sets_pins ? old : s;
    AUTO(strv_free) char **tags = difference(&had->repo_tags, &have->repo_tags);
    AUTO(strv_free) char **digests = difference(&had->repo_digests, &have->repo_digests);
    AUTO(strv_free) char **grants = rt_access_grants_merge(old ? had : NULL, have);
    push_all(&tags, &have->repo_tags);
    push_all(&digests, &have->repo_digests);
    struct stored_image *n = stored_image_renamed(content, tags, digests, content->record.unsynced_boot);
    stored_image_set_access(n, (const char *const *)grants, strv_len(grants), pinned->record.pins.items,
                            pinned->record.pins.len);
    return n;
}

struct image_set image_set_with(const struct image_set *set, struct stored_image *s)
{
    struct image_set n = image_set_new(set->len + 1);
    const struct stored_image *same = NULL;
    for (size_t i = 0; i < set->len; i++) {
        struct stored_image *old = set->items[i];
        if (str_eq(old->record.id, s->record.id)) {
            same = old;
            continue;
        }
        const struct rt_image *image = &old->detail.image, *taken = &s->detail.image;
        AUTO(strv_free) char **tags = difference(&image->repo_tags, &taken->repo_tags);
        AUTO(strv_free) char **digests = difference(&image->repo_digests, &taken->repo_digests);
        bool keeps_all = strv_len(tags) == image->repo_tags.len && strv_len(digests) == image->repo_digests.len;
        n.items[n.len++] = keeps_all ? stored_image_ref(old)
                                     : stored_image_renamed(old, tags, digests, old->record.unsynced_boot);
    }
    if (same || !s->amends)
        n.items[n.len++] = stored_image_merged(s, same);
    (void)stored_image_unref(s);
    return n;
}

struct image_set image_set_without(const struct image_set *set, const char *id)
{
    struct image_set n = image_set_new(set->len);
    for (size_t i = 0; i < set->len; i++)
        if (!str_eq(set->items[i]->record.id, id))
            n.items[n.len++] = stored_image_ref(set->items[i]);
    return n;
}

/* "docker.io/library/busybox" of ":latest" or "@sha256:…"; a file's reference has none. */
static size_t repository_len(const char *name)
{
    const char *slash = strrchr(name, '/');
    return rt_image_ref_local(name) ? strlen(name)
                                    : (size_t)(slash ? slash - name : 0) + strcspn(str_or(slash, name), ":@");
}

static bool same_repository(const char *a, const char *b)
{
    size_t len = repository_len(a);
    return len == repository_len(b) && strncmp(a, b, len) == 0;
}

/* A digest says where a tag came from: of a repository that has no tag here any more, none is kept. */
static void drop_digests_of(char ***digests, const char *name, char *const *tags)
{
    char **kept = strv_new();
    for (; *tags; tags++)
        if (same_repository(*tags, name)) {
            (void)strv_free(kept);
            return;
        }
    for (char **d = *digests; *d; d++)
        if (!same_repository(*d, name))
            strv_push(&kept, *d);
    (void)strv_free(*digests);
    *digests = kept;
}

struct image_set image_set_untagged(const struct image_set *set, const char *name)
{
    const struct rt_strings gone = { &name, 1 };
    struct image_set n = image_set_new(set->len);
    for (size_t i = 0; i < set->len; i++) {
        struct stored_image *s = set->items[i];
        if (!stored_image_has_name(s, name)) {
            n.items[n.len++] = stored_image_ref(s);
            continue;
        }
        AUTO(strv_free) char **tags = difference(&s->detail.image.repo_tags, &gone);
        AUTO(strv_free) char **digests = difference(&s->detail.image.repo_digests, &gone);
        if (strv_len(tags) < s->detail.image.repo_tags.len)
            drop_digests_of(&digests, name, tags);
        if (tags[0] || digests[0])
            n.items[n.len++] = stored_image_renamed(s, tags, digests, s->record.unsynced_boot);
    }
    return n;
}

struct image_set image_set_synced(const struct image_set *set, char *const *ids)
{
    struct image_set n = image_set_new(set->len);
    for (size_t i = 0; i < set->len; i++) {
        struct stored_image *s = set->items[i];
        n.items[n.len++] = strv_has(ids, s->record.id) ? stored_image_copy(s, NULL) : stored_image_ref(s);
    }
    return n;
}

bool image_set_has_blob(const struct image_set *set, const char *digest)
{
    for (size_t i = 0; i < set->len; i++)
        for (size_t k = 0; k < set->items[i]->record.layers.len; k++) {
            const struct image_layer_record *l = &set->items[i]->record.layers.items[k];
            if (!l->chain && str_eq(l->digest, digest))
                return true;
        }
    return false;
}

struct stored_image *image_set_find_name(const struct image_set *set, const char *name)
{
    for (size_t i = 0; i < set->len; i++)
        if (stored_image_has_name(set->items[i], name))
            return set->items[i];
    return NULL;
}

const char *image_full_name(const char *image, char ret[RT_IMAGE_REF_TEXT_MAX])
{
    struct rt_image_ref ref;
    if (rt_image_ref_local(image))
        return image;
    if (rt_image_ref_parse(image, &ref, NULL) < 0)
        return NULL;
    rt_image_ref_text(&ref, ret);
    return ret;
}

struct stored_image *image_set_find(const struct image_set *set, const char *image)
{
    char text[RT_IMAGE_REF_TEXT_MAX];
    bool prefixed = str_has_prefix(image, "sha256:") || str_has_prefix(image, "sha512:");
    const char *hex = prefixed ? digest_hex(image) : image, *name;
    size_t len = strlen(hex), found = 0;
    struct stored_image *s = NULL;
    if (len >= SHORT_ID_DIGITS && strspn(hex, "0123456789abcdef") == len)
        for (size_t i = 0; i < set->len; i++)
            if (strncmp(digest_hex(set->items[i]->record.id), hex, len) == 0) {
                s = set->items[i];
                found++;
            }
    if (found > 1) /* not said clearly */
        s = NULL;
    if (s || prefixed)
        return s;
    name = image_full_name(image, text);
    return name ? image_set_find_name(set, name) : NULL;
}

char *stored_image_top_layer(const char *root, const struct stored_image *s)
{
    for (size_t i = s->record.layers.len; i-- > 0;)
        if (s->record.layers.items[i].chain)
            return layer_fs_path(root, s->record.layers.items[i].chain);
    return s->record.manifest_digest ? layer_fs_path(root, s->record.manifest_digest) : NULL;
}
