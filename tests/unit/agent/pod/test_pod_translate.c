/* SPDX-License-Identifier: Apache-2.0 */
#include "translate/translate.h"

#include "fixture.h"
#include "k8s/persistent_volume.h"
#include "k8s/runtime_class.h"

static const char *const dns_servers[] = { "10.96.0.10", NULL };
static struct pod_settings settings;
static struct arena *arena;

const char *pod_volume_path(const char *root_dir, const struct k8s_pod *pod, const char *volume, struct arena *a)
{
    (void)root_dir, (void)pod;
    return str_eq(volume, "missing") ? NULL : arena_printf(a, "/vol/%s", volume);
}

static void setup(void)
{
    arena = arena_new(1 << 22);
    settings = (struct pod_settings){
        .root_dir = "/root-dir",
        .logs_dir = "/logs",
        .cgroup_root = "/kubepods",
        .cluster_domain = "cluster.local",
        .cluster_dns = dns_servers,
        .resolv_conf_path = "/etc/resolv.conf",
        .resolv_conf = "# of the host\nnameserver 192.0.2.1\nsearch example.org corp.\noptions timeout:2 ndots:1\n",
        .hosts = "127.0.0.1 localhost\n",
        .seccomp_dir = "/seccomp",
        .pids_limit = 100,
        .compute = { .memory_capacity_bytes = 1ll << 33 },
    };
}

static void teardown(void)
{
    scene_done();
    arena = arena_unref(arena);
}
EACH_FACT(setup, teardown);

static const struct k8s_pod *use(const char *json)
{
    scene_use("%s", json);
    return scene.pod;
}

static const char *join(const struct rt_strings *s)
{
    const char *text = "";
    for (size_t i = 0; i < s->len; i++)
        text = arena_printf(arena, "%s%s%s", text, i ? " " : "", s->items[i]);
    return text;
}

/* ---- names and hosts ---- */

FACT(names_of_pods)
{
    static const struct {
        const char *json, *hostname, *domain;
    } cases[] = {
        { "{'metadata':{'name':'web-0'},'spec':{'containers':[]}}", "web-0", NULL },
        { "{'spec':{'hostname':'h','containers':[]}}", "h", NULL },
        { "{'spec':{'hostname':'h','subdomain':'s','containers':[]}}", "h", "s.ns.svc.cluster.local" },
        { "{'spec':{'hostname':'h','subdomain':'s','setHostnameAsFQDN':true,'containers':[]}}",
          "h.s.ns.svc.cluster.local", "s.ns.svc.cluster.local" },
        { "{'spec':{'hostNetwork':true,'hostname':'h','containers':[]}}", NULL, NULL },
        { "{'spec':{'hostnameOverride':'other.name','containers':[]}}", "other.name", NULL },
        { "{'spec':{'hostnameOverride':'other','hostname':'h','subdomain':'s','containers':[]}}", "other", NULL },
        { "{'spec':{'hostnameOverride':'aaaaaaaaaabbbbbbbbbbccccccccccddddddddddeeeeeeeeeeffffffffffgg.x','containers':[]}}",
          "aaaaaaaaaabbbbbbbbbbccccccccccddddddddddeeeeeeeeeeffffffffffgg", NULL },
        { "{'metadata':{'name':'aaaaaaaaaabbbbbbbbbbccccccccccddddddddddeeeeeeeeeeffffffffffgg-xyz'},'spec':{'containers':[]}}",
          "aaaaaaaaaabbbbbbbbbbccccccccccddddddddddeeeeeeeeeeffffffffffgg", NULL },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct pod_names names;
        assert_int_equal(translate_names(&settings, use(cases[i].json), arena, &names, NULL), 0);
        if (!str_eq(names.hostname, cases[i].hostname) || !str_eq(names.domain, cases[i].domain))
            fail_msg("%s: %s %s", cases[i].json, str_or(names.hostname, "-"), str_or(names.domain, ""));
    }
}

FACT(a_name_that_does_not_fit_the_kernel_is_refused)
{
    struct pod_names names;
    struct err err = ERR_INIT;
    const struct k8s_pod *pod =
        use("{'spec':{'hostname':'a-very-long-host-name-that-goes-on-and-on','subdomain':'and-a-subdomain',"
            "'setHostnameAsFQDN':true,'containers':[]}}");
    assert_int_equal(translate_names(&settings, pod, arena, &names, &err), -EINVAL);
    assert_string_equal(err.reason, "FailedCreatePodSandBox");
    assert_non_null(strstr(err.msg, "is too long (64 characters is the max, "));
}

FACT(hosts_files)
{
    static const char *const ips[] = { "10.1.0.2", "fd00::2" };
    struct pod_facts facts = { .pod_ips = ips, .pod_ips_len = 2 };
    const struct k8s_pod *pod = use(
        "{'metadata':{'name':'web'},'spec':{'hostAliases':[{'ip':'1.2.3.4','hostnames':['x','y']}],'containers':[]}}");
    assert_string_equal(
        translate_hosts(&settings, pod, &facts, arena),
        "# Kubernetes-managed hosts file.\n127.0.0.1\tlocalhost\n::1\tlocalhost ip6-localhost ip6-loopback\n"
        "fe00::0\tip6-localnet\nfe00::0\tip6-mcastprefix\nfe00::1\tip6-allnodes\nfe00::2\tip6-allrouters\n"
        "10.1.0.2\tweb\nfd00::2\tweb\n\n# Entries added by HostAliases.\n1.2.3.4\tx\ty\n");
    pod = use("{'spec':{'hostname':'h','subdomain':'s','containers':[]}}");
    assert_non_null(strstr(translate_hosts(&settings, pod, &facts, arena), "10.1.0.2\th.s.ns.svc.cluster.local\th\n"));
    pod = use("{'spec':{'hostname':'h','subdomain':'s','setHostnameAsFQDN':true,'containers':[]}}");
    assert_non_null(strstr(translate_hosts(&settings, pod, &facts, arena), "10.1.0.2\th.s.ns.svc.cluster.local\th\n"));
    pod = use(
        "{'spec':{'hostNetwork':true,'containers':[{'name':'a','volumeMounts':[{'name':'v','mountPath':'/etc/hosts'}]},{'name':'b'}]}}");
    assert_string_equal(translate_hosts(&settings, pod, &facts, arena),
                        "# Kubernetes-managed hosts file (host network).\n127.0.0.1 localhost\n");
    struct container_ref a = containers_at(pod, 0), b = containers_at(pod, 1);
    assert_false(translate_wants_hosts(&a));
    assert_true(translate_wants_hosts(&b));
}

/* ---- rights ---- */

static int security(const char *pod_context, const char *container_context, struct rt_security *ret, struct err *err)
{
    struct translate_container_in in = { .settings = &settings };
    in.pod =
        use(arena_printf(arena, "{'spec':{'securityContext':{%s},'containers':[{'name':'a','securityContext':{%s}}]}}",
                         pod_context, container_context));
    in.ref = containers_at(in.pod, 0);
    return translate_security(&in, arena, ret, err);
}

/* The target can exit while the container's files are written, and its record is then replaced. */
FACT(the_id_of_a_debuggers_target_is_copied)
{
    char id[] = "first";
    struct translate_container_in in = { .settings = &settings, .target_id = id };
    struct rt_security s;

    in.pod =
        use("{'spec':{'containers':[{'name':'a'}],'ephemeralContainers':[{'name':'d','targetContainerName':'a'}]}}");
    in.ref = containers_at(in.pod, 1);
    assert_int_equal(translate_security(&in, arena, &s, NULL), 0);
    id[0] = 'w';
    assert_string_equal(s.target_container_id, "first");
}

/* It can therefore start after its target has exited. */
FACT(a_debugger_joins_a_shared_pid_namespace_once_its_target_has_run)
{
    struct translate_container_in in = { .settings = &settings, .target_id = "first" };
    struct rt_security s;

    in.pod = use("{'spec':{'shareProcessNamespace':true,'containers':[{'name':'a'}],"
                 "'ephemeralContainers':[{'name':'d','targetContainerName':'a'}]}}");
    in.ref = containers_at(in.pod, 1);
    assert_int_equal(translate_security(&in, arena, &s, NULL), 0);
    assert_int_equal(s.pid, RT_NS_POD);
    in.target_id = NULL;
    assert_true(translate_security(&in, arena, &s, NULL) < 0);
}

FACT(the_container_wins_over_the_pod)
{
    struct rt_security s;
    assert_int_equal(
        security(
            "'runAsUser':1000,'runAsGroup':2000,'supplementalGroups':[5,6],'seccompProfile':{'type':'RuntimeDefault'}",
            "'runAsUser':7,'readOnlyRootFilesystem':true,'allowPrivilegeEscalation':false,"
            "'capabilities':{'add':['NET_ADMIN','CAP_SYS_TIME'],'drop':['ALL']}",
            &s, NULL),
        0);
    assert_true(s.has_uid && s.uid == 7 && s.has_gid && s.gid == 2000);
    assert_int_equal(s.supplemental_groups_len, 2);
    assert_true(s.readonly_rootfs && s.no_new_privs && !s.privileged);
    assert_string_equal(join(&s.add_capabilities), "NET_ADMIN CAP_SYS_TIME");
    assert_string_equal(join(&s.drop_capabilities), "ALL");
    assert_int_equal(s.seccomp, RT_SECCOMP_RUNTIME_DEFAULT);
}

FACT(seccomp_profiles)
{
    struct rt_security s;
    assert_int_equal(security("", "", &s, NULL), 0);
    assert_int_equal(s.seccomp, RT_SECCOMP_UNCONFINED);
    assert_false(s.has_uid || s.has_gid);
    settings.seccomp_default = true;
    assert_int_equal(security("", "", &s, NULL), 0);
    assert_int_equal(s.seccomp, RT_SECCOMP_RUNTIME_DEFAULT);
    assert_int_equal(security("", "'privileged':true", &s, NULL), 0);
    assert_int_equal(s.seccomp, RT_SECCOMP_UNCONFINED);
    assert_int_equal(security("", "'seccompProfile':{'type':'Localhost','localhostProfile':'p.json'}", &s, NULL), 0);
    assert_int_equal(s.seccomp, RT_SECCOMP_LOCALHOST);
    assert_string_equal(s.seccomp_localhost_path, "/seccomp/p.json");
}

FACT(app_armor_profiles)
{
    struct rt_security s;
    assert_int_equal(security("", "", &s, NULL), 0);
    assert_int_equal(s.app_armor, RT_APP_ARMOR_AS_USUAL);
    assert_int_equal(security("'appArmorProfile':{'type':'RuntimeDefault'}", "", &s, NULL), 0);
    assert_int_equal(s.app_armor, RT_APP_ARMOR_RUNTIME_DEFAULT);
    assert_int_equal(security("'appArmorProfile':{'type':'Unconfined'}",
                              "'appArmorProfile':{'type':'Localhost','localhostProfile':'mine'}", &s, NULL),
                     0);
    assert_int_equal(s.app_armor, RT_APP_ARMOR_LOCALHOST);
    assert_string_equal(s.app_armor_profile, "mine");
}

FACT(an_app_armor_annotation_wins_over_the_pod_but_not_over_the_container)
{
    static const char *const expected[] = { "of-annotation", "of-container", "of-pod" };
    struct translate_container_in in = { .settings = &settings };
    struct rt_security s;

    in.pod =
        use("{'metadata':{'annotations':{'container.apparmor.security.beta.kubernetes.io/a':'localhost/of-annotation',"
            "'container.apparmor.security.beta.kubernetes.io/b':'unconfined'}},"
            "'spec':{'securityContext':{'appArmorProfile':{'type':'Localhost','localhostProfile':'of-pod'}},"
            "'containers':[{'name':'a'},{'name':'b','securityContext':{'appArmorProfile':{'type':'Localhost',"
            "'localhostProfile':'of-container'}}},{'name':'c'}]}}");
    for (size_t i = 0; i < ARRAY_LEN(expected); i++) {
        in.ref = containers_at(in.pod, i);
        assert_int_equal(translate_security(&in, arena, &s, NULL), 0);
        assert_int_equal(s.app_armor, RT_APP_ARMOR_LOCALHOST);
        assert_string_equal(s.app_armor_profile, expected[i]);
    }
}

FACT(non_root_is_verified)
{
    static const struct {
        const char *pod, *container;
        bool has_uid;
        int64_t uid;
        const char *username, *message; /* NULL: fine */
    } cases[] = {
        { "'runAsNonRoot':true", "'runAsUser':5", false, 0, NULL, NULL },
        { "'runAsNonRoot':true", "'runAsUser':0", false, 0, NULL,
          "container's runAsUser breaks non-root policy (pod: \"p_ns(u1)\", container: a)" },
        { "'runAsNonRoot':true", "", true, 1000, NULL, NULL },
        { "'runAsNonRoot':true", "", true, 0, NULL,
          "container has runAsNonRoot and image will run as root (pod: \"p_ns(u1)\", container: a)" },
        { "'runAsNonRoot':true", "", false, 0, NULL,
          "container has runAsNonRoot and image will run as root (pod: \"p_ns(u1)\", container: a)" },
        { "'runAsNonRoot':true", "", false, 0, "nobody",
          "container has runAsNonRoot and image has non-numeric user (nobody), cannot verify user is non-root (pod: \"p_ns(u1)\", "
          "container: a)" },
        { "'runAsNonRoot':true", "'runAsNonRoot':false", true, 0, NULL, NULL },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct translate_container_in in = { .settings = &settings,
                                             .image_has_uid = cases[i].has_uid,
                                             .image_uid = cases[i].uid,
                                             .image_username = cases[i].username };
        struct rt_security s;
        struct err err = ERR_INIT;
        in.pod = use(
            arena_printf(arena, "{'spec':{'securityContext':{%s},'containers':[{'name':'a','securityContext':{%s}}]}}",
                         cases[i].pod, cases[i].container));
        in.ref = containers_at(in.pod, 0);
        int r = translate_security(&in, arena, &s, &err);
        if ((r == 0) != (cases[i].message == NULL) || (r < 0 && !str_eq(err.msg, cases[i].message)))
            fail_msg("%zu: %s", i, err.msg);
        if (r < 0)
            assert_string_equal(err.reason, "CreateContainerConfigError");
    }
}

/* ---- the whole ---- */

FACT(a_sandbox)
{
    struct rt_sandbox_config c;
    const struct k8s_pod *pod = use(
        "{'metadata':{'name':'web','annotations':{'a':'1','kubectl.kubernetes.io/last-applied-configuration':'{}'}},"
        "'spec':{'shareProcessNamespace':true,'securityContext':{'sysctls':[{'name':'net.ipv4.tcp_syncookies','value':'1'}]},"
        "'containers':[{'name':'a','ports':[{'containerPort':80,'hostPort':8080,'protocol':'UDP'},{'containerPort':81}],"
        "'resources':{'requests':{'cpu':'1'}}}]}}");
    assert_int_equal(translate_sandbox(&settings, pod, 3, arena, &c, NULL), 0);
    assert_string_equal(c.uid, "u1");
    assert_int_equal(c.attempt, 3);
    assert_string_equal(c.hostname, "web");
    assert_string_equal(c.log_directory, "/logs/ns_web_u1");
    assert_string_equal(c.cgroup_parent, "/kubepods/burstable/podu1");
    assert_string_equal(json_map_get(&c.labels, "io.kubernetes.pod.uid"), "u1");
    assert_string_equal(json_map_get(&c.annotations, "a"), "1");
    assert_int_equal(c.annotations.len, 1);
    assert_int_equal(c.ports_len, 1);
    assert_int_equal(c.ports[0].protocol, RT_UDP);
    assert_int_equal(c.ports[0].host_port, 8080);
    assert_int_equal(c.pid, RT_NS_POD);
    assert_int_equal(c.network, RT_NS_POD);
    assert_int_equal(c.sysctls_len, 1);
    assert_int_equal(c.resources.cpu_shares, 1024);
    assert_int_equal(c.resources.memory_bytes, -1);
    assert_int_equal(c.resources.pids, 100);
    pod = use(
        "{'spec':{'hostNetwork':true,'hostPID':true,'hostIPC':true,'containers':[{'name':'a','ports':[{'containerPort':80,'hostPort':80}]}]}}");
    assert_int_equal(translate_sandbox(&settings, pod, 0, arena, &c, NULL), 0);
    assert_true(c.network == RT_NS_NODE && c.pid == RT_NS_NODE && c.ipc == RT_NS_NODE);
    assert_int_equal(c.ports_len, 0);
    assert_string_equal(c.cgroup_parent, "/kubepods/besteffort/podu1");
}

FACT(default_sysctls_go_only_into_namespaces_of_the_pod)
{
    static const struct json_pair defaults[] = {
        { "net/core/somaxconn", "1" }, { "kernel.shmmax", "2" }, { "kernel.domainname", "3" }, { "user.max_a", "4" }
    };
    static const struct {
        const char *spec, *values;
    } cases[] = {
        { "", "123" },
        { "'hostNetwork':true,", "2" },
        { "'hostIPC':true,", "13" },
        { "'hostUsers':false,", "1234" },
        { "'securityContext':{'sysctls':[{'name':'net.core.somaxconn','value':'9'}]},", "239" },
    };
    settings.default_sysctls = (struct json_map){ defaults, ARRAY_LEN(defaults) };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct k8s_pod *pod = use(arena_printf(arena, "{'spec':{%s'containers':[{'name':'a'}]}}", cases[i].spec));
        struct rt_sandbox_config c;
        const char *values = "";

        assert_int_equal(translate_sandbox(&settings, pod, 0, arena, &c, NULL), 0);
        for (size_t k = 0; k < c.sysctls_len; k++)
            values = arena_printf(arena, "%s%s", values, c.sysctls[k].value);
        assert_string_equal(values, cases[i].values);
    }
}

FACT(a_pods_bandwidth)
{
    static const struct {
        const char *annotations;
        uint64_t ingress, egress;
        const char *message; /* NULL: fine */
    } cases[] = {
        { "'kubernetes.io/ingress-bandwidth':'10M','kubernetes.io/egress-bandwidth':'1G'", 10000000, 1000000000, NULL },
        { "'kubernetes.io/egress-bandwidth':'2Ki'", 0, 2048, NULL },
        { "'other':'1'", 0, 0, NULL },
        { "'kubernetes.io/ingress-bandwidth':'10'", 0, 0, "resource is unreasonably small (< 1kbit)" },
        { "'kubernetes.io/egress-bandwidth':'2E'", 0, 0, "resource is unreasonably large (> 1Pbit)" },
        { "'kubernetes.io/egress-bandwidth':'10 Mbit'", 0, 0, "reading pod bandwidth annotations: " },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct rt_sandbox_config c;
        struct err err = ERR_INIT;
        const struct k8s_pod *pod = use(
            arena_printf(arena, "{'metadata':{'annotations':{%s}},'spec':{'containers':[]}}", cases[i].annotations));
        int r = translate_sandbox(&settings, pod, 0, arena, &c, &err);
        if ((r == 0) != !cases[i].message || (r < 0 && !strstr(err.msg, cases[i].message)) ||
            (r == 0 && (c.ingress_bits != cases[i].ingress || c.egress_bits != cases[i].egress)))
            fail_msg("%s: %s", cases[i].annotations, err.msg);
    }
}

FACT(a_refused_sandbox_still_has_the_metadata_for_a_pull)
{
    static const char *const specs[] = {
        "'hostname':'a'",
        "'setHostnameAsFQDN':true,'hostname':'a',"
        "'subdomain':'a-subdomain-that-makes-the-name-longer-than-a-kernel-allows'",
    };

    for (size_t i = 0; i < ARRAY_LEN(specs); i++) {
        struct rt_sandbox_config c = { .uid = NULL };
        const struct k8s_pod *pod = use(arena_printf(arena,
                                                     "{'metadata':{'namespace':'signed','annotations':"
                                                     "{'kubernetes.io/egress-bandwidth':'x'}},'spec':{%s}}",
                                                     specs[i]));

        assert_true(translate_sandbox(&settings, pod, 0, arena, &c, NULL) < 0);
        assert_true(str_eq(c.namespace_, "signed"));
        assert_non_null(json_map_get(&c.annotations, "kubernetes.io/egress-bandwidth"));
    }
}

static int container(const struct translate_container_in *in, struct rt_container_config *ret, const char **skipped,
                     struct err *err)
{
    struct translate_container_out out;
    int r = translate_container(in, arena, &out, err);
    *ret = out.config;
    *skipped = out.skipped;
    return r;
}

static struct translate_container_in container_in(const char *json)
{
    static const struct pod_facts facts;
    static const struct fetched_set nothing;
    struct translate_container_in in = { .settings = &settings,
                                         .pod = use(json),
                                         .facts = &facts,
                                         .fetched = &nothing,
                                         .sandbox_id = "s0",
                                         .attempt = 2,
                                         .image_id = "sha256:1",
                                         .termination_log = "/root-dir/t",
                                         .hosts_path = "/root-dir/hosts" };
    in.ref = containers_at(in.pod, 0);
    return in;
}

FACT(a_read_only_inline_csi_volume_is_mounted_read_only)
{
    struct rt_container_config c;
    const char *skipped;
    struct translate_container_in in = container_in(
        "{'spec':{'volumes':[{'name':'ro','csi':{'readOnly':true}},{'name':'rw','csi':{}}],'containers':[{'name':'a',"
        "'image':'img','volumeMounts':[{'name':'ro','mountPath':'/ro'},{'name':'rw','mountPath':'/rw'}]}]}}");
    assert_int_equal(container(&in, &c, &skipped, NULL), 0);
    assert_true(c.mounts[0].readonly && !c.mounts[1].readonly);
}

FACT(a_container)
{
    struct rt_container_config c;
    const char *skipped;
    struct translate_container_in in = container_in(
        "{'spec':{'volumes':[{'name':'lent','persistentVolumeClaim':{'claimName':'c','readOnly':true}},"
        "{'name':'img','image':{'reference':'r'}}],"
        "'containers':[{'name':'a','image':'img','command':['sh','-c'],'args':['echo $(X) $$(X) $(Y)'],'workingDir':'/w',"
        "'env':[{'name':'X','value':'1'}],'stdin':true,'tty':true,'terminationMessagePath':'/t',"
        "'volumeMounts':[{'name':'v','mountPath':'/data','readOnly':true,'mountPropagation':'HostToContainer'},"
        "{'name':'lent','mountPath':'/lent'},{'name':'img','mountPath':'/i'},"
        "{'name':'v','mountPath':'/d','readOnly':true,'recursiveReadOnly':'Enabled','bindMountOptions':['nosuid']}],"
        "'volumeDevices':[{'name':'v','devicePath':'/dev/a'},{'name':'lent','devicePath':'/dev/b'}],"
        "'resources':{'limits':{'cpu':'500m','memory':'64Mi'}}}]}}");
    assert_int_equal(container(&in, &c, &skipped, NULL), 0);
    assert_string_equal(join(&c.command), "sh -c");
    assert_string_equal(join(&c.args), "echo 1 $(X) $(Y)");
    assert_string_equal(c.log_path, "a/2.log");
    assert_string_equal(c.image, "img");
    assert_string_equal(c.working_dir, "/w");
    assert_true(c.stdin_open && c.tty && !c.stdin_once);
    assert_int_equal(c.mounts_len, 6);
    assert_string_equal(c.mounts[0].host_path, "/vol/v");
    assert_true(c.mounts[0].readonly && c.mounts[1].readonly);
    assert_int_equal(c.mounts[0].propagation, RT_PROPAGATION_HOST_TO_CONTAINER);
    assert_true(c.mounts[2].readonly && c.mounts[2].denied == (RT_MOUNT_NODEV | RT_MOUNT_NOSUID) &&
                !c.mounts[0].denied);
    assert_true(c.mounts[3].recursive_readonly && !c.mounts[0].recursive_readonly);
    assert_int_equal(c.mounts[3].denied, RT_MOUNT_NOSUID);
    assert_int_equal(c.devices_len, 2);
    assert_string_equal(c.devices[0].host_path, "/vol/v");
    assert_string_equal(c.devices[0].permissions, "rwm");
    assert_string_equal(c.devices[1].permissions, "r");
    assert_string_equal(c.mounts[4].container_path, "/etc/hosts");
    assert_string_equal(c.mounts[5].container_path, "/t");
    assert_int_equal(c.resources.cpu_quota_us, 50000);
    assert_int_equal(c.resources.memory_bytes, 64 << 20);
    assert_int_equal(c.resources.pids, 0); /* the limit is the pod's */
    assert_string_equal(skipped, "");
    assert_string_equal(json_map_get(&c.labels, "io.kubernetes.container.name"), "a");
    assert_string_equal(json_map_get(&c.annotations, "io.kubernetes.container.restartCount"), "2");
    bool has_x = false;
    for (size_t i = 0; i < c.envs_len; i++)
        has_x = has_x || (str_eq(c.envs[i].key, "X") && str_eq(c.envs[i].value, "1"));
    assert_true(has_x);
}

FACT(a_part_of_a_volume_is_mounted_from_the_pods_own_folder)
{
    struct translate_container_out out;
    struct translate_container_in in =
        container_in("{'spec':{'containers':[{'name':'a','env':[{'name':'X','value':'1'}],'volumeMounts':["
                     "{'name':'v','mountPath':'/all'},{'name':'v','mountPath':'a/..//b/','subPath':'./x//y/'},"
                     "{'name':'v','mountPath':'/c','subPathExpr':'$(X)/z'}]}]}}");
    assert_int_equal(translate_container(&in, arena, &out, NULL), 0);
    assert_int_equal(out.parts_len, 2);
    assert_string_equal(out.parts[0].volume, "/vol/v");
    assert_string_equal(out.parts[0].path, "x/y");
    assert_string_equal(out.config.mounts[1].container_path, "/b");
    assert_string_equal(out.parts[1].path, "1/z");
    assert_string_equal(out.config.mounts[0].host_path, "/vol/v");
    assert_string_equal(out.config.mounts[1].host_path, out.parts[0].target);
    assert_true(str_has_prefix(out.parts[1].target, settings.root_dir));
    assert_true(strstr(out.parts[1].target, "/pods/u1/volume-subpaths/v/a/2") != NULL);
}

FACT(an_image_volume_is_mounted_from_the_directory_of_the_image_that_was_pulled)
{
    AUTO(strv_free) char **ids = strv_split("sha256:abc", ' ');
    struct translate_container_out out;
    struct translate_container_in in =
        container_in("{'spec':{'volumes':[{'name':'v','image':{'reference':'data'}}],'containers':[{'name':'a',"
                     "'volumeMounts':[{'name':'v','mountPath':'/a'},{'name':'v','mountPath':'/b','subPath':'x'}]}]}}");
    in.volume_image_ids = ids;
    assert_int_equal(translate_container(&in, arena, &out, NULL), 0);
    assert_string_equal(out.config.mounts[0].host_path, "/vol/v.abc");
    assert_string_equal(out.parts[0].volume, "/vol/v.abc");
}

FACT(the_subpath_of_a_claim_is_named_after_its_persistent_volume)
{
    const struct k8s_persistent_volume volume = { .metadata.name = "pv" };
    AUTO(k8s_object_unref) struct k8s_object *pv = NULL;
    AUTO(references_done) struct references want = { .len = 0 };
    AUTO(fetched_done) struct fetched_set set = { .len = 0 };
    struct translate_container_out out;
    struct translate_container_in in =
        container_in("{'spec':{'volumes':[{'name':'v','persistentVolumeClaim':{'claimName':'c'}}],"
                     "'containers':[{'name':'a','volumeMounts':[{'name':'v','mountPath':'/b','subPath':'x'}]}]}}");
    assert_int_equal(k8s_object_new(&k8s_persistent_volume_type, &volume, NULL, &pv, NULL), 0);
    references_of_container(&want, in.pod, in.ref.spec);
    for (size_t i = 0; i < want.len; i++)
        if (want.items[i].kind == REFERENCE_CLAIM)
            fetched_add(&set, &want.items[i], pv);
    in.fetched = &set;
    assert_int_equal(translate_container(&in, arena, &out, NULL), 0);
    assert_string_equal(out.parts[0].target, "/root-dir/pods/u1/volume-subpaths/pv/a/0");
}

FACT(the_group_of_a_persistent_volume_is_given_to_every_container)
{
    static const struct json_pair gid = { "pv.beta.kubernetes.io/gid", "1234" };
    const struct k8s_persistent_volume volume = { .metadata = { .name = "pv", .annotations = { &gid, 1 } } };
    AUTO(k8s_object_unref) struct k8s_object *pv = NULL;
    AUTO(references_done) struct references want = { .len = 0 };
    AUTO(fetched_done) struct fetched_set set = { .len = 0 };
    struct translate_container_out out;
    struct translate_container_in in = container_in(
        "{'spec':{'volumes':[{'name':'v','persistentVolumeClaim':{'claimName':'c'}},{'name':'w','ephemeral':{}}],"
        "'containers':[{'name':'a'},{'name':'b','volumeMounts':[{'name':'v'},{'name':'w'}]}]}}");
    assert_int_equal(k8s_object_new(&k8s_persistent_volume_type, &volume, NULL, &pv, NULL), 0);
    references_of_container(&want, in.pod, in.ref.spec);
    for (size_t i = 0; i < want.len; i++)
        if (want.items[i].kind != REFERENCE_SERVICES)
            fetched_add(&set, &want.items[i], pv);
    in.fetched = &set;
    assert_int_equal(translate_container(&in, arena, &out, NULL), 0);
    assert_int_equal(out.config.security.supplemental_groups_len, 1);
    assert_int_equal(out.config.security.supplemental_groups[0], 1234);
}

FACT(a_host_path_is_checked_for_each_container)
{
    struct translate_container_out out;
    struct translate_container_in in =
        container_in("{'spec':{'volumes':[{'name':'v','hostPath':{'path':'/run/socket','type':'Socket'}}],"
                     "'containers':[{'name':'a','volumeMounts':[{'name':'v','mountPath':'/b'}]}]}}");
    assert_int_equal(translate_container(&in, arena, &out, NULL), 0);
    assert_int_equal(out.parts_len, 1);
    assert_null(out.parts[0].target);
    assert_string_equal(out.parts[0].host_path, "/run/socket");
    assert_string_equal(out.parts[0].host_path_type, "Socket");
    assert_string_equal(out.config.mounts[0].host_path, out.parts[0].volume);
}

FACT(mounts_that_cannot_be_made_so_are_refused)
{
    static const struct {
        const char *mount, *message;
    } cases[] = {
        { "'subPath':'/etc'", "error SubPath `/etc` must not be an absolute path" },
        { "'subPath':'a/../../b'", "unable to provision SubPath `a/../../b`: must not contain '..'" },
        { "'bindMountOptions':['noexe']",
          "bindMountOptions: Unsupported value: \"noexe\": supported values: \"nodev\", \"noexec\", \"nosuid\"" },
        { "'subPathExpr':'$(UP)/b'", "unable to provision SubPath `../b`: must not contain '..'" },
        { "'subPathExpr':'$(A)/$(NONE)/$(B)'", "missing value for A, NONE, B" },
        { "'recursiveReadOnly':'Enabled'", "failed to resolve recursive read-only mode: volume \"v\" requested "
                                           "recursive read-only mode, but it is not read-only" },
        { "'readOnly':true,'recursiveReadOnly':'IfPossible','mountPropagation':'Bidirectional'",
          "failed to resolve recursive read-only mode: volume \"v\" requested recursive read-only mode, but it is not "
          "compatible with propagation \"Bidirectional\"" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct translate_container_out out;
        struct err err = ERR_INIT;
        AUTO(free)
        char *json = xasprintf("{'spec':{'containers':[{'name':'a','env':[{'name':'UP','value':'..'}],"
                               "'volumeMounts':[{'name':'v','mountPath':'/v',%s}]}]}}",
                               cases[i].mount);
        struct translate_container_in in = container_in(json);
        assert_true(translate_container(&in, arena, &out, &err) < 0);
        assert_string_equal(err.msg, cases[i].message);
        assert_string_equal(err.reason, "CreateContainerConfigError");
    }
}

FACT(a_container_never_runs_without_the_confinement_that_it_requests)
{
    static const struct {
        const char *pod, *container, *field; /* NULL: it runs */
    } cases[] = {
        { "", "'seccompProfile':{'type':'OCI'}}", "a seccompProfile of type OCI" },
        { "'seccompProfile':{'type':'OCI'}", "}", "a seccompProfile of type OCI" },
        { "'seccompProfile':{'type':'OCI'}", "'seccompProfile':{'type':'RuntimeDefault'}}", NULL },
        { "", "'cgroupOptions':{'mountMode':'ReadOnly'}}", "securityContext.cgroupOptions" },
        { "", "},'hostCgroupNamespace':false", "hostCgroupNamespace" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(free)
        char *json = xasprintf("{'spec':{'securityContext':{%s},'containers':[{'name':'a','securityContext':{%s}]}}",
                               cases[i].pod, cases[i].container);
        const struct translate_container_in in = container_in(json);
        struct translate_container_out out;
        struct err err = ERR_INIT;

        assert_int_equal(translate_container(&in, arena, &out, &err), cases[i].field ? -ENOTSUP : 0);
        if (cases[i].field)
            assert_string_equal(err.msg, arena_printf(arena, "%s is not supported by oarsman", cases[i].field));
    }
}

FACT(a_path_that_linux_cannot_resolve_is_refused)
{
    static const struct {
        const char *field, *before, *after;
    } cases[] = {
        { "mountPath", "'volumeMounts':[{'name':'v','mountPath':'/", "'}]" },
        { "subPath", "'volumeMounts':[{'name':'v','mountPath':'/v','subPath':'", "'}]" },
        { "terminationMessagePath", "'terminationMessagePath':'/", "'" },
        { "devicePath", "'volumeDevices':[{'name':'v','devicePath':'/", "'}]" },
    };
    AUTO(buf_done) struct buf path = BUF_TEXT;

    for (size_t i = 0; i < 2047; i++)
        buf_puts(&path, "a/");
    for (size_t i = 0; i < 2 * ARRAY_LEN(cases); i++) {
        const bool fits = i % 2 == 0;
        AUTO(free)
        char *json = xasprintf("{'spec':{'containers':[{'name':'a',%s%s%s%s}]}}", cases[i / 2].before, buf_str(&path),
                               fits ? "" : "a", cases[i / 2].after);
        const struct translate_container_in in = container_in(json);
        struct translate_container_out out;
        struct err err = ERR_INIT;

        assert_int_equal(translate_container(&in, arena, &out, &err), fits ? 0 : -ENAMETOOLONG);
        if (fits)
            continue;
        assert_true(str_has_prefix(err.msg, cases[i / 2].field));
        assert_true(str_has_suffix(err.msg, "...\" has 4096 bytes, but Linux accepts at most 4095 in a path"));
        assert_string_equal(err.reason, "CreateContainerConfigError");
    }
}

FACT(arguments_that_expand_beyond_the_limit_are_refused)
{
    AUTO(buf_done) struct buf references = BUF_TEXT;
    struct translate_container_out out;
    struct err err = ERR_INIT;

    for (size_t i = 0; i < 4096; i++)
        buf_puts(&references, "$(A)");
    AUTO(free)
    char *json =
        xasprintf("{'spec':{'containers':[{'name':'a','env':[{'name':'A','value':'%4096d'}],'args':['x','%s']}]}}", 1,
                  buf_str(&references));
    const struct translate_container_in in = container_in(json);

    assert_int_equal(translate_container(&in, arena, &out, &err), -E2BIG);
    assert_string_equal(err.msg, "args[1]: with their variables expanded, the arguments are too long");
}

/* ---- what only some backends read ---- */

FACT(the_port_to_listen_on_is_the_first_of_tcp)
{
    static const struct {
        const char *ports;
        int port;
    } cases[] = {
        { "", 0 },
        { "{'containerPort':53,'protocol':'UDP'}", 0 },
        { "{'containerPort':53,'protocol':'UDP'},{'containerPort':8081,'protocol':'TCP'},{'containerPort':9}", 8081 },
        { "{'containerPort':80,'hostPort':8080}", 80 },
        { "{'containerPort':70000},{'containerPort':-1},{'containerPort':65535}", 65535 },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct rt_container_config c;
        const char *skipped;
        AUTO(free) char *json = xasprintf("{'spec':{'containers':[{'name':'a','ports':[%s]}]}}", cases[i].ports);
        struct translate_container_in in = container_in(json);
        assert_int_equal(container(&in, &c, &skipped, NULL), 0);
        if (c.listen_port != cases[i].port)
            fail_msg("%s: %u", cases[i].ports, c.listen_port);
    }
}

FACT(few_annotations_of_a_pod_reach_its_containers)
{
    struct rt_container_config c;
    const char *skipped;
    struct translate_container_in in = container_in(
        "{'metadata':{'annotations':{'run.oci.handler':'wasm-smart','module.wasm.image/variant':'compat',"
        "'wasm.oarsman.dev/allowed-hosts':'a.example','alpha.wasi.krustlet.dev/max-concurrent-requests':'3',"
        "'io.kubernetes.container.restartCount':'77','dev.oarsman.wasm.artifact':'/etc/shadow','other':'x'}},"
        "'spec':{'containers':[{'name':'a'}]}}");
    assert_int_equal(container(&in, &c, &skipped, NULL), 0);
    assert_int_equal(c.annotations.len, 5 + 4);
    assert_string_equal(json_map_get(&c.annotations, "io.kubernetes.pod.terminationGracePeriod"), "30");
    assert_string_equal(json_map_get(&c.annotations, "run.oci.handler"), "wasm-smart");
    assert_string_equal(json_map_get(&c.annotations, "module.wasm.image/variant"), "compat");
    assert_string_equal(json_map_get(&c.annotations, "wasm.oarsman.dev/allowed-hosts"), "a.example");
    assert_string_equal(json_map_get(&c.annotations, "alpha.wasi.krustlet.dev/max-concurrent-requests"), "3");
    assert_string_equal(json_map_get(&c.annotations, "io.kubernetes.container.restartCount"), "2"); /* ours */
    assert_null(json_map_get(&c.annotations, "dev.oarsman.wasm.artifact"));
}

FACT(a_wasm_handler_gets_its_idle_time_from_either_annotation)
{
    static const struct {
        const char *annotations;
        bool backend_sleeps;
        uint32_t idle_ms;
    } cases[] = {
        { "'oarsman.dev/sleep-after':'2s'", true, 2000 },
        { "'oarsman.dev/sleep-after':'2s'", false, 0 },
        { "'oarsman.dev/sleep-after':'soon'", true, 0 },
        { "'wasm.oarsman.dev/sleep-after':'3s'", true, 3000 },
        { "'oarsman.dev/sleep-after':'2s','wasm.oarsman.dev/sleep-after':'3s'", true, 3000 },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct rt_container_config c;
        const char *skipped;
        struct translate_container_in in = container_in(arena_printf(
            arena, "{'metadata':{'annotations':{%s}},'spec':{'containers':[{'name':'a'}]}}", cases[i].annotations));
        in.backend_sleeps = cases[i].backend_sleeps;
        assert_int_equal(container(&in, &c, &skipped, NULL), 0);
        assert_int_equal(c.idle_ms, cases[i].idle_ms);
    }
}

/* ---- runtime classes ---- */

static int handler_of(const char *class, const char *handler, const char **ret, struct err *err)
{
    static const struct rt_handler handlers[] = { { .name = "" }, { .name = "wasm" } };
    static const struct rt_runtime runtime = { .handlers = handlers, .handlers_len = ARRAY_LEN(handlers) };
    const struct k8s_runtime_class value = { .metadata = { .name = "quick" }, .handler = handler };
    AUTO(k8s_object_unref) struct k8s_object *o = NULL;
    AUTO(free) char *json = xasprintf("{'spec':{%s'containers':[{'name':'a'}]}}", class);
    assert_int_equal(k8s_object_new(&k8s_runtime_class_type, &value, NULL, &o, NULL), 0);
    const struct fetched fetched = { .kind = REFERENCE_RUNTIME_CLASS, .name = "quick", .object = o };
    int r = translate_handler(use(json), &(struct fetched_set){ .items = &fetched, .len = 1 }, &runtime, ret, err);
    if (r == 0)
        *ret = arena_strdup(arena, *ret);
    return r;
}

FACT(a_runtime_class_stands_for_a_handler)
{
    const char *handler = NULL;
    assert_int_equal(handler_of("", "wasm", &handler, NULL), 0);
    assert_string_equal(handler, "");
    assert_int_equal(handler_of("'runtimeClassName':'quick',", "wasm", &handler, NULL), 0);
    assert_string_equal(handler, "wasm");
}

FACT(what_no_handler_can_be_found_for_is_said_in_the_words_of_others)
{
    const char *handler = NULL;
    struct err err = ERR_INIT;
    assert_int_equal(handler_of("'runtimeClassName':'slow',", "wasm", &handler, &err), -ENOENT);
    assert_string_equal(err.reason, "FailedCreatePodSandBox");
    assert_string_equal(err.msg, "runtimeclass.node.k8s.io \"slow\" not found");
    err_clear(&err);
    assert_int_equal(handler_of("'runtimeClassName':'quick',", "kata", &handler, &err), -ENOENT);
    assert_string_equal(err.reason, "FailedCreatePodSandBox");
    assert_string_equal(err.msg, "failed to get sandbox runtime: no runtime for \"kata\" is configured");
    assert_null(handler);
}

FACT(what_is_missing_is_named)
{
    struct rt_container_config c;
    const char *skipped;
    struct err err = ERR_INIT;
    struct translate_container_in in =
        container_in("{'spec':{'containers':[{'name':'a','volumeMounts':[{'name':'missing','mountPath':'/x'}]}]}}");
    assert_true(container(&in, &c, &skipped, &err) < 0);
    assert_string_equal(err.reason, "CreateContainerConfigError");
    assert_string_equal(err.msg, "cannot find volume \"missing\" to mount into container \"a\"");
    err_clear(&err);
    in = container_in(
        "{'spec':{'containers':[{'name':'a','env':[{'name':'E','valueFrom':{'configMapKeyRef':{'name':'m','key':'k'}}}]}]}}");
    assert_true(container(&in, &c, &skipped, &err) < 0);
    assert_string_equal(err.reason, "CreateContainerConfigError");
    assert_string_equal(err.msg, "configmap \"m\" not found");
}

FACT(the_hash_covers_name_and_image_alone)
{
    struct k8s_container c = { .name = "a", .image = "img" };
    const char *hash = translate_hash(&c, arena);
    c.working_dir = "/elsewhere";
    c.tty = true;
    assert_string_equal(translate_hash(&c, arena), hash);
    c.image = "img2";
    assert_string_not_equal(translate_hash(&c, arena), hash);
}
