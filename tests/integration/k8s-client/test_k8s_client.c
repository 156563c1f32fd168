/* SPDX-License-Identifier: Apache-2.0 */
/* test_k8s_client.c - busy, broken and lying servers; tests/cluster/client has the real one. */
#include <netinet/in.h>
#include <signal.h>
#include <sys/stat.h>

#include "base/clock.h"
#include "base/http.h"
#include "base/subject.h"
#include "fact.h"
#include "k8s/failover.h"
#include "k8s/interest.h"
#include "k8s/rest.h"
#include "k8s/watch.h"
#include "outage.h"

static int port;
static struct loop *loop;
static struct k8s_client *client;

static void setup(void)
{
    signal(SIGPIPE, SIG_IGN);
    fact_server((const char *const[3]){ SERVER }, &port, 1);
    AUTO(free)
    char *config = xasprintf("{clusters: [{name: c, cluster: {server: 'http://127.0.0.1:%d'}}], "
                             "contexts: [{name: x, context: {cluster: c}}], current-context: x}",
                             port);
    struct k8s_access *access = NULL;
    struct err err = ERR_INIT;
    if (k8s_kubeconfig_parse("t", "/", config, strlen(config), NULL, &access, &err) < 0)
        fail_msg("%s", err.msg);
    assert_int_equal(loop_new(&loop, &err), 0);
    client = k8s_client_new(loop, access, NULL);
}

static void teardown(void)
{
    k8s_client_free(client);
    loop_free(loop);
}
ALL_FACTS(setup, teardown);

/* ---- requests -------------------------------------------------------------------------------------------- */

static struct k8s_call call;
static bool call_done;
static enum k8s_outcome outcome;
static int64_t retry_after_ms;
static char message[ERR_MSG_MAX];

static void on_call(struct k8s_call *c, const struct k8s_result *r)
{
    (void)c;
    call_done = true;
    outcome = r->outcome;
    retry_after_ms = r->retry_after_ms;
    (void)snprintf(message, sizeof message, "%s", r->err.msg);
    loop_stop(loop);
}

static int64_t get(const char *name, int64_t timeout_ms)
{
    int64_t start_ms = clock_boot_ms();
    call_done = false;
    k8s_call_init(&call, on_call);
    assert_int_equal(
        k8s_call_start(
            &call, client,
            &(struct k8s_request){ .verb = K8S_GET, .kind = K8S_KIND_NODE, .name = name, .timeout_ms = timeout_ms },
            NULL),
        0);
    while (!call_done)
        loop_run(loop);
    return clock_boot_ms() - start_ms;
}

FACT(a_busy_server_is_asked_again_when_it_says)
{
    int64_t took_ms = get("busy", 10000);
    assert_int_equal(outcome, K8S_OK);
    assert_in_range(took_ms, 1900, 4000);
    took_ms = get("retry", 10000);
    assert_int_equal(outcome, K8S_OK);
    assert_true(took_ms < 1500);
}

FACT(nobody_waits_longer_than_his_timeout)
{
    int64_t took_ms = get("swamped", 2000);
    assert_int_equal(outcome, K8S_TOO_MANY_REQUESTS);
    assert_int_equal(retry_after_ms, 30000);
    assert_string_equal(message, "slow down");
    assert_true(took_ms < 1500);
}

FACT(broken_answers_have_names)
{
    static const struct {
        const char *name;
        enum k8s_outcome outcome;
        const char *message;
    } cases[] = {
        { "down", K8S_SERVER_ERROR, "etcd is away" },
        { "gateway", K8S_SERVER_ERROR, "HTTP 502: <html> <h1>Bad Gateway</h1> </html>" },
        { "garbage", K8S_BAD_ANSWER, "GET http://127.0.0.1:" },
        { "cut", K8S_UNREACHABLE, "GET http://127.0.0.1:" },
        { "expired", K8S_UNAUTHORIZED, "Unauthorized" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        (void)get(cases[i].name, 5000);
        if (outcome != cases[i].outcome || !strstr(message, cases[i].message))
            fail_msg("%s: %s: %s", cases[i].name, k8s_outcome_str(outcome), message);
    }
}

FACT(a_burst_beyond_the_rate_waits_its_turn)
{
    enum { CALLS = 130 }; /* 100 at once, then 50 a second */
    static struct k8s_call calls[CALLS];
    int64_t start_ms = clock_boot_ms();
    for (int i = 0; i < CALLS; i++) {
        k8s_call_init(&calls[i], on_call);
        assert_int_equal(
            k8s_call_start(&calls[i], client,
                           &(struct k8s_request){
                               .verb = K8S_GET, .purpose = K8S_FOR_EVENTS, .kind = K8S_KIND_NODE, .name = "fine" },
                           NULL),
            0);
    }
    for (int running = 1; running;) {
        (void)loop_once(loop, 20);
        running = 0;
        for (int i = 0; i < CALLS; i++)
            running += k8s_call_running(&calls[i]);
    }
    assert_true(clock_boot_ms() - start_ms >= 590);
    assert_int_equal(outcome, K8S_OK);
}

static void start_for(uint64_t subject, struct k8s_call *c)
{
    const struct k8s_request request = { .verb = K8S_GET, .kind = K8S_KIND_NODE, .name = "fine" };
    SUBJECT_SCOPE(subject);

    k8s_call_init(c, on_call);
    assert_int_equal(k8s_call_start(c, client, &request, NULL), 0);
}

FACT(one_pod_does_not_use_up_the_rate_of_the_others)
{
    static struct k8s_call greedy[20000]; /* They would take minutes. */
    struct k8s_call others[2];

    for (size_t i = 0; i < ARRAY_LEN(greedy); i++)
        start_for(1, &greedy[i]);
    start_for(2, &others[0]);
    start_for(0, &others[1]);
    while (k8s_call_running(&others[0]) || k8s_call_running(&others[1]))
        (void)loop_once(loop, 20);
    assert_int_equal(outcome, K8S_OK);
    assert_true(k8s_call_running(&greedy[ARRAY_LEN(greedy) - 1]));
    for (size_t i = 0; i < ARRAY_LEN(greedy); i++)
        k8s_call_cancel(&greedy[i]);
}

FACT(cancelling_is_final)
{
    call_done = false;
    k8s_call_init(&call, on_call);
    for (int i = 0; i < 3; i++) {
        assert_int_equal(k8s_call_start(&call, client,
                                        &(struct k8s_request){ .verb = K8S_GET, .kind = K8S_KIND_NODE, .name = "mute" },
                                        NULL),
                         0);
        if (i > 0)
            (void)loop_once(loop, 10);
        k8s_call_cancel(&call);
        assert_false(k8s_call_running(&call));
    }
    for (int i = 0; i < 10; i++)
        (void)loop_once(loop, 20);
    assert_false(call_done);
}

/* ---- watches --------------------------------------------------------------------------------------------- */

struct follower {
    struct k8s_watch watch;
    char told[256];
    int lists, troubles;
    bool stop_on_change;
};

static void on_change(struct k8s_watch *w, struct k8s_object *before, struct k8s_object *after, struct k8s_object *last)
{
    struct follower *f = container_of(w, struct follower, watch);
    size_t len = strlen(f->told);
    (void)snprintf(f->told + len, sizeof f->told - len, "%c%s ",
                   !after   ? '-'
                   : before ? '~'
                            : '+',
                   k8s_object_metadata(last)->name);
    if (f->stop_on_change)
        k8s_watch_stop(w);
}

static void on_listed(struct k8s_watch *w, bool first)
{
    (void)first;
    container_of(w, struct follower, watch)->lists++;
}

static void on_trouble(struct k8s_watch *w, enum k8s_outcome o, const struct err *err, int64_t retry_ms)
{
    (void)o;
    (void)err;
    (void)retry_ms;
    container_of(w, struct follower, watch)->troubles++;
}

static void follow(struct follower *f, const char *namespace, int64_t quiet_ms)
{
    *f = (struct follower){ .lists = 0 };
    k8s_watch_init(&f->watch, on_change, on_listed, on_trouble);
    k8s_watch_start(
        &f->watch, client,
        &(struct k8s_watch_opts){ .kind = K8S_KIND_CONFIG_MAP, .namespace = namespace, .quiet_ms = quiet_ms });
}

static void wait_told(struct follower *f, const char *told)
{
    int64_t start_ms = clock_boot_ms();
    while (!str_eq(f->told, told) && clock_boot_ms() - start_ms < 6000)
        (void)loop_once(loop, 20);
    assert_string_equal(f->told, told);
}

FACT(what_was_missed_is_told_as_a_difference)
{
    static struct follower f;
    static const char *const namespaces[] = { "gone", "garbled", "restored" };
    for (size_t i = 0; i < ARRAY_LEN(namespaces); i++) {
        follow(&f, namespaces[i], 0);
        wait_told(&f, "+a -a +b ");
        (void)loop_once(loop, 20);
        assert_int_equal(f.lists, 2);
        assert_non_null(k8s_watch_get(&f.watch, namespaces[i], "b"));
        k8s_watch_stop(&f.watch);
    }
}

FACT(a_watch_goes_on_from_the_last_bookmark)
{
    static struct follower f;
    follow(&f, "bookmark", 0);
    wait_told(&f, "+a +b -a ");
    assert_int_equal(f.lists, 1);
    assert_int_equal(k8s_watch_len(&f.watch), 1);
    k8s_watch_stop(&f.watch);
}

FACT(pages_that_expire_are_asked_for_from_the_start)
{
    static struct follower f;
    follow(&f, "pages", 0);
    wait_told(&f, "+a +b +c ");
    assert_int_equal(f.lists, 1);
    k8s_watch_stop(&f.watch);
}

FACT(a_page_that_is_too_large_is_requested_in_smaller_ones)
{
    static struct follower f;
    const int64_t start_ms = clock_boot_ms();
    follow(&f, "huge", 0);
    while (!f.lists && clock_boot_ms() - start_ms < 60000)
        (void)loop_once(loop, 20);
    assert_string_equal(f.told, "+a ");
    k8s_watch_stop(&f.watch);
}

FACT(a_long_list_is_reported_over_several_rounds_of_the_loop)
{
    static struct follower f;
    size_t rounds_with_changes = 0;
    int64_t start_ms = clock_boot_ms();
    follow(&f, "many", 0);
    while (!f.lists && clock_boot_ms() - start_ms < 30000) {
        const size_t before = k8s_watch_len(&f.watch);
        (void)loop_once(loop, 20);
        rounds_with_changes += k8s_watch_len(&f.watch) > before;
    }
    assert_int_equal(f.lists, 1);
    assert_int_equal(k8s_watch_len(&f.watch), 1200);
    assert_true(rounds_with_changes > 1);
    k8s_watch_stop(&f.watch);
}

FACT(a_refusal_right_after_the_start_stays_quiet)
{
    static struct follower f;
    follow(&f, "refused", 3000);
    wait_told(&f, "+a ");
    assert_int_equal(f.troubles, 0);
    k8s_watch_stop(&f.watch);
}

FACT(a_watch_may_be_stopped_while_it_tells)
{
    static struct follower f;
    follow(&f, "pages", 0);
    f.stop_on_change = true;
    wait_told(&f, "+a ");
    for (int i = 0; i < 5; i++)
        (void)loop_once(loop, 20);
    assert_string_equal(f.told, "+a ");
    assert_int_equal(f.lists, 0);
    assert_null(f.watch.impl);
    follow(&f, "bookmark", 0); /* in the middle of a stream of events */
    int64_t start_ms = clock_boot_ms();
    while (!strstr(f.told, "+b") && clock_boot_ms() - start_ms < 5000) {
        f.stop_on_change = f.lists > 0;
        (void)loop_once(loop, 20);
    }
    assert_null(f.watch.impl);
}

FACT(a_shared_watch_serves_both_readers_until_it_stops)
{
    static struct follower source, reader;
    follow(&source, "later", 0);
    k8s_watch_init(&reader.watch, on_change, on_listed, on_trouble);
    k8s_watch_share(&reader.watch, &source.watch);
    wait_told(&source, "+a ");
    assert_int_equal(reader.lists, 1);
    assert_non_null(strstr(reader.told, "+a "));
    assert_non_null(k8s_watch_get(&reader.watch, "later", "a"));
    k8s_watch_stop(&reader.watch);
    assert_true(k8s_watch_listed(&source.watch));
    k8s_watch_share(&reader.watch, &source.watch);
    k8s_watch_stop(&source.watch);
    assert_false(k8s_watch_listed(&reader.watch));
}

FACT(a_lease_with_a_lower_version_makes_watches_list_again)
{
    static const char *const versions[] = { "900", "901", "3" };
    static struct follower f;
    follow(&f, "later", 0);
    wait_told(&f, "+a ");
    for (size_t i = 0; i < ARRAY_LEN(versions); i++) {
        const struct k8s_request q = { .verb = K8S_PATCH, .kind = K8S_KIND_LEASE, .name = versions[i] };
        assert_int_equal(f.lists, 1);
        k8s_call_init(&call, on_call);
        assert_int_equal(k8s_call_start(&call, client, &q, NULL), 0);
        while (k8s_call_running(&call))
            (void)loop_once(loop, 20);
    }
    while (f.lists < 2)
        (void)loop_once(loop, 20);
    k8s_watch_stop(&f.watch);
}

static void ignore_interest(struct k8s_interest *i)
{
    (void)i;
}

FACT(a_new_interest_waits_for_a_delayed_list)
{
    struct k8s_interests *set = k8s_interests_new(client);
    struct k8s_interest old, new;
    cluster_pacing = (struct pacing){ .writes = { 5000, 5000, 5000 } };
    k8s_interest_init(&old, ignore_interest);
    k8s_interest_init(&new, ignore_interest);
    k8s_interest_start(&old, set, K8S_KIND_CONFIG_MAP, "stale", "a");
    do { /* until the 410 has arrived */
        k8s_interest_stop(&new);
        (void)loop_once(loop, 20);
        k8s_interest_start(&new, set, K8S_KIND_CONFIG_MAP, "stale", "a");
    } while (k8s_interest_state(&new) == k8s_interest_state(&old));
    assert_int_equal(k8s_interest_state(&old), K8S_INTEREST_PRESENT);
    while (k8s_interest_state(&new) == K8S_INTEREST_PENDING)
        (void)loop_once(loop, 20);
    assert_string_equal(k8s_object_metadata(k8s_interest_object(&new))->name, "b");
    k8s_interest_stop(&old);
    k8s_interest_stop(&new);
    k8s_interests_free(set);
    cluster_pacing = (struct pacing){ .version = 0 };
}

static void count_failure(void *user)
{
    ++*(int *)user;
}

FACT(watches_share_their_connection_attempts_and_move_to_another_server)
{
    static struct follower all[20];
    struct sockaddr_in closed = { .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    socklen_t len = sizeof(closed);
    AUTO(close) int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(bind(fd, (struct sockaddr *)&closed, len), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&closed, &len), 0);
    AUTO(free) char *dead = xasprintf("http://127.0.0.1:%d", ntohs(closed.sin_port));
    int attempts = 0, troubles = 0;

    k8s_client_set_server(client, dead);
    k8s_client_on_server_failure(client, count_failure, &attempts);
    for (size_t i = 0; i < ARRAY_LEN(all); i++)
        follow(&all[i], "later", 0);
    while (attempts < (int)ARRAY_LEN(all) + 4) /* The first attempt of each is its own. */
        (void)loop_once(loop, 20);
    k8s_client_on_server_failure(client, NULL, NULL);
    k8s_client_set_server(client, k8s_client_access(client)->server);
    for (size_t i = 0; i < ARRAY_LEN(all); i++) {
        wait_told(&all[i], "+a ");
        troubles += all[i].troubles;
        k8s_watch_stop(&all[i].watch);
    }
    assert_true(troubles > attempts);
}

/* ---- credentials from a program ---------------------------------------------------------------------------- */

#define EXEC_CREDENTIAL "apiVersion: client.authentication.k8s.io/v1\nkind: ExecCredential\n"

/* A client whose program does this in the fact's folder; it notes its runs there. */
static struct k8s_client *client_with_program(const char *script, const char *more)
{
    const char *program = fact_path("bin/login");
    AUTO(free) char *text = xasprintf("#!/bin/sh\ncd \"${0%%/*}/..\" && echo run >>runs\n%s\n", script);
    AUTO(free)
    char *config = xasprintf("{clusters: [{name: c, cluster: {server: 'http://127.0.0.1:%d', extensions: [{name: "
                             "client.authentication.k8s.io/exec, extension: {audience: a}}]}}], "
                             "users: [{name: u, user: {exec: {apiVersion: client.authentication.k8s.io/v1, "
                             "interactiveMode: Never, command: bin/login%s}}}], "
                             "contexts: [{name: x, context: {cluster: c, user: u}}], current-context: x}",
                             port, more);
    struct k8s_access *access = NULL;
    struct err err = ERR_INIT;
    if (*script) {
        (void)fact_file("bin/login", text);
        assert_int_equal(chmod(program, 0700), 0);
    }
    if (k8s_kubeconfig_parse("t", fact_folder(), config, strlen(config), NULL, &access, &err) < 0)
        fail_msg("%s", err.msg);
    return k8s_client_new(loop, access, NULL);
}

static struct k8s_client *usual;

static void set_client_aside(void)
{
    usual = client;
}

static void take_client_back(void)
{
    k8s_client_free(client);
    client = usual;
}
EACH_FACT(set_client_aside, take_client_back);

FACT(a_program_gives_the_credentials_of_all_requests)
{
    client = client_with_program("echo \"$KUBERNETES_EXEC_INFO|$1|$TEAM\" >info\n"
                                 "echo '" EXEC_CREDENTIAL "status: {token: one}'",
                                 ", args: [get-token], env: [{name: TEAM, value: blue}], provideClusterInfo: true");
    (void)get("for-one", 5000);
    assert_string_equal(message, "");
    (void)get("for-one", 5000);
    assert_int_equal(outcome, K8S_OK);
    fact_file_says("runs", "run\n");
    AUTO(free)
    char *info = xasprintf("{\"kind\":\"ExecCredential\",\"apiVersion\":\"client.authentication.k8s.io/v1\",\"spec\":{"
                           "\"cluster\":{\"server\":\"http://127.0.0.1:%d\",\"config\":{\"audience\":\"a\"}},"
                           "\"interactive\":false}}|get-token|blue\n",
                           port);
    fact_file_says("info", info);
}

FACT(a_rejected_token_is_replaced_before_anybody_hears_of_it)
{
    client = client_with_program("echo '" EXEC_CREDENTIAL "status: {token: t'$(wc -l <runs)'}'", "");
    (void)get("for-t1", 5000);
    assert_int_equal(outcome, K8S_OK);
    (void)get("for-t2", 5000); /* the first was revoked */
    assert_int_equal(outcome, K8S_OK);
    for (int i = 0; i < 5; i++) {
        (void)get("for-nobody", 5000);
        assert_int_equal(outcome, K8S_UNAUTHORIZED);
    }
    fact_file_says("runs", "run\nrun\nrun\n"); /* not one for each rejection */
}

FACT(a_program_that_fails_is_named_with_the_reason)
{
    static const struct {
        const char *script, *more, *message;
    } cases[] = {
        { "echo no role >&2; exit 3", "", "getting credentials: exec: executable %s failed with exit code 3: no role" },
        { "echo secret", "", "getting credentials: decoding stdout: not an ExecCredential" },
        { "echo 'kind: Pod'", "", "getting credentials: decoding stdout: expected kind ExecCredential, got \"Pod\"" },
        { "echo 'apiVersion: client.authentication.k8s.io/v1beta1\nkind: ExecCredential'", "",
          "getting credentials: exec plugin is configured to use API version client.authentication.k8s.io/v1, "
          "plugin returned version client.authentication.k8s.io/v1beta1" },
        { "echo '" EXEC_CREDENTIAL "'", "", "getting credentials: exec plugin didn't return a status field" },
        { "echo '" EXEC_CREDENTIAL "status: {}'", "",
          "getting credentials: exec plugin didn't return a token or cert/key pair" },
        { "echo '" EXEC_CREDENTIAL "status: {clientKeyData: x}'", "",
          "getting credentials: exec plugin returned only certificate or key, not both" },
        { "echo '" EXEC_CREDENTIAL "status: {clientKeyData: x, clientCertificateData: z}'", "",
          "getting credentials: failed parsing client key/certificate: client certificate and key: The requested data "
          "were not available." },
        { "exit 0", ", interactiveMode: Always",
          "getting credentials: exec plugin cannot support interactive mode: standard input is not a terminal" },
        { "", ", command: no-such-login, installHint: install it",
          "getting credentials: exec: executable no-such-login not found: install it" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(free) char *expected = xasprintf(cases[i].message, fact_path("bin/login"));
        k8s_client_free(client == usual ? NULL : client);
        client = client_with_program(cases[i].script, cases[i].more);
        (void)get("fine", 5000);
        assert_int_equal(outcome, K8S_UNREACHABLE);
        assert_string_equal(message, expected);
        assert_string_equal(k8s_client_trouble(client), expected);
    }
}

FACT(a_program_that_hangs_holds_up_nobody_beyond_the_timeout)
{
    client = client_with_program("exec sleep 1000", "");
    assert_true(get("fine", 300) < 5000);
    assert_int_equal(outcome, K8S_UNREACHABLE);
    assert_non_null(strstr(message, "no credentials before the timeout"));
}

FACT(a_watch_waits_for_credentials_too)
{
    static struct follower f;
    client = client_with_program("echo '" EXEC_CREDENTIAL "status: {token: one}'", "");
    follow(&f, "later", 0);
    wait_told(&f, "+a ");
    assert_int_equal(f.troubles, 0);
    k8s_watch_stop(&f.watch);
    fact_file_says("runs", "run\n");
}

EACH_FACT(NULL, NULL);

/* ---- what was asked -------------------------------------------------------------------------------------- */

static char *asked_text;

static void on_asked(struct http_call *c, const struct err *err)
{
    assert_int_equal(err->code, 0);
    asked_text = buf_take(http_call_body(c));
    loop_stop(loop);
}

static void expect_queries(const char *namespace, const char *queries)
{
    struct http_call c;
    struct http_pool *pool = http_pool_new(loop, &(struct http_pool_opts){ .name = "asked", .proxy = "" });
    AUTO(free) char *url = xasprintf("http://127.0.0.1:%d/asked/%s", port, namespace);
    http_call_init(&c, NULL, NULL, on_asked);
    assert_int_equal(http_call_start(&c, pool, &(struct http_request){ .method = "GET", .url = url }, NULL), 0);
    loop_run(loop);
    http_pool_free(pool);
    if (!strstr(asked_text, queries))
        fail_msg("%s", asked_text);
    free(asked_text);
}

FACT(a_repeated_list_comes_from_the_cache_unless_that_is_too_old)
{
    expect_queries("restored",
                   "limit=500\nwatch=true allowWatchBookmarks=true resourceVersion=5\nresourceVersion=5\nlimit=500");
}

FACT(the_questions_are_the_right_ones)
{
    expect_queries("bookmark", "limit=500\nwatch=true allowWatchBookmarks=true resourceVersion=5\nwatch=true "
                               "allowWatchBookmarks=true resourceVersion=77");
}
