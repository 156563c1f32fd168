/* SPDX-License-Identifier: Apache-2.0 */
#include "fact.h"
#include "registry/puller_hosts.h"

FACT(a_puller_gets_only_the_credentials_of_its_hosts)
{
    static const char text[] = "[host.'https://mirror.test']\n";
    static const struct rt_image_ref ref = { .domain = "registry.test", .path = "app", .tag = "1" };
    static const struct rt_auth own = { .username = "own", .password = "caf\xe9" };
    static const struct rt_auth others[] = {
        { .username = "unrelated", .key = "other.test" },
        { .username = "mirror", .key = "mirror.test" },
    };
    static const struct rt_auths auths = { .items = &own, .len = 1, .others = others, .others_len = 2 };
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    AUTO(buf_done) struct buf encoded = BUF_TEXT;
    struct puller_config config = { .image = NULL };
    struct hosts hosts;

    assert_int_equal(hosts_parse("/hosts", text, strlen(text), ref.domain, arena, &hosts, NULL), 0);
    const struct rt_auth *originals = puller_config_add_hosts(&config, &hosts, &ref, &auths, false, arena);
    puller_config_encode(&config, &encoded);
    assert_null(memmem(encoded.data, encoded.len, "unrelated", strlen("unrelated")));

    assert_int_equal(puller_config_decode(encoded.data, encoded.len, arena, &config), 0);
    assert_int_equal(config.credentials_len, 2);
    assert_string_equal(config.credentials[0].password, own.password);
    assert_string_equal(originals[1].username, "mirror");
    assert_int_equal(config.hosts[0].credentials_len, 3);
    assert_memory_equal(config.hosts[0].credentials, ((const int64_t[]){ 2, 1, 0 }), 3 * sizeof(int64_t));
    assert_int_equal(config.hosts[1].credentials_len, 1);
    assert_int_equal(config.hosts[1].credentials[0], 1);
}
