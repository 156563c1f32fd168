/* SPDX-License-Identifier: Apache-2.0 */
#include "bundle.h"
#include "fact.h"
#include "wasm/wasm.h"

#define MINIMUM       "'ociVersion':'1.0.2','process':{'args':['a']}"
#define PROCESS(rest) "{'ociVersion':'1.0.2','process':{'args':['a']," rest "}}"
#define WITH(rest)    "{" MINIMUM "," rest "}"
#define NOTES(rest)   WITH("'annotations':{" rest "}")

static int decode(const char *text, struct arena *arena, struct bundle *ret, struct err *err)
{
    return bundle_decode(fact_json(text), strlen(text), "/bundles/b", arena, ret, err);
}

static void good(const char *text, struct arena *arena, struct bundle *ret)
{
    struct err err = ERR_INIT;
    if (decode(text, arena, ret, &err) < 0)
        fail_msg("%s: %s", text, err.msg);
}

FACT(a_minimal_bundle_has_defaults)
{
    AUTO(arena_unref) struct arena *arena = arena_new(1 * MIB);
    struct bundle b;
    good("{" MINIMUM "}", arena, &b);
    assert_string_equal(b.dir, "/bundles/b");
    assert_string_equal(b.config.process.cwd, "/");
    assert_null(b.config.root.path);
    assert_null(b.artifact);
    assert_null(b.function);
    assert_int_equal(b.port, 0);
    assert_int_equal(b.max_outbound, 0);
    assert_false(b.hosts_limited);
    assert_null(oci_find_namespace(&b.config, "network"));
}

FACT(every_annotation_is_read)
{
    AUTO(arena_unref) struct arena *arena = arena_new(1 * MIB);
    struct bundle b;
    good(NOTES("\"" WASM_BUNDLE_ARTIFACT "':'/cache/x.cwasm','" WASM_BUNDLE_KIND "':'http','" WASM_BUNDLE_FUNCTION
               "':'f','" WASM_BUNDLE_PORT "':'8123','" WASM_BUNDLE_MAX_OUTBOUND "':'7','" WASM_BUNDLE_ALLOWED_HOSTS
               "':'a.test, b.test:1','other':'x'"),
         arena, &b);
    assert_string_equal(b.artifact, "/cache/x.cwasm");
    assert_int_equal(b.kind, WASM_HTTP);
    assert_string_equal(b.function, "f");
    assert_int_equal(b.port, 8123);
    assert_int_equal(b.max_outbound, 7);
    assert_true(b.hosts_limited);
    assert_int_equal(b.allowed_hosts.len, 2);
    assert_string_equal(b.allowed_hosts.items[1], "b.test:1");
}

FACT(a_variable_is_found_under_each_of_its_names)
{
    static const char *const items[] = { "SPIN_VARIABLE_A_B=1", "a-b=2", "C=3", "c=4", "D_E=5", "D_E=6" };
    const struct rt_strings env = { items, ARRAY_LEN(items) };

    assert_string_equal(variable_find(&env, "a-b"), "1");
    assert_string_equal(variable_find(&env, "c"), "4");
    assert_string_equal(variable_find(&env, "C"), "3");
    assert_string_equal(variable_find(&env, "d.e"), "6");
    assert_null(variable_find(&env, "f"));
}

FACT(an_empty_allow_list_differs_from_none)
{
    static const char *const empty[] = { "", " ", "[]", "," };
    AUTO(arena_unref) struct arena *arena = arena_new(1 * MIB);
    for (size_t i = 0; i < ARRAY_LEN(empty); i++) {
        AUTO(free)
        char *text = xasprintf("{" MINIMUM ",'annotations':{'" WASM_BUNDLE_ALLOWED_HOSTS "':'%s'}}", empty[i]);
        struct bundle b;

        good(text, arena, &b);
        assert_true(b.hosts_limited);
        assert_int_equal(b.allowed_hosts.len, 0);
    }
}

FACT(a_relative_root_lies_in_the_bundle)
{
    AUTO(arena_unref) struct arena *arena = arena_new(1 * MIB);
    struct bundle b;
    good(WITH("'root':{'path':'rootfs'}"), arena, &b);
    assert_string_equal(b.config.root.path, "/bundles/b/rootfs");
    good(WITH("'root':{'path':'/r','readonly':true}"), arena, &b);
    assert_string_equal(b.config.root.path, "/r");
    assert_true(b.config.root.readonly);
}

FACT(namespaces_are_found_by_type)
{
    AUTO(arena_unref) struct arena *arena = arena_new(1 * MIB);
    struct bundle b;
    good(WITH("'linux':{'namespaces':[{'type':'network','path':'/n'},{'type':'ipc'},{'type':'mount'}]}"), arena, &b);
    assert_string_equal(oci_find_namespace(&b.config, "network")->path, "/n");
    assert_null(oci_find_namespace(&b.config, "ipc")->path);
    assert_null(oci_find_namespace(&b.config, "uts"));
}

FACT(sysctls_need_a_network_namespace)
{
    AUTO(arena_unref) struct arena *arena = arena_new(1 * MIB);
    struct bundle b;
    good(WITH("'linux':{'namespaces':[{'type':'network'}],'sysctl':{'net.ipv4.ping_group_range':'0 0'}}"), arena, &b);
    assert_int_equal(b.config.linux_.sysctl.len, 1);
}

/* What a guest could never see is no reason to refuse it. */
FACT(fields_that_a_guest_cannot_notice_are_ignored)
{
    AUTO(arena_unref) struct arena *arena = arena_new(1 * MIB);
    struct bundle b;
    good("{'ociVersion':'1.0.2','process':{'args':['a'],'capabilities':{'bounding':['CAP_SYS_ADMIN']},"
         "'apparmorProfile':'x','noNewPrivileges':false},'hooks':{'prestart':[]},'linux':{'maskedPaths':['/proc/x'],"
         "'seccomp':{'defaultAction':'SCMP_ACT_ALLOW'},'devices':[{'path':'/dev/x','type':'c'}]}}",
         arena, &b);
}

static const struct {
    const char *text;
    int rc;
    const char *words;
} refusals[] = {
    { "", -EINVAL, "config.json: " },
    { "nonsense", -EINVAL, "config.json: " },
    { "[]", -EINVAL, "config.json: " },
    { "{}", -EINVAL, "ociVersion" },
    { "{'ociVersion':'1.0.2'}", -EINVAL, "process.args: empty" },
    { "{'ociVersion':'1.0.2','process':{'args':[]}}", -EINVAL, "process.args: empty" },
    { PROCESS("'cwd':'relative'"), -EINVAL, "process.cwd: \"relative\" is not absolute" },
    { PROCESS("'env':['A=1','nothing']"), -EINVAL, "process.env[1]" },
    { PROCESS("'oomScoreAdj':1001"), -EINVAL, "process.oomScoreAdj: 1001" },
    { PROCESS("'oomScoreAdj':4294967296"), -EINVAL, "process.oomScoreAdj: 4294967296" },
    { PROCESS("'user':{'uid':-1}"), -EINVAL, "process.user: -1:0" },
    { PROCESS("'user':{'uid':4294967295}"), -EINVAL, "process.user: 4294967295:0" },
    { PROCESS("'user':{'gid':4294967296}"), -EINVAL, "process.user: 0:4294967296" },
    { PROCESS("'user':{'additionalGids':[1,-2]}"), -EINVAL, "process.user.additionalGids[1]" },
    { PROCESS("'user':{'umask':512}"), -EINVAL, "process.user.umask: 512" },
    { PROCESS("'rlimits':[{'hard':1}]"), -EINVAL, "process.rlimits[0]: type is missing" },
    { WITH("'mounts':[{'source':'/x'}]"), -EINVAL, "mounts[0]: destination is missing" },
    { WITH("'mounts':[{'destination':'data'}]"), -EINVAL, "mounts[0].destination: \"data\" is not absolute" },
    { WITH("'mounts':[{'destination':''}]"), -EINVAL, "mounts[0].destination" },
    { WITH("'mounts':[{'destination':'/data'},{'destination':'/'}]"), -EINVAL,
      "mounts[1].destination: \"/\" is the root" },
    { WITH("'mounts':[{'destination':'/./../'}]"), -EINVAL, "is the root itself" },
    { WITH("'hooks':{'prestart':[{'path':'/x'}]}"), -EOPNOTSUPP, "hooks" },
    { WITH("'hooks':{'createRuntime':[{'path':'/x'}]}"), -EOPNOTSUPP, "hooks" },
    { WITH("'hooks':{'createContainer':[{'path':'/x'}]}"), -EOPNOTSUPP, "hooks" },
    { WITH("'hooks':{'startContainer':[{'path':'/x'}]}"), -EOPNOTSUPP, "hooks" },
    { WITH("'hooks':{'poststart':[{'path':'/x'}]}"), -EOPNOTSUPP, "hooks" },
    { WITH("'hooks':{'poststop':[{'path':'/x'}]}"), -EOPNOTSUPP, "hooks" },
    { WITH("'linux':{'namespaces':[{'type':'user'}]}"), -EOPNOTSUPP, "linux.namespaces[0]: user" },
    { WITH("'linux':{'namespaces':[{'type':'time'}]}"), -EOPNOTSUPP, "linux.namespaces[0]: time" },
    { WITH("'linux':{'namespaces':[{'type':'mount','path':'/m'}]}"), -EOPNOTSUPP, "existing mount namespace" },
    { WITH("'linux':{'resources':{'cpu':{'cpus':'0-1'}}}"), -EOPNOTSUPP, "linux.resources.cpu" },
    { WITH("'linux':{'resources':{'cpu':{'mems':'0'}}}"), -EOPNOTSUPP, "linux.resources.cpu" },
    { WITH("'linux':{'resources':{'unified':{'memory.high':'1'}}}"), -EOPNOTSUPP, "memory.high" },
    { WITH("'linux':{'sysctl':{'net.ipv4.ip_forward':'1'}}"), -EOPNOTSUPP, "net.ipv4.ip_forward" },
    { WITH("'linux':{'namespaces':[{'type':'network'}],'sysctl':{'kernel.core_pattern':'x'}}"), -EOPNOTSUPP,
      "kernel.core_pattern" },
    { WITH("'linux':{'namespaces':[{'type':'network'}],'sysctl':{'net./../../core_pattern':'x'}}"), -EOPNOTSUPP,
      "linux.sysctl" },
    { NOTES("\"" WASM_BUNDLE_ARTIFACT "':'/x'"), -EINVAL, WASM_BUNDLE_KIND ": unknown module kind \"\"" },
    { NOTES("\"" WASM_BUNDLE_ARTIFACT "':'/x','" WASM_BUNDLE_KIND "':'native'"), -EINVAL, "kind \"native\"" },
    { NOTES("\"" WASM_BUNDLE_APPLICATION "':'{'"), -EINVAL, WASM_BUNDLE_APPLICATION ": " },
    { NOTES("\"" WASM_BUNDLE_SLEEP_AFTER "':'1s'"), -EINVAL, WASM_BUNDLE_SLEEP_AFTER ": \"1s\"" },
    { NOTES("\"" WASM_BUNDLE_PORT "':'65536'"), -EINVAL, WASM_BUNDLE_PORT ": \"65536\"" },
    { NOTES("\"" WASM_BUNDLE_PORT "':'http'"), -EINVAL, WASM_BUNDLE_PORT ": \"http\"" },
    { NOTES("\"" WASM_BUNDLE_MAX_OUTBOUND "':'-1'"), -EINVAL, WASM_BUNDLE_MAX_OUTBOUND ": \"-1\"" },
    { NOTES("\"" WASM_BUNDLE_ALLOWED_HOSTS "':'a/b'"), -EINVAL,
      WASM_BUNDLE_ALLOWED_HOSTS ": \"a/b\" is not a valid host" },
};

FACT(every_refusal_names_the_field)
{
    AUTO(arena_unref) struct arena *arena = arena_new(1 * MIB);
    for (size_t i = 0; i < ARRAY_LEN(refusals); i++) {
        struct bundle b = { .dir = "untouched" };
        struct err err = ERR_INIT;

        if (decode(refusals[i].text, arena, &b, &err) != refusals[i].rc || !strstr(err.msg, refusals[i].words))
            fail_msg("%s: %d, \"%s\"; wanted \"%s\"", refusals[i].text, err.code, err.msg, refusals[i].words);
        assert_string_equal(b.dir, "untouched");
    }
}

FACT(too_large_a_configuration_is_refused)
{
    AUTO(arena_unref) struct arena *arena = arena_new(16 * MIB);
    AUTO(free) char *text = xcalloc(1, LIMIT_CONTAINER_SPEC_BYTES + 2);
    struct bundle b;
    struct err err = ERR_INIT;
    memset(text, ' ', LIMIT_CONTAINER_SPEC_BYTES + 1);
    memcpy(text, "{" MINIMUM "}", sizeof("{" MINIMUM "}") - 1);
    assert_true(decode(text, arena, &b, &err) < 0);
}

FACT(a_full_arena_is_an_error)
{
    int failures = 0;
    for (size_t room = 0; room < 4096; room += 64) {
        AUTO(arena_unref) struct arena *arena = arena_new(room);
        struct bundle b;
        struct err err = ERR_INIT;
        int r = decode(WITH("'root':{'path':'rootfs'},'annotations':{'" WASM_BUNDLE_ALLOWED_HOSTS "':'a,b,c'}"), arena,
                       &b, &err);
        assert_int_equal(r, err.code);
        failures += r < 0;
    }
    assert_true(failures > 0);
}
