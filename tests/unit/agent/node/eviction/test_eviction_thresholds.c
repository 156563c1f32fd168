/* SPDX-License-Identifier: Apache-2.0 */
#include "thresholds.h"

#include "config/thresholds.h"
#include "fact.h"

#define MI (INT64_C(1) << 20)
#define GI (INT64_C(1) << 30)

struct settings { /* Each map is written as "signal=value signal=value". */
    const char *hard, *soft, *grace, *reclaim;
    bool enforces_pods;
};

static struct arena *arena;

static void setup(void)
{
    arena = arena_new(MIB);
}

static void teardown(void)
{
    arena_unref(arena);
}
EACH_FACT(setup, teardown);

static struct config_map map_from(const char *text)
{
    AUTO(strv_free) char **pairs = strv_split(str_or(text, ""), ' ');
    struct config_map map = { .items = arena_alloc(arena, (strv_len(pairs) + 1) * sizeof(*map.items)) };

    for (char **pair = pairs; *pair && **pair; pair++) {
        const size_t len = strcspn(*pair, "=");
        map.items[map.len++] =
            (struct config_pair){ arena_strndup(arena, *pair, len), arena_strdup(arena, *pair + len + 1) };
    }
    return map;
}

static struct thresholds thresholds_from(const struct settings *s)
{
    char pods[] = "pods", *enforced[] = { s->enforces_pods ? pods : NULL, NULL };
    const struct config config = { .eviction_hard = map_from(s->hard),
                                   .eviction_soft = map_from(s->soft),
                                   .eviction_soft_grace = map_from(s->grace),
                                   .eviction_min_reclaim = map_from(s->reclaim),
                                   .enforce_node_allocatable = enforced,
                                   .eviction_transition_ms = 300000 };
    struct thresholds t;

    thresholds_init(&t, &config);
    return t;
}

/* Each signal has a capacity of 1000, and this much of it is available. */
static struct observations observe_all(int64_t available, int64_t boot_ms)
{
    struct observations o = { .boot_ms = boot_ms };

    for (size_t i = 0; i < SIGNAL_NR; i++)
        o.of[i] = (struct observation){ available, available < 0 ? -1 : 1000 };
    return o;
}

/* Describes the result as the letters of the conditions, followed by the shortage. */
static const char *update(struct thresholds *t, const struct observations *o)
{
    struct shortage s;
    const bool is_short = thresholds_update(t, o, &s);
    const char *conditions = arena_printf(arena, "%s%s%s", t->conditions[NODE_MEMORY_PRESSURE] ? "M" : "",
                                          t->conditions[NODE_DISK_PRESSURE] ? "D" : "",
                                          t->conditions[NODE_PID_PRESSURE] ? "P" : "");

    if (!is_short)
        return conditions;
    return arena_printf(arena, "%s %s %s %s %d<%d%s%s", conditions, s.hard ? "hard" : "soft",
                        eviction_signal_name(s.signal), eviction_resource_name(s.resource), (int)s.available.whole,
                        (int)s.threshold.whole, s.on_nodefs ? " nodefs" : "", s.on_imagefs ? " imagefs" : "");
}

FACT(a_threshold_is_a_quantity_or_a_percentage)
{
    static const struct {
        const char *value;
        int64_t capacity, amount;
    } cases[] = {
        { "100Mi", 5, 100 * MI },
        { "7.5%", 1000, 75 },
        { "10%", 263173212LL * 1024, 26948937310LL }, /* The kubelet rounds in single precision. */
        { "100%", INT64_MAX, INT64_MAX },
        { "99999999999999%", INT64_MAX, 0 },
        { "nonsense", 1000, 0 },
        { "%", 1000, 0 },
        { "", 1000, 0 },
        { NULL, 1000, 0 },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct k8s_quantity amount = config_threshold_amount(cases[i].value, cases[i].capacity);
        assert_int_equal(k8s_quantity_value(&amount), cases[i].amount);
    }
}

FACT(the_most_urgent_threshold_is_the_shortage)
{
    static const struct {
        struct settings settings;
        bool dedicated_imagefs;
        const char *result;
    } cases[] = {
        { { .hard = "memory.available=50" }, false, "" },
        { { .hard = "memory.available=51" }, false, "M hard memory.available memory 50<51" },
        { { .hard = "nodefs.available=0% imagefs.available=100%" }, false, "" },
        { { .hard = "pid.available=10%" }, false, "P hard pid.available pids 50<100" },
        { { .hard = "nodefs.inodesFree=60" }, false, "D hard nodefs.inodesFree inodes 50<60 nodefs imagefs" },
        { { .hard = "nodefs.available=60" }, true, "D hard nodefs.available ephemeral-storage 50<60 nodefs" },
        { { .hard = "imagefs.inodesFree=60" }, true, "D hard imagefs.inodesFree inodes 50<60 imagefs" },
        { { .hard = "containerfs.available=60" }, false, "" },
        { { .hard = "allocatableMemory.available=60" }, false, "M hard allocatableMemory.available memory 50<60" },
        { { .hard = "pid.available=60 nodefs.available=60 memory.available=70" },
          false,
          "MDP hard memory.available memory 50<70" },
        { { .hard = "pid.available=60", .soft = "nodefs.available=60", .grace = "nodefs.available=1s" },
          false,
          "DP hard pid.available pids 50<60" },
        { { .hard = "pid.available=60", .soft = "memory.available=60", .grace = "memory.available=1s" },
          false,
          "MP soft memory.available memory 50<60" },
        { { .soft = "pid.available=60", .grace = "pid.available=0s" }, false, "P hard pid.available pids 50<60" },
        { { .soft = "pid.available=60", .grace = "pid.available=1h" }, false, "P" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct thresholds t = thresholds_from(&cases[i].settings);
        struct observations o = observe_all(50, 1000);

        o.dedicated_imagefs = cases[i].dedicated_imagefs;
        (void)update(&t, &o);
        o.boot_ms += 1000;
        assert_string_equal(update(&t, &o), cases[i].result);
    }
}

FACT(the_hard_memory_threshold_applies_to_the_pods_cgroup_if_allocatable_is_enforced)
{
    static const struct {
        struct settings settings;
        const char *result;
        int64_t alarm_bytes;
    } cases[] = {
        { { .hard = "memory.available=10%", .enforces_pods = true },
          "M hard allocatableMemory.available memory 19<20",
          180 },
        { { .hard = "memory.available=10%" }, "", 200 },
        { { .soft = "memory.available=30", .grace = "memory.available=1s", .enforces_pods = true }, "", 200 },
        { { .soft = "allocatableMemory.available=300", .grace = "allocatableMemory.available=1s" }, "M", 0 },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct thresholds t = thresholds_from(&cases[i].settings);
        struct observations o = observe_all(900, 1000);

        o.of[SIGNAL_PODS_MEMORY] = (struct observation){ 19, 200 };
        assert_string_equal(update(&t, &o), cases[i].result);
        assert_int_equal(thresholds_pods_memory_bytes(&t, 200), cases[i].alarm_bytes);
    }
}

FACT(thresholds_follow_the_observations_over_time)
{
#define SOFT      .soft = "pid.available=100", .grace = "pid.available=30s"
#define SHORT(is) "P " is " pid.available pids "
    static const struct {
        const char *name;
        struct settings settings;
        struct {
            int64_t at_ms, available;
            const char *result;
        } steps[7];
    } cases[] = {
        { "a soft threshold must be met without a break",
          { SOFT },
          { { 1000, 50, "P" },
            { 20000, 100, "P" },
            { 21000, 50, "P" },
            { 50999, 50, "P" },
            { 51000, 50, SHORT("soft") "50<100" } } },
        { "a condition outlasts the shortage by the transition period",
          { .hard = "pid.available=100" },
          { { 1000, 50, SHORT("hard") "50<100" }, { 300999, 500, "P" }, { 301000, 500, "" } } },
        { "the minimum reclaim applies only once a threshold has been met",
          { .hard = "pid.available=100", .reclaim = "pid.available=20%" },
          { { 1, 250, "" },
            { 2, 99, SHORT("hard") "99<100" },
            { 3, 299, SHORT("hard") "299<100" },
            { 4, 300, "P" },
            { 5, 250, "P" } } },
        { "a minimum reclaim of 100% is not disabled",
          { .hard = "pid.available=100", .reclaim = "pid.available=100%" },
          { { 1, 99, SHORT("hard") "99<100" }, { 2, 999, SHORT("hard") "999<100" } } },
        { "the minimum reclaim does not apply during the grace period",
          { SOFT, .reclaim = "pid.available=200" },
          { { 1000, 50, "P" }, { 2000, 150, "P" }, { 40000, 150, "P" } } },
        { "a failed measurement causes no pressure", { .hard = "pid.available=100" }, { { 1000, -1, "" } } },
        { "a failed measurement evicts nothing, and ends neither a grace period nor a condition",
          { SOFT },
          { { 1000, 50, "P" },
            { 20000, -1, "P" },
            { 31000, 50, SHORT("soft") "50<100" },
            { 32000, -1, "P" },
            { 900000, -1, "P" } } },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct thresholds t = thresholds_from(&cases[i].settings);

        for (size_t k = 0; cases[i].steps[k].result; k++) {
            const struct observations o = observe_all(cases[i].steps[k].available, cases[i].steps[k].at_ms);
            const char *result = update(&t, &o);

            if (!str_eq(result, cases[i].steps[k].result))
                fail_msg("%s, step %zu: \"%s\"", cases[i].name, k, result);
        }
    }
}

FACT(checks_become_more_frequent_near_a_threshold)
{
    static const struct {
        int64_t before_mib, now_mib, elapsed_ms, cpus, interval_ms;
    } cases[] = {
        { 50000, 50000, 10000, 1, 10000 }, { 49000, 50000, 10000, 1, 10000 }, { 50100, 48100, 10000, 1, 10000 },
        { 50100, 30100, 10000, 1, 7500 },  { 10100, 1100, 1000, 1, 250 },     { 100, 99, 1000, 1, 1000 },
        { 8292, 8292, 10000, 1, 5000 },    { 8292, 8292, 10000, 4, 2000 },    { 50000, -1, 10000, 1, 1000 },
        { -1, -1, 10000, 1, 10000 },       { -1, 50000, 1000, 1, 10000 },
    };
    const struct thresholds t = thresholds_from(&(struct settings){ .hard = "memory.available=100Mi" });

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct observations before = observe_all(0, 1000), now = observe_all(0, 1000 + cases[i].elapsed_ms);

        before.of[SIGNAL_MEMORY] = (struct observation){ cases[i].before_mib * MI, 64 * GI };
        now.of[SIGNAL_MEMORY] = (struct observation){ cases[i].now_mib * MI, 64 * GI };
        const int64_t interval_ms = thresholds_check_interval_ms(&t, cases[i].cpus, &before, &now);
        if (interval_ms != cases[i].interval_ms)
            fail_msg("row %zu: %lld ms", i, (long long)interval_ms);
    }
}
