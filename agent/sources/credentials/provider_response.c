/* SPDX-License-Identifier: Apache-2.0 */
/* provider_response.c - validates the CredentialProviderResponse that a plugin has printed. Pure. */
#include "credentials_private.h"

#include <errno.h>

#include "base/duration.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/str.h"

#define PROVIDER_AUTH_FIELDS(F)                     \
    F(value, const char *, username, "username", 0) \
    F(value, const char *, password, "password", 0)
JSON_DEFINE(provider_auth, PROVIDER_AUTH_FIELDS);
JSON_DICT(provider_auth);
JSON_DICT_TYPE(provider_auth);

#define PROVIDER_RESPONSE_FIELDS(F)                            \
    F(value, const char *, api_version, "apiVersion", 0)       \
    F(value, const char *, kind, "kind", 0)                    \
    F(value, const char *, cache_key_type, "cacheKeyType", 0)  \
    F(value, const char *, cache_duration, "cacheDuration", 0) \
    F(dict, provider_auth, auth, "auth", 0)
JSON_DEFINE(provider_response, PROVIDER_RESPONSE_FIELDS);

static int read_caching(const struct provider_spec *spec, const struct provider_response *response,
                        struct provider_caching *ret, struct err *err)
{
    static const char *const keys[PROVIDER_CACHE_NR] = {
        [PROVIDER_CACHE_IMAGE] = "Image", [PROVIDER_CACHE_REGISTRY] = "Registry", [PROVIDER_CACHE_GLOBAL] = "Global"
    };
    const char *duration = str_or(response->cache_duration, spec->default_cache_duration);

    if (duration_parse(duration, &ret->duration_ns) < 0)
        return err_set(err, -EINVAL, "cacheDuration: expected a duration such as 12h, got \"%s\"", duration);
    for (ret->key = 0; ret->key < PROVIDER_CACHE_NR; ret->key++)
        if (str_eq(response->cache_key_type, keys[ret->key]))
            return 0;
    return err_set(err, -EINVAL, "credential provider plugin did not return a valid cacheKeyType: %s",
                   str_or(response->cache_key_type, ""));
}

int provider_response_read(const struct provider_spec *spec, const char *token, const char *text, size_t len,
                           struct buf *ret_auths, struct provider_caching *ret_caching, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_IMAGE_AUTH_BYTES);
    struct provider_response response = { .kind = NULL };

    /* The decoder's error is dropped, because it may quote credentials. */
    if (json_decode(&provider_response_type, text, len, NULL, arena, &response, NULL) < 0)
        return err_set(err, -EINVAL, "error decoding credential provider plugin response from stdout");
    if (!str_eq(response.api_version, spec->api_version))
        return err_set(err, -EINVAL,
                       "apiVersion from credential plugin response did not match expected apiVersion:%s, actual "
                       "apiVersion:%s",
                       spec->api_version, str_or(response.api_version, ""));
    if (spec->token && *token && !str_eq(spec->token->cache_type, "Token")) {
        for (size_t i = 0; i < response.auth.len; i++)
            if (str_eq(response.auth.items[i].value.password, token))
                return err_set(
                    err, -EINVAL,
                    "credential provider plugin returned the service account token as the password which is not "
                    "allowed when service account cache type is not set to 'Token'");
    }
    const int r = read_caching(spec, &response, ret_caching, err);
    if (r != 0)
        return r;
    if (json_encode(&provider_auth_dict_type, &response.auth, ret_auths) < 0)
        return err_set(err, -E2BIG, "too many credentials");
    return 0;
}
