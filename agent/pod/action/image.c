/* SPDX-License-Identifier: Apache-2.0 */
#include "image.h"

#include "base/str.h"
#include "translate/translate.h"

bool action_is_prefetch(const struct action *a)
{
    return act_lane(a->planned.act) == LANE_PREFETCH;
}

struct image_want action_wanted_image(const struct action *a)
{
    const struct container_record *rec = action_container(a);
    struct image_want want = { .image = "" };
    struct container_ref ref;

    if (action_is_prefetch(a))
        return a->planned.image;
    if (rec && containers_find(action_pod(a), a->planned.container, &ref))
        (void)container_image_at(action_pod(a), ref.spec, rec->live.images_present, &want);
    return want;
}

/* ---- Credentials ---- */

/* set is NULL if no Secret could be read. */
static const char *missing_secrets(const struct references *refs, const struct fetched_set *set, struct arena *arena)
{
    const char *names = NULL;

    for (size_t i = 0; i < refs->len; i++)
        if (refs->items[i].kind == REFERENCE_SECRET &&
            (!set || !fetched_get(set, refs->items[i].kind, refs->items[i].name)))
            names = arena_printf(arena, "%s%s%s", str_or(names, ""), names ? ", " : "", refs->items[i].name);
    return names;
}

void action_find_credentials(struct action *a, struct image_lookup *ret,
                             void (*done)(void *user, const struct err *err, const struct rt_auths *auths))
{
    static const struct rt_auths none;
    const struct k8s_pod *pod = action_pod(a);
    struct pod_refs *refs = action_providers(a)->refs;
    AUTO(references_done) struct references want = { .len = 0 };
    AUTO(fetched_done) struct fetched_set set = { .len = 0 };

    references_of_pull_secrets(&want, pod);
    references_of_sandbox(&want, pod); /* The pod's RuntimeClass says which platform it prefers. */
    const bool known = refs->ops->get(refs, a->task.object, &want, &set, NULL) == 0;
    ret->missing_secrets = missing_secrets(&want, known ? &set : NULL, a->arena);
    ret->is_offline = set.remembered;
    ret->prefers_wasm = known && translate_prefers_wasm(pod, &set, action_providers(a)->runtime);
    if (known && refs->ops->auths)
        a->op = refs->ops->auths(refs, pod, action_wanted_image(a).image, &set, done, a);
    else /* Without its Secrets, an image may still be public. */
        done(a, NULL, &none);
}

/* ---- The result ---- */

/* Returns true if the digest ("docker.io/library/busybox@sha256:…") is in the image's ("busybox:1") repository. */
static bool is_of_repository(const char *digest, const char *image)
{
    const char *slash = strrchr(image, '/');
    size_t len = (size_t)(slash ? slash - image : 0), name_len = strcspn(digest, "@");

    len += strcspn(image + len, ":@");
    if (len > name_len || strncmp(digest + name_len - len, image, len) != 0)
        return false;
    return len == name_len || digest[name_len - len - 1] == '/';
}

/* Returns the status's imageID. The same image may have come from several repositories. */
static const char *image_status_id(const struct action *a, const struct rt_image *image)
{
    const char *wanted = action_wanted_image(a).image;

    for (size_t i = 0; i < image->repo_digests.len; i++)
        if (is_of_repository(image->repo_digests.items[i], wanted))
            return image->repo_digests.items[i];
    return image->repo_digests.len ? image->repo_digests.items[0] : image->id;
}

void action_end_with_image(struct action *a, const struct err *err, const struct rt_image *image)
{
    if (!image)
        action_end(a, err);
    else
        action_end_with(a, err,
                        (struct pod_result){ .image_id = image->id,
                                             .image_ref = image_status_id(a, image),
                                             .image_bytes = image->size_bytes });
}
