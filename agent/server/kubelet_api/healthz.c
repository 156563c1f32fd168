/* SPDX-License-Identifier: Apache-2.0 */
/*
 * healthz.c - the named health checks, with the responses of k8s.io/apiserver/pkg/server/healthz, and /metrics/slis.
 *
 * Only syncloop can fail. The agent does not start without the socket for device plugins, and a log that blocks also
 * blocks the loop. On the plain port a kubelet has only ping. There, syncloop appears in /healthz while it fails.
 */
#include "server_private.h"

#include <string.h>

#include "base/mem.h"
#include "base/metric_labels.h"
#include "base/str.h"

static const char *const check_names[HEALTH_CHECK_NR] = {
    [HEALTH_PING] = "ping",
    [HEALTH_LOG] = "log",
    [HEALTH_SYNCLOOP] = "syncloop",
    [HEALTH_DEVICE_PLUGIN] = "device-plugin",
};

/* Returns the cause, or NULL if the check passes. */
static const char *health_check_failure(const struct server *s, enum health_check check)
{
    return check == HEALTH_SYNCLOOP && s->deps.stall ? s->deps.stall(s->deps.user) : NULL;
}

static bool check_is_installed(const struct httpd_request *r, enum health_check check)
{
    return check == HEALTH_PING || httpd_request_listener(r) != SERVER_PLAIN;
}

static void healthz_respond(struct httpd_request *r, unsigned status, const struct buf *body)
{
    httpd_answer_header(r, "X-Content-Type-Options", "nosniff");
    httpd_answer(r, status, "text/plain; charset=utf-8", buf_str(body), body->len);
}

/* As Go's %q does it for ASCII. */
static void put_quoted_name(struct buf *out, const char *name)
{
    static const char special[] = "\"\\\a\b\f\n\r\t\v", escaped[] = "\"\\abfnrtv";

    buf_putc(out, '"');
    for (const char *c = name; *c; c++) {
        const char *at = strchr(special, *c);

        if (at)
            buf_printf(out, "\\%c", escaped[at - special]);
        else if ((unsigned char)*c < ' ' || *c == 0x7f)
            buf_printf(out, "\\x%02x", (unsigned)*c);
        else
            buf_putc(out, *c);
    }
    buf_putc(out, '"');
}

static void put_unknown_exclusions(struct buf *out, char **excluded, char *const *known)
{
    bool first = true;

    strv_sort(excluded);
    for (char **name = excluded; *name; name++) {
        if (strv_has(known, *name) || (name > excluded && str_eq(*name, name[-1])))
            continue;
        buf_puts(out, first ? "warn: some health checks cannot be excluded: no matches for " : ",");
        first = false;
        put_quoted_name(out, *name);
    }
    if (!first)
        buf_putc(out, '\n');
}

void serve_healthz(struct server *s, struct httpd_request *r)
{
    AUTO(strv_free) char **excluded = httpd_request_queries(r, "exclude"), **known = strv_new();
    AUTO(buf_done) struct buf out = BUF_TEXT;
    bool failed = false;

    for (enum health_check check = 0; check < HEALTH_CHECK_NR; check++) {
        const char *name = check_names[check];
        const bool passes = !health_check_failure(s, check);

        if (passes && !check_is_installed(r, check))
            continue;
        strv_push(&known, name);
        if (strv_has(excluded, name)) {
            buf_printf(&out, "[+]%s excluded: ok\n", name);
            continue;
        }
        s->health_checks[check][passes]++;
        if (!passes)
            failed = true;
        buf_printf(&out, passes ? "[+]%s ok\n" : "[-]%s failed: reason withheld\n", name);
    }
    put_unknown_exclusions(&out, excluded, known);
    buf_puts(&out, failed ? "healthz check failed\n" : "healthz check passed\n");
    if (!failed && !httpd_request_query(r, "verbose")) {
        buf_clear(&out);
        buf_puts(&out, "ok");
    }
    healthz_respond(r, failed ? 500 : 200, &out);
}

void serve_health_check(struct server *s, struct httpd_request *r)
{
    const char *name = httpd_request_path(r) + strlen("/healthz/");

    for (enum health_check check = 0; check < HEALTH_CHECK_NR; check++) {
        if (!str_eq(name, check_names[check]) || !check_is_installed(r, check))
            continue;
        const char *failure = health_check_failure(s, check);
        if (failure)
            httpd_answer_text(r, 500, "internal server error: %s\n", failure);
        else
            httpd_answer_text(r, 200, "ok");
        return;
    }
    httpd_answer_text(r, 404, "404 page not found\n");
}

/* Each scrape runs the checks, so the series exist on a node whose /healthz nobody requests. */
void serve_slis(struct server *s, struct httpd_request *r)
{
    static const char *const outcomes[] = { "error", "success" };
    AUTO(buf_done) struct buf out = BUF_TEXT;

    buf_puts(&out, "# HELP kubernetes_healthcheck Whether the check succeeds.\n# TYPE kubernetes_healthcheck gauge\n");
    for (enum health_check check = 0; check < HEALTH_CHECK_NR; check++) {
        const bool passes = !health_check_failure(s, check);

        s->health_checks[check][passes]++;
        metric_series(&out, "kubernetes_healthcheck", "name", check_names[check], "type", "healthz");
        buf_printf(&out, " %d\n", passes);
    }
    buf_puts(&out, "# HELP kubernetes_healthchecks_total Checks by outcome.\n"
                   "# TYPE kubernetes_healthchecks_total counter\n");
    for (enum health_check check = 0; check < HEALTH_CHECK_NR; check++)
        for (size_t k = 0; k < ARRAY_LEN(outcomes); k++) {
            metric_series(&out, "kubernetes_healthchecks_total", "name", check_names[check], "type", "healthz",
                          "status", outcomes[k]);
            buf_printf(&out, " %llu\n", (unsigned long long)s->health_checks[check][k]);
        }
    put_process_start(s, &out);
    httpd_answer(r, 200, METRICS_TYPE, buf_str(&out), out.len);
}
