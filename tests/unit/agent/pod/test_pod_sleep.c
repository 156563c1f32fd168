/* SPDX-License-Identifier: Apache-2.0 */
/* The annotations of a pod that may sleep, and how its CPU time is judged. sim_sleep.c has the stages. */
#include "base/mem.h"
#include "base/str.h"
#include "decide/sleep.h"
#include "fact.h"
#include "fixture.h"

EACH_FACT(scene_setup, scene_done);

/* Returns the lists of the monitoring traffic, or the error. */
static const char *monitoring_of(const char *annotations, const char *container)
{
    static char text[512];
    AUTO(buf_done) struct buf out = BUF_TEXT;
    AUTO(free)
    char *json = xasprintf("{'metadata':{'annotations':{%s'" SLEEP_ANNOTATION "':'1s'}},"
                           "'spec':{'containers':[{%s'name':'c','image':'i'}]}}",
                           annotations, container);
    struct sleep_request request = { .after_ms = 0 };
    const struct rt_monitoring *m = &request.monitoring;
    struct err err = ERR_INIT;

    scene_use("%s", json);
    if (sleep_request_parse(scene.pod, NULL, &request, &err) < 0)
        buf_puts(&out, err.msg);
    for (size_t i = 0; i < RT_MONITORING_ITEMS && m->ports[i]; i++)
        buf_printf(&out, "%u ", m->ports[i]);
    for (size_t i = 0; i < RT_MONITORING_ITEMS && m->sources[i].network.len; i++)
        buf_printf(&out, "%s/%u ", IP_ADDRESS_TEXT(&m->sources[i].network), m->sources[i].prefix_len);
    for (size_t i = 0; i < RT_MONITORING_ITEMS && m->paths[i][0]; i++)
        buf_printf(&out, "%s ", m->paths[i]);
    (void)snprintf(text, sizeof(text), "%s", buf_str(&out));
    return text;
}

#define WEB          "'ports':[{'name':'http','containerPort':80},{'name':'admin','containerPort':81}],"
#define IGNORE(list) "'" SLEEP_IGNORE_ANNOTATION "':'" list "',"

FACT(conventions_name_the_monitoring_traffic)
{
    assert_string_equal(monitoring_of("", WEB), "/metrics ");
    assert_string_equal(monitoring_of("", "'ports':[{'name':'http-metrics','containerPort':9}],"), "9 /metrics ");
    assert_string_equal(monitoring_of("'prometheus.io/port':'81',", WEB), "81 /metrics ");
    assert_string_equal(monitoring_of("", "'readinessProbe':{'httpGet':{'port':80,'path':'/ready'}},"
                                          "'livenessProbe':{'httpGet':{'port':80,'path':'/'}},"),
                        "/metrics /ready ");
}

FACT(a_scraped_main_port_still_has_users)
{
    assert_string_equal(monitoring_of("'prometheus.io/port':'80','prometheus.io/path':'/stats',", WEB),
                        "/metrics /stats ");
    assert_string_equal(monitoring_of("'prometheus.io/port':'80',", ""), "/metrics ");
}

FACT(an_annotation_names_ports_sources_and_paths)
{
    assert_string_equal(monitoring_of(IGNORE("admin, 99 10.1.2.3,10.9.9.9/8,fd00::/8, /ping,"), WEB),
                        "81 99 10.1.2.3/32 10.0.0.0/8 fd00::/8 /ping /metrics ");
}

FACT(an_invalid_annotation_is_named)
{
    assert_string_equal(monitoring_of(IGNORE("70000"), WEB),
                        "annotation oarsman.dev/sleep-ignore of the pod: expected a port, an address, a CIDR or a "
                        "path, got \"70000\"");
    assert_non_null(strstr(monitoring_of(IGNORE("admn"), WEB), "one of the pod's ports, got \"admn\""));
    assert_non_null(strstr(monitoring_of(IGNORE("1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17"), ""), "got \"17\""));
    assert_non_null(strstr(monitoring_of("'" SLEEP_FREEZE_ANNOTATION "':'yes',", ""), "auto, always or never"));
}

/* Samples every 10 s, with an idle time of 60 s. Returns the number of samples that find the pod active. */
static int count_active_samples(bool is_asleep, int samples_per_burst, uint64_t burst_ms)
{
    struct sleep_history h = { .cpu_total_ns = 1 };
    struct sleep_sample sample = { .cpu_total_ns = 1 };
    int active = 0;

    (void)sleep_note_sample(&h, 60000, &sample, 10 * NS_PER_S);
    if (is_asleep)
        sleep_note_trim(&h, 10 * NS_PER_S);
    for (int64_t i = 2; i < 100; i++) {
        if (i % samples_per_burst == 0)
            sample.cpu_total_ns += burst_ms * NS_PER_MS;
        active += sleep_note_sample(&h, 60000, &sample, i * 10 * NS_PER_S) == SLEEP_BY_CPU;
    }
    return active;
}

FACT(cpu_usage_is_averaged_over_the_idle_time)
{
    assert_int_equal(count_active_samples(false, 3, 150), 0);
    assert_true(count_active_samples(false, 1, 150) > 15);
}

FACT(it_takes_more_cpu_usage_to_wake_a_pod_than_to_keep_it_awake)
{
    assert_int_equal(count_active_samples(true, 1, 400), 0);
    assert_true(count_active_samples(true, 1, 600) > 0);
}
