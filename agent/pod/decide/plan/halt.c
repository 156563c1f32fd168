/* SPDX-License-Identifier: Apache-2.0 */
/*
 * halt.c - plans for a pod that has to give way to a shutdown of the machine, and that returns after the boot.
 *
 * Its containers stop like those of a pod that ends. Its sandbox follows while the network plugin still runs. The next
 * agent therefore finds what a lost sandbox leaves, and needs no code of its own.
 */
#include "planner.h"

void plan_halt_deadline(struct planner *p)
{
    planner_wake_at(p, p->observed->halt_boot_ns);
    if (!p->observed->halt_boot_ns || p->now->boot_ns < p->observed->halt_boot_ns)
        return;

    for (size_t i = 0; i < p->observed->containers_len; i++) {
        const struct rt_container *run = p->observed->containers[i];
        const struct container_record *c = pod_record_container(p->r, run->name);

        if (c && run->state == RT_CONTAINER_RUNNING && !planner_container(p, c)->has_action)
            plan_stop_container(p, c, run, 0);
    }
}
