/* SPDX-License-Identifier: Apache-2.0 */
/* test_refs_api.c - tests the lookup of the objects that a pod refers to, with a fake API server. */
#include "base/loop.h"
#include "credentials/credentials.h"
#include "environment/projected_pem.h"
#include "fact_object.h"
#include "io/store.h"
#include "k8s/config_map.h"
#include "k8s/interest.h"
#include "k8s/pod.h"
#include "k8s/service_brief.h"
#include "k8s/token_request.h"
#include "k8s/watch.h"
#include "refs/accounts.h"
#include "refs/refs.h"
#include "refs_private.h"
#include "sim.h"

/* ---- the server ---- */

struct token {
    char none;
};

static struct {
    struct loop *loop;
    enum k8s_interest_state states[K8S_KIND_NR]; /* All objects of a kind share one state. */
    struct k8s_object *object;
    struct k8s_object *service; /* NULL: there is none. */
    struct err why;
    bool services, services_are_stale, has_token;
    struct token token;
    struct k8s_watch *watch; /* the watch on Services */
} server;

struct loop *k8s_client_loop(const struct k8s_client *c)
{
    (void)c;
    return server.loop;
}

struct k8s_interests *k8s_interests_new(struct k8s_client *client)
{
    (void)client;
    return NULL;
}

struct k8s_interests *k8s_interests_free(struct k8s_interests *s)
{
    return s;
}

void k8s_interest_init(struct k8s_interest *i, k8s_interest_fn fn)
{
    *i = (struct k8s_interest){ .fn = fn };
}

void k8s_interest_start(struct k8s_interest *i, struct k8s_interests *s, enum k8s_kind_id kind, const char *namespace,
                        const char *name)
{
    (void)s, (void)namespace, (void)name;
    i->entry = &server.states[kind];
}

void k8s_interest_stop(struct k8s_interest *i)
{
    i->entry = NULL;
}

enum k8s_interest_state k8s_interest_state(const struct k8s_interest *i)
{
    return *(const enum k8s_interest_state *)i->entry;
}

struct k8s_object *k8s_interest_object(const struct k8s_interest *i)
{
    (void)i;
    return server.object;
}

const struct err *k8s_interest_error(const struct k8s_interest *i)
{
    (void)i;
    return &server.why;
}

void k8s_watch_init(struct k8s_watch *w, k8s_watch_change_fn on_change, k8s_watch_listed_fn on_listed,
                    k8s_watch_trouble_fn on_trouble)
{
    *w = (struct k8s_watch){ .on_change = on_change, .on_listed = on_listed, .on_trouble = on_trouble };
}

void k8s_watch_start(struct k8s_watch *w, struct k8s_client *client, const struct k8s_watch_opts *opts)
{
    (void)client, (void)opts;
    server.watch = w;
}

void k8s_watch_share(struct k8s_watch *w, struct k8s_watch *source)
{
    (void)w, (void)source;
}

bool k8s_watch_hurry(struct k8s_watch *w)
{
    (void)w;
    return TAKE(server.services_are_stale, false);
}

void k8s_watch_stop(struct k8s_watch *w)
{
    (void)w;
}

bool k8s_watch_listed(const struct k8s_watch *w)
{
    (void)w;
    return server.services;
}

bool k8s_watch_next(const struct k8s_watch *w, size_t *i, struct k8s_object **ret_object)
{
    (void)w;
    *ret_object = server.service;
    *i += 1;
    return server.service && *i == 1;
}

struct token *token_new(struct list *tokens, struct k8s_client *client, const struct k8s_pod *pod,
                        const struct reference *ref, void (*changed)(void *user), void *user)
{
    (void)tokens, (void)client, (void)pod, (void)ref, (void)changed, (void)user;
    return &server.token;
}

struct k8s_object *token_object(const struct token *t)
{
    (void)t;
    return server.has_token ? server.object : NULL;
}

const struct err *token_error(const struct token *t)
{
    (void)t;
    return NULL;
}

void tokens_free(struct list *tokens)
{
    (void)tokens;
}

struct claim *claim_new(struct list *claims, struct k8s_client *client, const struct k8s_pod *pod,
                        const struct reference *ref, void (*changed)(void *user), void *user)
{
    (void)client, (void)pod, (void)ref, (void)changed, (void)user;
    return (struct claim *)claims;
}

struct k8s_object *claim_volume(const struct claim *c)
{
    (void)c;
    return NULL;
}

const struct err *claim_error(const struct claim *c)
{
    (void)c;
    return NULL;
}

void claims_reread(struct list *claims)
{
    (void)claims;
}

void claims_free(struct list *claims)
{
    (void)claims;
}

struct rt_op *credentials_find(struct credentials *c, const struct k8s_pod *pod, const char *image,
                               const struct fetched_set *set, credentials_done_fn done, void *user)
{
    (void)c, (void)pod, (void)image, (void)set, (void)done, (void)user;
    return NULL;
}

static void forbid_account(struct credentials_accounts *a, const struct k8s_pod *pod, const char *audience,
                           void (*done)(void *user, const struct err *err, const struct credentials_account *account),
                           void *user)
{
    struct err err = ERR_INIT;

    (void)a, (void)pod, (void)audience;
    (void)err_set(&err, -EPERM, "forbidden");
    done(user, &err, NULL);
}

struct accounts *accounts_new(struct k8s_client *client)
{
    (void)client;
    return NULL;
}

struct accounts *accounts_free(struct accounts *a)
{
    return a;
}

struct credentials_accounts *accounts_port(struct accounts *a)
{
    static struct credentials_accounts forbidding = { .fetch = forbid_account };

    (void)a;
    return &forbidding;
}

/* ---- the disk ---- */

static struct {
    char *text;
    pod_store_refs_fn read;
    void *user;
} disk;

void pod_store_save_refs(struct pod_store *s, const char *uid, const char *text)
{
    (void)s;
    assert_string_equal(uid, "u");
    free(disk.text);
    disk.text = xstrdup(text);
}

void pod_store_read_refs(struct pod_store *s, const char *uid, pod_store_refs_fn done, void *user)
{
    (void)s, (void)uid;
    disk.read = done;
    disk.user = user;
}

/* ---- a pod with one reference of each kind ---- */

static struct refs_api *refs;
static struct pod_refs *port;
static struct k8s_object *pod;
static size_t changes;

static void on_changed(void *user, const char *uid)
{
    (void)user;
    assert_string_equal(uid, "u");
    changes++;
}

static void setup(void)
{
    sim_reset(1);
    memset(&server, 0, sizeof(server));
    changes = 0;
    assert_int_equal(loop_new(&server.loop, NULL), 0);
    server.object = fact_object(&k8s_config_map_type, "{'metadata':{'name':'m','namespace':'ns'}}");
    pod = fact_object(&k8s_pod_type,
                      "{'metadata':{'name':'p','namespace':'ns','uid':'u'},'spec':{'runtimeClassName':'r','volumes':["
                      "{'name':'t','projected':{'sources':[{'serviceAccountToken':{'path':'t'}}]}}],'containers':["
                      "{'name':'c','volumeMounts':[{'name':'t'}],'envFrom':[{'configMapRef':{'name':'m'}}]}]}}");
    refs = refs_api_new(NULL, &(struct refs_events){ .changed = on_changed }, NULL);
    port = refs_api_port(refs);
}

static void teardown(void)
{
    refs = refs_api_free(refs);
    k8s_object_unref(pod);
    k8s_object_unref(server.object);
    k8s_object_unref(server.service);
    loop_free(server.loop);
}
EACH_FACT(setup, teardown);

static int get_map(bool optional, struct fetched_set *set, struct err *err)
{
    struct reference item = { .kind = REFERENCE_CONFIG_MAP, .name = "m", .optional = optional };
    return port->ops->get(port, pod, &(struct references){ .items = &item, .len = 1 }, set, err);
}

FACT(a_runtime_class_is_enough_for_a_sandbox_and_tokens_come_last)
{
    assert_int_equal(port->ops->known(port, pod), REFS_NONE);
    server.states[K8S_KIND_RUNTIME_CLASS] = K8S_INTEREST_PRESENT;
    assert_int_equal(port->ops->known(port, pod), REFS_CLASS);
    server.states[K8S_KIND_CONFIG_MAP] = K8S_INTEREST_ABSENT; /* An absent object counts as known. */
    assert_int_equal(port->ops->known(port, pod), REFS_CLASS);
    server.services = true;
    assert_int_equal(port->ops->known(port, pod), REFS_OBJECTS);
    server.has_token = true;
    assert_int_equal(port->ops->known(port, pod), REFS_ALL);
}

static void on_token_answer(void *user, const struct err *err, bool is_requested)
{
    assert_false(is_requested);
    *(int *)user = err->code;
}

FACT(a_forbidden_service_account_is_final_only_once_the_server_knows_the_pod)
{
    int code = 0;

    (void)port->ops->known(port, pod);
    port->ops->requests_token(port, K8S_OBJECT_AS(pod, k8s_pod), on_token_answer, &code);
    assert_int_equal(code, -EPERM);
    server.has_token = true;
    port->ops->requests_token(port, K8S_OBJECT_AS(pod, k8s_pod), on_token_answer, &code);
    assert_int_equal(code, -EACCES);
}

static void use_pod_with_absent_optional_map(const char *status)
{
    AUTO(free)
    char *json = xasprintf("{'metadata':{'namespace':'ns','uid':'u','creationTimestamp':'2020-01-01T00:00:00Z'},"
                           "'spec':{'containers':[{'name':'c','envFrom':[{'configMapRef':{'name':'m',"
                           "'optional':true}}]}]},'status':{%s}}",
                           status);

    k8s_object_unref(pod);
    pod = fact_object(&k8s_pod_type, json);
    server.states[K8S_KIND_CONFIG_MAP] = K8S_INTEREST_ABSENT;
    server.services = true;
}

FACT(a_new_pod_waits_a_second_for_an_optional_object)
{
    use_pod_with_absent_optional_map("");
    assert_int_equal(port->ops->known(port, pod), REFS_CLASS);
    sim_run_for(server.loop, 999);
    assert_int_equal(port->ops->known(port, pod), REFS_CLASS);
    changes = 0;
    sim_run_for(server.loop, 2);
    assert_int_equal(changes, 1);
    assert_int_equal(port->ops->known(port, pod), REFS_ALL);
}

FACT(that_wait_ends_when_the_object_is_created)
{
    use_pod_with_absent_optional_map("");
    assert_int_equal(port->ops->known(port, pod), REFS_CLASS);
    server.states[K8S_KIND_CONFIG_MAP] = K8S_INTEREST_PRESENT;
    assert_int_equal(port->ops->known(port, pod), REFS_ALL);
}

FACT(a_pod_that_has_started_before_does_not_wait_for_an_optional_object)
{
    use_pod_with_absent_optional_map("'startTime':'2020-01-01T00:00:00Z'");
    assert_int_equal(port->ops->known(port, pod), REFS_ALL);
}

/* The pod replaces the one before it. It has the controller with that UID. */
static void use_new_pod(const char *controller, const char *spec)
{
    AUTO(free)
    char *json = xasprintf("{'metadata':{'namespace':'ns','uid':'u','creationTimestamp':'2020-01-01T01:00:00Z',"
                           "'ownerReferences':[{'uid':'%s','controller':true}]},'spec':{%s}}",
                           controller, spec);

    port->ops->release(port, "u");
    k8s_object_unref(pod);
    pod = fact_object(&k8s_pod_type, json);
    server.services = true;
}

#define READS_MAP "'containers':[{'name':'c','envFrom':[{'configMapRef':{'name':'m'}}]}]"
#define APPLIED   "'annotations':{'kubectl.kubernetes.io/last-applied-configuration':'{}'}"

static void use_config_map(const char *json)
{
    k8s_object_unref(server.object);
    server.object = fact_object(&k8s_config_map_type, json);
    server.states[K8S_KIND_CONFIG_MAP] = K8S_INTEREST_PRESENT;
}

FACT(only_the_first_pods_of_a_template_wait_for_the_update_of_an_applied_object)
{
    use_config_map("{'metadata':{'creationTimestamp':'2020-01-01T00:00:00Z'," APPLIED "}}");
    use_new_pod("first", READS_MAP);
    assert_int_equal(port->ops->known(port, pod), REFS_CLASS);
    sim_run_for(server.loop, 300);
    use_new_pod("first", READS_MAP);
    assert_int_equal(port->ops->known(port, pod), REFS_CLASS);
    sim_run_for(server.loop, 201);
    assert_int_equal(changes, 1);
    assert_int_equal(port->ops->known(port, pod), REFS_ALL);

    use_new_pod("first", READS_MAP);
    assert_int_equal(port->ops->known(port, pod), REFS_ALL);
    use_new_pod("second", READS_MAP);
    assert_int_equal(port->ops->known(port, pod), REFS_CLASS);
}

FACT(a_template_that_returns_waits_again_unless_it_still_has_pods)
{
    use_config_map("{'metadata':{'creationTimestamp':'2020-01-01T00:00:00Z'," APPLIED "}}");
    use_new_pod("first", READS_MAP);
    assert_int_equal(port->ops->known(port, pod), REFS_CLASS);
    sim_run_for(server.loop, 60000);
    AUTO(k8s_object_unref)
    struct k8s_object *sibling = fact_object(
        &k8s_pod_type, "{'metadata':{'namespace':'ns','uid':'sibling','creationTimestamp':'2020-01-01T01:01:00Z',"
                       "'ownerReferences':[{'uid':'first','controller':true}]},'spec':{" READS_MAP "}}");
    assert_int_equal(port->ops->known(port, sibling), REFS_ALL);

    port->ops->release(port, "sibling");
    sim_run_for(server.loop, 60000);
    use_new_pod("first", READS_MAP);
    assert_int_equal(port->ops->known(port, pod), REFS_CLASS);
}

FACT(no_pod_waits_for_an_object_that_is_new_immutable_or_not_applied)
{
    static const char *const maps[] = {
        "{'metadata':{'creationTimestamp':'2020-01-01T00:59:59Z'," APPLIED "}}",
        "{'metadata':{'creationTimestamp':'2020-01-01T00:00:00Z'," APPLIED "},'immutable':true}",
        "{'metadata':{'creationTimestamp':'2020-01-01T00:00:00Z'}}",
    };

    for (size_t i = 0; i < ARRAY_LEN(maps); i++) {
        use_config_map(maps[i]);
        use_new_pod("first", READS_MAP);
        assert_int_equal(port->ops->known(port, pod), REFS_ALL);
    }
}

FACT(a_missing_pull_secret_delays_only_pulls_and_for_a_second)
{
    use_new_pod("first", "'imagePullSecrets':[{'name':'s'}],'containers':[{'name':'c'}]");
    server.states[K8S_KIND_SECRET] = K8S_INTEREST_ABSENT;
    assert_int_equal(port->ops->known(port, pod), REFS_ALL);
    assert_true(port->ops->awaits_pull_secret(port, pod));
    server.states[K8S_KIND_SECRET] = K8S_INTEREST_PRESENT;
    assert_false(port->ops->awaits_pull_secret(port, pod));

    server.states[K8S_KIND_SECRET] = K8S_INTEREST_ABSENT;
    sim_run_for(server.loop, 1001);
    assert_int_equal(changes, 1);
    assert_false(port->ops->awaits_pull_secret(port, pod));
}

static void create_service(const char *namespace, const char *name)
{
    AUTO(free) char *json = xasprintf("{'metadata':{'namespace':'%s','name':'%s'}}", namespace, name);

    k8s_object_unref(server.service);
    server.service = fact_object(&k8s_service_brief_type, json);
    server.watch->on_change(server.watch, NULL, server.service, NULL);
}

FACT(a_new_pod_waits_for_a_service_whose_variable_it_names)
{
    use_new_pod("first", "'containers':[{'name':'c','args':['--db=$(MY_DB_SERVICE_HOST):$(MY_DB_SERVICE_PORT)']}]");
    assert_int_equal(port->ops->known(port, pod), REFS_CLASS);
    create_service("other", "my-db");
    assert_int_equal(port->ops->known(port, pod), REFS_CLASS);
    create_service("ns", "my-db");
    assert_int_equal(changes, 1);
    assert_int_equal(port->ops->known(port, pod), REFS_ALL);
}

FACT(that_wait_needs_a_variable_that_only_a_service_can_set)
{
    static const struct {
        const char *spec;
        enum refs_known known;
    } cases[] = {
        { "'containers':[{'name':'c','command':['sh','-c','nc $DB_SERVICE_HOST']}]", REFS_CLASS },
        { "'containers':[{'name':'c','env':[{'name':'A','value':'$(DB_SERVICE_PORT_HTTP)'}]}]", REFS_CLASS },
        { "'containers':[{'name':'c','args':['$(KUBERNETES_SERVICE_HOST)','$(DB_SERVICE_NAME)']}]", REFS_ALL },
        { "'containers':[{'name':'c','args':['_SERVICE_HOST']}]", REFS_ALL },
        { "'containers':[{'name':'c','args':['$(DB_SERVICE_HOST)'],'env':[{'name':'DB_SERVICE_HOST'}]}]", REFS_ALL },
        { "'containers':[{'name':'c','args':['$(DB_SERVICE_HOST)']}],'enableServiceLinks':false", REFS_ALL },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        use_new_pod("first", cases[i].spec);
        assert_int_equal(port->ops->known(port, pod), cases[i].known);
    }
}

FACT(get_returns_the_current_version_of_an_object)
{
    AUTO(fetched_done) struct fetched_set first = { .len = 0 }, second = { .len = 0 };
    (void)port->ops->known(port, pod);
    server.states[K8S_KIND_CONFIG_MAP] = K8S_INTEREST_PRESENT;
    assert_int_equal(get_map(false, &first, NULL), 0);
    struct k8s_object *old = server.object;
    server.object = fact_object(&k8s_config_map_type, "{'metadata':{'name':'m','resourceVersion':'2'}}");
    assert_int_equal(get_map(false, &second, NULL), 0);
    assert_ptr_equal(fetched_get(&first, REFERENCE_CONFIG_MAP, "m"), old);
    assert_ptr_equal(fetched_get(&second, REFERENCE_CONFIG_MAP, "m"), server.object);
    k8s_object_unref(old);
}

FACT(an_error_does_not_make_an_optional_object_absent)
{
    AUTO(fetched_done) struct fetched_set set = { .len = 0 };
    struct err err = ERR_INIT;
    (void)port->ops->known(port, pod);
    server.states[K8S_KIND_CONFIG_MAP] = K8S_INTEREST_FAILED;
    (void)err_set(&server.why, -EACCES, "configmaps \"m\" is forbidden");
    assert_int_equal(get_map(true, &set, &err), -EACCES);
    assert_int_equal(get_map(false, &set, &err), -EACCES);
    assert_string_equal(err.msg, "configmaps \"m\" is forbidden");
}

FACT(a_pull_secret_that_cannot_be_read_is_left_out)
{
    AUTO(references_done) struct references want = { .len = 0 };
    AUTO(fetched_done) struct fetched_set set = { .len = 0 };

    k8s_object_unref(pod);
    pod = fact_object(&k8s_pod_type, "{'metadata':{'uid':'u'},'spec':{'imagePullSecrets':[{'name':'s'}]}}");
    server.states[K8S_KIND_SECRET] = K8S_INTEREST_FAILED;
    (void)err_set(&server.why, -EACCES, "forbidden");
    references_of_pull_secrets(&want, K8S_OBJECT_AS(pod, k8s_pod));
    assert_int_equal(want.len, 1);
    assert_int_equal(port->ops->get(port, pod, &want, &set, NULL), 0);
    assert_int_equal(set.len, 0);
}

static void count_warning(void *user, const struct k8s_pod *about, const char *reason, const char *message)
{
    (void)about, (void)message;
    assert_string_equal(reason, "EmptyProjection");
    ++*(size_t *)user;
}

FACT(only_the_first_empty_projections_get_an_event)
{
    size_t warnings = 0;

    refs_api_free(refs);
    refs = refs_api_new(
        NULL, &(struct refs_events){ .changed = on_changed, .warning = count_warning, .user = &warnings }, NULL);
    port = refs_api_port(refs);
    k8s_object_unref(pod);
    pod = fact_object(&k8s_pod_type, "{'metadata':{'uid':'u'},'spec':{'volumes':[{'name':'v','projected':{'sources':"
                                     "[{},{},{},{},{},{},{},{},{},{},{},{}]}}]}}");
    (void)port->ops->known(port, pod);
    assert_int_equal(warnings, 8);
}

FACT(an_unresponsive_server_is_an_error_after_ten_seconds)
{
    AUTO(fetched_done) struct fetched_set set = { .len = 0 };
    struct err err = ERR_INIT;
    assert_int_equal(port->ops->known(port, pod), REFS_NONE);
    sim_run_for(server.loop, 9999);
    assert_int_equal(port->ops->known(port, pod), REFS_NONE);
    assert_int_equal(changes, 0);
    sim_run_for(server.loop, 2);
    assert_int_equal(changes, 1);
    assert_int_equal(port->ops->known(port, pod), REFS_ALL);
    assert_int_equal(get_map(false, &set, &err), -ETIMEDOUT);
    assert_string_equal(err.msg, "failed to sync objects the pod refers to: timed out waiting for the condition");
}

FACT(without_a_server_a_pod_gets_its_persisted_objects)
{
    struct pod_store *store = (struct pod_store *)&disk; /* The pointer is never dereferenced. */
    const struct reference token = { .kind = REFERENCE_TOKEN, .expiration_s = 3600 };
    AUTO(fetched_done) struct fetched_set set = { .len = 0 };
    struct err err = ERR_INIT;
    refs_api_keep(refs, store, false);
    server.states[K8S_KIND_RUNTIME_CLASS] = server.states[K8S_KIND_CONFIG_MAP] = K8S_INTEREST_PRESENT;
    server.services = server.has_token = true;
    assert_int_equal(port->ops->known(port, pod), REFS_ALL);
    assert_int_equal(get_map(false, &set, &err), 0);
    sim_run_for(server.loop, 2001);
    assert_non_null(strstr(disk.text, "ConfigMap"));
    assert_null(strstr(disk.text, "TokenRequest")); /* Tokens are secret. */

    refs_api_free(refs); /* The node reboots, and the server is unreachable. */
    fetched_done(&set);
    server.states[K8S_KIND_RUNTIME_CLASS] = server.states[K8S_KIND_CONFIG_MAP] = K8S_INTEREST_FAILED;
    server.services = server.has_token = false;
    (void)err_set(&server.why, -ECONNREFUSED, "refused");
    refs = refs_api_new(NULL, &(struct refs_events){ .changed = on_changed }, NULL);
    port = refs_api_port(refs);
    refs_api_keep(refs, store, false);
    assert_int_equal(port->ops->known(port, pod), REFS_NONE);
    changes = 0;
    server.watch->on_trouble(server.watch, K8S_UNREACHABLE, &server.why, 100);
    server.watch->on_trouble(server.watch, K8S_UNREACHABLE, &server.why, 100);
    assert_int_equal(changes, 1);
    assert_int_equal(port->ops->known(port, pod), REFS_NONE);
    disk.read(disk.user, "u", disk.text);
    assert_int_equal(changes, 2);
    assert_int_equal(port->ops->known(port, pod), REFS_ALL);
    assert_int_equal(get_map(false, &set, &err), 0);
    assert_non_null(fetched_get(&set, REFERENCE_CONFIG_MAP, "m"));
    assert_int_equal(
        port->ops->get(port, pod, &(struct references){ .items = (struct reference *)&token, .len = 1 }, &set, &err),
        0);
    assert_null(K8S_OBJECT_AS(fetched_token(&set, NULL, 3600), k8s_token_request)->status.token);

    err_set(&server.why, -EPERM, "forbidden"); /* The server does not know the pod yet. */
    const struct reference map = { .kind = REFERENCE_CONFIG_MAP, .name = "m" };
    assert_int_equal(get_map(false, &set, &err), 0);
    assert_false(fetched_is_current(&set, &map));
    server.states[K8S_KIND_CONFIG_MAP] = K8S_INTEREST_PRESENT;
    fetched_done(&set);
    assert_int_equal(get_map(false, &set, &err), 0);
    assert_true(fetched_is_current(&set, &map));
    server.states[K8S_KIND_CONFIG_MAP] = K8S_INTEREST_ABSENT; /* This response overrides the persisted copy. */
    fetched_done(&set);
    assert_int_equal(get_map(false, &set, &err), 0);
    assert_int_equal(set.len, 0);
    free(TAKE_PTR(disk.text));
}

FACT(without_a_server_an_optional_secret_is_awaited_if_it_existed)
{
    struct reference ref = { .kind = REFERENCE_SECRET, .name = "present", .optional = true };
    const struct references want = { .items = &ref, .len = 1 };
    AUTO(fetched_done) struct fetched_set saved = { .len = 0 }, set = { .len = 0 };
    AUTO(buf_done) struct buf text = BUF_TEXT;
    struct err err = ERR_INIT;

    fetched_add(&saved, &ref, server.object);
    saved_refs_encode(&saved, NULL, false, &text);
    assert_null(strstr(buf_str(&text), "object"));
    refs_api_keep(refs, (struct pod_store *)&disk, false);
    server.watch->on_trouble(server.watch, K8S_UNREACHABLE, &server.why, 100);
    assert_int_equal(port->ops->known(port, pod), REFS_NONE);
    disk.read(disk.user, "u", buf_str(&text));

    assert_int_equal(port->ops->get(port, pod, &want, &set, &err), -EAGAIN);
    assert_non_null(strstr(err.msg, "secret \"present\" is not stored on this node"));
    ref.best_effort = true; /* An image may need no pull secret. */
    assert_int_equal(port->ops->get(port, pod, &want, &set, &err), 0);
    ref = (struct reference){ .kind = REFERENCE_SECRET, .name = "absent", .optional = true };
    assert_int_equal(port->ops->get(port, pod, &want, &set, &err), 0);
    assert_int_equal(set.len, 0);
}

FACT(objects_are_saved_for_an_adopted_pod_and_at_once_for_a_first_container)
{
    struct reference services = { .kind = REFERENCE_SERVICES };
    AUTO(fetched_done) struct fetched_set set = { .len = 0 };
    refs_api_keep(refs, (struct pod_store *)&disk, false);
    server.states[K8S_KIND_RUNTIME_CLASS] = server.states[K8S_KIND_CONFIG_MAP] = K8S_INTEREST_PRESENT;
    server.services = server.has_token = true;
    assert_int_equal(port->ops->known(port, pod), REFS_ALL);
    sim_run_for(server.loop, 2001);
    assert_non_null(disk.text);
    free(TAKE_PTR(disk.text));

    assert_int_equal(port->ops->get(port, pod, &(struct references){ .items = &services, .len = 1 }, &set, NULL), 0);
    sim_run_for(server.loop, 1);
    assert_non_null(disk.text);
    free(TAKE_PTR(disk.text));
}

FACT(a_new_pod_waits_for_services_that_may_be_stale)
{
    server.states[K8S_KIND_RUNTIME_CLASS] = server.states[K8S_KIND_CONFIG_MAP] = K8S_INTEREST_PRESENT;
    server.services = server.services_are_stale = server.has_token = true;
    assert_int_equal(port->ops->known(port, pod), REFS_CLASS);
    server.watch->on_listed(server.watch, false);
    assert_int_equal(changes, 1);
    assert_int_equal(port->ops->known(port, pod), REFS_ALL);
}

FACT(trust_bundles_are_stored_for_a_reboot_but_private_keys_are_not)
{
    const struct reference bundle = { .kind = REFERENCE_TRUST_BUNDLE, .name = "v", .source_index = 2 };
    const struct reference certificate = { .kind = REFERENCE_POD_CERTIFICATE, .name = "v" };
    AUTO(k8s_object_unref) struct k8s_object *anchors = fact_object(&projected_pem_type, "{'certificates':'A'}");
    AUTO(k8s_object_unref) struct k8s_object *key = fact_object(&projected_pem_type, "{'privateKey':'K'}");
    AUTO(arena_unref) struct arena *arena = arena_new(MIB);
    AUTO(fetched_done) struct fetched_set set = { .len = 0 }, read = { .len = 0 };
    AUTO(buf_done) struct buf text = BUF_TEXT;
    AUTO(map_done) struct map omitted = MAP_INIT;

    fetched_add(&set, &bundle, anchors);
    fetched_add(&set, &certificate, key);
    saved_refs_encode(&set, "ns", true, &text);
    assert_null(strstr(buf_str(&text), "privateKey"));
    assert_int_equal(saved_refs_decode(buf_str(&text), arena, &read, &omitted, NULL), 0);
    assert_string_equal(
        K8S_OBJECT_AS(fetched_projection(&read, REFERENCE_TRUST_BUNDLE, "v", 2), projected_pem)->certificates, "A");
}
