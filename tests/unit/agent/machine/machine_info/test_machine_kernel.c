/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the kernel's parameters in a directory that stands in for /proc/sys. */
#include "machine_info/kernel.h"

#include "base/file.h"
#include "fact.h"

FACT(the_parameters_of_a_kubelet_are_set_even_if_one_fails)
{
    struct err err = ERR_INIT;

    assert_int_equal(path_mkdirs(fact_path("kernel"), 0700, NULL), 0);
    assert_int_equal(path_mkdirs(fact_path("vm"), 0700, NULL), 0);
    (void)fact_file("kernel/panic", "0\n");
    assert_int_equal(machine_set_kernel_parameters(fact_folder(), &err), 0);
    fact_file_says("kernel/panic", "10\n");
    assert_false(path_exists(fact_path("kernel/panic_on_oops")));

    assert_int_equal(path_mkdirs(fact_path("vm/overcommit_memory"), 0700, NULL), 0);
    (void)fact_file("kernel/panic_on_oops", "0\n");
    assert_true(machine_set_kernel_parameters(fact_folder(), &err) < 0);
    assert_non_null(strstr(err.msg, "overcommit_memory"));
    fact_file_says("kernel/panic_on_oops", "1\n");
}

FACT(a_disabled_memory_cgroup_is_recognized)
{
    assert_true(machine_memory_cgroup_is_off("cpuset cpu io pids\n", ""));
    assert_true(machine_memory_cgroup_is_off("", "cpu\t2\t1\t1\nmemory\t0\t1\t0\n"));
    assert_false(machine_memory_cgroup_is_off("cpuset cpu io memory pids\n", "cpu\t0\t1\t1\n"));
    assert_false(machine_memory_cgroup_is_off("", "cpu\t2\t1\t1\nmemory\t0\t10\t1\n"));
    assert_false(machine_memory_cgroup_is_off("", ""));
}
