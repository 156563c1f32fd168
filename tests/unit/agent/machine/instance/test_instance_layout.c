/* SPDX-License-Identifier: Apache-2.0 */
#include "instance/layout.h"

#include "config/config.h"
#include "fact.h"

static void configure(struct config *c, const char *run_dir, const char *more)
{
    AUTO(free) char *flag = xasprintf("--run-dir=%s", run_dir);
    char *argv[] = { (char *)"oarsman", flag, (char *)more, NULL };
    struct err err = ERR_INIT;
    config_init(c);
    if (config_parse(c, more ? 3 : 2, argv, NULL, &err) < 0)
        fail_msg("%s", err.msg);
    instance_configure_guest(c);
}

FACT(two_guests_with_the_same_control_group_share_nothing)
{
    AUTO(config_done) struct config a = { 0 }, b = { 0 };
    configure(&a, "/run/oarsman-play", "--cgroup-root=/mine");
    configure(&b, "/run/oarsman-play2", "--cgroup-root=/mine");
    assert_string_not_equal(a.cgroup_root, b.cgroup_root);
    assert_string_not_equal(a.bridge_name, b.bridge_name);
    assert_string_not_equal(a.bridge_cidr, b.bridge_cidr);
    assert_string_not_equal(a.root_dir, b.root_dir);
    assert_true(str_has_prefix(a.cgroup_root, "/mine/"));
}

FACT(the_next_guest_finds_the_remains_of_a_killed_one)
{
    AUTO(config_done) struct config a = { 0 }, b = { 0 };
    configure(&a, "/run/oarsman-play", NULL);
    configure(&b, "/run//oarsman-play/", NULL);
    assert_string_equal(a.cgroup_root, b.cgroup_root);
    assert_string_equal(a.bridge_name, b.bridge_name);
    assert_string_equal(a.bridge_cidr, b.bridge_cidr);
    assert_string_equal(a.root_dir, b.root_dir);
}

FACT(a_guest_takes_no_bridge_of_the_agent_and_its_name_fits)
{
    AUTO(config_done) struct config agent = { 0 }, guest = { 0 };
    config_init(&agent);
    configure(&guest, "/run/oarsman", NULL);
    assert_string_not_equal(agent.bridge_name, guest.bridge_name);
    assert_in_range(strlen(guest.bridge_name), 1, 15);
}

FACT(configured_values_stay)
{
    AUTO(config_done) struct config bridge = { 0 }, range = { 0 };
    configure(&bridge, "/run/oarsman-play", "--bridge-name=br7");
    configure(&range, "/run/oarsman-play", "--bridge-cidr=10.9.0.0/16");
    assert_string_equal(bridge.bridge_name, "br7");
    assert_string_equal(range.bridge_cidr, "10.9.0.0/16");
}
