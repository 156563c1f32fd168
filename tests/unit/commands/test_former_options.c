/* SPDX-License-Identifier: Apache-2.0 */
/* Tests how the options of a former node agent are read, merged and converted. */
#include "convert/former_options.h"

#include "convert/shell_text.h"
#include "fact.h"

static struct former_options options;
static struct former_settings settings;
static struct map variables;
static struct err err;

static void setup(void)
{
    options = (struct former_options){ .arena = arena_new(SIZE_MAX) };
    err_clear(&err);
}

static void teardown(void)
{
    former_settings_done(&settings);
    former_options_done(&options);
    map_done(&variables);
    arena_unref(options.arena);
}
EACH_FACT(setup, teardown);

static void add_yaml(const char *source, const char *text)
{
    assert_int_equal(former_options_add_yaml(&options, source, text, strlen(text), &err), 0);
}

static const char *joined(char *const *words)
{
    const char *text = "";

    for (; *words; words++)
        text = arena_printf(options.arena, "%s%s%s", text, *text ? " | " : "", *words);
    return text;
}

static void expect(const char *flags, const char *notes)
{
    assert_int_equal(former_options_convert(&options, &settings, &err), 0);
    assert_string_equal(joined(settings.flags), flags);
    assert_string_equal(joined(settings.notes), notes);
}

FACT(arguments_override_files_and_files_override_variables)
{
    shell_read_variables("K3S_URL='https://a:6443'\nK3S_TOKEN=old\nK3S_NODE_NAME=one\n", options.arena, &variables);
    former_options_add_variables(&options, "env", "K3S_", &variables);
    add_yaml("main", "token: new\nnode-name: two\nnode-label: [a=1]\nnode-taint: [x:NoSchedule]\n");
    add_yaml("drop-in", "node-label+: b=2\nnode-taint: y:NoSchedule\n");
    former_options_add_arguments(&options, "unit", "/bin/k3s agent --with-node-id --node-name three --node-label=c=3");
    expect("--node-labels=a=1,b=2,c=3 | --register-with-taints=y:NoSchedule", "");
    assert_string_equal(settings.server, "https://a:6443");
    assert_string_equal(settings.token, "new");
    assert_string_equal(settings.node_name, "three");
    assert_true(settings.with_node_id);
}

FACT(each_key_without_an_effect_is_named_without_its_value)
{
    add_yaml("main",
             "vpn-auth: secret\nkubelet-arg: [max-pods=5, --fail-swap-on, no-such=1, kubeconfig=/k, config=/c]\n"
             "tls-san: {a: b}\n");
    former_options_add_arguments(&options, "unit", "k3s agent --debug --snapshotter native -i 10.0.0.1 >>/log 2>&1");
    expect("--max-pods=5 | --fail-swap-on=true | --node-ip=10.0.0.1",
           "main: no effect: vpn-auth, the kubelet's --no-such, the kubelet's --kubeconfig, tls-san | "
           "unit: no effect: debug, snapshotter");
    assert_string_equal(settings.kubelet_config_file, "/c");
}

FACT(a_configuration_may_be_typed_by_hand)
{
    add_yaml("empty", "# nothing\n");
    add_yaml("main", "\xef\xbb\xbfnode-ip: 10.0.0.1, fd00::1\r\nnode-label:\r\nprotect-kernel-defaults: \"true\"\r\n"
                     "kubelet-arg: max-pods=5\r\ntoken: 1234\r\n");
    expect("--node-ip=10.0.0.1,fd00::1 | --protect-kernel-defaults=true | --max-pods=5", "");
    assert_string_equal(settings.token, "1234");
}

FACT(a_malformed_value_names_its_line)
{
    assert_true(former_options_add_yaml(&options, "main", "token=a", strlen("token=a"), &err) < 0);
    assert_string_equal(err.msg, "main:1: expected lines of the form \"KEY: VALUE\"");
    add_yaml("main", "token: a\nnode-label:\n- zone: a\n");
    assert_true(former_options_convert(&options, &settings, &err) < 0);
    assert_string_equal(err.msg, "main:3: node-label: expected a string or a list of strings");
}

FACT(the_variables_of_kubeadm_hold_flags)
{
    shell_read_variables("KUBELET_EXTRA_ARGS=--node-ip 10.0.0.1 --max-pods=5\n", options.arena, &variables);
    former_options_add_variables(&options, "env", NULL, &variables);
    expect("--node-ip=10.0.0.1 | --max-pods=5", "");
}

FACT(variables_are_read_as_by_systemd_and_the_shell)
{
    shell_read_variables("\xef\xbb\xbf"
                         "A=1\r\n# B=2\rexport C = \"x\\\"y\" # z\nD='two\nlines'\nE=it's \nif x; then\nF=",
                         options.arena, &variables);
    assert_string_equal(map_get(&variables, "A"), "1");
    assert_string_equal(map_get(&variables, "C"), "x\"y");
    assert_string_equal(map_get(&variables, "D"), "two\nlines");
    assert_string_equal(map_get(&variables, "E"), "it's");
    assert_string_equal(map_get(&variables, "F"), "");
    assert_int_equal(map_len(&variables), 5);
}

FACT(the_unit_of_the_installer_has_arguments)
{
    AUTO(strv_free) char **files = strv_new();

    shell_read_unit(
        "[Service]\r\nEnvironment=\"A=1 2\" B=3\r\nExecStartPre=-/sbin/modprobe overlay\r\n"
        "ExecStart=/usr/local/bin/k3s \\\r\n    agent \\\r\n\t'--node-label' \\\r\n\t'a=b' \\\r\n\r\nUser=x\r\n",
        "k3s", options.arena, &variables, &files);
    AUTO(strv_free) char **words = shell_split_words(map_get(&variables, "ExecStart"));
    assert_string_equal(joined(words), "/usr/local/bin/k3s | agent | --node-label | a=b");
    assert_string_equal(map_get(&variables, "A"), "1 2");
    assert_int_equal(map_len(&variables), 3);
}

FACT(a_unit_has_specifiers_variables_and_escaped_spaces)
{
    AUTO(strv_free) char **files = strv_new(), **used = strv_new();

    shell_read_unit(
        "EnvironmentFile=-/etc/default/%N\nEnvironmentFile=/etc/%n.env\n"
        "Environment=\"MORE=--node-label a=b\"\n"
        "ExecStart=k0s $MORE ${UNSET}--token=a$$b --kubelet-extra-args=--max-pods=5\\x20--eviction-hard=x<5%%\n",
        "worker", options.arena, &variables, &files);
    const char *command_line = shell_expand(map_remove(&variables, "ExecStart"), &variables, options.arena, &used);
    assert_string_equal(joined(used), "MORE | UNSET");
    assert_string_equal(joined(files), "/etc/default/worker | /etc/worker.service.env");
    former_options_add_arguments(&options, "unit", command_line);
    expect("--node-labels=a=b | --max-pods=5 | --eviction-hard=x<5%", "");
    assert_string_equal(settings.token, "a$b");
}
