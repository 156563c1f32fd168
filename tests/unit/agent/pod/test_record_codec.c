/* SPDX-License-Identifier: Apache-2.0 */
#include "record/codec.h"

#include "fixture.h"

static struct pod_record *full_record(void)
{
    struct pod_record *r = pod_record_new("u1", "ns", "web");
    struct container_record *c = pod_record_add_container(r, "app", CONTAINER_MAIN);
    struct condition_record *ready = pod_record_add_condition(r, "Ready");
    r->verdict = VERDICT_ADMITTED;
    r->start_wall_ns = 123456789;
    r->next_sandbox_attempt = 2;
    r->users = (struct rt_ids){ 131072, 65536 };
    r->had_sandbox = r->may_have_volumes = r->may_have_directory = true;
    r->stop = STOP_DEADLINE;
    r->stop_wall_ns = 5;
    r->stop_grace_ms = 30000;
    r->phase = PHASE_RUNNING;
    record_string(&r->reason, "Why");
    r->pod_ips = strv_new();
    strv_push(&r->pod_ips, "10.1.0.2");
    c->next_attempt = 4;
    c->applied = (struct run_resources){ true, 1, 2, 3, 4 };
    r->applied_memory_request = 5;
    c->stop = RUN_STOP_SANDBOX;
    c->backoff_ms = 20000;
    c->backoff_wall_ns = 99;
    const struct rt_user user = { 1000, 7, { (const int64_t[]){ 7, 2000 }, 2 } };
    const struct rt_container current = { .state = RT_CONTAINER_RUNNING,
                                          .attempt = 3,
                                          .id = "abc",
                                          .started_wall_ns = 7,
                                          .user = &user,
                                          .stop_signal = "SIGINT",
                                          .image = "busybox" };
    const struct rt_container previous = {
        .state = RT_CONTAINER_EXITED, .attempt = 2, .exit_code = -1, .message = "line\n\"quoted\""
    };
    record_run(&c->current, rt_container_keep(&current));
    record_run(&c->previous, rt_container_keep(&previous));
    record_string(&ready->status, "True");
    ready->transition_wall_ns = 77;
    ready->observed_generation = 2;
    return r;
}

FACT(what_is_written_is_read_back)
{
    AUTO(pod_record_free) struct pod_record *r = full_record();
    AUTO(pod_record_free) struct pod_record *copy = NULL;
    AUTO(buf_done) struct buf one = BUF_INIT(LIMIT_POD_RECORD_BYTES);
    AUTO(buf_done) struct buf two = BUF_INIT(LIMIT_POD_RECORD_BYTES);
    assert_int_equal(pod_record_encode(r, &one), 0);
    assert_int_equal(pod_record_decode(buf_str(&one), one.len, &copy, NULL), 0);
    assert_int_equal(pod_record_encode(copy, &two), 0);
    assert_string_equal(buf_str(&one), buf_str(&two));
    assert_int_equal(copy->users.first, 131072);
    assert_int_equal(copy->applied_memory_request, 5);
    assert_int_equal(copy->containers[0].applied.memory_request, 3);
    assert_int_equal(copy->containers[0].current->attempt, 3);
    assert_int_equal(copy->containers[0].current->user->gid, 7);
    assert_int_equal(copy->containers[0].current->user->groups.items[1], 2000);
    assert_string_equal(copy->containers[0].current->stop_signal, "SIGINT");
    assert_null(copy->containers[0].previous->user);
    assert_int_equal(copy->containers[0].previous->exit_code, -1);
    assert_string_equal(copy->containers[0].previous->message, "line\n\"quoted\"");
    assert_int_equal(copy->stop, STOP_DEADLINE);
    assert_int_equal(copy->containers[0].stop, RUN_STOP_SANDBOX);
    assert_string_equal(copy->pod_ips[0], "10.1.0.2");
}

FACT(what_lives_with_the_process_is_not_written)
{
    AUTO(pod_record_free) struct pod_record *r = full_record();
    AUTO(buf_done) struct buf one = BUF_INIT(LIMIT_POD_RECORD_BYTES);
    AUTO(buf_done) struct buf two = BUF_INIT(LIMIT_POD_RECORD_BYTES);
    assert_int_equal(pod_record_encode(r, &one), 0);
    r->containers[0].live.in_flight = ACT_CONTAINER_START;
    r->live.volumes_ready = true;
    record_string(&r->containers[0].live.pull.reason, "ErrImagePull");
    assert_int_equal(pod_record_encode(r, &two), 0);
    assert_string_equal(buf_str(&one), buf_str(&two));
}

FACT(the_keys_of_the_first_release_are_read_and_not_written)
{
    static const char text[] =
        "{\"version\":1,\"uid\":\"u1\",\"containers\":[{\"name\":\"app\",\"kind\":\"main\",\"image\":\"tiny:1\","
        "\"current\":{\"state\":\"running\",\"attempt\":1,\"id\":\"c1\",\"sandboxId\":\"s1\",\"imageId\":\"i1\","
        "\"imageRef\":\"tiny@sha256:1\",\"created\":4,\"started\":5},"
        "\"previous\":{\"state\":\"exited\",\"id\":\"c0\",\"finished\":3,\"exitCode\":9}}]}";
    AUTO(pod_record_free) struct pod_record *r = NULL;
    AUTO(buf_done) struct buf written = BUF_INIT(LIMIT_POD_RECORD_BYTES);
    assert_int_equal(pod_record_decode(text, strlen(text), &r, NULL), 0);
    const struct container_record *c = &r->containers[0];
    assert_string_equal(c->image_ref, "tiny@sha256:1");
    assert_string_equal(c->current->name, "app");
    assert_string_equal(c->current->image, "tiny:1");
    assert_string_equal(c->current->sandbox_id, "s1");
    assert_string_equal(c->current->image_id, "i1");
    assert_int_equal(c->current->created_wall_ns, 4);
    assert_int_equal(c->current->started_wall_ns, 5);
    assert_int_equal(c->previous->finished_wall_ns, 3);
    assert_int_equal(c->previous->exit_code, 9);
    assert_int_equal(pod_record_encode(r, &written), 0);
    assert_non_null(strstr(buf_str(&written), "\"sandboxID\":\"s1\""));
    assert_null(strstr(buf_str(&written), "sandboxId"));
}

FACT(the_reason_for_a_stop_is_derived_from_an_older_record)
{
    static const struct {
        const char *fields;
        enum run_stop stop;
    } cases[] = { { "\"liveness\":\"passed\"", RUN_STOP_NONE },
                  { "\"liveness\":\"failed\"", RUN_STOP_PROBE },
                  { "\"replaced\":true", RUN_STOP_REPLACED },
                  { "\"replaced\":true,\"past\":true", RUN_STOP_RESTART_ALL } };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(free)
        char *text = xasprintf("{\"version\":1,\"uid\":\"u\",\"containers\":[{\"name\":\"a\",%s}]}", cases[i].fields);
        AUTO(pod_record_free) struct pod_record *r = NULL;
        assert_int_equal(pod_record_decode(text, strlen(text), &r, NULL), 0);
        assert_int_equal(r->containers[0].stop, cases[i].stop);
    }
}

FACT(bad_records_are_refused)
{
    static const struct {
        const char *text;
        int code;
        const char *message; /* a part of it */
    } cases[] = {
        { "", -EINVAL, "" },
        { "{}", -EINVAL, "version" },
        { "{\"version\":1}", -EINVAL, "uid" },
        { "{\"version\":2,\"uid\":\"u\"}", -EPROTO, "written by a newer version" },
        { "{\"version\":0,\"uid\":\"u\"}", -EINVAL, "record format 0 does not exist" },
        { "{\"version\":1,\"uid\":\"u\",\"containers\":[{}]}", -EINVAL, "name" },
        { "{\"version\":1,\"uid\":\"u\",\"containers\":7}", -EINVAL, "containers" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct pod_record *r = NULL;
        struct err err = ERR_INIT;
        int code = pod_record_decode(cases[i].text, strlen(cases[i].text), &r, &err);
        if (code != cases[i].code || !strstr(err.msg, cases[i].message) || r)
            fail_msg("%s: %d %s", cases[i].text, code, err.msg);
    }
}

FACT(unknown_words_and_fields_are_survived)
{
    AUTO(pod_record_free) struct pod_record *r = NULL;
    static const char text[] = "{\"version\":1,\"uid\":\"u\",\"phase\":\"Strange\",\"verdict\":\"odd\",\"future\":{},"
                               "\"containers\":[{\"name\":\"a\",\"kind\":\"odd\",\"current\":{\"state\":\"odd\"}}]}";
    assert_int_equal(pod_record_decode(text, sizeof(text) - 1, &r, NULL), 0);
    assert_int_equal(r->phase, PHASE_NONE);
    assert_int_equal(r->verdict, VERDICT_NONE);
    assert_int_equal(r->containers[0].current->state, RT_CONTAINER_NONE);
}
