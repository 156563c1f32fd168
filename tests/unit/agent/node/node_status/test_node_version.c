/* SPDX-License-Identifier: Apache-2.0 */
#include "k8s/version.h"

#include "fact.h"

FACT(the_minor_version_of_a_server)
{
    static const struct {
        struct k8s_version version;
        int minor;
    } cases[] = {
        { { "1", "32", NULL }, 32 }, { { "1", "33+", "" }, 33 },
        { { "1", "37", "35" }, 35 }, { { "1", "34", "40" }, 34 },
        { { "", "", NULL }, -1 },    { { "2", "0", NULL }, -1 },
        { { "1", NULL, "33" }, -1 }, { { "1", "99999999999", NULL }, -1 },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        assert_int_equal(k8s_version_minor(&cases[i].version), cases[i].minor);
}

FACT(the_minor_version_in_a_text)
{
    assert_int_equal(k8s_version_parse_minor("v1.33.4-eks-1\n"), 33);
    assert_int_equal(k8s_version_parse_minor("1.32"), 32);
    assert_int_equal(k8s_version_parse_minor("v2.1.0"), -1);
    assert_int_equal(k8s_version_parse_minor("v1.-3"), -1);
    assert_int_equal(k8s_version_parse_minor(""), -1);
    assert_int_equal(k8s_version_parse_minor(NULL), -1);
}

FACT(the_agent_has_the_version_of_the_types)
{
    assert_int_equal(k8s_version_parse_minor(KUBERNETES_VERSION), K8S_MINOR_NEWEST);
}
