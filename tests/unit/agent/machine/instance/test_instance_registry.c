/* SPDX-License-Identifier: Apache-2.0 */
#include "instance/registry.h"

#include "base/file.h"
#include "fact.h"

#define HERE "/tmp/oarsman-place-here"

static void configure(struct config *c, const char *run_dir)
{
    AUTO(free) char *flag = xasprintf("--run-dir=%s", run_dir);
    char *argv[] = { (char *)"oarsman", flag, (char *)"--cni-bin-dir=/a,/b", (char *)"--bridge-name=mine0", NULL };
    config_init(c);
    assert_int_equal(config_parse(c, 4, argv, NULL, NULL), 0);
    c->guest = true;
}

static int remember(void *user, const struct instance_info *place)
{
    struct instance_info *seen = user;
    assert_true(place->config.guest);
    assert_string_equal(place->config.run_dir, HERE);
    assert_string_equal(place->config.bridge_name, "mine0");
    assert_string_equal(place->config.cni_bin_dirs[1], "/b");
    seen->pid = place->pid;
    seen->alive = place->alive;
    return 1;
}

FACT(a_place_is_found_with_its_settings_also_when_its_process_is_gone)
{
    AUTO(config_done) struct config c = { 0 };
    struct instance_info seen = { .pid = 0 };
    int fd = -1;
    assert_int_equal(path_mkdirs(HERE, 0700, NULL), 0);
    configure(&c, HERE);
    assert_int_equal(instance_register(fact_folder(), &c, &fd, NULL), 0);
    assert_int_equal(instances_each(fact_folder(), remember, &seen, NULL), 1);
    assert_true(seen.alive);
    assert_int_equal(seen.pid, getpid());
    (void)close(fd); /* as a kill does */
    assert_int_equal(instances_each(fact_folder(), remember, &seen, NULL), 1);
    assert_false(seen.alive);
    (void)rmdir(HERE);
    assert_int_equal(instances_each(fact_folder(), remember, &seen, NULL), 0); /* nothing is left of it */
}

FACT(two_processes_never_run_in_one_folder)
{
    AUTO(config_done) struct config c = { 0 };
    struct err err = ERR_INIT;
    int first = -1, second = -1;
    AUTO(free) char *usual = instance_choose_guest_run_dir(fact_folder());
    configure(&c, usual);
    assert_int_equal(instance_register(fact_folder(), &c, &first, NULL), 0);
    assert_int_equal(instance_register(fact_folder(), &c, &second, &err), -EBUSY);
    assert_non_null(strstr(err.msg, "another process runs pods there (play "));
    AUTO(free) char *next = instance_choose_guest_run_dir(fact_folder());
    assert_string_not_equal(next, usual);
    (void)close(first);
    instance_unregister(fact_folder(), usual);
}
