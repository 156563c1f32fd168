/* SPDX-License-Identifier: Apache-2.0 */
/* test_sandbox_input.c - the translation of a sandbox from very large or unusual input. */
#include "base/limits.h"
#include "fixture.h"
#include "translate/translate.h"

/* A short label or DNS option takes 8 or 9 of the 1.5 MiB in which the API server stores a pod. */
enum { ENTRIES_MAX = 190000 };

static struct pod_settings settings;
static struct arena *input;
static struct k8s_pod pod;

const char *pod_volume_path(const char *root_dir, const struct k8s_pod *p, const char *volume, struct arena *arena)
{
    (void)root_dir, (void)p;
    return arena_strdup(arena, volume);
}

static void setup(void)
{
    input = arena_new(SIZE_MAX);
    settings = (struct pod_settings){ .logs_dir = "/logs", .cgroup_root = "/kubepods", .resolv_conf_path = "/r" };
    pod = (struct k8s_pod){ .metadata = { .name = "p", .namespace = "ns", .uid = "u1" } };
}

static void teardown(void)
{
    input = arena_unref(input);
}
EACH_FACT(setup, teardown);

static void add_labels(size_t len)
{
    struct json_pair *items = arena_alloc(input, len * sizeof(*items));

    for (size_t i = 0; i < len; i++)
        items[i] = (struct json_pair){ arena_printf(input, "%05zx", i), "" };
    pod.metadata.labels = (struct json_map){ items, len };
}

FACT(a_sandbox_has_all_labels_of_the_largest_pod)
{
    AUTO(arena_unref) struct arena *arena = arena_new(TRANSLATE_SANDBOX_BYTES);
    struct rt_sandbox_config config;

    add_labels(ENTRIES_MAX);
    assert_int_equal(translate_sandbox(&settings, &pod, 0, arena, &config, NULL), 0);
    assert_int_equal(config.labels.len, ENTRIES_MAX + 3);
}

FACT(a_sandbox_has_all_dns_options_of_the_largest_pod)
{
    AUTO(arena_unref) struct arena *arena = arena_new(TRANSLATE_SANDBOX_BYTES);
    struct k8s_pod_dns_config_option *options = arena_alloc(input, ENTRIES_MAX * sizeof(*options));
    const struct k8s_pod_dns_config dns = { .options = { options, ENTRIES_MAX } };
    struct rt_sandbox_config config;

    for (size_t i = 0; i < ENTRIES_MAX; i++)
        options[i].name = arena_printf(input, "%05zx", i);
    pod.spec.dns_config = &dns;
    assert_int_equal(translate_sandbox(&settings, &pod, 0, arena, &config, NULL), 0);
    assert_int_equal(config.dns_options.len, ENTRIES_MAX);
}

FACT(labels_that_do_not_fit_are_an_error)
{
    AUTO(arena_unref) struct arena *arena = arena_new(64 * KIB);
    struct rt_sandbox_config config;

    add_labels(10000);
    assert_int_equal(translate_sandbox(&settings, &pod, 0, arena, &config, NULL), -E2BIG);
}

FACT(carriage_returns_in_the_nodes_resolv_conf_are_white_space)
{
    struct dns_config dns;

    settings.resolv_conf = "nameserver 192.0.2.1\r\nsearch example.org. \r\noptions rotate\r\n";
    assert_int_equal(translate_dns(&settings, &pod, input, &dns), 0);
    assert_int_equal(dns.servers.len, 1);
    assert_string_equal(dns.servers.items[0], "192.0.2.1");
    assert_int_equal(dns.searches.len, 1);
    assert_string_equal(dns.searches.items[0], "example.org");
    assert_int_equal(dns.options.len, 1);
    assert_string_equal(dns.options.items[0], "rotate");
}
