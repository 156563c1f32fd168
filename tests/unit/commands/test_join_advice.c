/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the warnings about a node that could harm its cluster. */
#include "join/advice.h"

#include <errno.h>

#include "fact.h"

static bool resolver_advice_has(const char *path, const char *servers, const char *wanted)
{
    AUTO(strv_free) char **list = strv_split(servers, ' ');
    AUTO(buf_done) struct buf out = BUF_TEXT;

    join_describe_resolver(path, list, "192.0.2.10", &out);
    return strstr(buf_str(&out), wanted);
}

FACT(a_resolver_that_pods_cannot_reach_is_named)
{
    assert_true(resolver_advice_has("/etc/resolv.conf", "127.0.0.1 ::1", "CoreDNS use 192.0.2.10"));
    assert_true(resolver_advice_has("/etc/pods.conf", "127.0.0.1", "CoreDNS would crash"));
    assert_false(resolver_advice_has("/etc/resolv.conf", "127.0.0.1 192.0.2.1", "warning"));
    assert_false(resolver_advice_has("/etc/resolv.conf", "", "warning"));
}

FACT(each_upgrade_plan_is_named_once)
{
    static const struct json_pair pairs[] = { { "zone", "a" }, { "plan.upgrade.cattle.io/agents", "hash" } };
    const struct json_map labels = { pairs, ARRAY_LEN(pairs) };
    AUTO(strv_free) char **plans = strv_new();
    AUTO(buf_done) struct buf out = BUF_TEXT;

    join_describe_upgrade_plans("n1", plans, &out);
    assert_true(str_has_prefix(buf_str(&out), "note: "));
    join_collect_upgrade_plans(&labels, &plans);
    join_collect_upgrade_plans(&labels, &plans);
    join_describe_upgrade_plans("n1", plans, &out);
    assert_non_null(strstr(buf_str(&out), "node n1 plan.upgrade.cattle.io/agents=disabled\n"));
}

FACT(a_refused_handshake_names_mldsa_unless_the_library_has_it)
{
    struct err err = ERR_INIT;

    (void)err_set(&err, -EPROTO, "gnutls_handshake() failed: Error in the pull function.");
    assert_false(join_explain_refused_handshake(&err, false));
    (void)err_set(&err, -EPROTO, "gnutls_handshake() failed: Handshake failed");
    assert_false(join_explain_refused_handshake(&err, true));
    assert_true(join_explain_refused_handshake(&err, false));
    assert_true(str_has_prefix(err.msg, "gnutls_handshake() failed: Handshake failed: "));
    assert_non_null(strstr(err.msg, "ML-DSA keys needs GnuTLS 3.8.10"));
}
