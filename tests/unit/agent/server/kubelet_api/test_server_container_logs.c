/* SPDX-License-Identifier: Apache-2.0 */
/* test_server_container_logs.c - /containerLogs with its options, and followers that come, wait and go. */
#include "fixture.h"

#include <fcntl.h>

#define BASE "/containerLogs/default/web/app"
#define LOG  "app/0.log"

static void write_log(const char *name, const char *text)
{
    int fd = open(fact_path("%s", name), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644);
    assert_int_equal(write(fd, text, strlen(text)), (ssize_t)strlen(text));
    close(fd);
}

static void start(void)
{
    fixture_start_plain();
    (void)fact_file(LOG, "2026-01-01T00:00:01Z stdout F one\n2026-01-01T00:00:02Z stderr F two\n"
                         "2026-01-01T00:00:03Z stdout P thr\n2026-01-01T00:00:03Z stdout F ee\n"
                         "2026-01-01T00:00:04Z stdout F four\n");
    (void)fact_file("app/0.old.log", "2026-01-01T00:00:00Z stdout F before\n");
}
ALL_FACTS(fixture_setup, fixture_teardown);
EACH_FACT(start, fixture_stop);

FACT(options_select_the_lines)
{
    static const struct {
        const char *request;
        int status;
        const char *body;
    } cases[] = {
        { "GET " BASE, 200, "one\ntwo\nthree\nfour\n" },
        { "GET " BASE "?tailLines=1", 200, "four\n" },
        { "GET " BASE "?tailLines=0", 200, "" },
        { "GET " BASE "?sinceTime=2026-01-01T00%3A00%3A03Z", 200, "three\nfour\n" },
        { "GET " BASE "?sinceSeconds=1", 200, "" },
        { "GET " BASE "?timestamps=true&tailLines=1", 200, "2026-01-01T00:00:04Z four\n" },
        { "GET " BASE "?limitBytes=6", 200, "one\ntw" },
        { "GET " BASE "?previous=true", 200, "before\n" },
        { "GET " BASE "?stream=Stderr", 200, "two\n" },
        { "GET " BASE "?follow=false", 200, "one\ntwo\nthree\nfour\n" },
        { "GET " BASE "?unknown=1", 200, "one\ntwo\nthree\nfour\n" },
        { "GET " BASE "?tailLines=x", 400,
          "{\"message\":\"tailLines: expected an integer of at least 0, got \\\"x\\\"\"}" },
        { "GET " BASE "?tailLines=-1", 422,
          "{\"message\":\"tailLines: expected an integer of at least 0, got \\\"-1\\\"\"}" },
        { "GET " BASE "?sinceTime=yesterday", 400, NULL },
        { "GET " BASE "?stream=stdout", 422, NULL },
        { "GET " BASE "?stream=Stdout&tailLines=1", 422, NULL },
        { "GET " BASE "?tail=1", 200, "four\n" },
        { "GET " BASE "?tail=2&tailLines=1", 200, "three\nfour\n" },
        { "GET " BASE "?tail=all&tailLines=1", 200, "one\ntwo\nthree\nfour\n" },
        { "GET " BASE "?tail=&tailLines=1", 200, "four\n" },
        { "GET " BASE "?tail=some", 400, NULL },
        { "GET " BASE "?sinceSeconds=1&sinceTime=2026-01-01T00%3A00%3A03Z", 422,
          "{\"message\":\"at most one of sinceTime or sinceSeconds may be specified\"}" },
        { "GET " BASE "?limitBytes=0", 422,
          "{\"message\":\"limitBytes: expected an integer of at least 1, got \\\"0\\\"\"}" },
        { "GET /containerLogs/default/other/app", 404, "pod \"other\" not found\n" },
        { "GET /containerLogs/default/web/quiet", 400,
          "container \"quiet\" in pod \"web\" is waiting to start: ContainerCreating\n" },
        { "GET /containerLogs/default/web", 404, "expected /containerLogs/NAMESPACE/POD/CONTAINER\n" },
        { "GET /containerLogs/default/web/app/more", 404, NULL },
        { "GET /containerLogs//web/app", 404, NULL },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        fixture_expect(&f.admin, NULL, cases[i].request, cases[i].status, cases[i].body);
    }
    assert_string_equal(f.reviewer.asked, "get proxy;");
}

FACT(a_log_that_is_not_there_is_an_error)
{
    struct answer a = fixture_ask(&f.admin, NULL, "GET /containerLogs/default/web/gone");
    assert_int_equal(a.status, 500);
    assert_non_null(strstr(a.body, "unable to open log file"));
    free(a.body);
}

FACT(a_large_log_arrives_whole)
{
    AUTO(buf_done) struct buf log = BUF_INIT(16u << 20);
    size_t want = 0;
    for (unsigned i = 0; i < 100000; i++) {
        buf_printf(&log, "2026-01-01T00:00:01Z stdout F line %06u\n", i);
        want += 12;
    }
    (void)fact_file(LOG, buf_str(&log));
    struct answer a = fixture_ask(&f.admin, NULL, "GET " BASE);
    assert_int_equal(a.status, 200);
    assert_int_equal(strlen(a.body), want);
    assert_true(str_has_suffix(a.body, "line 099999\n"));
    free(a.body);
}

static void follow(struct peer *p, const char *target)
{
    peer_start(p, server_port(f.server, SERVER_TLS), &f.admin, "GET %s HTTP/1.1", target);
}

FACT(a_follower_gets_new_lines_until_the_container_ends)
{
    struct peer p;
    follow(&p, BASE "?follow=true&tailLines=1");
    DRIVE(f.loop, peer_has(&p, "four\n"));
    assert_false(peer_has(&p, "three"));
    write_log(LOG, "2026-01-01T00:00:05Z stdout F five\n");
    DRIVE(f.loop, peer_has(&p, "five\n"));
    assert_false(p.done);
    write_log(LOG, "2026-01-01T00:00:06Z stdout F six\n");
    f.running = false;
    server_wake_logs(f.server, "default", "web");
    DRIVE(f.loop, p.done);
    AUTO(free) char *body = peer_body(&p);
    assert_string_equal(body, "four\nfive\nsix\n");
    peer_done(&p);
}

FACT(a_follower_goes_on_in_the_next_file)
{
    struct peer p;
    follow(&p, BASE "?follow=true&tailLines=0");
    DRIVE(f.loop, peer_has(&p, "200 OK"));
    assert_int_equal(rename(fact_path(LOG), fact_path(LOG ".20260101")), 0);
    write_log(LOG ".20260101", "2026-01-01T00:00:05Z stdout F last of the old\n");
    write_log(LOG, "2026-01-01T00:00:06Z stdout F first of the new\n");
    DRIVE(f.loop, peer_has(&p, "first of the new\n"));
    assert_true(peer_has(&p, "last of the old\n"));
    peer_leave(&p);
    (void)fixture_end(&p);
}

static unsigned open_descriptors(void)
{
    unsigned n = 0;
    for (int fd = 0; fd < 4096; fd++)
        n += fcntl(fd, F_GETFD) >= 0;
    return n;
}

FACT(a_follower_that_leaves_is_noticed_in_silence)
{
    struct peer p;
    fixture_expect(&f.admin, NULL, "GET " BASE, 200, NULL);
    for (int i = 0; i < 20; i++)
        (void)loop_once(f.loop, 5);
    unsigned before = open_descriptors();
    follow(&p, BASE "?follow=true");
    DRIVE(f.loop, peer_has(&p, "four\n"));
    assert_true(open_descriptors() > before);
    peer_leave(&p);
    (void)fixture_end(&p);
    DRIVE(f.loop, open_descriptors() <= before);
}

enum { FOLLOWERS = 200 }; /* more than a user may have inotify instances */

FACT(many_follow_one_log)
{
    static struct peer peers[FOLLOWERS];
    unsigned arrived = 0;
    for (int i = 0; i < FOLLOWERS; i++) {
        follow(&peers[i], BASE "?follow=true&tailLines=1");
        DRIVE(f.loop, peer_has(&peers[i], "four\n"));
    }
    write_log(LOG, "2026-01-01T00:00:05Z stdout F for all\n");
    for (int i = 0; i < FOLLOWERS; i++) {
        DRIVE(f.loop, peer_has(&peers[i], "for all\n"));
        arrived++;
    }
    assert_int_equal(arrived, FOLLOWERS);
    f.running = false;
    server_wake_logs(f.server, "default", "web");
    for (int i = 0; i < FOLLOWERS; i++) {
        (void)fixture_end(&peers[i]);
    }
}

FACT(the_server_can_end_while_a_client_follows)
{
    struct peer p;
    follow(&p, BASE "?follow=true");
    DRIVE(f.loop, peer_has(&p, "four\n"));
    f.server = server_free(f.server);
    (void)fixture_end(&p);
}
