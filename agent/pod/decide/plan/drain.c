/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/drain.h"

#include "base/minmax.h"

enum {
    STALL_MS = 2000, /* A kubelet leaves every pod its network for about this long. */
    SAMPLE_MIN_MS = 5,
    SAMPLE_MAX_MS = 250,
    PORTS = 65536,
};

/* ---- Host ports ---- */

static void mark_host_ports(const struct k8s_pod *pod, uint64_t set[PORTS / 64])
{
    for (size_t i = 0; i < containers_len(pod); i++) {
        const struct k8s_container *c = containers_at(pod, i).spec;

        for (size_t n = 0; n < c->ports.len; n++) {
            const uint16_t port = (uint16_t)c->ports.items[n].host_port;

            if (port)
                set[port / 64] |= UINT64_C(1) << (port % 64);
        }
    }
}

bool pods_share_host_port(const struct k8s_pod *a, const struct k8s_pod *b)
{
    uint64_t of_a[PORTS / 64] = { 0 };
    uint64_t of_b[PORTS / 64] = { 0 };

    mark_host_ports(a, of_a);
    mark_host_ports(b, of_b);
    for (size_t i = 0; i < PORTS / 64; i++)
        if (of_a[i] & of_b[i])
            return true;
    return false;
}

/* ---- Samples ---- */

struct drain drain_begin(const struct now *now)
{
    return (struct drain){ .since_boot_ns = now->boot_ns, .progress_boot_ns = now->boot_ns };
}

/* A sample has either the unsent bytes or the link's packets. */
static bool sample_shows_progress(const struct socket_sample *before, const struct socket_sample *after)
{
    return before->unsent_bytes != after->unsent_bytes || before->link_packets != after->link_packets;
}

void drain_record_sample(struct drain *d, const struct socket_sample *sample, const struct now *now)
{
    if (sample) {
        if (d->has_sample && sample_shows_progress(&d->sample, sample))
            d->progress_boot_ns = now->boot_ns;
        d->has_sample = true;
        d->sample = *sample;
    }

    /* Most drains take one round trip, and listing the sockets scans a table of the whole node. */
    int64_t pause_ns = (now->boot_ns - d->since_boot_ns) / 2;
    pause_ns = max_i64(pause_ns, SAMPLE_MIN_MS * NS_PER_MS);
    pause_ns = min_i64(pause_ns, SAMPLE_MAX_MS * NS_PER_MS);
    d->sample_boot_ns = now->boot_ns + pause_ns;
}

/* ---- The state ---- */

/* The deletion of a Pod that has ended has no grace period, even if it is the node's own. Nobody waits after it. */
static int64_t drain_grace_ms(const struct k8s_pod *pod, const struct pod_record *r, const struct drain_conditions *c)
{
    const bool has_ended = phase_is_terminal(r->phase) && r->stop == STOP_DELETED;
    const bool object_is_gone = has_ended || !c->in_source;

    if (r->stop == STOP_NONE)
        return spec_grace_ms(pod);
    if (object_is_gone && !c->is_tied && pod && !pod_is_static(pod))
        return max_i64(r->stop_grace_ms, spec_grace_ms(pod));
    return r->stop_grace_ms;
}

static bool has_stall_time_passed(int64_t since_boot_ns, const struct now *now)
{
    return now->boot_ns - since_boot_ns >= STALL_MS * NS_PER_MS;
}

/* A plugin must see the end of a pod before the start of the next one with its name. */
static bool name_may_be_reused(const struct k8s_pod *pod)
{
    return !pod || !pod->metadata.generate_name || pod->spec.hostname;
}

static enum drain_state opaque_drain_state(const struct drain *d, const struct k8s_pod *pod, const struct pod_record *r,
                                           const struct drain_conditions *c, const struct now *now)
{
    if (has_stall_time_passed(d->progress_boot_ns, now))
        return DRAIN_NONE;
    if (d->progress_boot_ns > d->since_boot_ns)
        return DRAIN_FOREGROUND;
    if (c->is_tied && r->stop == STOP_DELETED && name_may_be_reused(pod))
        return DRAIN_FOREGROUND;
    return DRAIN_BACKGROUND;
}

static enum drain_state stalled_drain_state(const struct drain *d, const struct pod_record *r,
                                            const struct drain_conditions *c)
{
    if (!d->sample.unsent_bytes)
        return DRAIN_NONE; /* Only a FIN is missing. */
    if (!c->is_tied)
        return DRAIN_BACKGROUND;
    if (r->stop == STOP_NONE || d->sample.closed_windows)
        return DRAIN_FOREGROUND;
    return DRAIN_NONE;
}

enum drain_state drain_state_of(const struct drain *d, const struct k8s_pod *pod, const struct pod_record *r,
                                const struct drain_conditions *conditions, const struct now *now)
{
    if (!d->sample_boot_ns)
        return DRAIN_UNKNOWN;
    if (!conditions->is_opaque && d->has_sample && !d->sample.unsent_bytes && !d->sample.unsent_fins)
        return DRAIN_NONE;

    if (has_stall_time_passed(d->since_boot_ns, now)) {
        if (now->boot_ns >= grace_period_end_ns(r->live.ending_boot_ns, drain_grace_ms(pod, r, conditions)))
            return DRAIN_NONE;
        if (conditions->host_port_is_wanted)
            return DRAIN_NONE;
        /* A host port is down until the pod's successor starts, which may be created only after the deletion. */
        const bool blocks_host_port = r->stop != STOP_NONE && pod && pods_share_host_port(pod, pod);
        if (blocks_host_port)
            return conditions->is_tied || conditions->is_opaque ? DRAIN_NONE : DRAIN_BACKGROUND;
    }

    if (conditions->is_opaque)
        return opaque_drain_state(d, pod, r, conditions, now);
    if (has_stall_time_passed(d->progress_boot_ns, now))
        return stalled_drain_state(d, r, conditions);
    return DRAIN_FOREGROUND;
}
