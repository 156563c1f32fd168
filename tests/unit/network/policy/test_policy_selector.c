/* SPDX-License-Identifier: Apache-2.0 */
/* The compiled selectors of policies agree with the plain evaluation. */
#include "selector.h"

#include "base/mem.h"
#include "fact.h"
#include "k8s/label_selector.h"

static const char *const words[] = { "", "a", "b", "c", "d", "e", "f", "g", "h", "i", "j", "k" };
static const char *const operators[] = { "In", "NotIn", "NotIn", "Exists", "DoesNotExist", "NotIn", "In", "Near" };

static size_t pick(size_t count)
{
    static uint64_t state;

    state = state * 6364136223846793005U + 1442695040888963407U;
    return (size_t)(state >> 33) % count;
}

static struct json_map pick_labels(struct json_pair *pairs, size_t one_in)
{
    size_t len = 0;

    for (size_t i = 1; i < ARRAY_LEN(words); i++)
        if (!pick(one_in))
            pairs[len++] = (struct json_pair){ words[i], words[pick(3)] };
    return (struct json_map){ pairs, len };
}

FACT(random_selectors_match_as_kubernetes_defines)
{
    enum { ROUNDS = 20000, EXPRESSIONS = 4, VALUES = 3 };
    size_t matches = 0;

    for (size_t round = 0; round < ROUNDS; round++) {
        struct k8s_label_selector_requirement expressions[EXPRESSIONS];
        const char *values[EXPRESSIONS][VALUES];
        struct json_pair wanted[ARRAY_LEN(words)];
        struct json_pair present[ARRAY_LEN(words)];
        const size_t keys = 1 + pick(ARRAY_LEN(words) - 1);

        for (size_t i = 0; i < EXPRESSIONS; i++) {
            for (size_t k = 0; k < VALUES; k++)
                values[i][k] = words[pick(4)];
            expressions[i].key = words[1 + pick(keys)];
            expressions[i].operator= operators[pick(ARRAY_LEN(operators))];
            expressions[i].values.items = values[i];
            expressions[i].values.len = pick(VALUES + 1);
        }
        struct k8s_label_selector spec = { .match_labels = pick_labels(wanted, 30) };

        spec.match_expressions.items = expressions;
        spec.match_expressions.len = pick(EXPRESSIONS + 1);
        const struct json_map labels = pick_labels(present, 1 + pick(6));
        struct policy_selector *selector = policy_selector_new(&spec);
        const bool is_match = policy_selector_matches(selector, &labels);

        policy_selector_free(selector);
        assert_int_equal(is_match, k8s_label_selector_matches(&spec, &labels));
        matches += is_match;
    }
    assert_in_range(matches, ROUNDS / 10, ROUNDS * 9 / 10);
}
