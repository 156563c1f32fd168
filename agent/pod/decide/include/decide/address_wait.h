/* SPDX-License-Identifier: Apache-2.0 */
/*
 * address_wait.h - how long a pod's first process waits for other nodes to learn the pod's address. Pure.
 *
 * A NetworkPolicy on another node admits a pod only once that node has seen the address in the pod's status. A packet
 * before that is dropped, which costs a second with TCP and five with DNS.
 *
 * No node acknowledges the address. But the others get it through their watches at about the same time as this node.
 * The pod therefore waits for that, and then as long again, because a cluster that is slow for us is slow for them.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct address_wait { /* All zero: the pod does not wait. */
    int64_t since_boot_ns;
    int64_t until_boot_ns;
    bool is_published; /* The Pod object has shown the address. */
};

/* Call it when the sandbox has its address. */
struct address_wait address_wait_begin(int64_t now_boot_ns);
/* Call it whenever the Pod object shows that address. */
void address_wait_record_published(struct address_wait *wait, int64_t now_boot_ns);
