/* SPDX-License-Identifier: Apache-2.0 */
/* fuzz_firewall_listing.c - the output of iptables and nft. The agent may delete only rules that name its bridge. */
#include <stdint.h>
#include <stdlib.h>

#include "base/mem.h"
#include "base/str.h"
#include "diagnose/ruleset.h"
#include "fuzz.h"
#include "pods/bridge/forward_rules.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct firewall_needs needs = { .bridge = "pods",
                                          .has_family = { true, true },
                                          .pods = { { { 10, 244, 1 }, 4, 24 } },
                                          .serves = true,
                                          .tunnels = { { "flannel.1", FIREWALL_IPV4, 8472 } },
                                          .tunnels_len = 1 };
    AUTO(free) char *listing = xstrndup(size ? (const char *)data : "", size);
    AUTO(strv_free) char **findings = strv_new();
    AUTO(buf_done) struct buf commands = BUF_TEXT;

    ruleset_check_nftables(listing, NULL, &needs, &findings);
    ruleset_check_iptables(listing, "iptables", FIREWALL_IPV4, &needs, &findings);
    forward_rules_plan(&(struct forward_rules){ .bridge = "pods", .serves = true }, listing, &commands);
    AUTO(strv_free) char **lines = strv_split(buf_str(&commands), '\n');

    for (char **line = lines; *line; line++)
        if (**line && !strstr(*line, "pods"))
            abort();
    return 0;
}
