/* SPDX-License-Identifier: Apache-2.0 */
/* container_validate.c - the rules for a container's ports, environment, mounts, probes and hooks. */
#include <string.h>

#include "base/mem.h"
#include "base/str.h"
#include "create.h"
#include "k8s/pod.h"
#include "validate.h"

static const struct k8s_volume *find_volume(const struct validation *v, const char *field, const char *name)
{
    const struct k8s_pod_spec *spec = ENCLOSING(v, k8s_pod_spec);

    for (size_t i = 0; i < spec->volumes.len; i++)
        if (str_eq(spec->volumes.items[i].name, name))
            return &spec->volumes.items[i];
    refuse(v, field, "Not found: \"%s\"", str_or(name, ""));
    return NULL;
}

static bool is_init_container(const struct validation *v)
{
    return strstr(v->path, ".initContainers[");
}

static void check_container_port(const struct validation *v)
{
    const struct k8s_container_port *p = v->value;

    if (ENCLOSING(v, k8s_pod_spec)->host_network && !is_init_container(v) && p->host_port &&
        p->host_port != p->container_port)
        refuse(v, "hostPort", "Invalid value: %d: must match `containerPort` when `hostNetwork` is true", p->host_port);
}

/* ---- environment and downward API ---- */

static void check_variable(const struct validation *v)
{
    const struct k8s_env_var *variable = v->value;

    if (variable->value_from && !str_empty(variable->value))
        refuse_value(v, "valueFrom", "", "may not be specified when `value` is not empty");
}

/* Whether path is PREFIX['KEY']; if so, the key is checked. */
static bool check_subscript(const struct validation *v, const char *path, const char *prefix, const struct format *key)
{
    size_t len = strlen(path), start = strlen(prefix);

    if (!str_has_prefix(path, prefix) || !str_has_suffix(path + start, "']"))
        return false;
    AUTO(free) char *subscript = xstrndup(path + start, len - start - 2);
    check_format(v, "fieldPath", subscript, key);
    return true;
}

static void check_field_selector(const struct validation *v)
{
    const char *path = str_or(((const struct k8s_object_field_selector *)v->value)->field_path, "");

    if (check_subscript(v, path, "metadata.labels['", &qualified_name_format) ||
        check_subscript(v, path, "metadata.annotations['", &annotation_key_format))
        return;
    if (ENCLOSING(v, k8s_volume))
        check_choice(v, "fieldPath", path,
                     "metadata.annotations|metadata.labels|metadata.name|metadata.namespace|metadata.uid");
    else if (!str_eq(path, "spec.host")) /* the former name of spec.nodeName */
        check_choice(v, "fieldPath", path,
                     "metadata.name|metadata.namespace|metadata.uid|spec.nodeName|spec.serviceAccountName|"
                     "status.hostIP|status.hostIPs|status.podIP|status.podIPs");
}

static void check_resource_selector(const struct validation *v)
{
    const struct k8s_resource_field_selector *s = v->value;
    const char *resource = str_or(s->resource, "");
    char divisor[K8S_QUANTITY_TEXT_BYTES];

    require_if(ENCLOSING(v, k8s_volume) && str_empty(s->container_name), v, "containerName", "");
    if (!str_has_prefix(resource, "limits.hugepages-") && !str_has_prefix(resource, "requests.hugepages-"))
        check_choice(v, "resource", resource,
                     "limits.cpu|limits.ephemeral-storage|limits.memory|"
                     "requests.cpu|requests.ephemeral-storage|requests.memory");
    if (!k8s_quantity_is_zero(&s->divisor))
        check_choice(v, "divisor", k8s_quantity_print(&s->divisor, divisor),
                     str_has_suffix(resource, ".cpu") ? "1m|1" : "1|1k|1M|1G|1T|1P|1E|1Ki|1Mi|1Gi|1Ti|1Pi|1Ei");
}

static void check_file_key(const struct validation *v)
{
    const char *name = ((const struct k8s_file_key_selector *)v->value)->volume_name;
    const struct k8s_volume *volume = find_volume(v, "volumeName", name);

    if (volume && !volume->empty_dir && volume_sources(volume))
        refuse_value(v, "volumeName", name, "referenced volume must be of type emptyDir");
}

/* ---- mounts ---- */

static void check_mount(const struct validation *v)
{
    const struct k8s_volume_mount *m = v->value;
    const struct k8s_security_context *security = ENCLOSING(v, k8s_container)->security_context;

    (void)find_volume(v, "name", m->name);
    if (!str_empty(m->sub_path) && !str_empty(m->sub_path_expr))
        refuse_value(v, "subPathExpr", m->sub_path_expr, "subPathExpr and subPath are mutually exclusive");
    forbid_if(str_eq(m->mount_propagation, "Bidirectional") && !(security && opt_is_true(security->privileged)), v,
              "mountPropagation", "Bidirectional mount propagation is available only to privileged containers");
    if (!is_in_choices(m->recursive_read_only, "Enabled|IfPossible"))
        return;
    forbid_if(!m->read_only, v, "recursiveReadOnly", "may only be specified when readOnly is true");
    forbid_if(m->mount_propagation && !str_eq(m->mount_propagation, "None"), v, "recursiveReadOnly",
              "may only be specified when mountPropagation is None or not specified");
}

static void check_device(const struct validation *v)
{
    const struct k8s_volume_device *d = v->value;
    const struct k8s_container *c = ENCLOSING(v, k8s_container);
    const struct k8s_volume *volume = find_volume(v, "name", d->name);

    if (volume && !volume->persistent_volume_claim && !volume->ephemeral)
        refuse_value(v, "name", d->name, "can only use a PersistentVolumeClaim or an ephemeral volume in block mode");
    for (size_t i = 0; i < c->volume_mounts.len; i++) {
        if (str_eq(c->volume_mounts.items[i].name, d->name))
            refuse_value(v, "name", d->name, "must not already exist in volumeMounts");
        if (str_eq(c->volume_mounts.items[i].mount_path, d->device_path))
            refuse_value(v, "devicePath", d->device_path, "must not already exist as a path in volumeMounts");
    }
}

/* ---- probes and hooks ---- */

static void check_http_get(const struct validation *v)
{
    const struct k8s_http_get_action *get = v->value;

    check_format(v, "port", get->port.s, &port_name_format);
    if (!str_eq(get->protocol, "HTTP2"))
        return;
    if (str_eq(get->scheme, "HTTPS"))
        refuse_value(v, "protocol", get->protocol, "is only supported with HTTP (H2C)");
    else if (!str_empty(get->host))
        refuse_value(v, "host", get->host, "must be empty when `protocol` is \"HTTP2\"");
}

static void check_tcp_port(const struct validation *v)
{
    check_format(v, "port", ((const struct k8s_tcp_socket_action *)v->value)->port.s, &port_name_format);
}

static void check_sleep(const struct validation *v)
{
    int64_t seconds = ((const struct k8s_sleep_action *)v->value)->seconds;
    int64_t grace = pod_grace_period(ENCLOSING(v, k8s_pod_spec));

    if (seconds < 0 || seconds > grace)
        refuse(v, "seconds", "Invalid value: %lld: must be between 0 and terminationGracePeriodSeconds (%lld)",
               (long long)seconds, (long long)grace);
}

static void check_probe(const struct validation *v)
{
    const struct k8s_probe *p = v->value;

    if (p == ENCLOSING(v, k8s_container)->readiness_probe)
        forbid_fields(v, "terminationGracePeriodSeconds", "must not be set for readinessProbes");
    else if (p->success_threshold > 1)
        refuse(v, "successThreshold", "Invalid value: %d: must be 1", p->success_threshold);
}

/* ---- the container ---- */

static bool is_plain_init_container(const struct validation *v)
{
    return is_init_container(v) && !str_eq(ENCLOSING(v, k8s_container)->restart_policy, "Always");
}

static void check_resize_policy(const struct validation *v)
{
    const char *policy = ((const struct k8s_container_resize_policy *)v->value)->restart_policy;

    if (str_eq(policy, "RestartContainer") &&
        (is_plain_init_container(v) || str_eq(ENCLOSING(v, k8s_pod_spec)->restart_policy, "Never")))
        refuse_value(v, "restartPolicy", policy,
                     "must be 'NotRequired' for an init container, and when the pod's `restartPolicy` is 'Never'");
}

static void check_container_fields(const struct validation *v)
{
    const struct k8s_container *c = v->value;

    if (ENCLOSING(v, k8s_pod)) /* not in a template */
        check_format(v, "image", c->image, &unpadded_format);
    require_if(c->restart_policy_rules.len && !c->restart_policy, v, "restartPolicy",
               "must specify restartPolicy when restart rules are used");
    if (is_plain_init_container(v))
        forbid_fields(v, "lifecycle|livenessProbe|readinessProbe|startupProbe",
                      "may not be set for init containers without restartPolicy=Always");
}

const struct rule container_rules[] = {
    FORMAT(k8s_container, "name", REQUIRED, dns_label),
    PRESENT(k8s_container, "image"),
    CHOICE(k8s_container, "imagePullPolicy", OPTIONAL, PULL_POLICIES),
    CHOICE(k8s_container, "terminationMessagePolicy", OPTIONAL, "File|FallbackToLogsOnError"),
    CHOICE(k8s_container, "restartPolicy", NULLABLE, "Always|Never|OnFailure"),
    MAX_ITEMS(k8s_container, "restartPolicyRules", 20),
    UNIQUE(k8s_container, "ports|volumeDevices", "name"),
    UNIQUE(k8s_container, "volumeMounts", "mountPath"),
    UNIQUE(k8s_container, "volumeDevices", "devicePath"),
    UNIQUE(k8s_container, "resizePolicy", "resourceName"),
    CHECK(k8s_container, check_container_fields),
    CHOICE(k8s_container_restart_rule, "action", REQUIRED, "Restart|RestartAllContainers"),
    PRESENT(k8s_container_restart_rule, "exitCodes"),
    CHOICE(k8s_container_restart_rule_on_exit_codes, "operator", REQUIRED, "In|NotIn"),
    MAX_ITEMS(k8s_container_restart_rule_on_exit_codes, "values", 255),
    CHOICE(k8s_container_resize_policy, "resourceName", REQUIRED, "cpu|memory"),
    CHOICE(k8s_container_resize_policy, "restartPolicy", REQUIRED, "NotRequired|RestartContainer"),
    CHECK(k8s_container_resize_policy, check_resize_policy),

    FORMAT(k8s_container_port, "name", OPTIONAL, port_name),
    RANGE(k8s_container_port, "containerPort", NULLABLE, 1, 65535),
    RANGE(k8s_container_port, "hostPort", OPTIONAL, 1, 65535),
    CHOICE(k8s_container_port, "protocol", OPTIONAL, PROTOCOLS),
    CHECK(k8s_container_port, check_container_port),

    FORMAT(k8s_env_var, "name", REQUIRED, variable_name),
    CHECK(k8s_env_var, check_variable),
    UNION(k8s_env_var_source, NULL, REQUIRED, "source, such as fieldRef or secretKeyRef"),
    CHOICE(k8s_object_field_selector, "apiVersion", OPTIONAL, "v1"),
    CHECK(k8s_object_field_selector, check_field_selector),
    CHECK(k8s_resource_field_selector, check_resource_selector),
    FORMAT(k8s_config_map_key_selector, "name", REQUIRED, dns_subdomain),
    FORMAT(k8s_config_map_key_selector, "key", REQUIRED, config_key),
    FORMAT(k8s_secret_key_selector, "name", REQUIRED, dns_subdomain),
    FORMAT(k8s_secret_key_selector, "key", REQUIRED, config_key),
    FORMAT(k8s_file_key_selector, "key", REQUIRED, variable_name),
    FORMAT(k8s_file_key_selector, "path", REQUIRED, no_backsteps),
    CHECK(k8s_file_key_selector, check_file_key),
    FORMAT(k8s_env_from_source, "prefix", OPTIONAL, variable_name),
    UNION(k8s_env_from_source, NULL, REQUIRED, "configMapRef or secretRef"),
    FORMAT(k8s_config_map_env_source, "name", REQUIRED, dns_subdomain_prefix),
    FORMAT(k8s_secret_env_source, "name", REQUIRED, dns_subdomain_prefix),

    PRESENT(k8s_volume_mount, "name|mountPath"),
    FORMAT(k8s_volume_mount, "subPath|subPathExpr", OPTIONAL, descending_path),
    CHOICE(k8s_volume_mount, "mountPropagation", NULLABLE, "Bidirectional|HostToContainer|None"),
    CHOICE(k8s_volume_mount, "recursiveReadOnly", NULLABLE, "Disabled|Enabled|IfPossible"),
    CHECK(k8s_volume_mount, check_mount),
    FORMAT(k8s_volume_device, "devicePath", REQUIRED, no_backsteps),
    CHECK(k8s_volume_device, check_device),

    UNION(k8s_probe, NULL, REQUIRED, "handler type"),
    NONNEGATIVE(k8s_probe, "initialDelaySeconds|timeoutSeconds|periodSeconds|successThreshold|failureThreshold"),
    RANGE(k8s_probe, "terminationGracePeriodSeconds", NULLABLE, 1, INT64_MAX),
    CHECK(k8s_probe, check_probe),
    UNION(k8s_lifecycle_handler, NULL, REQUIRED, "handler type"),
    PRESENT(k8s_exec_action, "command"),
    RANGE(k8s_http_get_action, "port", REQUIRED, 1, 65535),
    CHOICE(k8s_http_get_action, "scheme", OPTIONAL, "HTTP|HTTPS"),
    CHOICE(k8s_http_get_action, "protocol", NULLABLE, "HTTP1|HTTP2"),
    CHECK(k8s_http_get_action, check_http_get),
    FORMAT(k8s_http_header, "name", REQUIRED, header_name),
    RANGE(k8s_tcp_socket_action, "port", REQUIRED, 1, 65535),
    CHECK(k8s_tcp_socket_action, check_tcp_port),
    RANGE(k8s_grpc_action, "port", NULLABLE, 1, 65535),
    CHOICE(k8s_grpc_action, "mode", NULLABLE, "Plaintext|TLS"),
    CHECK(k8s_sleep_action, check_sleep),
    { .type = NULL },
};
