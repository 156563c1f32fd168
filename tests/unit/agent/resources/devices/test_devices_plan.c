/* SPDX-License-Identifier: Apache-2.0 */
#include "fact.h"
#include "plan.h"

static const struct k8s_allocated_device gpu = { "it", "d", "p", "gpu", false, NULL, { NULL, 0 } };

static char *conflict(const char *name, const char *uid, struct k8s_allocated_device device, struct claim_facts facts)
{
    static const char *const pods[] = { "old" };
    const struct k8s_allocation allocation = { { { &device, 1 } } };
    const struct k8s_resource_claim_object claim = { .metadata = { .namespace = "n", .name = name, .uid = uid },
                                                     .status.allocation = &allocation };
    const struct claim_record record = { "n", "a", "1", { pods, 1 }, .results = { &gpu, 1 } };

    return claim_conflict(&claim, &record, &facts);
}

FACT(a_claim_waits_only_for_an_exclusive_device_whose_pods_are_ending)
{
    const struct claim_facts active = { .active = 1 }, stopping = { .active = 0 }, ended = { .ended = 1 };
    const struct k8s_allocated_device other = { "it", "d", "p", "other", false, NULL, { NULL, 0 } };
    const struct {
        const char *name, *uid;
        struct k8s_allocated_device device;
        struct claim_facts facts;
        const char *expected;
    } cases[] = {
        { "b", "2", gpu, active, NULL },
        { "b", "2", gpu, stopping, "still prepared" },
        { "b", "2", other, ended, NULL },
        { "b", "2", { "it", "d", "p", "gpu", true, NULL, { NULL, 0 } }, ended, NULL },
        { "b", "2", { "it", "d", "p", "gpu", false, "share", { NULL, 0 } }, ended, NULL },
        { "a", "2", other, active, "different UID 1" },
        { "a", "1", gpu, stopping, NULL },
        { "a", "1", other, stopping, "being unprepared" },
        { "a", "1", gpu, ended, "being unprepared" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(free) char *why = conflict(cases[i].name, cases[i].uid, cases[i].device, cases[i].facts);
        if (cases[i].expected ? !strstr(str_or(why, ""), cases[i].expected) : why != NULL)
            fail_msg("case %zu: %s", i, str_or(why, "no conflict"));
    }
}

FACT(a_plugin_chooses_among_the_aligned_devices_if_they_suffice)
{
    static const struct numa_node nodes[] = { { 0 }, { 1 } };
    static const char *const ids[] = { "a", "b", "c", "d" }, *const favourites[] = { "c", "a", "d" };
    static const char *const expected[] = { "d", "db", "bdc" }; /* Node 1 has b and d. */
    const struct allocation_record record = { "pod", "c", .resource = "a/b" };
    const struct allocation_holder self = { &record, POD_ACTIVE };
    const struct device_ids preferred = { { favourites, ARRAY_LEN(favourites) } };
    struct plugin_device devices[ARRAY_LEN(ids)];
    struct inventory all = { devices, ARRAY_LEN(ids), ARRAY_LEN(ids), MAP_INIT };
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);

    for (size_t i = 0; i < ARRAY_LEN(ids); i++) {
        devices[i] = (struct plugin_device){ ids[i], "Healthy", { { &nodes[i % 2], 1 } } };
        (void)map_put(&all.by_id, ids[i], &devices[i]);
    }
    for (size_t count = 1; count <= ARRAY_LEN(expected); count++) {
        const struct selection_input in = { &all, &self, 1, .count = count, .preferred = &preferred, .affinity = 2 };
        struct selection s;

        assert_int_equal(allocation_select(&in, arena, &s, NULL), 0);
        assert_int_equal(s.ids.len, count);
        for (size_t i = 0; i < count; i++)
            assert_int_equal(s.ids.items[i][0], expected[count - 1][i]);
    }
    map_done(&all.by_id);
}

FACT(a_claim_with_admin_access_holds_up_no_other)
{
    static const char *const pods[] = { "old" };
    const struct k8s_allocated_device watched = { "it", "d", "p", "gpu", true, NULL, { NULL, 0 } };
    const struct claim_device prepared = { .driver = "d", .pool = "p", .device = "gpu" };
    const struct k8s_allocation allocation = { { { &gpu, 1 } } };
    const struct k8s_resource_claim_object claim = { .metadata = { .namespace = "n", .name = "b", .uid = "2" },
                                                     .status.allocation = &allocation };
    struct claim_record record = {
        "n", "a", "1", { pods, 1 }, .results = { &watched, 1 }, .devices = { &prepared, 1 }
    };

    assert_null(claim_conflict(&claim, &record, &(struct claim_facts){ .ended = 1 }));
    record.results.len = 0; /* as in the checkpoint of an older release */
    AUTO(free) char *why = claim_conflict(&claim, &record, &(struct claim_facts){ .ended = 1 });
    assert_non_null(why);
}

FACT(a_pod_needs_a_reservation_and_must_own_a_generated_claim)
{
    const struct k8s_claim_consumer consumer = { .uid = "u" };
    const struct k8s_resource_claim_object claim = { .metadata = { .namespace = "n", .name = "c", .uid = "1" },
                                                     .status.reserved_for = { &consumer, 1 } };
    AUTO(free) char *unowned = claim_refusal(&claim, "u", "p", true);
    AUTO(free) char *unreserved = claim_refusal(&claim, "v", "p", false);
    AUTO(free) char *unallocated = claim_refusal(&claim, "u", "p", false);

    assert_string_equal(unowned, "ResourceClaim n/c was not created for pod n/p (pod is not owner)");
    assert_string_equal(unreserved, "pod p (v) is not allowed to use ResourceClaim c (1)");
    assert_string_equal(unallocated, "ResourceClaim c: not allocated");
}

FACT(a_device_matches_its_request_and_without_one_matches_all)
{
    static const char *const requests[] = { "gpu/large" };
    const struct claim_device named = { .requests = { requests, 1 } }, unnamed = { .driver = "d" };

    assert_true(claim_device_matches(&named, "gpu"));
    assert_true(claim_device_matches(&named, "gpu/large"));
    assert_true(claim_device_matches(&named, NULL));
    assert_false(claim_device_matches(&named, "gp"));
    assert_true(claim_device_matches(&unnamed, "gpu"));
}
