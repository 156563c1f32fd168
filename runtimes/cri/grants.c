/* SPDX-License-Identifier: Apache-2.0 */
#include "grants.h"

#include <errno.h>

#include "base/limits.h"
#include "base/mem.h"
#include "base/state_file.h"
#include "base/str.h"
#include "digest.h"
#include "images/access.h"

enum { FILE_VERSION = 1, INTENTS_MAX = 4096 };
#define FILE_BYTES (64 * MIB)

struct pull_intent {
    unsigned pulls;    /* the number in progress */
    bool is_abandoned; /* An earlier pull has ended with an unknown outcome. */
};

#define CRI_GRANTS_FILE_FIELDS(F)                       \
    F(value, int32_t, version, "version", JSON_ALWAYS)  \
    F(value, struct json_multimap, images, "images", 0) \
    F(values, const char *, intents, "intents", 0)
JSON_DEFINE(cri_grants_file, CRI_GRANTS_FILE_FIELDS);

static struct rt_strings stored_grants(const struct cri_grants *grants, const char *id)
{
    char **list = map_get(&grants->images, id);

    return (struct rt_strings){ (const char *const *)list, strv_len(list) };
}

static bool has_pull_intent(const struct cri_grants *grants, const struct rt_strings *names)
{
    for (size_t i = 0; i < names->len; i++)
        if (map_get(&grants->intents, names->items[i]))
            return true;
    return false;
}

void cri_grants_distrust(struct cri_grants *grants, const char *hash_of_id)
{
    (void)map_put(&grants->distrusted, hash_of_id, grants);
}

static bool is_distrusted(const struct cri_grants *grants, const char *id)
{
    char digest[DIGEST_TEXT_MAX];

    if (map_len(&grants->distrusted) == 0)
        return false;
    digest_of(NULL, id, strlen(id), digest);
    return map_get(&grants->distrusted, digest + strlen("sha256:")) != NULL;
}

struct rt_strings cri_grants_of(const struct cri_grants *grants, const struct rt_image *image)
{
    static const char *const nobody[] = { CRI_GRANT_NOBODY };
    const struct rt_strings stored = stored_grants(grants, image->id);

    if (stored.len)
        return stored;
    if (has_pull_intent(grants, &image->repo_tags) || has_pull_intent(grants, &image->repo_digests) ||
        is_distrusted(grants, image->id))
        return (struct rt_strings){ nobody, 1 };
    return stored;
}

void cri_grants_add(struct cri_grants *grants, const struct rt_image *added)
{
    const struct rt_image stored = { .grants = stored_grants(grants, added->id) };

    strv_free(map_put(&grants->images, added->id, rt_access_grants_merge(&stored, added)));
    grants->generation++;
}

bool cri_grants_prune(struct cri_grants *grants, const struct rt_image_list *present)
{
    struct map remaining = MAP_INIT;

    for (size_t i = 0; i < present->len; i++) {
        char **list = map_remove(&grants->images, present->items[i].id);

        if (list)
            (void)map_put(&remaining, present->items[i].id, list);
    }
    const bool changed = map_len(&grants->images) > 0;
    map_destroy(&grants->images, strv_free);
    grants->images = remaining;
    return changed;
}

void cri_grants_begin_pull(struct cri_grants *grants, const char *reference)
{
    struct pull_intent *intent = map_get(&grants->intents, reference), *oldest;
    const char *key;

    if (!intent) {
        intent = NEW(struct pull_intent);
        (void)map_put(&grants->intents, reference, intent);
    }
    intent->pulls++;
    map_each_entry(key, oldest, &grants->intents) {
        if (map_len(&grants->intents) <= INTENTS_MAX)
            break;
        if (!oldest->pulls)
            free(map_remove(&grants->intents, key));
    }
}

void cri_grants_end_pull(struct cri_grants *grants, const char *reference, enum cri_pull_outcome outcome)
{
    struct pull_intent *intent = map_get(&grants->intents, reference);

    if (outcome != CRI_PULL_FAILED)
        intent->is_abandoned = outcome == CRI_PULL_UNKNOWN;
    intent->pulls--;
    if (intent->pulls == 0 && !intent->is_abandoned)
        free(map_remove(&grants->intents, reference));
}

char *cri_grants_encode(const struct cri_grants *grants)
{
    AUTO(free) struct json_strings_pair *images = xcalloc(map_len(&grants->images) + 1, sizeof(*images));
    AUTO(free) const char **intents = xcalloc(map_len(&grants->intents) + 1, sizeof(*intents));
    struct cri_grants_file file = { FILE_VERSION, { images, 0 }, { intents, 0 } };
    struct buf text = BUF_TEXT;
    const char *key;
    void *value;

    for (size_t i = 0; map_next(&grants->images, &i, &key, &value);)
        images[file.images.len++] = (struct json_strings_pair){ key, { value, strv_len(value) } };
    for (size_t i = 0; map_next(&grants->intents, &i, &key, &value);)
        intents[file.intents.len++] = key;
    (void)json_encode(&cri_grants_file_type, &file, &text);
    return buf_take(&text);
}

static int cri_grants_parse(void *user, const char *text, size_t len, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(4 * FILE_BYTES);
    struct cri_grants *grants = user;
    struct cri_grants_file file;
    const int r = json_decode(&cri_grants_file_type, text, len, NULL, arena, &file, err);

    if (r < 0)
        return r;
    if (file.version != FILE_VERSION)
        return err_set(err, file.version > FILE_VERSION ? -ENOTSUP : -EINVAL, "unknown format version %d",
                       file.version);
    for (size_t i = 0; i < file.images.len; i++) {
        const struct json_strings_pair *image = &file.images.items[i];

        cri_grants_add(grants,
                       &(struct rt_image){ .id = image->key, .grants = { image->value.items, image->value.len } });
    }
    for (size_t i = 0; i < file.intents.len; i++) {
        cri_grants_begin_pull(grants, file.intents.items[i]);
        cri_grants_end_pull(grants, file.intents.items[i], CRI_PULL_UNKNOWN);
    }
    return 0;
}

int cri_grants_load(struct cri_grants *grants, const char *directory, struct err *err)
{
    *grants = (struct cri_grants){ .path = xasprintf("%s/image-grants.json", directory) };
    const struct state_file file = {
        .path = grants->path,
        .max_bytes = FILE_BYTES,
        .version = FILE_VERSION,
        .flags = STATE_FILE_BACKUP,
        .parse = cri_grants_parse,
        .user = grants,
    };
    const int r = state_file_load(&file, err);

    return r < 0 ? r : 0;
}

void cri_grants_done(struct cri_grants *grants)
{
    map_destroy(&grants->images, strv_free);
    map_destroy(&grants->intents, free);
    map_done(&grants->distrusted);
    free(grants->path);
}
