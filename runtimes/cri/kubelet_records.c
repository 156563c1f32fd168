/* SPDX-License-Identifier: Apache-2.0 */
/*
 * kubelet_records.c - imports a kubelet's records of which credentials have pulled each image.
 *
 * The runtime keeps its images when the agent takes over a node. Without these records, the private ones would count as
 * preloaded, and so be open to every pod. The files are only read. The hash of a Secret's content is not imported, so a
 * pod with a copy of the Secret pulls once.
 *
 * Spec: ImagePulledRecord and ImagePullIntent of kubelet.config.k8s.io/v1beta1
 */
#include <errno.h>

#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/transient.h"
#include "grants.h"
#include "images/access.h"
#include "images/ref.h"

#define RECORD_BYTES (4 * MIB)

#define KUBELET_OWNER_FIELDS(F)                        \
    F(value, const char *, uid, "uid", 0)              \
    F(value, const char *, namespace_, "namespace", 0) \
    F(value, const char *, name, "name", 0)
JSON_DEFINE(kubelet_owner, KUBELET_OWNER_FIELDS);

#define KUBELET_CREDENTIALS_FIELDS(F)                                   \
    F(objects, kubelet_owner, secrets, "kubernetesSecrets", 0)          \
    F(objects, kubelet_owner, accounts, "kubernetesServiceAccounts", 0) \
    F(value, bool, is_open, "nodePodsAccessible", 0)
JSON_STRUCT(kubelet_credentials, KUBELET_CREDENTIALS_FIELDS);
JSON_TYPE(kubelet_credentials, KUBELET_CREDENTIALS_FIELDS);
JSON_DICT(kubelet_credentials);
JSON_DICT_TYPE(kubelet_credentials);

/* An intent has only the image's name, and the record of a finished pull has the other two. */
#define KUBELET_RECORD_FIELDS(F)                     \
    F(value, const char *, image, "image", 0)        \
    F(value, const char *, image_ref, "imageRef", 0) \
    F(dict, kubelet_credentials, repositories, "credentialMapping", 0)
JSON_DEFINE(kubelet_record, KUBELET_RECORD_FIELDS);

/* Takes the owner, which is NULL for all pods. */
static void push_owner_grant(char ***list, const char *repository, char *owner)
{
    strv_pushf(list, "%s %s", repository, str_or(owner, RT_ACCESS_ALL));
    free(owner);
}

static void push_repository_grants(char ***list, const struct kubelet_credentials_entry *entry)
{
    const struct kubelet_credentials *c = &entry->value;
    char repository[RT_IMAGE_REF_TEXT_MAX];
    struct rt_image_ref ref;

    if (rt_image_ref_parse(entry->key, &ref, NULL) < 0)
        return;
    rt_image_ref_name(&ref, repository);
    if (c->is_open)
        push_owner_grant(list, repository, NULL);
    for (size_t i = 0; i < c->secrets.len; i++) {
        const struct kubelet_owner *o = &c->secrets.items[i];

        push_owner_grant(list, repository, rt_access_secret_owner(o->namespace_, o->name, o->uid));
    }
    for (size_t i = 0; i < c->accounts.len; i++) {
        const struct kubelet_owner *o = &c->accounts.items[i];

        push_owner_grant(list, repository, rt_access_account_owner(o->namespace_, o->name, o->uid));
    }
}

static void import_pulled_record(struct cri_grants *grants, const struct kubelet_record *record)
{
    AUTO(strv_free) char **list = strv_new();

    if (map_get(&grants->images, record->image_ref)) /* An earlier start has imported it, or a pod has pulled it. */
        return;
    for (size_t i = 0; i < record->repositories.len; i++)
        push_repository_grants(&list, &record->repositories.items[i]);
    if (!list[0])
        strv_push(&list, CRI_GRANT_NOBODY);
    cri_grants_add(
        grants, &(struct rt_image){ .id = record->image_ref, .grants = { (const char *const *)list, strv_len(list) } });
}

static int import_pull_intent(struct cri_grants *grants, const char *image)
{
    char reference[RT_IMAGE_REF_TEXT_MAX];
    struct rt_image_ref ref;

    if (!image || rt_image_ref_parse(image, &ref, NULL) < 0)
        return -EINVAL;
    rt_image_ref_text(&ref, reference);
    cri_grants_begin_pull(grants, reference);
    cri_grants_end_pull(grants, reference, CRI_PULL_UNKNOWN);
    return 0;
}

static int import_record_text(struct cri_grants *grants, const struct buf *text)
{
    AUTO(arena_unref) struct arena *arena = arena_new(8 * RECORD_BYTES);
    struct kubelet_record record;
    const int r = json_decode(&kubelet_record_type, buf_str(text), text->len, NULL, arena, &record, NULL);

    if (r < 0)
        return r;
    if (!record.image_ref)
        return import_pull_intent(grants, record.image);
    if (strchr(record.image_ref, '@')) /* The runtime has named the image by its digest, and not by its ID. */
        return import_pull_intent(grants, record.image_ref);
    import_pulled_record(grants, &record);
    return 0;
}

struct record_import {
    struct cri_grants *grants;
    struct err *err;
};

static int import_record_file(int dir_fd, const char *name, void *user)
{
    const struct record_import *import = user;
    AUTO(buf_done) struct buf text = BUF_INIT(RECORD_BYTES);

    if (!str_has_prefix(name, "sha256-") || str_has_suffix(name, ".tmp"))
        return 0;
    int r = file_read(dir_fd, name, &text, NULL);
    if (errno_is_transient(r))
        return err_errno(import->err, -r, "read the kubelet's pull record %s", name);
    if (r == 0)
        r = import_record_text(import->grants, &text);
    if (r < 0)
        cri_grants_distrust(import->grants, name + strlen("sha256-"));
    return 0;
}

int cri_grants_import(struct cri_grants *grants, const char *kubelet_dir, struct err *err)
{
    static const char *const directories[] = { "pulled", "pulling" };
    struct record_import import = { grants, err };

    for (size_t i = 0; i < ARRAY_LEN(directories); i++) {
        AUTO(free) char *path = xasprintf("%s/image_manager/%s", kubelet_dir, directories[i]);
        const int r = path_each(path, import_record_file, &import, err);

        if (r < 0)
            return r;
    }
    return 0;
}
