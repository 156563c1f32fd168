/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pod_certificate_plan.h - the decisions about one podCertificate projection. Pure.
 *
 * Times of certificates follow the API server's wall clock. Delays between requests follow the boot clock, so that no
 * clock and no response can shorten them.
 */
#pragma once

#include "base/now.h"
#include "k8s/backoff.h"
#include "k8s/pod_certificate_request.h"

enum {
    POD_CERTIFICATE_JITTER_MS = 5 * 60 * 1000,   /* A refresh begins up to this long after beginRefreshAt. */
    POD_CERTIFICATE_OVERDUE_MS = 10 * 60 * 1000, /* A refresh that takes longer is reported. */
    POD_CERTIFICATE_ABANDON_MS = 10 * 60 * 1000, /* A request that the watch never shows was deleted. */
    /* The API server accepts no beginRefreshAt that is closer to the issuance, so this delays no valid refresh. */
    POD_CERTIFICATE_MIN_REFRESH_MS = 5 * 60 * 1000,
};

enum pod_certificate_phase {
    POD_CERTIFICATE_NOT_ISSUED,
    POD_CERTIFICATE_ISSUED,
    POD_CERTIFICATE_DENIED,
    POD_CERTIFICATE_FAILED,
};

enum pod_certificate_request_state {
    POD_REQUEST_NONE,
    POD_REQUEST_SENDING, /* A key is being generated, or an API call is running. */
    POD_REQUEST_CREATED, /* The watch has not shown the request yet. */
    POD_REQUEST_SEEN,
};

struct pod_certificate_state {
    enum pod_certificate_phase phase;
    enum pod_certificate_request_state request;
    int64_t refresh_wall_ms, expiry_wall_ms; /* INT64_MAX means that there is no such time. */
    int64_t created_boot_ms;                 /* The last request was created at this time. */
    int64_t not_before_boot_ms;              /* No request is sent before this time. */
    struct backoff call_errors, lost_requests;
    bool reported_overdue, reported_expiry;
};

/* was_running: the pod has a certificate from an earlier run of the agent, which counts as due for a refresh. */
struct pod_certificate_state pod_certificate_initial(bool was_running, const struct now *now);
/* These record that no request could be created, or that a request was deleted or had an unusable result. */
void pod_certificate_record_call_error(struct pod_certificate_state *s, const struct now *now, uint64_t chance);
void pod_certificate_record_lost(struct pod_certificate_state *s, uint64_t chance);
void pod_certificate_record_issued(struct pod_certificate_state *s,
                                   const struct k8s_pod_certificate_request_status *status, const struct now *now,
                                   uint64_t chance);

struct pod_certificate_plan {
    bool send_request;
    bool abandon_request;
    bool report_overdue, report_expiry;
    int64_t wake_ms; /* The plan can change after this delay. INT64_MAX means that only an event changes it. */
};
struct pod_certificate_plan pod_certificate_plan(const struct pod_certificate_state *s, const struct now *now);
/* Returns the label "state" of the metric kubelet_podcertificate_states. */
const char *pod_certificate_metric_state(const struct pod_certificate_state *s, const struct now *now);

/* Returns the signer's decision, and its condition unless the request is pending. */
enum pod_certificate_phase pod_certificate_decision(const struct k8s_pod_certificate_request_status *status,
                                                    const struct k8s_condition **ret_condition);
/* Returns the condition's reason and message in the kubelet's format. The caller frees the text. */
char *pod_certificate_describe_condition(const struct k8s_condition *condition, const char *separator);
/* Writes the chain as canonical PEM. It fails if the first certificate is missing or is for another public key. */
int pod_certificate_clean_chain(const char *chain, const struct json_bytes *public_key, struct buf *out,
                                struct err *err);
