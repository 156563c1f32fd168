/* SPDX-License-Identifier: Apache-2.0 */
/* test_config_fit.c - swap, memory QoS, feature gates, and the settings that a machine cannot honour. */
#include "test.h"

static void collect_warning(void *user, const char *message)
{
    buf_printf(user, "%s\n", message);
}

/* Parses a file with these fields, and one more flag if it is not NULL. */
static int parse_file(struct config *c, const char *fields, const char *flag, struct buf *warnings, struct err *err)
{
    AUTO(free) char *text = xasprintf(KUBELET "%s", fields);
    AUTO(strv_free)
    char **argv = strv_copy((const char *const[]){ "agent", "--config", fact_file("config", text), flag, NULL });

    config_init(c);
    return config_parse(c, (int)strv_len(argv), argv, &(struct config_warn){ collect_warning, warnings }, err);
}

FACT(memory_settings_are_read_and_shown_with_the_kubelets_types)
{
    AUTO(buf_done) struct buf warnings = BUF_TEXT;
    AUTO(buf_done) struct buf json = BUF_TEXT;
    AUTO(config_done) struct config c = { 0 };

    assert_int_equal(parse_file(&c,
                                "memorySwap: {swapBehavior: LimitedSwap}\nmemoryThrottlingFactor: 0.9\n"
                                "memoryReservationPolicy: TieredReservation\nlogging: {format: json}\n"
                                "featureGates: {NodeSwap: true}\nimageMinimumGCAge: 87600h\n",
                                NULL, &warnings, NULL),
                     0);
    assert_string_equal(buf_str(&warnings), "");
    assert_true(config_has_memory_qos(&c));
    config_print_json(&c, &json);
    assert_non_null(strstr(buf_str(&json), fact_json("'memorySwap':{'swapBehavior':'LimitedSwap'}")));
    assert_non_null(strstr(buf_str(&json), fact_json("'memoryThrottlingFactor':0.9,")));
    assert_non_null(strstr(buf_str(&json), fact_json("'featureGates':{'NodeSwap':true}")));
}

/* Released agents start with each of these. */
FACT(invalid_values_of_settings_that_were_once_ignored_are_warnings)
{
    static const struct {
        const char *fields, *flag, *warning;
    } cases[] = {
        { "memoryThrottlingFactor: 0\n", NULL, "memoryThrottlingFactor: not honoured: expected a number above 0" },
        { "memoryThrottlingFactor: -0.5\n", NULL, "at most 1, got \"-0.5\"" },
        { "memoryThrottlingFactor: 1.01\n", NULL, "at most 1, got \"1.01\"" },
        { "memoryThrottlingFactor: nan\n", NULL, "at most 1, got \"nan\"" },
        { "memoryThrottlingFactor: 0.5x\n", NULL, "at most 1, got \"0.5x\"" },
        { "memoryThrottlingFactor: [0.5]\n", NULL, "at most 1, got a list" },
        { "memoryReservationPolicy: HardReservation\n", NULL, "memoryReservationPolicy: not honoured: expected one" },
        { "logging: {format: JSON}\n", NULL, "logging.format: not honoured: expected one of text|json" },
        { "", "--logging-format=klog", "--logging-format: not honoured: expected one of text|json" },
        { "featureGates: [A=true]\n", NULL, "featureGates: not honoured: expected a map" },
        { "featureGates: A=true\n", NULL, "featureGates: not honoured: expected a map" },
        { "", "--feature-gates==true", "--feature-gates: not honoured: expected key=value" },
        { "failSwapOn: ''\nfailCgroupV1: ''\nmakeIPTablesUtilChains: ''\n", "--fail-swap-on=", "" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(buf_done) struct buf warnings = BUF_TEXT;
        AUTO(config_done) struct config c = { 0 };
        struct err err = ERR_INIT;

        if (parse_file(&c, cases[i].fields, cases[i].flag, &warnings, &err) < 0 ||
            !strstr(buf_str(&warnings), cases[i].warning))
            fail_msg("case %zu: %s%s", i, err.msg, buf_str(&warnings));
        assert_false(c.memory_throttling_factor > 0);
        assert_string_equal(c.memory_reservation_policy, "None");
        assert_string_equal(c.log_format, "text");
    }
}

FACT(each_gate_of_a_long_list_is_named)
{
    enum { GATES = 100 };
    AUTO(buf_done) struct buf warnings = BUF_TEXT;
    AUTO(buf_done) struct buf fields = BUF_TEXT;
    AUTO(config_done) struct config c = { 0 };

    buf_puts(&fields, "featureGates:\n");
    for (int i = 0; i < GATES; i++)
        buf_printf(&fields, "  GateOfADistribution%d: true\n", i);
    assert_int_equal(parse_file(&c, buf_str(&fields), NULL, &warnings, NULL), 0);
    for (int i = 0; i < GATES; i++) {
        AUTO(free) char *gate = xasprintf("GateOfADistribution%d=true", i);
        assert_non_null(strstr(buf_str(&warnings), gate));
    }
}

FACT(the_former_default_factor_gets_a_warning_unless_the_gate_confirms_it)
{
    static const struct config_machine machine = { .cgroup_v2 = true };
    static const char *const flags[] = { NULL, "--feature-gates=MemoryQoS=true" };

    for (size_t i = 0; i < ARRAY_LEN(flags); i++) {
        AUTO(buf_done) struct buf warnings = BUF_TEXT;
        AUTO(config_done) struct config c = { 0 };

        assert_int_equal(parse_file(&c, "memoryThrottlingFactor: 0.9\n", flags[i], &warnings, NULL), 0);
        config_check_machine(&c, &machine, &(struct config_warn){ collect_warning, &warnings });
        assert_int_equal(str_has_prefix(buf_str(&warnings), "memoryThrottlingFactor: 0.9 throttles"), !flags[i]);
    }
}

FACT(the_gates_of_the_flag_add_to_those_of_the_file)
{
    AUTO(buf_done) struct buf warnings = BUF_TEXT;
    AUTO(config_done) struct config c = { 0 };

    assert_int_equal(parse_file(&c, "featureGates: {MemoryQoS: false}\nmemoryThrottlingFactor: 0.9\n",
                                "--feature-gates=NodeSwap=false,Other=true,RotateKubeletServerCertificate=true",
                                &warnings, NULL),
                     0);
    assert_false(config_has_memory_qos(&c));
    assert_non_null(
        strstr(buf_str(&warnings),
               "only MemoryQoS and KubeletEnsureSecretPulledImages can be switched: NodeSwap=false, Other=true\n"));
    assert_non_null(strstr(buf_str(&warnings), "memoryThrottlingFactor: not honoured: the feature gate MemoryQoS is"));
}

FACT(settings_without_an_effect_on_this_machine_are_named)
{
    static const struct config_machine modern = { .cgroup_v2 = true, .can_notify_systemd = true };
    static const struct config_machine old = { .has_swap = true };
    static const struct {
        const char *fields, *warning; /* on the old machine */
    } cases[] = {
        { "shutdownGracePeriod: 60s\n", "" },
        { "memorySwap: {swapBehavior: LimitedSwap}\n", "memorySwap.swapBehavior: not honoured: LimitedSwap needs" },
        { "memoryThrottlingFactor: 1\n", "memoryThrottlingFactor: not honoured: memory QoS needs cgroup v2" },
        { "memoryReservationPolicy: TieredReservation\n", "memoryReservationPolicy: not honoured: memory QoS needs" },
        { "failSwapOn: true\n", "failSwapOn: not honoured" },
        { "failCgroupV1: true\n", "failCgroupV1: not honoured" },
        { "shutdownGracePeriod: 5m\n", "shutdownGracePeriod: systemd can kill the agent before these 300 s" },
        { "shutdownGracePeriodByPodPriority: [{priority: 0, shutdownGracePeriodSeconds: 60}, "
          "{priority: 9, shutdownGracePeriodSeconds: 60}]\n",
          "shutdownGracePeriodByPodPriority: systemd can kill the agent before these 120 s" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(buf_done) struct buf warnings = BUF_TEXT;
        const struct config_warn warn = { collect_warning, &warnings };
        AUTO(config_done) struct config c = { 0 };

        assert_int_equal(parse_file(&c, cases[i].fields, NULL, &warnings, NULL), 0);
        config_check_machine(&c, &modern, &warn);
        assert_string_equal(buf_str(&warnings), "");
        config_check_machine(&c, &old, &warn);
        if (!str_has_prefix(buf_str(&warnings), cases[i].warning) || !warnings.len != !cases[i].warning[0])
            fail_msg("%s: %s", cases[i].fields, buf_str(&warnings));
    }
}

FACT(fields_of_a_cluster_that_depend_on_each_other_are_taken_over)
{
    static const char text[] = KUBELET "evictionSoft: {memory.available: 1Gi}\n"
                                       "evictionSoftGracePeriod: {memory.available: 1m}\n"
                                       "imageGCHighThresholdPercent: 70\nimageGCLowThresholdPercent: 60\n"
                                       "shutdownGracePeriod: 5m\nshutdownGracePeriodCriticalPods: 1m\n"
                                       "enforceNodeAllocatable: [system-reserved]\n";
    AUTO(buf_done) struct buf warnings = BUF_TEXT;
    AUTO(buf_done) struct buf out = BUF_TEXT;
    AUTO(config_done) struct config c = { 0 };

    buf_puts(&out, KUBELET);
    assert_int_equal(config_translate("F", text, strlen(text), (const char *const[]){ NULL },
                                      &(struct config_warn){ collect_warning, &warnings }, &out, NULL),
                     0);
    assert_true(str_has_prefix(buf_str(&warnings), "enforceNodeAllocatable: systemReservedCgroup"));
    assert_int_equal(parse(&c, buf_str(&out), NULL, NULL), 0);
    assert_int_equal(config_validate(&c, NULL), 0);
    assert_int_equal(c.eviction_soft.len, 1);
    assert_int_equal(c.image_gc_high_percent, 70);
    assert_int_equal(c.shutdown_critical_ms, 60000);
}
