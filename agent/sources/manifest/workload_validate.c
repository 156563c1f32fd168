/* SPDX-License-Identifier: Apache-2.0 */
/* workload_validate.c - the rules for the objects whose controllers create pods. */
#include <string.h>

#include "base/arena.h"
#include "base/limits.h"
#include "base/str.h"
#include "create.h"
#include "k8s/workload.h"
#include "validate.h"

static void check_selects(const struct validation *v, const struct k8s_label_selector *selector,
                          const struct json_map *labels)
{
    invalid_if(!selector_matches(selector, labels), v, "template.metadata.labels",
               "`selector` does not match template `labels`");
}

/* ---- workloads whose pods do not end ---- */

/* selector NULL: the labels of the template are the selector. */
static void check_replicated(const struct validation *v, const struct k8s_label_selector *selector,
                             const struct k8s_pod_template *template)
{
    check_choice(v, "template.spec.restartPolicy", str_or(template->spec.restart_policy, NULL), "Always");
    forbid_if(template->spec.active_deadline_seconds.has, v, "template.spec.activeDeadlineSeconds",
              "only the pods of a Job may have a deadline");
    if (selector)
        check_selects(v, selector, &template->metadata.labels);
    require_if(selector ? !selector->match_labels.len && !selector->match_expressions.len
                        : !v->creation->is_old_version,
               v, "selector", "");
}

static void check_replication_controller(const struct validation *v)
{
    const struct k8s_replication_controller_spec *spec = v->value;
    const struct k8s_label_selector selector = { .match_labels = spec->selector.len ? spec->selector
                                                                                    : spec->template.metadata.labels };

    check_replicated(v, &selector, &spec->template);
}

static void check_replica_set(const struct validation *v)
{
    const struct k8s_replica_set_spec *spec = v->value;

    check_replicated(v, spec->selector, &spec->template);
}

/* Checks a number of pods or a percentage, and returns whether it is zero. */
static bool check_pod_count(const struct validation *v, const char *field, const struct k8s_int_or_string *count,
                            int64_t max_percent, bool zero_by_default)
{
    if (!count->has)
        return zero_by_default;
    if (count->is_int) {
        check_range(v, field, count->i, 0, INT64_MAX);
        return count->i == 0;
    }
    const char *rest = count->s;
    const int64_t percent = read_digits(&rest);
    if (percent < 0 || !str_eq(rest, "%"))
        refuse_value(v, field, count->s, "must be an integer or a percentage, such as 5%");
    else if (percent > max_percent)
        refuse_value(v, field, count->s, "must not be greater than 100%");
    return percent == 0;
}

static void check_deployment(const struct validation *v)
{
    const struct k8s_deployment_spec *spec = v->value;
    const struct k8s_rolling_update *update = spec->strategy.rolling_update;
    const int32_t deadline = spec->progress_deadline_seconds.has ? spec->progress_deadline_seconds.value : 600;

    check_replicated(v, spec->selector, &spec->template);
    invalid_if(deadline <= spec->min_ready_seconds, v, "progressDeadlineSeconds",
               "must be greater than minReadySeconds");
    check_choice(v, "strategy.type", str_or(spec->strategy.type, NULL), "Recreate|RollingUpdate");
    if (!update)
        return;
    forbid_if(str_eq(spec->strategy.type, "Recreate"), v, "strategy.rollingUpdate",
              "may not be specified when strategy `type` is 'Recreate'");
    const char *field = "strategy.rollingUpdate.maxUnavailable";
    const bool no_surge = check_pod_count(v, "strategy.rollingUpdate.maxSurge", &update->max_surge, INT64_MAX, false);
    invalid_if(check_pod_count(v, field, &update->max_unavailable, 100, false) && no_surge, v, field,
               "may not be 0 when `maxSurge` is 0");
}

static void check_daemon_set(const struct validation *v)
{
    const struct k8s_daemon_set_spec *spec = v->value;
    const struct k8s_rolling_update *update = spec->update_strategy.rolling_update;

    check_replicated(v, spec->selector, &spec->template);
    check_choice(v, "updateStrategy.type", str_or(spec->update_strategy.type, NULL), "OnDelete|RollingUpdate");
    if (!update || str_eq(spec->update_strategy.type, "OnDelete"))
        return;
    const char *field = "updateStrategy.rollingUpdate.maxUnavailable";
    const bool no_surge = check_pod_count(v, "updateStrategy.rollingUpdate.maxSurge", &update->max_surge, 100, true);
    invalid_if(check_pod_count(v, field, &update->max_unavailable, 100, false) == no_surge, v, field,
               "exactly one of maxUnavailable and maxSurge must be 0");
}

static void check_stateful_set(const struct validation *v)
{
    const struct k8s_stateful_set_spec *spec = v->value;
    const struct k8s_stateful_set_rolling_update *update = spec->update_strategy.rolling_update;
    const char *field = "updateStrategy.rollingUpdate.maxUnavailable";

    check_replicated(v, spec->selector, &spec->template);
    if (!update)
        return;
    forbid_if(is_in_choices(spec->update_strategy.type, "OnDelete|Recreate"), v, "updateStrategy.rollingUpdate",
              "only allowed for updateStrategy 'RollingUpdate'");
    invalid_if(check_pod_count(v, field, &update->max_unavailable, 100, false), v, field, "cannot be 0");
}

/* ---- the policies of a Job ---- */

#define EXIT_CODES_FIELDS(F)                                   \
    F(value, const char *, container_name, "containerName", 0) \
    F(value, const char *, operator, "operator", 0)            \
    F(values, int32_t, values, "values", 0)
JSON_DEFINE(job_exit_codes, EXIT_CODES_FIELDS);

#define CONDITION_FIELDS(F) F(value, const char *, type, "type", 0) F(value, const char *, status, "status", 0)
JSON_DEFINE(job_pod_condition, CONDITION_FIELDS);

#define FAILURE_RULE_FIELDS(F)                                 \
    F(value, const char *, action, "action", 0)                \
    F(object, job_exit_codes, on_exit_codes, "onExitCodes", 0) \
    F(objects, job_pod_condition, on_pod_conditions, "onPodConditions", 0)
JSON_DEFINE(job_failure_rule, FAILURE_RULE_FIELDS);

#define FAILURE_POLICY_FIELDS(F) F(objects, job_failure_rule, rules, "rules", 0)
JSON_DEFINE(job_failure_policy, FAILURE_POLICY_FIELDS);

#define SUCCESS_RULE_FIELDS(F)                             \
    F(value, const char *, indexes, "succeededIndexes", 0) \
    F(value, struct opt_i32, count, "succeededCount", 0)
JSON_DEFINE(job_success_rule, SUCCESS_RULE_FIELDS);

#define SUCCESS_POLICY_FIELDS(F) F(objects, job_success_rule, rules, "rules", 0)
JSON_DEFINE(job_success_policy, SUCCESS_POLICY_FIELDS);

const struct json_type *job_policy_type(const char *key)
{
    if (str_eq(key, "podFailurePolicy"))
        return &job_failure_policy_type;
    return str_eq(key, "successPolicy") ? &job_success_policy_type : NULL;
}

static void check_policy(const struct validation *v, const char *key, const struct json_raw *raw)
{
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_JSON_ARENA_BYTES);
    const struct json_type *type = job_policy_type(key);
    void *policy = raw->text ? arena_alloc(arena, type->size) : NULL;

    if (!policy)
        return;
    if (json_decode(type, raw->text, raw->len, NULL, arena, policy, NULL) == 0)
        validate_field(v, key, type, policy);
}

static void check_exit_codes(const struct validation *v)
{
    const struct job_exit_codes *codes = v->value;
    const struct k8s_pod_spec *pod = &ENCLOSING(v, k8s_job_spec)->template.spec;

    if (codes->container_name && !pod_has_container(pod, codes->container_name))
        refuse_value(v, "containerName", codes->container_name, "must be the name of a container in the pod template");
    for (size_t i = 0; i < codes->values.len; i++) {
        invalid_if(!codes->values.items[i] && str_eq(codes->operator, "In"), v, "values",
                   "must not be 0 for the In operator");
        invalid_if(i && codes->values.items[i - 1] >= codes->values.items[i], v, "values",
                   "must be ordered and unique");
    }
}

static void check_failure_rule(const struct validation *v)
{
    invalid_if(str_eq(((const struct job_failure_rule *)v->value)->action, "FailIndex") &&
                   !ENCLOSING(v, k8s_job_spec)->backoff_limit_per_index.has,
               v, "action", "requires the backoffLimitPerIndex to be set");
}

/* The number of indexes in a list such as "1,3-5". -1: it is invalid. */
static int64_t count_indexes(const char *list, int32_t completions)
{
    AUTO(strv_free) char **intervals = strv_split(list, ',');
    int64_t count = 0, first, last = -1;

    for (char **interval = intervals; *interval; interval++) {
        char *dash = strchr(*interval, '-');
        if (dash)
            *dash = '\0';
        if (str_to_i64(*interval, last + 1, (int64_t)completions - 1, &first) < 0)
            return -1;
        last = first;
        if (dash && str_to_i64(dash + 1, first + 1, (int64_t)completions - 1, &last) < 0)
            return -1;
        count += last - first + 1;
    }
    return count;
}

static int32_t job_completions(const struct k8s_job_spec *spec)
{
    return spec->completions.has ? spec->completions.value : 1;
}

static void check_success_rule(const struct validation *v)
{
    const struct job_success_rule *rule = v->value;
    const int32_t completions = job_completions(ENCLOSING(v, k8s_job_spec));
    const int64_t indexes = rule->indexes ? count_indexes(rule->indexes, completions) : completions;

    require_if(!rule->indexes && !rule->count.has, v, "", "succeededCount or succeededIndexes must be specified");
    if (rule->indexes && indexes < 0)
        refuse_value(v, "succeededIndexes", rule->indexes, "must be increasing indexes below completions, as in 1,3-5");
    else if (rule->count.has)
        check_range(v, "succeededCount", rule->count.value, 0, indexes);
}

/* ---- Jobs ---- */

static void check_indexes(const struct validation *v)
{
    enum { MANY = 100000 };
    const struct k8s_job_spec *spec = v->value;
    const bool many = job_completions(spec) > MANY && spec->backoff_limit_per_index.has;
    const int32_t max = many ? MANY / 10 : MANY;

    if (!str_eq(spec->completion_mode, "Indexed")) {
        forbid_fields(v, "backoffLimitPerIndex|maxFailedIndexes|successPolicy", "requires indexed completion mode");
        return;
    }
    /* Only a Job itself, without parallelism, gets one completion by default. */
    require_if(!spec->completions.has && (spec->parallelism.has || !ENCLOSING(v, k8s_job)), v, "completions",
               "when completion mode is Indexed");
    check_range(v, "parallelism", spec->parallelism.value, 0, max);
    require_if(many && !spec->max_failed_indexes.has, v, "maxFailedIndexes", "when completions is above 100000");
    if (!spec->max_failed_indexes.has)
        return;
    require_if(!spec->backoff_limit_per_index.has, v, "backoffLimitPerIndex", "when maxFailedIndexes is specified");
    check_range(v, "maxFailedIndexes", spec->max_failed_indexes.value, 0,
                job_completions(spec) < max ? job_completions(spec) : max);
}

static void check_job_spec(const struct validation *v)
{
    const struct k8s_job_spec *spec = v->value;
    const char *policy = spec->template.spec.restart_policy, *field = "template.spec.restartPolicy";

    require_if(str_empty(policy), v, field, "supported values: \"OnFailure\", \"Never\"");
    check_choice(v, field, policy, spec->pod_failure_policy.text ? "Never" : "OnFailure|Never");
    check_choice(v, "podReplacementPolicy", spec->pod_replacement_policy,
                 spec->pod_failure_policy.text ? "Failed" : "Failed|TerminatingOrFailed");
    invalid_if(spec->managed_by && strlen(spec->managed_by) > 63, v, "managedBy", "must be no more than 63 characters");
    check_policy(v, "podFailurePolicy", &spec->pod_failure_policy);
    check_policy(v, "successPolicy", &spec->success_policy);
    if (ENCLOSING(v, k8s_cron_job))
        forbid_fields(v, "selector|manualSelector", "`selector` will be auto-generated");
    else if (spec->manual_selector && spec->selector)
        check_selects(v, spec->selector, &spec->template.metadata.labels);
    else
        require_if(spec->manual_selector, v, "selector", "");
}

/* The API server labels the pods with the name and the new UID of the Job. */
static void check_job(const struct validation *v)
{
    const struct k8s_job *job = v->value;
    const char *name = str_or(job->metadata.name, "");
    const struct json_pair generated[] = {
        { "batch.kubernetes.io/controller-uid", "(new)" },
        { "batch.kubernetes.io/job-name", name },
        { "controller-uid", "(new)" },
        { "job-name", name },
    };
    const struct json_map labels = { generated, sizeof(generated) / sizeof(generated[0]) };

    if (str_eq(job->spec.completion_mode, "Indexed") && job_completions(&job->spec) > 0 &&
        !dns_label_format.matches(FIELD("%s-%d", name, job_completions(&job->spec) - 1)))
        refuse_value(v, "metadata.name", name, "with the index, it must be a valid host name");
    if (job->spec.manual_selector)
        return;
    invalid_if(strlen(name) > 63, v, "metadata.name", "must be no more than 63 characters");
    invalid_if(job->spec.selector && !selector_matches(job->spec.selector, &labels), v, "spec.selector",
               "`selector` not auto-generated: remove it, or set manualSelector");
    for (size_t i = 0; i < labels.len; i++) {
        const char *value = json_map_get(&job->spec.template.metadata.labels, generated[i].key);
        if (value && !str_eq(value, generated[i].value))
            refuse_value(v, FIELD("spec.template.metadata.labels[%s]", generated[i].key), value,
                         "this label is generated: remove it");
    }
}

static void check_cron_job(const struct validation *v)
{
    const char *name = ((const struct k8s_cron_job *)v->value)->metadata.name;

    invalid_if(name && strlen(name) > 52, v, "metadata.name", "must be no more than 52 characters");
}

const struct rule workload_rules[] = {
    NONNEGATIVE(k8s_replication_controller_spec, "replicas|minReadySeconds"),
    LABELS(k8s_replication_controller_spec, "selector"),
    CHECK(k8s_replication_controller_spec, check_replication_controller),
    NONNEGATIVE(k8s_replica_set_spec, "replicas|minReadySeconds"),
    CHECK(k8s_replica_set_spec, check_replica_set),
    NONNEGATIVE(k8s_deployment_spec, "replicas|minReadySeconds|revisionHistoryLimit"),
    CHECK(k8s_deployment_spec, check_deployment),
    NONNEGATIVE(k8s_daemon_set_spec, "minReadySeconds|revisionHistoryLimit"),
    CHECK(k8s_daemon_set_spec, check_daemon_set),
    NONNEGATIVE(k8s_stateful_set_spec, "replicas|minReadySeconds"),
    FORMAT(k8s_stateful_set_spec, "serviceName", OPTIONAL, dns_label),
    CHOICE(k8s_stateful_set_spec, "podManagementPolicy", OPTIONAL, "OrderedReady|Parallel"),
    CHECK(k8s_stateful_set_spec, check_stateful_set),
    CHOICE(k8s_stateful_set_strategy, "type", OPTIONAL, "OnDelete|Recreate|RollingUpdate"),
    NONNEGATIVE(k8s_stateful_set_rolling_update, "partition"),
    NONNEGATIVE(k8s_stateful_set_ordinals, "start"),
    CHOICE(k8s_claim_retention_policy, "whenDeleted|whenScaled", OPTIONAL, "Retain|Delete"),

    CHECK(k8s_job, check_job),
    NONNEGATIVE(k8s_job_spec, "parallelism|completions|activeDeadlineSeconds|backoffLimit|backoffLimitPerIndex|"
                              "maxFailedIndexes|ttlSecondsAfterFinished"),
    CHOICE(k8s_job_spec, "completionMode", NULLABLE, "NonIndexed|Indexed"),
    FORMAT(k8s_job_spec, "managedBy", NULLABLE, domain_path),
    CHECK(k8s_job_spec, check_job_spec),
    CHECK(k8s_job_spec, check_indexes),
    MAX_ITEMS(job_failure_policy, "rules", 20),
    CHOICE(job_failure_rule, "action", REQUIRED, "Count|FailIndex|FailJob|Ignore"),
    UNION(job_failure_rule, "onExitCodes|onPodConditions", REQUIRED, "requirement: onExitCodes or onPodConditions"),
    MAX_ITEMS(job_failure_rule, "onPodConditions", 20),
    CHECK(job_failure_rule, check_failure_rule),
    CHOICE(job_exit_codes, "operator", REQUIRED, "In|NotIn"),
    PRESENT(job_exit_codes, "values"),
    MAX_ITEMS(job_exit_codes, "values", 255),
    CHECK(job_exit_codes, check_exit_codes),
    FORMAT(job_pod_condition, "type", REQUIRED, qualified_name),
    CHOICE(job_pod_condition, "status", OPTIONAL, "False|True|Unknown"),
    PRESENT(job_success_policy, "rules"),
    MAX_ITEMS(job_success_policy, "rules", 20),
    CHECK(job_success_rule, check_success_rule),

    CHECK(k8s_cron_job, check_cron_job),
    FORMAT(k8s_cron_job_spec, "schedule", REQUIRED, cron_schedule),
    FORMAT(k8s_cron_job_spec, "timeZone", NULLABLE, time_zone),
    CHOICE(k8s_cron_job_spec, "concurrencyPolicy", OPTIONAL, "Allow|Forbid|Replace"),
    NONNEGATIVE(k8s_cron_job_spec, "startingDeadlineSeconds|successfulJobsHistoryLimit|failedJobsHistoryLimit"),
    { .type = NULL },
};
