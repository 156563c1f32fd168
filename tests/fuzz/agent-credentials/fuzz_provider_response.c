/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_provider_response.c - the output of an image credential provider, on its way into a keyring.
 *
 * A response is cached for the whole service account, so one pod's token must never be accepted as a password.
 */
#include <string.h>

#include "base/err.h"
#include "base/limits.h"
#include "base/str.h"
#include "credentials_private.h"
#include "fuzz.h"

#define TOKEN "token-of-the-pod"

static void check_auths(const struct buf *auths)
{
    AUTO(rt_keyring_free) struct rt_keyring *keyring = rt_keyring_new();

    assert(!strstr(buf_str(auths), "\"password\":\"" TOKEN "\""));
    if (rt_keyring_add(keyring, RT_DOCKERCFG, auths->data, auths->len, NULL) < 0) {
        assert(rt_keyring_is_empty(keyring));
        return;
    }
    struct rt_auths found = rt_keyring_find(keyring, "registry.example.com/team/app:1");
    for (size_t i = 0; i < found.len; i++)
        assert(!str_eq(found.items[i].password, TOKEN));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    static const struct provider_token token = { .cache_type = "ServiceAccount" };
    static const struct provider_spec spec = { .api_version = "credentialprovider.kubelet.k8s.io/v1",
                                               .default_cache_duration = "1m",
                                               .token = &token };
    AUTO(buf_done) struct buf auths = BUF_INIT(LIMIT_IMAGE_AUTH_BYTES);
    struct provider_caching caching;
    struct err err = ERR_INIT;

    if (provider_response_read(&spec, TOKEN, (const char *)data, len, &auths, &caching, &err) < 0) {
        assert(err.code < 0 && err.msg[0]);
        return 0;
    }
    assert(caching.key < PROVIDER_CACHE_NR);
    check_auths(&auths);
    return 0;
}
