/* SPDX-License-Identifier: Apache-2.0 */
/* The cni mode with the distribution's plugins, and with scripted ones that fail, hang and write
 * down what they get. */
#include <fcntl.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/loop.h"
#include "base/worker.h"
#include "fact.h"
#include "network/collect.h"
#include "node.h"

#define CONF_DIR  "/tmp/etc/cni/net.d"
#define BIN_DIR   "/tmp/bin"
#define NAMED_DIR "/tmp/var/run/netns"

static struct loop *loop;
static struct rt_network *network;
static int changes;
static const char *record_dir; /* NULL: attachments have no files */

static void on_change(void *user)
{
    (void)user;
    changes++;
}

static void start(void)
{
    static const char *const dirs[] = { BIN_DIR, "/usr/lib/cni" };
    struct rt_network_config config = { .mode = RT_NETWORK_CNI,
                                        .cni_conf_dir = CONF_DIR,
                                        .cni_bin_dirs = { dirs, 2 },
                                        .cni_timeout_ms = 2000,
                                        .record_dir = record_dir,
                                        .netns_dir = NAMED_DIR };
    struct err err = ERR_INIT;
    if (node_start(loop, &config, &network, &err) < 0)
        fail_msg("%s", err.msg);
    rt_network_on_change(network, on_change, NULL);
    changes = 0;
}

static void write_file(const char *path, const char *text, mode_t mode)
{
    assert_int_equal(file_write_atomic(AT_FDCWD, path, text, strlen(text), mode, 0, NULL), 0);
}

/* Writes what it is asked to a log; passes the result on. */
#define SCRIPT(body)                                                                  \
    "#!/bin/sh\nin=$(cat)\n"                                                          \
    "echo \"$CNI_COMMAND ${0##*/} id=$CNI_CONTAINERID if=$CNI_IFNAME args=$CNI_ARGS " \
    "netns=$CNI_NETNS $in\" >>/tmp/log\n" body
#define RESULT                                                                                    \
    "{\"cniVersion\":\"1.0.0\",\"interfaces\":[{\"name\":\"br\"},{\"name\":\"eth0\",\"sandbox\":" \
    "\"/x\"}],"                                                                                   \
    "\"ips\":[{\"address\":\"10.9.0.1/24\",\"interface\":0},{\"address\":\"10.9.0.7/"             \
    "24\",\"interface\":1}]}"

static void enter(void)
{
    node_enter();
    assert_int_equal(loop_new(&loop, NULL), 0);
}

static void leave(void)
{
    worker_drain(loop);
    loop = loop_free(loop);
}
ALL_FACTS(enter, leave);

static void setup(void)
{
    assert_int_equal(path_mkdirs(CONF_DIR, 0755, NULL), 0);
    assert_int_equal(path_mkdirs(BIN_DIR, 0755, NULL), 0);
    write_file(BIN_DIR "/first", SCRIPT("[ $CNI_COMMAND = DEL ] || echo '" RESULT "'\n"), 0755);
    write_file(BIN_DIR "/second", SCRIPT("[ $CNI_COMMAND = DEL ] || echo '" RESULT "'\n"), 0755);
    write_file(BIN_DIR "/fails",
               SCRIPT("[ $CNI_COMMAND = DEL ] && exit 0\n"
                      "echo '{\"cniVersion\":\"1.0.0\",\"code\":11,\"msg\":\"no such "
                      "luck\",\"details\":\"at all\"}'; exit 1\n"),
               0755);
    write_file(BIN_DIR "/dies", SCRIPT("[ $CNI_COMMAND = DEL ] && exit 0\necho 'segmentation fault' >&2; exit 139\n"),
               0755);
    write_file(BIN_DIR "/hangs", SCRIPT("[ $CNI_COMMAND = DEL ] && exit 0\nexec sleep 1000\n"), 0755);
    write_file(BIN_DIR "/babbles", SCRIPT("echo 'hello'\n"), 0755);
}

static void teardown(void)
{
    if (network)
        (void)node_sweep(loop, network, NULL);
    network = rt_network_free(network);
    record_dir = NULL;
    (void)path_remove_tree("/tmp/etc", NULL);
    (void)path_remove_tree(BIN_DIR, NULL);
    (void)unlink("/tmp/log");
}
EACH_FACT(setup, teardown);

static struct node_result attach(const char *id, const struct rt_port_mapping *ports, size_t len)
{
    struct rt_network_pod pod = { .sandbox_id = id,
                                  .uid = "uid-1",
                                  .name = "web",
                                  .namespace_ = "default",
                                  .netns_path = node_add_netns(id),
                                  .ports = ports,
                                  .ports_len = len };
    return node_attach(loop, network, &pod);
}

static void configure(const char *name, const char *text)
{
    AUTO(free) char *path = xasprintf(CONF_DIR "/%s", name);
    write_file(path, text, 0644);
}

static char *log_text(void)
{
    struct buf text = BUF_INIT(1 << 20);
    (void)file_read(AT_FDCWD, "/tmp/log", &text, NULL);
    buf_puts(&text, "");
    return buf_take(&text);
}

static void assert_no_record(void)
{
    assert_int_equal(node_shell("test -z \"$(ls " NODE_RUN_DIR "/attachments)\""), 0);
    assert_int_equal(node_shell("test -z \"$(ls " NAMED_DIR " 2>/dev/null)\""), 0);
}

static void wait_for_change(void)
{
    int64_t end_ms = clock_boot_ms() + 5000;
    while (changes == 0 && clock_boot_ms() < end_ms)
        (void)loop_once(loop, 100);
    assert_int_not_equal(changes, 0);
    changes = 0;
}

FACT(the_node_waits_for_a_configuration)
{
    (void)path_remove_tree("/tmp/etc", NULL); /* not even the folder is there */
    start();
    assert_false(rt_network_health(network).ready);
    assert_true(str_has_prefix(rt_network_health(network).message, "cni plugin not initialized"));
    assert_int_equal(attach("a", NULL, 0).err.code, -EAGAIN);
    assert_int_equal(path_mkdirs(CONF_DIR, 0755, NULL), 0);
    configure("10-bad.conflist", "{ \"name\": ");
    wait_for_change();
    assert_false(rt_network_health(network).ready);
    assert_non_null(strstr(rt_network_health(network).message, "10-bad.conflist"));
    configure("05-good.conf", "{\"cniVersion\":\"0.3.1\",\"name\":\"n\",\"type\":\"first\"}");
    wait_for_change();
    assert_true(rt_network_health(network).ready);
    assert_int_equal(unlink(CONF_DIR "/05-good.conf"), 0);
    wait_for_change();
    assert_false(rt_network_health(network).ready);
}

/* Also when the agent has been started again, and when only the record knows them. */
FACT(del_gets_the_same_input_as_add)
{
    static const struct json_pair annotation = { "example.org/zone", "a" };
    static const char *const servers[] = { "10.96.0.10" };
    static const char told[] = "\"runtimeConfig\":{\"bandwidth\":{\"ingressRate\":10000000,\"ingressBurst\":4294967295,"
                               "\"egressRate\":0,\"egressBurst\":0},\"cgroupPath\":\"/kubepods/poduid-1\","
                               "\"dns\":{\"servers\":[\"10.96.0.10\"],\"searches\":[],\"options\":[]},"
                               "\"io.kubernetes.cri.pod-annotations\":{\"example.org/zone\":\"a\"}}";
    configure(
        "10-x.conflist",
        "{\"cniVersion\":\"1.0.0\",\"name\":\"net\",\"plugins\":[{\"type\":\"first\",\"capabilities\":{\"bandwidth\":"
        "true,\"cgroupPath\":true,\"dns\":true,\"io.kubernetes.cri.pod-annotations\":true,\"ips\":true}}]}");
    start();
    assert_int_equal(setenv("CNI_TEST_PROXY", "http://proxy", 1), 0);
    write_file(BIN_DIR "/first",
               SCRIPT("echo \"$CNI_TEST_PROXY\" >>/tmp/log\n[ $CNI_COMMAND = DEL ] || echo '" RESULT "'\n"), 0755);
    const struct rt_network_pod pod = { .sandbox_id = "a",
                                        .uid = "uid-1",
                                        .name = "web",
                                        .namespace_ = "default",
                                        .netns_path = node_add_netns("a"),
                                        .ingress_bits = 10000000,
                                        .cgroup = "/kubepods/poduid-1",
                                        .annotations = { &annotation, 1 },
                                        .dns_servers = { servers, 1 } };
    assert_int_equal(node_attach(loop, network, &pod).err.code, 0);
    network = rt_network_free(network);
    start();
    assert_int_equal(node_detach(loop, network, "a", NULL).err.code, 0);
    AUTO(free) char *text = log_text();
    AUTO(strv_free) char **lines = strv_split(text, '\n');
    assert_int_equal(strv_len(lines), 5); /* the last one is empty */
    assert_true(str_has_prefix(lines[0], "ADD ") && str_has_prefix(lines[2], "DEL "));
    for (int i = 0; i < 4; i += 2) {
        assert_non_null(strstr(lines[i], told));
        assert_string_equal(lines[i + 1], "http://proxy");
    }
}

FACT(plugins_run_in_order_and_back)
{
    struct rt_port_mapping port = { RT_UDP, 53, 8053, "192.0.2.1" };
    configure("10-x.conflist",
              "{\"cniVersion\":\"1.0.0\",\"name\":\"net\",\"plugins\":[{\"type\":\"first\",\"x\":1.50},"
              "{\"type\":\"second\",\"capabilities\":{\"portMappings\":true}}]}");
    start();
    struct node_result r = attach("a", &port, 1);
    assert_int_equal(r.err.code, 0);
    assert_string_equal(r.ip, "10.9.0.7"); /* not the bridge's */
    configure("10-x.conflist", "{\"cniVersion\":\"1.0.0\",\"name\":\"other\",\"type\":\"hangs\"}");
    wait_for_change();
    assert_int_equal(node_detach(loop, network, "a", NULL).err.code, 0);
    AUTO(free) char *text = log_text();
    AUTO(strv_free) char **lines = strv_split(text, '\n');
    print_message("%s", text);
    assert_int_equal(strv_len(lines), 5); /* and an empty one */
    assert_true(str_has_prefix(
        lines[0], "ADD first id=a if=eth0 args=IgnoreUnknown=1;K8S_POD_NAMESPACE=default;"
                  "K8S_POD_NAME=web;K8S_POD_INFRA_CONTAINER_ID=a;K8S_POD_UID=uid-1 netns=" NAMED_DIR "/cni-a "));
    assert_non_null(strstr(lines[0], "\"x\":1.50"));
    assert_non_null(strstr(lines[0], "\"name\":\"net\""));
    assert_null(strstr(lines[0], "prevResult"));
    assert_null(strstr(lines[0], "runtimeConfig"));
    assert_true(str_has_prefix(lines[1], "ADD second"));
    assert_non_null(strstr(lines[1], "\"prevResult\":" RESULT));
    assert_non_null(strstr(lines[1], "\"runtimeConfig\":{\"portMappings\":[{\"hostPort\":8053,\"containerPort\":53,"
                                     "\"protocol\":\"udp\",\"hostIP\":\"192.0.2.1\"}]}"));
    assert_true(str_has_prefix(lines[2], "DEL second"));
    assert_true(str_has_prefix(lines[3], "DEL first"));
    assert_non_null(strstr(lines[3], " netns=" NAMED_DIR "/cni-a "));
    assert_non_null(strstr(lines[3], "\"prevResult\":" RESULT));
    assert_no_record();
}

static const struct {
    const char *plugin, *message;
    int code;
} failures[] = {
    { "fails", "plugin type=\"fails\" failed (add): no such luck; at all", -EIO },
    { "dies", "plugin type=\"dies\" failed (add): exit code 139: segmentation fault", -EIO },
    { "hangs", "plugin type=\"hangs\" failed (add): the plugin did not exit within 4 s", -ETIMEDOUT },
    { "babbles", "plugin type=\"babbles\" failed (add): the plugin's result", -EINVAL },
    { "absent", "failed to find plugin \"absent\" in path [/tmp/bin /usr/lib/cni]", -ENOENT },
};

FACT(a_failed_plugin_is_quoted_and_all_are_undone)
{
    for (size_t i = 0; i < ARRAY_LEN(failures); i++) {
        AUTO(free)
        char *conf = xasprintf("{\"cniVersion\":\"1.0.0\",\"name\":\"net\",\"plugins\":[{\"type\":\"first\"},"
                               "{\"type\":\"%s\"}]}",
                               failures[i].plugin);
        (void)unlink("/tmp/log");
        configure("10-x.conflist", conf);
        start();
        struct node_result r = attach("a", NULL, 0);
        print_message("    %s\n", r.err.msg);
        assert_int_equal(r.err.code, failures[i].code);
        assert_non_null(strstr(r.err.msg, failures[i].message));
        AUTO(free) char *text = log_text();
        assert_non_null(strstr(text, "\nDEL first"));
        assert_no_record();
        network = rt_network_free(network);
    }
}

static void on_attached(void *user, const struct err *err, const void *result)
{
    struct node_result *r = user;
    (void)result;
    r->calls++;
    if (err)
        err_copy(&r->err, err);
}

/* Its owner may detach it then. */
FACT(a_cancelled_attachment_comes_to_its_end)
{
    struct node_result r = { .calls = 0 };
    struct rt_call call = { .done = on_attached, .user = &r };
    struct rt_network_pod pod = { .sandbox_id = "a", .netns_path = node_add_netns("a") };
    configure("10-x.conflist", "{\"cniVersion\":\"1.0.0\",\"name\":\"net\",\"plugins\":[{\"type\":\"first\"},"
                               "{\"type\":\"hangs\"}]}");
    start();
    assert_int_equal(node_plan(network, &pod, NULL), 0);
    rt_op_cancel(rt_network_attach(network, "a", &call));
    while (r.calls == 0)
        (void)loop_once(loop, 20);
    assert_int_equal(r.err.code, -ETIMEDOUT);
    assert_int_equal(node_detach(loop, network, "a", NULL).err.code, 0);
    assert_int_equal(r.calls, 1);
    AUTO(free) char *text = log_text();
    assert_non_null(strstr(text, "DEL hangs"));
    assert_non_null(strstr(text, "DEL first"));
    assert_no_record();
}

FACT(a_restart_detaches_dead_sandboxes)
{
    configure("10-x.conflist", "{\"cniVersion\":\"1.0.0\",\"name\":\"net\",\"plugins\":[{\"type\":\"first\"}]}");
    start();
    assert_int_equal(attach("a", NULL, 0).err.code, 0);
    assert_int_equal(attach("b", NULL, 0).err.code, 0);
    node_drop_netns("a");
    assert_int_equal(node_shell("umount " NAMED_DIR "/cni-a"), 0);
    network = rt_network_free(network);
    start();
    assert_int_equal(node_sweep(loop, network, "b").err.code, 0);
    AUTO(free) char *text = log_text();
    assert_non_null(strstr(text, "DEL first id=a"));
    assert_non_null(strstr(text, "netns= ")); /* gone */
    assert_null(strstr(text, "DEL first id=b"));
    assert_int_equal(node_detach(loop, network, "b", NULL).err.code, 0);
    assert_no_record();
}

#define LIST(version, plugins) fact_json("{'cniVersion':'" version "','name':'net','plugins':[" plugins "]}")
#define FAILS_WHILE_DOWN       "[ ! -e " BIN_DIR "/down ] || { echo '{\"code\":50,\"msg\":\"it is down\"}'; exit 1; }\n"
#define DAEMON                 SCRIPT(FAILS_WHILE_DOWN "[ $CNI_COMMAND != ADD ] || echo '" RESULT "'\n")

static void on_collect_failed(void *user, const char *message)
{
    (void)user;
    (void)message;
}

/* The pod "web" had the sandbox "a" before a reboot. The plugin's script decides how the DEL for it goes. */
static void reboot_with_plugin(const char *script)
{
    record_dir = "/tmp/etc/attachments";
    write_file(BIN_DIR "/stale", script, 0755);
    configure("10-x.conflist", LIST("1.0.0", "{'type':'stale'}"));
    start();
    assert_int_equal(attach("a", NULL, 0).err.code, 0);
    network = rt_network_free(network);
    node_drop_netns("a");
    assert_int_equal(node_shell("umount " NAMED_DIR "/cni-a && rm " NODE_RUN_DIR "/attachments/* /tmp/log"), 0);
    start();
    rt_network_collect(network, &(struct rt_network_collect_opts){ .failed = on_collect_failed });
}

static void assert_calls(const char *expected)
{
    AUTO(free) char *calls = node_output("cut -d' ' -f1,3 /tmp/log | uniq | xargs echo -n");
    assert_string_equal(calls, expected);
}

FACT(a_failed_del_of_an_earlier_boot_waits_for_the_end_of_the_pods_new_attachment)
{
    write_file(BIN_DIR "/down", "", 0644);
    reboot_with_plugin(SCRIPT("[ $CNI_COMMAND = ADD ] && exec echo '" RESULT "'\n" FAILS_WHILE_DOWN));
    assert_int_equal(attach("b", NULL, 0).err.code, 0);
    assert_int_equal(unlink(BIN_DIR "/down"), 0);
    for (const int64_t retry_ms = clock_boot_ms() + 1500; clock_boot_ms() < retry_ms;) /* The back-off is 1 s. */
        (void)loop_once(loop, 100);
    assert_calls("DEL id=a ADD id=b");
    assert_int_equal(node_detach(loop, network, "b", NULL).err.code, 0);
    for (int turn = 0; turn < 1000 && path_exists("/tmp/etc/attachments/a"); turn++)
        (void)loop_once(loop, 100);
    assert_calls("DEL id=a ADD id=b DEL id=b DEL id=a");
}

FACT(an_add_waits_for_the_end_of_its_pods_del)
{
    reboot_with_plugin(SCRIPT("[ $CNI_COMMAND = ADD ] && exec echo '" RESULT "'\n"
                              "sleep 0.5; echo ENDED stale id=$CNI_CONTAINERID >>/tmp/log\n"));
    assert_int_equal(attach("b", NULL, 0).err.code, 0);
    assert_calls("DEL id=a ENDED id=a ADD id=b");
}

FACT(the_current_configuration_decides_if_the_recorded_one_fails)
{
    write_file(BIN_DIR "/daemon", DAEMON, 0755);
    configure("10-x.conflist", LIST("1.0.0", "{'type':'first'},{'type':'second'},{'type':'daemon'}"));
    start();
    assert_int_equal(attach("a", NULL, 0).err.code, 0);
    write_file(BIN_DIR "/down", "", 0644);
    assert_int_equal(unlink(BIN_DIR "/second"), 0);
    assert_int_equal(node_detach(loop, network, "a", NULL).err.code, -EIO);
    assert_true(path_exists(NAMED_DIR "/cni-a"));
    configure("10-x.conflist", LIST("0.4.0", "{'type':'first'}"));
    wait_for_change();
    assert_int_equal(node_detach(loop, network, "a", NULL).err.code, 0);
    assert_int_equal(node_shell("tail -n 1 /tmp/log | grep -q '^DEL first .*10.9.0.7.*\"cniVersion\":\"0.4.0\"}}$'"),
                     0);
    assert_no_record();
}

FACT(only_a_plugin_that_holds_nothing_may_reject_del)
{
    write_file(BIN_DIR "/daemon", DAEMON, 0755);
    write_file(BIN_DIR "/down", "", 0644);
    configure("10-x.conflist", LIST("1.0.0", "{'type':'first'},{'type':'daemon'},{'type':'absent'}"));
    start();
    assert_int_equal(attach("a", NULL, 0).err.code, -EIO);
    assert_no_record();

    write_file(BIN_DIR "/first", SCRIPT("[ $CNI_COMMAND = ADD ] && echo '" RESULT "'\n"), 0755);
    assert_int_equal(attach("b", NULL, 0).err.code, -EIO);
    assert_int_equal(node_detach(loop, network, "b", NULL).err.code, -EIO);
    write_file(BIN_DIR "/first", SCRIPT("echo '{\"code\":999,\"msg\":\"pod web not found\"}'; exit 1\n"), 0755);
    assert_int_equal(node_detach(loop, network, "b", NULL).err.code, 0);
    assert_no_record();
}

FACT(a_pod_ends_although_its_plugin_cannot_be_executed)
{
    write_file(BIN_DIR "/damaged", "\177ELF", 0755);
    configure("10-x.conflist", LIST("1.0.0", "{'type':'first'},{'type':'damaged'}"));
    start();
    assert_int_equal(attach("a", NULL, 0).err.code, -ENOEXEC);
    assert_no_record();
}

static int installer_fd;

static void end_installation(struct loop_timer *timer)
{
    (void)timer;
    (void)close(installer_fd);
}

FACT(a_plugin_is_retried_while_its_installer_writes_it)
{
    struct loop_timer timer;
    configure("10-x.conflist", LIST("1.0.0", "{'type':'first'},{'type':'second'}"));
    start();
    installer_fd = open(BIN_DIR "/second", O_WRONLY | O_CLOEXEC);
    assert_true(installer_fd >= 0);
    loop_timer_init(&timer, loop, "installer", end_installation);
    loop_timer_start(&timer, 700);
    assert_int_equal(attach("a", NULL, 0).err.code, 0);
    assert_false(loop_timer_running(&timer));
}

static void collect_message(void *user, const char *message)
{
    buf_printf(user, "%s\n", message);
}

FACT(releasing_all_attachments_abandons_those_that_fail)
{
    AUTO(buf_done) struct buf messages = BUF_TEXT;
    write_file(BIN_DIR "/daemon", DAEMON, 0755);
    configure("10-x.conflist", LIST("1.0.0", "{'type':'first'}"));
    start();
    assert_int_equal(attach("a", NULL, 0).err.code, 0);
    configure("10-x.conflist", LIST("1.0.0", "{'type':'daemon'}"));
    wait_for_change();
    assert_int_equal(attach("b", NULL, 0).err.code, 0);
    write_file(BIN_DIR "/down", "", 0644);
    rt_network_release_all(network, collect_message, &messages);
    assert_string_equal(buf_str(&messages),
                        "pod default/web may keep its address: plugin type=\"daemon\" failed (delete): it is down\n");
    assert_int_equal(node_sweep(loop, network, NULL).err.code, 0);
    assert_int_equal(node_shell("test $(grep -c ^DEL /tmp/log) = 2"), 0);
    assert_no_record();
}

FACT(a_sandbox_without_a_named_namespace_is_detached_with_its_own)
{
    configure("10-x.conflist", LIST("1.0.0", "{'type':'first'}"));
    start();
    assert_int_equal(attach("a", NULL, 0).err.code, 0);
    assert_int_equal(node_shell("umount " NAMED_DIR "/cni-a && rm -r " NAMED_DIR), 0);
    assert_int_equal(node_detach(loop, network, "a", NULL).err.code, 0);
    assert_int_equal(node_shell("grep -q '^DEL first .* netns=/tmp/ns/a ' /tmp/log"), 0);
}

/* The first "ip netns add" on a machine with systemd does this. */
FACT(a_named_namespace_is_removed_after_its_directory_became_a_mount_point)
{
    configure("10-x.conflist", LIST("1.0.0", "{'type':'first'}"));
    start();
    assert_int_equal(node_shell("mount --make-shared /tmp"), 0);
    assert_int_equal(attach("a", NULL, 0).err.code, 0);
    assert_int_equal(node_shell("mount --rbind " NAMED_DIR " " NAMED_DIR " && mount --make-rshared " NAMED_DIR), 0);
    assert_int_equal(node_detach(loop, network, "a", NULL).err.code, 0);
    assert_no_record();
    assert_int_equal(node_shell("umount " NAMED_DIR " && mount --make-private /tmp"), 0);
}

FACT(a_host_port_on_an_ipv6_address_reaches_the_plugin)
{
    const struct rt_port_mapping port = { RT_TCP, 80, 8080, "fd00::1" };
    configure("10-x.conflist", LIST("1.0.0", "{'type':'first','capabilities':{'portMappings':true}}"));
    start();
    assert_int_equal(attach("a", &port, 1).err.code, 0);
    assert_int_equal(node_shell("grep -q '\"hostIP\":\"fd00::1\"' /tmp/log"), 0);
}

static void wait_for_health(bool ready, const char *message)
{
    const int64_t end_ms = clock_boot_ms() + 60000;
    while (!(rt_network_health(network).ready == ready && strstr(rt_network_health(network).message, message)) &&
           clock_boot_ms() < end_ms)
        (void)loop_once(loop, 100);
    assert_int_equal(rt_network_health(network).ready, ready);
    assert_non_null(strstr(rt_network_health(network).message, message));
}

FACT(the_node_is_not_ready_until_status_succeeds)
{
    write_file(BIN_DIR "/daemon", DAEMON, 0755);
    write_file(BIN_DIR "/down", "", 0644);
    configure("10-x.conflist", LIST("1.1.0", "{'type':'daemon'}"));
    start();
    assert_false(rt_network_health(network).ready);
    wait_for_health(false, "plugin type=\"daemon\" failed (status): it is down");
    assert_int_equal(attach("a", NULL, 0).err.code, -EAGAIN);
    changes = 0;
    assert_int_equal(unlink(BIN_DIR "/down"), 0);
    wait_for_health(true, "");
    assert_int_equal(changes, 1);
    assert_int_equal(node_shell("grep -q '^STATUS daemon id= if= args= netns= .*\"cniVersion\":\"1.1.0\"' /tmp/log"),
                     0);

    configure("10-x.conflist", LIST("1.1.0", "{'type':'daemon'},{'type':'absent'}"));
    wait_for_health(false, "failed to find plugin \"absent\"");
    configure("10-x.conflist", LIST("1.0.0", "{'type':'daemon'},{'type':'absent'}"));
    wait_for_health(true, "");
}

FACT(a_new_plugin_file_is_noticed)
{
    assert_int_equal(path_mkdirs(CONF_DIR "/net", 0755, NULL), 0);
    configure("10-x.conflist", LIST("1.0.0", "{'type':'first'}"));
    start();
    configure("net/10-second.conf", "{\"type\":\"second\"}");
    wait_for_change();
    assert_int_equal(attach("a", NULL, 0).err.code, 0);
    assert_int_equal(node_shell("grep -q '^ADD second' /tmp/log"), 0);
}

FACT(debians_plugins_connect_pods)
{
    configure("10-pods.conflist",
              "{\"cniVersion\":\"1.0.0\",\"name\":\"pods\",\"plugins\":[{\"type\":\"bridge\",\"bridge\":"
              "\"cni0\","
              "\"isGateway\":true,\"hairpinMode\":true,\"ipam\":{\"type\":\"host-local\",\"dataDir\":\"/"
              "tmp/ipam\","
              "\"ranges\":[[{\"subnet\":\"10.245.0.0/24\"}]],\"routes\":[{\"dst\":\"0.0.0.0/0\"}]}}]}");
    start();
    int64_t begin = clock_boot_ns();
    struct node_result a = attach("a", NULL, 0);
    print_message("    attach: %.1f ms %s\n", (double)(clock_boot_ns() - begin) / 1e6, a.err.msg);
    assert_int_equal(a.err.code, 0);
    struct node_result b = attach("b", NULL, 0);
    int at_b = node_listen("/tmp/ns/b", SOCK_STREAM, 80);
    const char *who = node_reach("/tmp/ns/a", SOCK_STREAM, b.ip, 80, at_b);
    assert_non_null(who);
    assert_string_equal(who, a.ip);
    who = node_reach("/tmp/ns/b", SOCK_STREAM, "127.0.0.1", 80, at_b); /* lo is up */
    assert_non_null(who);
    (void)close(at_b);
    assert_int_equal(node_detach(loop, network, "a", "/tmp/ns/a").err.code, 0);
    node_drop_netns("b");
    assert_int_equal(node_detach(loop, network, "b", "/tmp/ns/b").err.code, 0);
    assert_int_equal(node_shell("ls /tmp/ipam/pods | grep -q 10.245"), 1);
    assert_no_record();
    node_drop_netns("a");
}

FACT(debians_plugins_work_with_configurations_before_version_0_3)
{
    static const char *const versions[] = { "\"cniVersion\":\"0.2.0\",", "" };
    for (size_t i = 0; i < ARRAY_LEN(versions); i++) {
        AUTO(free)
        char *text = xasprintf("{%s\"name\":\"old\",\"type\":\"ptp\",\"ipam\":{\"type\":\"host-local\","
                               "\"dataDir\":\"/tmp/ipam\",\"subnet\":\"10.246.0.0/24\"}}",
                               versions[i]);
        configure("10-old.conf", text);
        start();
        const struct node_result r = attach("old", NULL, 0);
        assert_string_equal(r.err.msg, "");
        assert_true(str_has_prefix(r.ip, "10.246.0."));
        assert_int_equal(node_detach(loop, network, "old", NULL).err.code, 0);
        assert_int_equal(node_shell("ls /tmp/ipam/old | grep -q 10.246"), 1);
        node_drop_netns("old");
        network = rt_network_free(network);
    }
}
