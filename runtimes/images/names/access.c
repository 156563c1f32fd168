/* SPDX-License-Identifier: Apache-2.0 */
#include "images/access.h"

#include <errno.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "digest.h"
#include "images/ref.h"

#define ALL           RT_ACCESS_ALL
#define PRELOADED     "preloaded"
#define SECRET_PREFIX "secret:"

/* ---- The policy ---- */

enum rt_access_mode rt_access_mode_from_name(const char *name)
{
    if (str_eq(name, "NeverVerify"))
        return RT_ACCESS_NEVER_VERIFY;
    if (str_eq(name, "NeverVerifyAllowlistedImages"))
        return RT_ACCESS_NEVER_VERIFY_ALLOWLISTED;
    return str_eq(name, "AlwaysVerify") ? RT_ACCESS_ALWAYS_VERIFY : RT_ACCESS_NEVER_VERIFY_PRELOADED;
}

/* Returns the length of a reference without its tag and digest. */
static size_t name_length(const char *image)
{
    const char *slash = strrchr(image, '/');
    const size_t directory_len = slash ? (size_t)(slash - image) : 0;

    return directory_len + strcspn(image + directory_len, ":@");
}

int rt_access_pattern_check(const char *pattern, struct err *err)
{
    const bool is_prefix = str_has_suffix(pattern, "/*");
    const size_t len = is_prefix ? strlen(pattern) - 1 : strlen(pattern);
    struct rt_image_ref ref;

    if (strpbrk(pattern, " \t\r\n"))
        return err_set(err, -EINVAL, "\"%s\" contains white space", pattern);
    if (memchr(pattern, '*', len))
        return err_set(err, -EINVAL, "\"%s\" has a wildcard other than a final \"/*\"", pattern);
    if (is_prefix)
        return len > 1 ? 0 : err_set(err, -EINVAL, "\"%s\" names no registry", pattern);
    if (rt_image_ref_parse(pattern, &ref, NULL) < 0)
        return err_set(err, -EINVAL, "\"%s\" is not an image name", pattern);
    return name_length(pattern) == len ? 0 : err_set(err, -EINVAL, "\"%s\" has a tag or a digest", pattern);
}

/* As in the kubelet, the patterns apply to the name as the pod spells it. */
static bool is_allowlisted(const char *const *patterns, const char *image)
{
    const size_t len = name_length(image);

    if (!patterns)
        return false;
    for (; *patterns; patterns++) {
        const size_t pattern_len = strlen(*patterns);

        if (rt_access_pattern_check(*patterns, NULL) < 0)
            continue;
        if (str_has_suffix(*patterns, "/*") ? strncmp(image, *patterns, pattern_len - 1) == 0
                                            : pattern_len == len && strncmp(image, *patterns, len) == 0)
            return true;
    }
    return false;
}

/* ---- Principals and grants ---- */

char *rt_access_secret_owner(const char *namespace_, const char *name, const char *uid)
{
    return xasprintf(SECRET_PREFIX "%s/%s/%s", str_or(namespace_, ""), str_or(name, ""), str_or(uid, ""));
}

char *rt_access_account_owner(const char *namespace_, const char *name, const char *uid)
{
    return xasprintf("account:%s/%s/%s", str_or(namespace_, ""), str_or(name, ""), str_or(uid, ""));
}

/* Returns NULL unless the credential is from a Secret. The caller frees the result. */
static char *content_principal(const struct rt_auth *auth)
{
    const char *const parts[] = { auth->username, auth->password, auth->identity_token, auth->registry_token };
    AUTO(buf_done) struct buf text = BUF_TEXT;
    char digest[DIGEST_TEXT_MAX];

    if (!auth->owner || !str_has_prefix(auth->owner, SECRET_PREFIX))
        return NULL;
    for (size_t i = 0; i < ARRAY_LEN(parts); i++)
        buf_printf(&text, "%zu:%s", strlen(str_or(parts[i], "")), str_or(parts[i], ""));
    digest_of(NULL, text.data, text.len, digest);
    return xasprintf("credential:%s", digest);
}

char **rt_access_grants_of_pull(const char *repository, const struct rt_auth *auth)
{
    AUTO(free) char *content = auth ? content_principal(auth) : NULL;
    char **grants = strv_new();

    strv_pushf(&grants, "%s %s", repository, auth ? str_or(auth->owner, ALL) : ALL);
    if (content)
        strv_pushf(&grants, "%s %s", repository, content);
    return grants;
}

static const char *principal_of(const char *grant)
{
    const char *space = strchr(grant, ' ');

    return space ? space + 1 : "";
}

static bool is_open(const char *grant)
{
    return str_eq(principal_of(grant), ALL) || str_eq(principal_of(grant), PRELOADED);
}

/* A repository or a principal that is NULL matches any. */
static bool has_grant(const struct rt_strings *grants, const char *repository, const char *principal)
{
    const size_t len = repository ? strlen(repository) : 0;

    for (size_t i = 0; i < grants->len; i++) {
        const char *grant = str_or(grants->items[i], "");

        if (repository && (strncmp(grant, repository, len) != 0 || grant[len] != ' '))
            continue;
        if (!principal || str_eq(principal_of(grant), principal))
            return true;
    }
    return false;
}

/* Returns ret, or NULL if the reference is an image ID or a file, which have no repository. */
static const char *repository_of(const char *image, char ret[RT_IMAGE_REF_TEXT_MAX])
{
    const size_t hex_len = strspn(image, "0123456789abcdef");
    const bool is_bare_id = hex_len >= 12 && !image[hex_len];
    const bool is_id = is_bare_id || str_has_prefix(image, "sha256:") || str_has_prefix(image, "sha512:");
    struct rt_image_ref ref;

    if (is_id || rt_image_ref_local(image) || rt_image_ref_parse(image, &ref, NULL) < 0)
        return NULL;
    rt_image_ref_name(&ref, ret);
    return ret;
}

/* ---- The verdict ---- */

static bool credential_is_granted(const struct rt_strings *grants, const char *repository, const struct rt_auth *auth,
                                  char ***new_grants)
{
    AUTO(free) char *content = content_principal(auth);
    const bool by_owner = auth->owner && has_grant(grants, repository, auth->owner);
    const bool by_content = content && has_grant(grants, repository, content);

    if (content && by_owner != by_content && repository && new_grants && grants->len < LIMIT_IMAGE_GRANTS / 2)
        strv_pushf(new_grants, "%s %s", repository, by_owner ? content : auth->owner);
    return by_owner || by_content;
}

enum rt_access_verdict rt_access_decide(const struct rt_access_policy *policy, const struct rt_strings *grants,
                                        const char *image, const struct rt_auths *auths, char ***new_grants)
{
    char name[RT_IMAGE_REF_TEXT_MAX];
    const char *repository = repository_of(image, name);

    if (policy->mode == RT_ACCESS_NEVER_VERIFY || has_grant(grants, repository, ALL))
        return RT_ACCESS_ALLOWED;
    if (policy->mode == RT_ACCESS_NEVER_VERIFY_PRELOADED && (!grants->len || has_grant(grants, repository, PRELOADED)))
        return RT_ACCESS_ALLOWED;
    if (policy->mode == RT_ACCESS_NEVER_VERIFY_ALLOWLISTED && is_allowlisted(policy->allowlist, image))
        return RT_ACCESS_ALLOWED;
    if (!has_grant(grants, repository, NULL))
        return RT_ACCESS_DENIED;
    if (!auths)
        return RT_ACCESS_NEEDS_CREDENTIALS;
    for (size_t i = 0; i < auths->len; i++)
        if (credential_is_granted(grants, repository, &auths->items[i], new_grants))
            return RT_ACCESS_ALLOWED;
    /* A mirror's credential counts only by its content, because the same Secret may hold unrelated ones. */
    for (size_t i = 0; i < auths->others_len; i++) {
        AUTO(free) char *content = content_principal(&auths->others[i]);

        if (content && has_grant(grants, repository, content))
            return RT_ACCESS_ALLOWED;
    }
    return RT_ACCESS_DENIED;
}

/* ---- Merging ---- */

/* At the limit, the oldest grant for a single owner is dropped. Its pods then have to pull again. */
static void add_grant(char ***grants, const char *grant)
{
    const size_t len = strv_len(*grants);
    size_t oldest = 0;

    if (strv_has(*grants, grant))
        return;
    if (len >= LIMIT_IMAGE_GRANTS) {
        while (oldest + 1 < len && is_open((*grants)[oldest]))
            oldest++;
        strv_remove(*grants, oldest);
    }
    strv_push(grants, grant);
}

static void add_preloaded_names(char ***grants, const struct rt_image *image, const struct rt_strings *except)
{
    const struct rt_strings *tags = &image->repo_tags, *digests = &image->repo_digests;

    for (size_t i = 0; i < tags->len + digests->len; i++) {
        char name[RT_IMAGE_REF_TEXT_MAX];
        const char *repository = repository_of(i < tags->len ? tags->items[i] : digests->items[i - tags->len], name);

        if (!repository || has_grant(except, repository, NULL))
            continue;
        AUTO(free) char *grant = xasprintf("%s " PRELOADED, repository);
        add_grant(grants, grant);
    }
}

char **rt_access_grants_merge(const struct rt_image *stored, const struct rt_image *added)
{
    char **grants = strv_new();

    if (stored && !stored->grants.len)
        add_preloaded_names(&grants, stored, &added->grants);
    if (stored) {
        for (size_t i = 0; i < stored->grants.len; i++) {
            const char *grant = str_or(stored->grants.items[i], "");
            AUTO(free) char *repository = xstrndup(grant, strcspn(grant, " "));

            /* As with the kubelet, an image stops being preloaded when a pod pulls it. */
            if (!str_eq(principal_of(grant), PRELOADED) || !has_grant(&added->grants, repository, NULL))
                add_grant(&grants, grant);
        }
    }
    for (size_t i = 0; i < added->grants.len; i++)
        add_grant(&grants, added->grants.items[i]);
    /* As with the kubelet, loading an image does not undo the protection that a pod's pull has given it. */
    AUTO(strv_free) char **so_far = strv_copy((const char *const *)grants);
    add_preloaded_names(&grants, added, &(struct rt_strings){ (const char *const *)so_far, strv_len(so_far) });
    return grants;
}
