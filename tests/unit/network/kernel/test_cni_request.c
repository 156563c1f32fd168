/* SPDX-License-Identifier: Apache-2.0 */
#include "fact.h"
#include "pods/cni/cni.h"

#define CONFIG                                                                                          \
    "{\"cniVersion\":\"1.0.0\",\"name\":\"net\",\"plugins\":[{\"type\":\"a\",\"name\":\"own\","         \
    "\"mtu\":9000,"                                                                                     \
    "\"prevResult\":1,\"nested\":{\"z\":[1.0,\"\\u00e4\"]}},{\"type\":\"b\",\"capabilities\":{"         \
    "\"portMappings\":true}},{\"type\":\"c\",\"capabilities\":{\"bandwidth\":true,\"cgroupPath\":true," \
    "\"dns\":false,\"io.kubernetes.cri.pod-annotations\":true,\"mac\":true}}]}"
#define PREV "{\"ips\":[],\"cniVersion\":\"1.0.0\"}"

static struct network_port ports[] = { { RT_TCP, 80, 8080, NULL }, { RT_SCTP, 7, 9, "192.0.2.1" } };
static struct network_record pod = {
    .sandbox_id = "sb", .uid = "u", .name = "web", .namespace_ = "default", .ports = { ports, 2 }
};
static const char *const dirs[] = { "/opt/cni/bin", "/usr/lib/cni", NULL };

static const struct {
    const char *name;
    size_t plugin;
    const char *prev, *text;
    size_t ports;
} cases[] = {
    { "the first: own keys, the list's name and version", 0, NULL,
      "{\"mtu\":9000,\"nested\":{\"z\":[1.0,\"ä\"]},\"type\":\"a\",\"name\":\"net\",\"cniVersion\":"
      "\"1.0.0\"}",
      2 },
    { "a later one: the result before it, and what it is capable of", 1, PREV,
      "{\"capabilities\":{\"portMappings\":true},\"type\":\"b\",\"name\":\"net\",\"cniVersion\":"
      "\"1.0.0\",\"prevResult\":" PREV ",\"runtimeConfig\":{\"portMappings\":[{\"hostPort\":8080,"
      "\"containerPort\":80,\"protocol\":\"tcp\",\"hostIP\":\"\"},"
      "{\"hostPort\":9,\"containerPort\":7,\"protocol\":\"sctp\",\"hostIP\":\"192.0.2.1\"}]}}",
      2 },
    { "a result of another version gets the list's", 1, "{\"cniVersion\":\"0.4.0\",\"ips\":[]}",
      "{\"capabilities\":{\"portMappings\":true},\"type\":\"b\",\"name\":\"net\",\"cniVersion\":"
      "\"1.0.0\",\"prevResult\":{\"ips\":[],\"cniVersion\":\"1.0.0\"}}",
      0 },
    { "a result without a version gets the list's", 1, "{\"ips\":[]}",
      "{\"capabilities\":{\"portMappings\":true},\"type\":\"b\",\"name\":\"net\",\"cniVersion\":"
      "\"1.0.0\",\"prevResult\":" PREV "}",
      0 },
    { "no ports, no runtimeConfig", 1, NULL,
      "{\"capabilities\":{\"portMappings\":true},\"type\":\"b\",\"name\":\"net\",\"cniVersion\":"
      "\"1.0.0\"}",
      0 },
    { "what it declares and the pod has, nothing else", 2, NULL,
      "{\"capabilities\":{\"bandwidth\":true,\"cgroupPath\":true,\"dns\":false,"
      "\"io.kubernetes.cri.pod-annotations\":true,\"mac\":true},\"type\":\"c\",\"name\":\"net\",\"cniVersion\":"
      "\"1.0.0\",\"runtimeConfig\":{\"bandwidth\":{\"ingressRate\":10000000,\"ingressBurst\":4294967295,"
      "\"egressRate\":0,\"egressBurst\":0},\"cgroupPath\":\"/all/kubepods/podu\","
      "\"io.kubernetes.cri.pod-annotations\":{\"a\":\"1\"}}}",
      2 },
};

static void declare(struct buf *text)
{
    static const struct json_pair annotation = { "a", "1" };
    static const char *const servers[] = { "10.96.0.10" };
    const struct rt_network_pod has = { .ingress_bits = 10000000,
                                        .cgroup = "/all/kubepods/podu",
                                        .annotations = { &annotation, 1 },
                                        .dns_servers = { servers, 1 } };
    cni_request_capabilities(&has, text);
    pod.cni_capabilities = (struct json_raw){ buf_str(text), text->len };
}

FACT(a_plugin_gets_its_configuration)
{
    AUTO(arena_unref) struct arena *arena = arena_new(1 << 20);
    AUTO(buf_done) struct buf capabilities = BUF_INIT(4096);
    struct cni_config config;
    declare(&capabilities);
    assert_int_equal(cni_config_parse(CONFIG, strlen(CONFIG), arena, &config, NULL), 0);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(buf_done) struct buf text = BUF_INIT(4096);
        struct cni_request q = { .command = CNI_ADD, .config = &config, .pod = &pod, .bin_dirs = dirs };
        if (cases[i].prev)
            q.prev_result = (struct json_raw){ cases[i].prev, strlen(cases[i].prev) };
        pod.ports.len = cases[i].ports;
        print_message("    %s\n", cases[i].name);
        assert_int_equal(cni_request_config(&q, cases[i].plugin, arena, &text, NULL), 0);
        assert_string_equal(buf_str(&text), cases[i].text);
    }
}

FACT(the_environment_names_pod_and_namespace)
{
    static const char *const inherited[] = { "HTTPS_PROXY=http://p", "CNI_COMMAND=ADD", "CNI_IFNAMES=x", "ODD", NULL };
    struct cni_request q = {
        .command = CNI_DEL, .pod = &pod, .netns_path = "/run/ns", .bin_dirs = dirs, .inherited = inherited
    };
    static const char args[] = "CNI_ARGS=IgnoreUnknown=1;K8S_POD_NAMESPACE=default;K8S_POD_NAME=web;"
                               "K8S_POD_INFRA_CONTAINER_ID=sb;K8S_POD_UID=u";
    static const char *const expected[] = {
        "CNI_COMMAND=DEL",
        "CNI_CONTAINERID=sb",
        "CNI_NETNS=/run/ns",
        "CNI_IFNAME=eth0",
        args,
        "CNI_PATH=/opt/cni/bin:/usr/lib/cni",
        "HTTPS_PROXY=http://p",
        "CNI_IFNAMES=x",
        "ODD",
        "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
    };
    AUTO(strv_free) char **env = cni_request_env(&q);
    assert_int_equal(strv_len(env), ARRAY_LEN(expected));
    for (size_t i = 0; i < ARRAY_LEN(expected); i++)
        assert_string_equal(env[i], expected[i]);
}

FACT(a_name_cannot_smuggle_in_an_argument)
{
    struct network_record bad = { .sandbox_id = "sb", .name = "x;CNI_NETNS=/", .uid = "u" };
    struct cni_request q = { .command = CNI_ADD, .pod = &bad, .netns_path = "", .bin_dirs = dirs };
    AUTO(strv_free) char **env = cni_request_env(&q);
    assert_string_equal(env[4], "CNI_ARGS=IgnoreUnknown=1;K8S_POD_NAMESPACE=;K8S_POD_NAME=;"
                                "K8S_POD_INFRA_CONTAINER_ID=sb;K8S_POD_UID=u");
}

FACT(a_runtime_config_in_the_file_stays_unless_the_pod_has_capability_arguments)
{
    const char *file =
        fact_json("{'name':'n','type':'a','capabilities':{'portMappings':true},'runtimeConfig':{'x':1}}");
    AUTO(arena_unref) struct arena *arena = arena_new(1 << 20);
    struct cni_config config;
    assert_int_equal(cni_config_parse(file, strlen(file), arena, &config, NULL), 0);
    for (size_t len = 0; len < 2; len++) {
        AUTO(buf_done) struct buf text = BUF_INIT(4096);
        const struct network_record with_ports = { .ports = { ports, len } };
        const struct cni_request q = { .command = CNI_ADD, .config = &config, .pod = &with_ports };
        assert_int_equal(cni_request_config(&q, 0, arena, &text, NULL), 0);
        assert_int_equal(strstr(buf_str(&text), "\"runtimeConfig\":{\"x\":1}") != NULL, len == 0);
        assert_int_equal(strstr(buf_str(&text), "\"hostPort\"") != NULL, len == 1);
    }
}

FACT(calico_is_asked_to_wait_for_the_rules_unless_its_configuration_does_that)
{
    static const struct {
        const char *file;
        bool may_await_calico;
        const char *value; /* NULL: the key is absent */
    } files[] = {
        { "{'name':'n','type':'calico'}", true, "10," },
        { "{'name':'n','type':'calico'}", false, NULL },
        { "{'name':'n','type':'calico','policy_setup_timeout_seconds':0}", true, "10," },
        { "{'name':'n','type':'calico','policy_setup_timeout_seconds':3}", true, "3," },
        { "{'name':'n','type':'bridge'}", true, NULL },
    };
    static const char key[] = "\"policy_setup_timeout_seconds\":";
    static const struct network_record bare = { .sandbox_id = "s" };

    for (size_t i = 0; i < ARRAY_LEN(files); i++) {
        const char *file = fact_json(files[i].file);
        AUTO(arena_unref) struct arena *arena = arena_new(1 << 20);
        AUTO(buf_done) struct buf text = BUF_INIT(4096);
        struct cni_config config;
        const struct cni_request q = { .config = &config, .pod = &bare, .may_await_calico = files[i].may_await_calico };

        assert_int_equal(cni_config_parse(file, strlen(file), arena, &config, NULL), 0);
        assert_int_equal(cni_request_config(&q, 0, arena, &text, NULL), 0);
        const char *found = strstr(buf_str(&text), key);

        assert_int_equal(found != NULL, files[i].value != NULL);
        if (!found)
            continue;
        assert_true(str_has_prefix(found + strlen(key), files[i].value));
        assert_null(strstr(found + 1, key));
    }
}
