/* SPDX-License-Identifier: Apache-2.0 */
/* The choice of CPUs and NUMA nodes on invented machines. scenario.h explains the notation. */
#include "fact.h"
#include "scenario.h"

#define CPUS        "--cpu-manager-policy=static --kube-reserved=cpu=500m"
#define OPTION(o)   " --cpu-manager-policy-options=" o "=true"
#define MEMORY      " --memory-manager-policy=Static --reserved-memory=0:memory=1Gi"
#define TOPOLOGY(p) " --topology-manager-policy=" p
#define SINGLE      TOPOLOGY("single-numa-node")
#define NO_FIT      "UnexpectedAdmissionError"
#define UNALIGNED   "TopologyAffinityError"

static const struct machine_shape laptop = { 1, 1, 1, 4, 8 }, hybrid = { 1, 1, 1, 4, 6 }, dual = { 2, 2, 2, 8, 16 },
                                  chiplets = { 1, 1, 4, 16, 16 }, quad = { 2, 4, 4, 16, 16 },
                                  one_node = { 2, 1, 2, 8, 8 }, large = { 2, 16, 16, 256, 512 };

struct assign_case {
    const struct machine_shape *machine;
    const char *flags, *pods, *expected;
};

/* Node 0 has two devices of which one is taken, and node 1 has two free ones. */
static void check_assignments(const struct assign_case *cases, size_t len)
{
    static const struct device_pool pool = {
        "a/b", { { .nodes = 1, .total = 2, .free = 1 }, { .nodes = 2, .total = 2, .free = 2 } }, 2
    };
    size_t wrong = 0;

    for (const struct assign_case *c = cases; c < cases + len; c++) {
        AUTO(free) char *result = scenario_run(c->machine, c->flags, &(struct device_pools){ &pool, 1 }, c->pods);

        if (str_eq(result, c->expected))
            continue;
        print_error("%s, pods %s: expected %s, got %s\n", c->flags, c->pods, c->expected, result);
        wrong++;
    }
    assert_int_equal(wrong, 0);
}

FACT(cpus_are_packed_into_whole_units)
{
    static const struct assign_case cases[] = {
        { &laptop, CPUS, "m1 m2 m3 m1 m1", "4 1,5 2-3,6 7 " NO_FIT },
        { &laptop, CPUS, "m1.5+m2", "shared+1,5" },
        { &laptop, CPUS, "m7 m1 -0 m1", "1-7 " NO_FIT " 4" },
        { &laptop, CPUS, "m4294967297", NO_FIT },
        { &laptop, CPUS " --reserved-cpus=3,7", "m6", "0-2,4-6" },
        { &laptop, CPUS " --reserved-cpus=99", "m8 m7", NO_FIT " 1-7" },
        { &laptop, CPUS " --system-reserved=cpu=600m", "m1", "1" },
        { &hybrid, CPUS " --reserved-cpus=2,3", "m2 m2", "0,4 1,5" },
        { &dual, CPUS, "m8 m2", "4-7,12-15 1,9" },
        { &quad, CPUS, "m9 m4", "1,8-15 4-7" },
        { &one_node, CPUS, "m4", "4-7" },
    };

    check_assignments(cases, ARRAY_LEN(cases));
}

FACT(only_the_resources_of_init_containers_are_reused)
{
    static const struct assign_case cases[] = {
        { &laptop, CPUS, "i6+m2+m4 m1 m1", "1-3,5-7+1,5+2-3,6-7 4 " NO_FIT },
        { &laptop, CPUS, "s2+i2+m2", "1,5+2,6+2,6" },
        { &laptop, CPUS, "s4+m4 m7", NO_FIT " 1-7" },
        { &laptop, CPUS OPTION("full-pcpus-only"), "i6+m6", "1-3,5-7+1-3,5-7" },
        { &dual, CPUS SINGLE, "i8+m2", "4-7,12-15+4,12" },
        { &laptop, CPUS MEMORY, "i1/6+m1/6 m1/1 m1/1", "4@0+4@0 1@0 " NO_FIT },
        { &laptop, CPUS MEMORY, "s1/4+m1/4", NO_FIT },
    };

    check_assignments(cases, ARRAY_LEN(cases));
}

/* The scheduler counts only a pod's peak, so it would send pods for any further CPU that an init container held. */
FACT(a_pod_holds_no_more_cpus_than_it_needs_at_one_time)
{
    static const struct assign_case cases[] = {
        { &laptop, CPUS, "i1+m2 m5", "1+1,5 2-4,6-7" },
        { &laptop, CPUS, "i2+m1 m5", "1,4+4 2-3,5-7" },
        { &laptop, CPUS, "i1+i2+m0.5 m5", "1+1,5+shared 2-4,6-7" },
        { &laptop, CPUS, "s2+i1+m2 m3", "1,5+2+2,6 3-4,7" },
        { &dual, CPUS, "i2+m8 m7", "4,12+4-7,12-15 1-3,8-11" },
        { &dual, CPUS SINGLE, "i1+m2 m5", "1+1,9 2-3,8,10-11" },
    };

    check_assignments(cases, ARRAY_LEN(cases));
}

FACT(options_change_the_choice_of_cpus)
{
    static const struct assign_case cases[] = {
        { &laptop, CPUS OPTION("full-pcpus-only"), "m1 m2", "SMTAlignmentError 1,5" },
        { &laptop, CPUS OPTION("full-pcpus-only") " --reserved-cpus=0,1", "m6 m4", "SMTAlignmentError 2-3,6-7" },
        { &chiplets, CPUS, "m4 m2 m2", "1-4 5-6 7-8" },
        { &chiplets, CPUS OPTION("prefer-align-cpus-by-uncorecache"), "m4 m2 m2", "4-7 1-2 8-9" },
        { &dual, CPUS, "m12", "1-2,4-7,9-10,12-15" },
        { &dual, CPUS OPTION("distribute-cpus-across-numa"), "m12", "1-6,9-14" },
        { &dual, CPUS OPTION("distribute-cpus-across-numa") OPTION("full-pcpus-only"), "m10", "1-2,4-6,9-10,12-14" },
    };

    check_assignments(cases, ARRAY_LEN(cases));
}

FACT(topology_policies_align_or_reject)
{
    static const struct assign_case cases[] = {
        { &dual, CPUS TOPOLOGY("best-effort"), "m4 m6 m4", "1-2,9-10 4-6,12-14 3,7,11,15" },
        { &dual, CPUS TOPOLOGY("restricted"), "m4 m6 m4", "1-2,9-10 4-6,12-14 " UNALIGNED },
        { &dual, CPUS TOPOLOGY("restricted"), "m10", "1,4-7,9,12-15" },
        { &dual, CPUS SINGLE, "m10 m0.5", UNALIGNED " shared" },
        { &dual, CPUS SINGLE, "m4+m4", "1-2,9-10+4-5,12-13" },
        { &dual, CPUS SINGLE " --topology-manager-scope=pod", "m6+m4 m4+m4", UNALIGNED " 4-5,12-13+6-7,14-15" },
        { &quad, CPUS TOPOLOGY("restricted"), "m8", "4-11" },
        { &quad, CPUS TOPOLOGY("restricted") " --topology-manager-policy-options=prefer-closest-numa-nodes=true", "m8",
          "4-7,12-15" },
        { &large, CPUS MEMORY SINGLE, "m32", "16-31,272-287@1" },
    };

    check_assignments(cases, ARRAY_LEN(cases));
}

FACT(cpus_and_memory_follow_the_devices)
{
    static const struct assign_case cases[] = {
        { &dual, CPUS MEMORY SINGLE, "m2/1/0/2", "4,12@1" },
        { &dual, CPUS SINGLE, "m2/1/0/1+m2/1/0/1", "1,9+4,12" },
        { &dual, CPUS SINGLE, "i0.5/1/0/2+m2/1/0/1", "shared+4,12" },
        { &dual, CPUS SINGLE, "m8 m2/1/0/2", "4-7,12-15 " UNALIGNED },
        { &dual, CPUS SINGLE, "m0.5/1/0/3", UNALIGNED },
    };

    check_assignments(cases, ARRAY_LEN(cases));
}

FACT(a_node_serves_its_memory_alone_or_in_one_group)
{
    static const struct assign_case cases[] = {
        { &dual, CPUS MEMORY, "m0.5/8 m0.5/7 m0.5/1", "shared@1 shared@0 " NO_FIT },
        { &dual, CPUS MEMORY, "m0.5/9 m0.5/1", "shared@0-1 shared@0-1" },
        { &dual, CPUS MEMORY, "m0.5/1 m0.5/9 -0 m0.5/9", "shared@0 " NO_FIT " shared@0-1" },
        { &dual, CPUS MEMORY SINGLE, "m2/8 m2/1/2 m2/1/1", "4,12@1 1,9@0 " NO_FIT },
        { &dual, CPUS MEMORY SINGLE, "m2/9", UNALIGNED },
    };

    check_assignments(cases, ARRAY_LEN(cases));
}

FACT(cpu_lists_are_parsed_and_printed)
{
    static const char *const valid[][2] = { { "", "" },
                                            { "3,1,2\n", "1-3" },
                                            { "0,63-64, 2046-2047", "0,63-64,2046-2047" } };
    static const char *const invalid[] = { "1-0", "1,", ",1", "-1", "1-", "1-2-3", "a", "2048", "99999999999" };
    struct cpuset set;

    for (size_t i = 0; i < ARRAY_LEN(valid); i++) {
        assert_int_equal(cpuset_parse(valid[i][0], &set), 0);
        AUTO(free) char *text = cpuset_format(&set);
        assert_string_equal(text, valid[i][1]);
    }
    for (size_t i = 0; i < ARRAY_LEN(invalid); i++)
        assert_true(cpuset_parse(invalid[i], &set) < 0);
}
