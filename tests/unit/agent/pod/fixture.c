/* SPDX-License-Identifier: Apache-2.0 */
#include "fixture.h"

#define START_WALL_NS (INT64_C(1767225600) * NS_PER_S)
#define START_BOOT_NS (INT64_C(5000) * NS_PER_S)

static const char *const host_ips[] = { "10.0.0.1" };
const struct pod_policy fixture_policy = { .runtime_name = "oarsman",
                                           .host_ips = host_ips,
                                           .host_ips_len = 1,
                                           .restart_backoff_max_ms = 300000,
                                           .pull_backoff_max_ms = 300000 };

int64_t fixture_clock_off_ms;

struct now fixture_now(int64_t ms)
{
    return (struct now){ .wall_ns = START_WALL_NS + (ms + fixture_clock_off_ms) * NS_PER_MS,
                         .boot_ns = START_BOOT_NS + ms * NS_PER_MS };
}

struct k8s_object *fixture_pod(const char *json)
{
    AUTO(free) char *text = xstrdup(json);
    for (char *c = text; *c; c++)
        if (*c == '\'')
            *c = '"';
    struct k8s_object *o = NULL, *named = NULL;
    struct err err = ERR_INIT;
    if (k8s_decode(&k8s_pod_type, text, strlen(text), &o, &err) < 0) {
        (void)fprintf(stderr, "%s: %s\n", text, err.msg);
        abort();
    }
    struct k8s_pod pod = *POD(o);
    pod.metadata.name = str_or(pod.metadata.name, "p");
    pod.metadata.namespace = str_or(pod.metadata.namespace, "ns");
    pod.metadata.uid = str_or(pod.metadata.uid, "u1");
    AUTO(buf_done) struct buf out = BUF_INIT(LIMIT_K8S_OBJECT_BYTES);
    /* Encoding drops unknown fields: a pod that has some keeps what was decoded.
   */
    if (k8s_object_unknown(o)->len == 0 && json_encode(&k8s_pod_type, &pod, &out) == 0 &&
        k8s_decode(&k8s_pod_type, buf_str(&out), out.len, &named, NULL) == 0) {
        k8s_object_unref(o);
        return named;
    }
    return o;
}

struct pod_record *fixture_record(const struct k8s_pod *pod)
{
    struct pod_record *r = pod_record_new(pod->metadata.uid, pod->metadata.namespace, pod->metadata.name);
    struct pod_observed seen = fixture_seen(NULL, 0, NULL, 0);
    struct now now = fixture_now(0);
    record_admission(r, NULL, NULL);
    r->live.on_disk = true;
    record_observed_state(r, pod, &seen, &fixture_policy, &now, NULL);
    return r;
}

/* Kept for a while: records refer to them, and so do observations that are used
 * later. */
static const struct rt_container *const *kept(const struct rt_container *containers, size_t len)
{
    enum { RING = 256 };
    static const struct rt_container *ring[RING];
    static size_t next;
    if (next + len > RING)
        next = 0;
    const struct rt_container **first = &ring[next];
    for (size_t i = 0; i < len; i++) {
        rt_container_unref(first[i]);
        first[i] = rt_container_keep(&containers[i]);
    }
    next += len;
    return first;
}

struct pod_observed fixture_seen(const struct observed_sandbox *sandboxes, size_t sandboxes_len,
                                 const struct rt_container *containers, size_t containers_len)
{
    return (struct pod_observed){ .listed = true,
                                  .sandboxes = sandboxes,
                                  .sandboxes_len = sandboxes_len,
                                  .containers = kept(containers, containers_len),
                                  .containers_len = containers_len,
                                  .sources_ready = true,
                                  .in_source = true,
                                  .dependencies.refs = REFS_ALL,
                                  .has_api = true,
                                  .network_ready = true };
}

const char *fixture_plan(const struct k8s_pod *pod, const struct pod_record *r, const struct pod_observed *seen,
                         int64_t now_ms, int64_t *ret_wake_ms)
{
    static char text[1024];
    struct now now = fixture_now(now_ms);
    AUTO(pod_plan_done) struct pod_plan plan = { 0 };
    pod_plan(pod, r, seen, &fixture_policy, &now, &plan);
    size_t len = 0;
    text[0] = '\0';
    for (size_t i = 0; i < plan.len; i++) {
        const char *subject = str_or(plan.actions[i].container, plan.actions[i].image.image);

        len += (size_t)snprintf(text + len, sizeof(text) - len, "%s%s%s%s", i ? ", " : "",
                                act_name(plan.actions[i].act), subject ? " " : "", str_or(subject, ""));
    }
    if (ret_wake_ms)
        *ret_wake_ms = plan.wake_boot_ns ? (plan.wake_boot_ns - now.boot_ns) / NS_PER_MS : -1;
    return text;
}

const struct k8s_pod_condition *fixture_condition(const struct k8s_pod_status *s, const char *type)
{
    for (size_t i = 0; i < s->conditions.len; i++)
        if (str_eq(s->conditions.items[i].type, type))
            return &s->conditions.items[i];
    return NULL;
}

/* ---- the scene ---- */

struct scene scene;

void scene_done(void)
{
    scene.record = pod_record_free(scene.record);
    scene.object = k8s_object_unref(scene.object);
    scene.arena = arena_unref(scene.arena);
}

void scene_use(const char *format, ...)
{
    AUTO(free) char *json = NULL;
    va_list args;
    va_start(args, format);
    assert_true(vasprintf(&json, format, args) > 0);
    va_end(args);
    scene_done();
    scene.arena = arena_new(4 * MIB);
    scene.object = fixture_pod(json);
    scene.pod = POD(scene.object);
    scene.record = fixture_record(scene.pod);
    scene.record->live.volumes_ready = true;
    for (size_t i = 0; i < scene.pod->spec.volumes.len; i++)
        (void)map_put(&scene.record->live.volume_readiness, scene.pod->spec.volumes.items[i].name,
                      (void *)(uintptr_t)VOLUME_READY);
    scene.seen = fixture_seen(NULL, 0, NULL, 0);
}

void scene_setup(void)
{
    fixture_clock_off_ms = 0;
    scene_use("{'spec':{'containers':[{'name':'a','image':'i'},{'name':'b','image':'i'}]}}");
}

/* "a.2=exit:7" */
static struct rt_container run_of(const char *word)
{
    static const struct {
        const char *name;
        enum rt_container_state state;
    } states[] = {
        { "half", RT_CONTAINER_NONE },   { "made", RT_CONTAINER_CREATED }, { "run", RT_CONTAINER_RUNNING },
        { "exit", RT_CONTAINER_EXITED }, { "early", RT_CONTAINER_EXITED }, { "unborn", RT_CONTAINER_EXITED }
    };
    char name[16] = "", state[8] = "";
    unsigned attempt = 0;
    int code = 0;
    if (sscanf(word, "%15[^.=].%u=%7[a-z]:%d", name, &attempt, state, &code) < 2)
        assert_true(sscanf(word, "%15[^.=]=%7[a-z]:%d", name, state, &code) >= 2);
    const char *id = arena_strdup(scene.arena, name);
    struct rt_container run = {
        .id = id, .name = id, .sandbox_id = scene.sandbox.id, .attempt = attempt, .exit_code = code
    };
    for (size_t i = 0; i < ARRAY_LEN(states); i++)
        if (str_eq(states[i].name, state))
            run.state = states[i].state;
    run.image = "i";
    run.image_id = "sha256:1";
    run.started_wall_ns =
        run.state >= RT_CONTAINER_RUNNING && !str_eq(state, "unborn") ? START_WALL_NS + 500 * NS_PER_MS : 0;
    if (run.state == RT_CONTAINER_EXITED) {
        run.reason = code ? "Error" : "Completed";
        run.finished_wall_ns = START_WALL_NS + (str_eq(state, "early") ? 900 : 1000) * NS_PER_MS;
    }
    return run;
}

static bool says(char *const *words, const char *word)
{
    while (*words && !str_eq(*words, word))
        words++;
    return *words;
}

static void know(const char *word)
{
    struct pod_record *r = scene.record;
    for (size_t i = 0; i < r->containers_len && str_eq(word + 1, "images"); i++)
        r->containers[i].live.image = *word == '+' ? IMAGE_PRESENT : IMAGE_ABSENT;
    if (str_eq(word, "-volumes"))
        record_volume_readiness(r, scene.pod, &(struct pod_result){ .act = ACT_VOLUMES_TEARDOWN });
    r->live.saved = r->live.saved || str_eq(word, "+saved");
}

void scene_see(const char *words, int64_t now_ms)
{
    static const char *const ips[] = { "10.1.0.2", "fd00::2" };
    AUTO(strv_free) char **all = strv_split(words, ' ');
    struct rt_container runs[16];
    size_t len = 0;
    struct now now = fixture_now(now_ms);
    scene.sandbox = (struct observed_sandbox){ .ips = ips, .ips_len = 2 };
    for (char **w = all; *w; w++)
        if (strchr(*w, '='))
            runs[len++] = run_of(*w);
        else if (**w == 's')
            scene.sandbox.id = arena_strndup(scene.arena, *w, 2), scene.sandbox.ready = !(*w)[2];
    scene.seen = fixture_seen(&scene.sandbox, scene.sandbox.id != NULL, runs, len);
    scene.seen.listed = !says(all, "?");
    scene.seen.sources_ready = !says(all, "-sources");
    scene.seen.in_source = !says(all, "-source");
    scene.seen.network_ready = !says(all, "-network");
    scene.seen.dependencies.refs = says(all, "-refs")      ? REFS_NONE
                                   : says(all, "-objects") ? REFS_CLASS
                                   : says(all, "-tokens")  ? REFS_OBJECTS
                                                           : REFS_ALL;
    record_observed_state(scene.record, scene.pod, &scene.seen, &fixture_policy, &now, NULL);
    for (char **w = all; *w; w++)
        know(*w);
}

const char *scene_plan(int64_t now_ms)
{
    return fixture_plan(scene.pod, scene.record, &scene.seen, now_ms, NULL);
}

void scene_begin(int64_t now_ms)
{
    struct now now = fixture_now(now_ms);
    AUTO(pod_plan_done) struct pod_plan plan = { 0 };
    pod_plan(scene.pod, scene.record, &scene.seen, &fixture_policy, &now, &plan);
    for (size_t i = 0; i < plan.len; i++)
        record_action_start(scene.record, scene.pod, &plan.actions[i], &fixture_policy, &now, NULL);
}

void scene_end(struct pod_result result, int64_t now_ms)
{
    struct now now = fixture_now(now_ms);
    record_action_result(scene.record, scene.pod, &result, &fixture_policy, &now, NULL);
}

const char *scene_status(int64_t now_ms)
{
    struct now now = fixture_now(now_ms);
    AUTO(buf_done) struct buf out = BUF_INIT(LIMIT_K8S_OBJECT_BYTES);
    record_observed_state(scene.record, scene.pod, &scene.seen, &fixture_policy, &now, NULL);
    const struct k8s_pod_status *s =
        pod_status(scene.pod, scene.record, &scene.seen, &fixture_policy, &now, scene.arena);
    assert_int_equal(json_encode(&k8s_pod_status_type, s, &out), 0);
    char *text = arena_strdup(scene.arena, buf_str(&out));
    for (char *c = text; *c; c++)
        if (*c == '"')
            *c = '\'';
    return text;
}

void scene_must_tell(const char *fact, int64_t now_ms, const char *parts)
{
    const char *status = scene_status(now_ms);
    AUTO(strv_free) char **all = strv_split(parts, '&');
    for (char **p = all; *p; p++) {
        AUTO(free)
        char *part = xstrndup(*p + (p > all), strlen(*p) - (p > all) - (p[1] != NULL)); /* spaces around & */
        if (!strstr(status, part))
            print_error("%s\n", status);
        if (!strstr(status, part))
            fail_msg("%s: no %s", fact, part);
    }
}
