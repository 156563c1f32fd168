/* SPDX-License-Identifier: Apache-2.0 */
/* resource_validate.c - the rules for requests, limits and resource claims. */
#include <string.h>

#include "base/limits.h"
#include "base/str.h"
#include "create.h"
#include "k8s/pod.h"
#include "validate.h"

#define HUGE_PAGES "hugepages-"
#define PRINT(q)   k8s_quantity_print((q), (char[K8S_QUANTITY_TEXT_BYTES]){ 0 })

static bool is_extended(const char *name)
{
    return strchr(name, '/') && !strstr(name, "kubernetes.io/");
}

static int compare_rounded(const struct k8s_quantity *a, const struct k8s_quantity *b)
{
    const struct k8s_quantity x = resource_rounded(a), y = resource_rounded(b);

    return k8s_quantity_compare(&x, &y);
}

static bool is_whole_pages(const struct k8s_resource *r)
{
    const char *text = r->name + strlen(HUGE_PAGES);
    struct k8s_quantity size;

    return k8s_quantity_parse(text, strlen(text), &size) == 0 && size.whole > 0 && !size.nano &&
           k8s_quantity_value(&r->quantity) % size.whole == 0;
}

static void check_resource(const struct validation *v, const char *field, const struct k8s_resource *r, bool of_pod)
{
    const struct k8s_quantity amount = resource_rounded(&r->quantity);
    const char *text = PRINT(&amount);
    const bool pages = str_has_prefix(r->name, HUGE_PAGES);

    check_format(v, field, r->name, &qualified_name_format);
    if (of_pod && !pages)
        check_choice(v, field, r->name, "cpu|memory");
    if (strchr(r->name, '/') ? is_extended(r->name) && str_has_prefix(r->name, "requests.")
                             : !pages && !is_in_choices(r->name, "cpu|memory|ephemeral-storage"))
        refuse_value(v, field, r->name, "must be a standard resource for containers, or fully qualified");
    if (amount.whole < 0 || amount.nano < 0)
        refuse_value(v, field, text, "must be greater than or equal to 0");
    else if (amount.nano && is_extended(r->name))
        refuse_value(v, field, text, "must be an integer");
    else if (pages && !is_whole_pages(r))
        refuse_value(v, field, text, "must be a multiple of the page size");
    else if (amount.nano && amount.whole < (int64_t)KIB && is_in_choices(r->name, "memory|ephemeral-storage"))
        warn_about(v, field, "\"%s\" is a fraction of bytes: did you mean %lldMi?", text,
                   (long long)k8s_quantity_milli(&amount));
}

/* The limits or the requests of r. Returns whether they have huge pages. */
static bool check_list(const struct validation *v, const char *field, const struct k8s_resource_list *list, bool of_pod)
{
    bool pages = false;

    for (size_t i = 0; i < list->len; i++) {
        check_resource(v, FIELD("%s[%s]", field, list->items[i].name), &list->items[i], of_pod);
        if (str_has_prefix(list->items[i].name, HUGE_PAGES))
            pages = true;
    }
    return pages;
}

static bool has_cpu_or_memory(const struct k8s_resource_list *list)
{
    return k8s_resource_list_get(list, "cpu") || k8s_resource_list_get(list, "memory");
}

void check_overhead(const struct validation *v, const char *field, const struct k8s_resource_list *overhead)
{
    const bool pages = check_list(v, field, overhead, false);

    forbid_if(pages && !has_cpu_or_memory(overhead), v, field, "HugePages require cpu or memory");
}

/* ---- the resources of a whole pod ---- */

/* The most that the containers request at one time. In a pod, unlike in a template, a limit implies a request. */
static struct k8s_quantity aggregate_request(const struct validation *v, const char *name)
{
    const struct k8s_pod_spec *spec = ENCLOSING(v, k8s_pod_spec);
    struct k8s_quantity running = { .has = false }, peak = { .has = false };

    for (size_t i = 0; i < pod_containers_len(spec); i++) {
        const struct k8s_container *c = pod_container_at(spec, i);
        const struct k8s_quantity *request = k8s_resource_list_get(&c->resources.requests, name);
        if (!request && ENCLOSING(v, k8s_pod))
            request = k8s_resource_list_get(&c->resources.limits, name);
        if (!request)
            continue;
        const struct k8s_quantity sum = k8s_quantity_add(&running, request);
        if (!peak.has || k8s_quantity_compare(&sum, &peak) > 0)
            peak = sum;
        if (i >= spec->init_containers.len || str_eq(c->restart_policy, "Always"))
            running = sum;
    }
    return peak;
}

static void check_covers(const struct validation *v, const char *field, const struct k8s_resource *r)
{
    const struct k8s_quantity needed = aggregate_request(v, r->name);

    if (compare_rounded(&needed, &r->quantity) > 0)
        refuse(v, FIELD("%s[%s]", field, r->name),
               "Invalid value: \"%s\": must be greater than or equal to aggregate container requests of %s",
               PRINT(&r->quantity), PRINT(&needed));
}

static void check_pod_resources(const struct validation *v, const struct k8s_resource_requirements *r)
{
    const struct k8s_pod_spec *spec = ENCLOSING(v, k8s_pod_spec);

    forbid_fields(v, "claims", "claims may not be set for Resources at pod-level");
    for (size_t i = 0; i < r->requests.len; i++)
        check_covers(v, "requests", &r->requests.items[i]);
    for (size_t i = 0; i < r->limits.len; i++) {
        const struct k8s_resource *limit = &r->limits.items[i];
        if (ENCLOSING(v, k8s_pod))
            check_covers(v, "limits", limit);
        for (size_t k = 0; k < spec->containers.len; k++) {
            const struct k8s_container *c = &spec->containers.items[k];
            const struct k8s_quantity *own = k8s_resource_list_get(&c->resources.limits, limit->name);
            if (own && compare_rounded(own, &limit->quantity) > 0)
                refuse(v->parent, FIELD("containers[%zu].resources.limits[%s]", k, limit->name),
                       "Invalid value: \"%s\": must be less than or equal to pod limits of %s", PRINT(own),
                       PRINT(&limit->quantity));
        }
    }
}

/* ---- requirements ---- */

static void check_request(const struct validation *v, const struct k8s_resource *request,
                          const struct k8s_quantity *limit)
{
    const bool exact = is_extended(request->name) || str_has_prefix(request->name, HUGE_PAGES);
    const int order = limit ? compare_rounded(&request->quantity, limit) : 0;

    require_if(exact && !limit, v, "limits", "Limit must be set for non overcommitable resources");
    if (order > 0 || (exact && order))
        refuse(v, "requests", "Invalid value: \"%s\": must be %sequal to %s limit of %s", PRINT(&request->quantity),
               exact ? "" : "less than or ", request->name, PRINT(limit));
}

static void check_requirements(const struct validation *v)
{
    const struct k8s_resource_requirements *r = v->value;
    const bool of_pod = v->parent->type == &k8s_pod_spec_type;
    const bool limits_pages = check_list(v, "limits", &r->limits, of_pod);
    const bool requests_pages = check_list(v, "requests", &r->requests, of_pod);
    /* A pod gets the requests of its containers by default. */
    const bool in_pod_object = of_pod && ENCLOSING(v, k8s_pod);
    const bool inherits = in_pod_object && (aggregate_request(v, "cpu").has || aggregate_request(v, "memory").has);

    for (size_t i = 0; i < r->requests.len; i++)
        check_request(v, &r->requests.items[i], k8s_resource_list_get(&r->limits, r->requests.items[i].name));
    const bool has_compute = inherits || has_cpu_or_memory(&r->limits) || has_cpu_or_memory(&r->requests);
    forbid_if((limits_pages || requests_pages) && !has_compute, v, "", "HugePages require cpu or memory");
    if (of_pod)
        check_pod_resources(v, r);
}

static void check_resource_claim(const struct validation *v)
{
    const struct k8s_resource_claim *claim = v->value;
    const struct k8s_pod_spec *spec = ENCLOSING(v, k8s_pod_spec);
    bool found = false;

    for (size_t i = 0; i < spec->resource_claims.len; i++)
        if (str_eq(spec->resource_claims.items[i].name, claim->name))
            found = true;
    if (!found)
        refuse_value(v, "name", claim->name, "must be one of the names in the pod's resourceClaims");
    for (const struct k8s_resource_claim *c = ENCLOSING(v, k8s_resource_requirements)->claims.items; c < claim; c++) {
        if (!str_eq(c->name, claim->name))
            continue;
        if (str_empty(c->request) || str_empty(claim->request) || str_eq(c->request, claim->request))
            refuse(v, "name", "Duplicate value: \"%s\"", str_or(claim->name, ""));
    }
}

const struct rule resource_rules[] = {
    CHECK(k8s_resource_requirements, check_requirements),
    FORMAT(k8s_resource_claim, "request", OPTIONAL, dns_label),
    CHECK(k8s_resource_claim, check_resource_claim),
    FORMAT(k8s_pod_resource_claim, "name", REQUIRED, dns_label),
    FORMAT(k8s_pod_resource_claim, "resourceClaimName|resourceClaimTemplateName", NULLABLE, dns_subdomain),
    UNION(k8s_pod_resource_claim, "resourceClaimName|resourceClaimTemplateName", REQUIRED, "claim or template"),
    { .type = NULL },
};
