/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the preflight checks that run before a machine joins a cluster. */
#include "join/preflight.h"

#include <arpa/inet.h>
#include <sys/socket.h>

#include "base/yaml.h"
#include "fact.h"
#include "k8s/object.h"

static char *ips[] = { (char[]){ "127.0.0.1" }, NULL };
static struct config config;
static struct complaints found;

static void setup(void)
{
    config_init(&config);
    free(config.root_dir);
    config.root_dir = xstrdup(fact_folder());
}

static void teardown(void)
{
    complaints_done(&found);
    config_done(&config);
}
EACH_FACT(setup, teardown);

static void expect(const char *reported)
{
    size_t len = found.texts ? strv_len(found.texts) : 0;
    assert_int_equal(len, reported ? 1 : 0);
    if (reported && found.texts && !strstr(found.texts[0], reported))
        fail_msg("%s", found.texts[0]);
    complaints_done(&found);
}

FACT(the_name_of_another_ready_node_is_refused)
{
    static const struct {
        const char *status, *reported;
    } cases[] = {
        { "{conditions: [{type: Ready, status: 'True'}], addresses: [{type: InternalIP, address: 10.0.0.1}]}",
          "a Node with name \"n1\" and status \"Ready\" already exists in the cluster" },
        { "{conditions: [{type: Ready, status: Unknown}], addresses: [{type: InternalIP, address: 10.0.0.1}]}", NULL },
        { "{conditions: [{type: Ready, status: 'True'}], addresses: [{type: InternalIP, address: 127.0.0.1}]}", NULL },
        { "{}", NULL },
    };
    struct machine_facts facts = { .name = (char[]){ "n1" }, .ips = ips };
    const struct preflight p = { .config = &config, .facts = &facts, .kubeconfig = fact_path("none") };
    preflight_name(&p, NULL, &found);
    expect(NULL);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(free) char *yaml = xasprintf("metadata: {name: n1}\nstatus: %s\n", cases[i].status);
        AUTO(buf_done) struct buf json = BUF_INIT(10000);
        AUTO(k8s_object_unref) struct k8s_object *o = NULL;
        assert_int_equal(yaml_to_json("case", yaml, strlen(yaml), &json, NULL), 0);
        assert_int_equal(k8s_decode(&k8s_node_type, json.data, json.len, &o, NULL), 0);
        preflight_name(&p, K8S_OBJECT_AS(o, k8s_node), &found);
        expect(cases[i].reported);
    }
}

FACT(name_port_and_other_kubelets_are_checked)
{
    struct sockaddr_in any = { .sin_family = AF_INET, .sin_addr = { htonl(INADDR_LOOPBACK) } };
    socklen_t len = sizeof(any);
    char name[] = "a-name-of-sixty-four-letters-is-one-more-than-a-label-can-take-x";
    struct machine_facts facts = { .name = name, .ips = ips };
    struct preflight p = { .config = &config, .facts = &facts, .kubeconfig = fact_path("none") };
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_true(fd >= 0 && bind(fd, (struct sockaddr *)&any, len) == 0 && listen(fd, 1) == 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&any, &len), 0);

    config.port = 1; /* No server uses this port. */
    preflight_machine(&p, &found);
    expect("has 64 characters");
    name[63] = '\0';
    preflight_machine(&p, &found);
    expect(NULL);

    config.port = ntohs(any.sin_port);
    preflight_machine(&p, &found);
    expect("is in use");
    p.ignored = "Swap,NumCPU";
    preflight_machine(&p, &found);
    expect("is in use");
    AUTO(free) char *port = xasprintf("swap,port-%lld", (long long)config.port);
    p.ignored = port;
    preflight_machine(&p, &found);
    expect(NULL);
    p.ignored = NULL;

    config.port = 1;
    p.has_identity = true;
    preflight_machine(&p, &found);
    expect("none exists");
    p.has_identity = false;
    (void)fact_file("kubeadm-flags.env", "KUBELET_KUBEADM_ARGS=\n");
    preflight_machine(&p, &found);
    expect("kubeadm reset");
    p.ignored = "all";
    preflight_machine(&p, &found);
    expect(NULL);

    config.port = ntohs(any.sin_port); /* The machine's own agent holds the port. */
    p.joins_again = true;
    preflight_machine(&p, &found);
    expect(NULL);
    (void)close(fd);
}
