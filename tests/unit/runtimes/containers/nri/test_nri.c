/* SPDX-License-Identifier: Apache-2.0 */
/* test_nri.c - the pure parts of NRI: framing, the merging of responses, validation and limits. */
#include "fact.h"
#include "mux.h"
#include "nri/adjustment.h"
#include "nri/merge.h"

static struct arena *arena;
static struct nri_container container;
static struct nri_merge merge;
static struct err err;

static void set_up(void)
{
    arena = arena_new(SIZE_MAX);
    container = (struct nri_container){ .id = "new", .name = "c" };
    merge = (struct nri_merge){ arena, NRI_TARGET_OARSMAN_RUN, .created = &container };
    err_clear(&err);
}

static void tear_down(void)
{
    nri_merge_done(&merge);
    arena_unref(arena);
}
EACH_FACT(set_up, tear_down);

static const char *adjust(const char *plugin, struct nri_adjustment a)
{
    return nri_merge_adjustment(&merge, plugin, &a, &err) < 0 ? err.msg : "";
}

FACT(a_large_frame_is_split_as_in_go)
{
    const struct ttrpc_frame frame = { TTRPC_REQUEST, 1, .request.payload = { arena_alloc(arena, 20000), 20000 } };
    AUTO(buf_done) struct buf out = BUF_TEXT;

    assert_int_equal(nri_mux_write(&frame, &out, &err), 0);
    assert_memory_equal(out.data, "\0\0\0\1\0\0\x10\0\0\0\x4e\x24\0\0\0\1\1\0", 18);
    assert_int_equal(out.len, 2 * 8 + TTRPC_HEADER_BYTES + 0x4e24);
}

FACT(an_oversized_frame_is_refused_by_its_header)
{
    struct ttrpc_frame frame;
    struct nri_mux mux;

    nri_mux_init(&mux);
    assert_int_equal(nri_mux_feed(&mux, "\0\0\0\1\0\0\0\x0a\0\x40\0\1\0\0\0\1\2\0", 18, &err), 0);
    assert_int_equal(nri_mux_next(&mux, arena, &frame, &err), -E2BIG);
    nri_mux_done(&mux);
}

FACT(a_field_has_one_owner_unless_it_is_removed)
{
    static const struct json_pair first = { "X", "1" }, second[] = { { "X", "2" }, { "-X", "" } };
    static const char *const args[] = { "", "b" };

    assert_string_equal(adjust("a", (struct nri_adjustment){ .env = { &first, 1 }, .args = { args + 1, 1 } }), "");
    assert_string_equal(adjust("b", (struct nri_adjustment){ .env = { second, 1 } }),
                        "plugins \"b\" and \"a\" both tried to set Env X");
    assert_string_equal(adjust("b", (struct nri_adjustment){ .args = { args + 1, 1 } }),
                        "plugins \"b\" and \"a\" both tried to set Args");
    assert_string_equal(adjust("b", (struct nri_adjustment){ .env = { second, 2 }, .args = { args, 2 } }), "");
    assert_int_equal(container.env.len, 1);
    assert_string_equal(container.env.items[0], "X=2");
    assert_string_equal(container.args.items[0], "b");
}

FACT(conflicting_updates_fail_unless_they_may)
{
    struct nri_update update = { "other", .linux_.resources.cpu.cpus = "0" };
    const struct nri_changes changes = { .updates = { &update, 1 } };

    assert_int_equal(nri_merge_changes(&merge, "a", &changes, &err), 0);
    assert_int_equal(nri_merge_changes(&merge, "b", &changes, &err), -EEXIST);
    update.ignore_failure = true;
    assert_int_equal(nri_merge_changes(&merge, "b", &changes, &err), 0);
    assert_int_equal(merge.changes.updates.len, 1);
    update.container_id = "new";
    assert_int_equal(nri_merge_changes(&merge, "b", &changes, &err), -EINVAL);
}

FACT(an_unsupported_adjustment_is_named)
{
    static const struct json_pair pair = { "-dev.oarsman.run.cgroup-procs", "" };
    static const struct nri_scheduler scheduler = { .policy = 1 };
    static const struct oci_hook hook = { .path = "/hook" };
    static const struct nri_string name = { "eth1" };
    static const struct {
        enum nri_target target;
        struct nri_adjustment adjustment;
        const char *message;
    } rows[] = {
        { NRI_TARGET_SPIN, { .env = { &pair, 1 } }, "Env is not supported for Spin applications" },
        { NRI_TARGET_WASM, { .hooks.poststop = { &hook, 1 } }, "OciHooks is not supported for WebAssembly" },
        { NRI_TARGET_OCI, { .linux_.scheduler = &scheduler }, "LinuxSched is not supported with a runtime" },
        { NRI_TARGET_OARSMAN_RUN, { .linux_.net_devices = { &name, 1 } }, "LinuxNetDevices is not supported" },
        { NRI_TARGET_OARSMAN_RUN, { .linux_.rdt.clos_id = &name }, "Rdt is not supported" },
        { NRI_TARGET_OARSMAN_RUN, { .annotations = { &pair, 1 } }, "cgroup-procs is reserved" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        merge.target = rows[i].target;
        if (!strstr(adjust("a", rows[i].adjustment), rows[i].message))
            fail_msg("expected \"%s\", got \"%s\"", rows[i].message, err.msg);
    }
}

FACT(required_plugins_come_from_the_node_and_the_pod)
{
    static const struct nri_registration present = { "a", "10" };
    static const struct {
        const char *required;
        struct json_pair annotation;
        int code;
    } rows[] = {
        { "a", { "required-plugins.noderesource.dev", "[10-a]" }, 0 },
        { "a", { "required-plugins.noderesource.dev/container.c", "[a, b]" }, -EPERM },
        { "a", { "required-plugins.noderesource.dev/container.other", "[b]" }, 0 },
        { "a", { "required-plugins.noderesource.dev/pod", "a" }, -EINVAL },
        { "20-a", { "tolerate", "false" }, -EPERM },
        { "b", { "tolerate/pod", "true" }, 0 },
        { "a", { "tolerate", "maybe" }, -EINVAL },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const struct nri_policy policy = { .required_plugins = { &rows[i].required, 1 }, .toleration = "tolerate" };
        const struct nri_pod pod = { .annotations = { &rows[i].annotation, 1 } };
        const struct nri_validate_request request = { &pod, &container, .plugins = { &present, 1 } };

        assert_int_equal(nri_validate(&policy, &request, &err), rows[i].code);
    }
}

FACT(an_override_ends_only_with_a_change_of_its_limit)
{
    const struct rt_resources before = { .memory_bytes = 100, .cpu_shares = 10 };
    struct rt_resources request = { .memory_bytes = 100, .cpu_shares = 20, .cpu_quota_us = -1 };
    const struct nri_int seven = { 7 };
    struct nri_resources r = { .memory.limit = &seven, .cpu = { .shares = &seven, .quota = &seven, .cpus = "1" } };

    nri_resources_unset_changed(&r, &before, &request, arena);
    nri_resources_to_limits(&r, &request);
    assert_int_equal(request.memory_bytes, 7);
    assert_int_equal(request.cpu_shares, 20);
    assert_int_equal(request.cpu_quota_us, 7);
    assert_string_equal(request.cpuset_cpus, "1");
}

FACT(limits_become_the_files_of_each_cgroup_version)
{
    struct json_pair unified = { "memory.high", "90" };
    struct nri_resources r = { .memory.swap = nri_int_new(arena, 150) };
    struct json_map files;

    assert_int_equal(nri_resources_to_files(&r, 1, 100, arena, &files, &err), 0);
    assert_string_equal(json_map_get(&files, "memory.memsw.limit_in_bytes"), "150");
    r.unified = (struct json_map){ &unified, 1 };
    assert_int_equal(nri_resources_to_files(&r, 2, 100, arena, &files, &err), 0);
    assert_string_equal(json_map_get(&files, "memory.swap.max"), "50");
    assert_string_equal(json_map_get(&files, "memory.high"), "90");
    assert_int_equal(nri_resources_to_files(&r, 1, 100, arena, &files, &err), -ENOTSUP);
    assert_int_equal(nri_resources_to_files(&r, 2, 200, arena, &files, &err), -EINVAL);
    unified.key = "../memory.high";
    assert_int_equal(nri_resources_to_files(&r, 2, 100, arena, &files, &err), -EINVAL);
}

/* Expects that the adjustment turns one value of "linux" in config.json into the other, and changes nothing else. */
static void expect_linux(const char *before, struct nri_adjustment a, bool own_cgroup, const char *after)
{
    const char *head = "{'ociVersion':'1','process':{'terminal':false,'user':{'uid':0,'gid':0},'args':['sh'],"
                       "'capabilities':{'bounding':[],'effective':[],'permitted':[]},'noNewPrivileges':true,"
                       "'oomScoreAdj':0},'root':{'path':'/r','readonly':true},'linux':";
    const char *text = fact_json(arena_printf(arena, "%s%s}", head, before));
    AUTO(buf_done) struct buf out = BUF_TEXT;
    struct oci_config config;

    assert_int_equal(json_decode(&oci_config_type, text, strlen(text), NULL, arena, &config, &err), 0);
    assert_int_equal(nri_spec_read(&config, arena, &container, &err), 0);
    container.id = "new";
    assert_string_equal(adjust("a", a), "");
    assert_int_equal(nri_spec_write(&config, &container, &merge.adjustment, own_cgroup, arena, &err), 0);
    assert_int_equal(json_encode(&oci_config_type, &config, &out), 0);
    assert_string_equal(buf_str(&out), fact_json(arena_printf(arena, "%s%s}", head, after)));
}

FACT(an_edit_of_the_spec_keeps_the_other_members)
{
    expect_linux("{'maskedPaths':['/y'],'resources':{'cpu':{'quota':5,'shares':2}},'seccomp':{'x':[0]}}",
                 (struct nri_adjustment){ .linux_.resources.cpu.quota = nri_int_new(arena, 0) }, false,
                 "{'maskedPaths':['/y'],'resources':{'cpu':{'shares':2}},'seccomp':{'x':[0]}}");
}

static struct nri_adjustment tuned_memory(void)
{
    const struct nri_int *zero = nri_int_new(arena, 0);
    const struct nri_memory memory = {
        .limit = nri_int_new(arena, 9), .kernel = nri_int_new(arena, -1), .swappiness = zero, .disable_oom_killer = zero
    };

    return (struct nri_adjustment){ .linux_.resources = { .memory = memory, .cpu.cpus = "1" } };
}

FACT(another_runtime_gets_all_limits_including_zeros)
{
    expect_linux("{}", tuned_memory(), false,
                 "{'resources':{'cpu':{'cpus':'1'},'memory':{'limit':9,'swappiness':0,'disableOOMKiller':false}}}");
}

FACT(our_runtimes_get_only_the_memory_limit)
{
    expect_linux("{}", tuned_memory(), true, "{'resources':{'memory':{'limit':9}}}");
}
