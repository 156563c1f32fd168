/* SPDX-License-Identifier: Apache-2.0 */
#include "backend.h"
#include "fact.h"

static struct arena *arena;
static struct cdi_parts parts;
static const char *dirs[3];

static void cdi_begin(void)
{
    arena = arena_new(MIB);
    dirs[0] = arena_strdup(arena, fact_path("first"));
    dirs[1] = arena_strdup(arena, fact_path("second"));
}
static void cdi_end(void)
{
    cdi_parts_done(&parts);
    arena = arena_unref(arena);
}
EACH_FACT(cdi_begin, cdi_end);

static int find(const char *name, const char *other, struct err *err)
{
    const char *const names[] = { name, other };

    return cdi_find(dirs, &(struct rt_strings){ names, other ? 2 : 1 }, arena, &parts, err);
}

FACT(a_device_gets_its_own_edits_and_the_common_edits_of_its_file)
{
    struct err err = ERR_INIT;

    fact_file(
        "first/gpu.json",
        "{\"cdiVersion\": \"0.6.0\", \"kind\": \"vendor.com/gpu\", \"devices\": ["
        "{\"name\": \"0\", \"containerEdits\": {\"env\": [\"A=0\"], \"deviceNodes\": [{\"path\": \"/dev/gpu0\","
        " \"type\": \"b\", \"major\": 7, \"minor\": 9, \"permissions\": \"r\"}]}},"
        "{\"name\": \"1\", \"containerEdits\": {\"env\": [\"A=1=2\"], \"deviceNodes\": [{\"path\": \"/dev/null\"}]}}],"
        "\"containerEdits\": {\"mounts\": [{\"hostPath\": \"/usr/lib\", \"containerPath\": \"/lib/gpu\","
        " \"options\": [\"ro\", \"nosuid\"]}], \"additionalGids\": [0, 44],"
        " \"hooks\": [{\"hookName\": \"createContainer\", \"path\": \"/bin/ldconfig\"}]}}");
    assert_int_equal(find("vendor.com/gpu=0", "vendor.com/gpu=1", &err), 0);
    assert_int_equal(parts.envs_len, 2);
    assert_string_equal(parts.envs[0].key, "A");
    assert_string_equal(parts.envs[0].value, "0");
    assert_string_equal(parts.envs[1].value, "1=2");
    assert_int_equal(parts.devices_len, 2);
    assert_int_equal(parts.devices[0].type, 'b');
    assert_int_equal(parts.devices[0].major, 7);
    assert_int_equal(parts.devices[0].minor, 9);
    assert_string_equal(parts.devices[0].permissions, "r");
    assert_int_equal(parts.devices[1].type, 'c');
    assert_int_equal(parts.devices[1].major, 1);
    assert_int_equal(parts.devices[1].minor, 3);
    assert_int_equal(parts.mounts_len, 1); /* The file's edits apply once for all devices. */
    assert_true(parts.mounts[0].mount.readonly);
    assert_int_equal(parts.mounts[0].mount.denied, RT_MOUNT_NOSUID);
    assert_int_equal(parts.hooks_len, 1);
    assert_int_equal(parts.groups_len, 1);
    assert_int_equal(parts.groups[0], 44);
}

FACT(the_later_directory_wins)
{
    fact_file("first/a.yaml", "cdiVersion: 0.5.0\nkind: a.b/c\ndevices: [{name: x, containerEdits: {env: [V=1]}}]\n");
    fact_file("second/a.yaml", "cdiVersion: 0.5.0\nkind: a.b/c\ndevices: [{name: x, containerEdits: {env: [V=2]}}]\n");
    assert_int_equal(find("a.b/c=x", NULL, NULL), 0);
    assert_string_equal(parts.envs[0].value, "2");
}

FACT(a_device_in_two_files_of_a_directory_is_ambiguous)
{
    static const char text[] = "cdiVersion: 0.5.0\nkind: a.b/c\ndevices: [{name: x}]\n";
    struct err err = ERR_INIT;

    fact_file("first/new.yaml", text);
    fact_file("first/old.yaml", text);
    assert_int_equal(find("a.b/c=x", NULL, &err), -EEXIST);
    assert_true(strstr(err.msg, "first/new.yaml") && strstr(err.msg, "first/old.yaml"));
    fact_file("second/a.yaml", text);
    assert_int_equal(find("a.b/c=x", NULL, NULL), 0);
}

FACT(the_files_that_a_driver_has_leaked_hide_no_device)
{
    for (int i = 0; i <= 1100; i++) {
        AUTO(free) char *name = xasprintf("first/claim-%04d.yaml", i);
        AUTO(free) char *text = xasprintf("cdiVersion: 0.5.0\nkind: a.b/c\ndevices: [{name: x%d}]\n", i);
        fact_file(name, text);
    }
    assert_int_equal(find("a.b/c=x1100", NULL, NULL), 0);
}

FACT(errors_name_the_unresolvable_device_or_unsupported_edit)
{
    struct err err = ERR_INIT;

    assert_int_equal(find("a.b/c=x", NULL, &err), -ENOENT);
    assert_string_equal(err.msg, "CDI device injection failed: unresolvable CDI devices a.b/c=x");
    fact_file("first/a.json", "{\"kind\": 1}");
    err_clear(&err);
    assert_int_equal(find("a.b/c=x", NULL, &err), -ENOENT);
    assert_non_null(strstr(err.msg, "first/a.json"));
    fact_file("second/a.yaml",
              "cdiVersion: 0.5.0\nkind: a.b/c\ndevices: [{name: x, containerEdits: {mounts: [{hostPath: /a, "
              "containerPath: /b, type: overlay}]}}]\n");
    err_clear(&err);
    assert_int_equal(find("a.b/c=x", NULL, &err), -ENOTSUP);
    assert_string_equal(err.msg, "CDI device a.b/c=x: mount /b: type \"overlay\" is not supported");
}

static int find_with_edits(const char *edits, struct err *err)
{
    AUTO(free)
    char *text = xasprintf("cdiVersion: 1.1.0\nkind: a.b/c\ndevices: [{name: x, containerEdits: {%s}}]\n"
                           "containerEdits: {env: [V=file]}\n",
                           edits);

    cdi_parts_done(&parts);
    fact_file("first/a.yaml", text);
    return find("a.b/c=x", "a.b/c=x", err);
}

FACT(a_device_is_applied_once_and_after_its_file)
{
    assert_int_equal(find_with_edits("env: [V=device], hooks: [{hookName: poststop, path: /h}]", NULL), 0);
    assert_int_equal(parts.hooks_len, 1);
    assert_int_equal(parts.envs_len, 2);
    assert_string_equal(parts.envs[1].value, "device");
}

FACT(a_node_has_the_type_owner_and_permissions_of_the_specification)
{
    assert_int_equal(find_with_edits("deviceNodes: [{path: /dev/null, gid: 0}, {path: /dev/fifo, type: p},"
                                     " {path: /dev/null, type: u, major: 9, permissions: none}]",
                                     NULL),
                     0);
    assert_true(parts.devices[0].uid_of_user && !parts.devices[0].gid_of_user);
    assert_int_equal(parts.devices[1].type, 'p');
    assert_string_equal(parts.devices[1].permissions, "");
    assert_int_equal(cdi_replace_devices(parts.devices, parts.devices_len), 2);
    assert_int_equal(parts.devices[1].type, 'c');
    assert_int_equal(parts.devices[1].major, 9);
    assert_int_equal(parts.devices[1].minor, 0);
    assert_string_equal(parts.devices[1].permissions, "");
}

FACT(a_mount_replaces_an_earlier_one_at_its_path)
{
    const struct rt_mount own[] = { { "/kept", .host_path = "/1" }, { "/lib", .host_path = "/2" } };
    struct rt_container_config config = { .mounts = own, .mounts_len = 2 };

    assert_int_equal(find_with_edits("mounts: [{hostPath: tmpfs, containerPath: /lib, type: tmpfs, options: [nosuid, "
                                     "rw, size=1m, mode=700]}, {hostPath: /3, containerPath: /lib/}]",
                                     NULL),
                     0);
    assert_string_equal(parts.mounts[0].tmpfs_options, "size=1m,mode=700");
    assert_int_equal(cdi_add_mounts(&parts, fact_path("bundle"), false, arena, &config, NULL), 0);
    assert_int_equal(config.mounts_len, 2);
    assert_string_equal(config.mounts[1].host_path, "/3");
}

FACT(an_edit_that_cannot_be_applied_is_an_error)
{
    static const char *const cases[][2] = {
        { "netDevices: [{hostInterfaceName: a, name: b}]", "netDevices is not supported" },
        { "intelRdt: {closID: a}", "intelRdt is not supported" },
        { "deviceNodes: [{path: /dev/null, type: x}]", "invalid path, type or permissions" },
        { "deviceNodes: [{path: /dev/null, permissions: rx}]", "invalid path, type or permissions" },
        { "deviceNodes: [{path: /dev/null, type: b}]", "/dev/null is not a device of type b" },
        { "hooks: [{hookName: later, path: /h}]", "invalid hook name" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct err err = ERR_INIT;

        assert_true(find_with_edits(cases[i][0], &err) < 0);
        assert_non_null(strstr(err.msg, cases[i][1]));
    }
}
