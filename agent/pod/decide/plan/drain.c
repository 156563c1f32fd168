/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/drain.h"

#include "base/minmax.h"

enum {
    STALL_MS = 2000, /* A kubelet leaves every pod its network for about this long. */
    SAMPLE_MIN_MS = 5,
    SAMPLE_MAX_MS = 250,
};

static bool pod_has_host_ports(const struct k8s_pod *pod)
{
    for (size_t i = 0; i < containers_len(pod); i++) {
        const struct k8s_container *c = containers_at(pod, i).spec;

        for (size_t n = 0; n < c->ports.len; n++)
            if (c->ports.items[n].host_port)
                return true;
    }
    return false;
}

/* The last deletion of a Pod object never has a grace period, even if it is the node's own. */
static int64_t drain_grace_ms(const struct k8s_pod *pod, const struct pod_record *r)
{
    if (r->stop == STOP_NONE)
        return spec_grace_ms(pod);
    if (r->stop == STOP_EVICTED || !pod || pod_is_static(pod))
        return r->stop_grace_ms;
    return max_i64(r->stop_grace_ms, spec_grace_ms(pod));
}

struct drain drain_begin(const struct k8s_pod *pod, const struct pod_record *r, bool is_opaque, const struct now *now)
{
    const int64_t grace_end_boot_ns = grace_period_end_ns(r->live.ending_boot_ns, drain_grace_ms(pod, r));

    return (struct drain){
        .state = DRAIN_UNKNOWN,
        .is_opaque = is_opaque,
        .has_host_ports = pod && pod_has_host_ports(pod),
        .since_boot_ns = now->boot_ns,
        .limit_boot_ns = max_i64(grace_end_boot_ns, now->boot_ns + STALL_MS * NS_PER_MS),
        .progress_boot_ns = now->boot_ns,
        .sample_boot_ns = now->boot_ns,
    };
}

static bool sample_shows_progress(const struct drain *d, const struct socket_sample *sample)
{
    if (!d->has_sample)
        return false;
    if (d->is_opaque)
        return sample->link_packets != d->sample.link_packets;
    return sample->unsent_bytes != d->sample.unsent_bytes;
}

static enum drain_state drain_state_at(const struct drain *d, int64_t now_boot_ns)
{
    const bool is_stalled = now_boot_ns - d->progress_boot_ns >= STALL_MS * NS_PER_MS;

    if (now_boot_ns >= d->limit_boot_ns)
        return DRAIN_NONE;
    if (d->is_opaque) {
        if (is_stalled)
            return DRAIN_NONE;
        return d->progress_boot_ns > d->since_boot_ns ? DRAIN_FLOWING : DRAIN_STALLED;
    }
    if (d->has_sample && !d->sample.unsent_bytes && !d->sample.unsent_fins)
        return DRAIN_NONE;
    if (!is_stalled)
        return DRAIN_FLOWING;
    if (!d->sample.unsent_bytes)
        return DRAIN_NONE; /* The peer has all data. */
    if (d->has_host_ports)
        return DRAIN_NONE; /* The pod's successor could not start. */
    return DRAIN_STALLED;
}

void drain_record_sample(struct drain *d, const struct socket_sample *sample, const struct now *now)
{
    if (sample) {
        if (sample_shows_progress(d, sample))
            d->progress_boot_ns = now->boot_ns;
        d->has_sample = true;
        d->sample = *sample;
    }
    d->state = drain_state_at(d, now->boot_ns);

    /* Most drains take one round trip, and listing the sockets scans a table of the whole node. */
    int64_t pause_ns = (now->boot_ns - d->since_boot_ns) / 2;
    pause_ns = max_i64(pause_ns, SAMPLE_MIN_MS * NS_PER_MS);
    pause_ns = min_i64(pause_ns, SAMPLE_MAX_MS * NS_PER_MS);
    d->sample_boot_ns = min_i64(now->boot_ns + pause_ns, d->limit_boot_ns);
}
