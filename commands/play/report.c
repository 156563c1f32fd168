/* SPDX-License-Identifier: Apache-2.0 */
#include "play.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "decide/action.h"
#include "decide/reasons.h"
#include "k8s/pod.h"
#include "logs/log_stream.h"
#include "pod/pods.h"
#include "terminal.h"

enum { FAILURE_THRESHOLD = 3 };

static char mark; /* Maps that serve as sets use its address as their value. */

void reporter_done(struct reporter *r)
{
    map_done(&r->reported);
    map_done(&r->tries);
    free(r->failure);
}

static bool is_new_message(struct reporter *r, const char *key)
{
    return !map_put(&r->reported, key, &mark);
}

/* Counts a failure, and returns whether the threshold is reached. The map stores pointers, so the count is encoded
 * as an address in an array. */
static bool reporter_count_failure(struct reporter *r, const struct k8s_pod *pod, const char *reason)
{
    static char counts[FAILURE_THRESHOLD + 1];
    AUTO(free) char *key = xasprintf("%s %s", pod->metadata.uid, reason);
    char *now = map_get(&r->tries, key);

    if (!now)
        now = counts;
    if (now < counts + FAILURE_THRESHOLD)
        now++;
    (void)map_put(&r->tries, key, now);
    return now == counts + FAILURE_THRESHOLD;
}

/* ---- events ---- */

/* Returns true for routine events, and for those that the container's state reports in more detail. */
static bool is_noise(const struct pod_event *e)
{
    switch (e->reason_id) {
    case REASON_CREATED:
    case REASON_STARTED:
    case REASON_PRESENT:
    case REASON_BACKOFF_EVENT:
    case REASON_PULL_BACKOFF_EVENT:
        return true;
    case REASON_FAILED: /* "Error: ErrImagePull" was reported with its cause */
        return !strchr(str_or(e->message, "") + strcspn(str_or(e->message, ""), " ") + 1, ' ') &&
               !strpbrk(str_or(e->message, ""), "./\"");
    default:
        return false;
    }
}

bool report_event(struct reporter *r, const struct k8s_pod *pod, const struct pod_event *e)
{
    const char *message = str_or(e->message, "");
    AUTO(free)
    char *line = xasprintf("%s%s%s: %s: %s", pod->metadata.name, e->container ? "/" : "", str_or(e->container, ""),
                           reason_name(e->reason_id), message);

    if (is_noise(e))
        return false;
    if (e->reason_id == REASON_PROBE_FAILED) { /* Probes often fail while a program is starting. */
        if (!reporter_count_failure(r, pod, str_or(e->container, "")))
            return false;
    }
    if (reason_info(e->reason_id)->warning) {
        free(r->failure);
        r->failure = xstrdup(message);
    }
    if (is_new_message(r, line))
        terminal_note("%s", line);
    if (e->reason_id != REASON_MOUNT_FAILED && e->reason_id != REASON_SANDBOX_FAILED)
        return false;
    return reporter_count_failure(r, pod, reason_name(e->reason_id));
}

/* ---- containers ---- */

static void report_container_exit(const struct reporter *r, const struct k8s_pod *pod, const char *container,
                                  const struct k8s_container_state_terminated *end, bool restarts)
{
    bool known = str_empty(end->message) || (r->failure && strstr(r->failure, end->message));
    int len = known ? 0 : (int)strcspn(end->message, "\n");
    AUTO(free) char *reason = str_empty(end->reason) ? NULL : xasprintf(" (%s)", end->reason);
    AUTO(free) char *message = len ? xasprintf(": %.*s", len, end->message) : NULL;

    terminal_note("%s/%s: exited with %d%s%s%s", pod->metadata.name, container, end->exit_code, str_or(reason, ""),
                  str_or(message, ""), restarts ? "; restarting" : "");
}

static const struct k8s_container_state_terminated *container_last_termination(const struct k8s_container_status *c)
{
    return c->state.terminated ? c->state.terminated : c->last_state.terminated;
}

/* Reports the end of a container's run, once for each run. */
static void report_termination(struct reporter *r, const struct k8s_pod *pod, const char *container,
                               const struct k8s_container_state_terminated *end)
{
    const char *policy = str_or(pod->spec.restart_policy, "Always");
    AUTO(free)
    char *run = xasprintf("%s %s %s %d", pod->metadata.uid, container, str_or(end->container_id, ""), end->exit_code);
    AUTO(free) char *hint = xasprintf("%s always", pod->metadata.uid);

    if (!is_new_message(r, run))
        return;
    if (end->exit_code) {
        report_container_exit(r, pod, container, end, !str_eq(policy, "Never"));
        return;
    }
    if (!str_eq(policy, "Always"))
        return;
    if (is_new_message(r, hint))
        terminal_note("%s/%s: exited with 0; restartPolicy is Always (the default), so it is restarted. "
                      "`restartPolicy: Never` runs it once",
                      pod->metadata.name, container);
}

bool report_container(struct reporter *r, const struct k8s_pod *pod, const struct k8s_container_status *c)
{
    /* These reasons are transient. */
    const char *const transient[] = { reason_name(REASON_CONTAINER_CREATING), reason_name(REASON_POD_INITIALIZING),
                                      reason_name(REASON_CRASH_LOOP), reason_name(REASON_RUN_ERROR) };
    const struct k8s_container_state_waiting *waiting = c->state.waiting;
    const struct k8s_container_state_terminated *end = container_last_termination(c);

    if (end)
        report_termination(r, pod, c->name, end);
    if (end && str_eq(end->reason, "StartError") && c->restart_count > 0)
        return true; /* The program failed to start after a restart too. */
    if (!waiting || str_empty(waiting->reason))
        return false;
    for (size_t i = 0; i < ARRAY_LEN(transient); i++)
        if (str_eq(waiting->reason, transient[i]))
            return false;
    AUTO(free)
    char *line = xasprintf("%s/%s: %s: %s", pod->metadata.name, c->name, waiting->reason, str_or(waiting->message, ""));
    bool pull = str_eq(waiting->reason, reason_name(REASON_ERR_IMAGE_PULL)) ||
                str_eq(waiting->reason, reason_name(REASON_PULL_BACKOFF));
    if (pull && r->failure) /* An event has reported the cause. */
        return true;
    if (is_new_message(r, line))
        terminal_note("%s", line);
    return true;
}

void report_address(struct reporter *r, const struct k8s_pod *pod, const char *address)
{
    AUTO(buf_done) struct buf endpoints = BUF_TEXT;
    AUTO(free) char *key = xasprintf("%s address", pod->metadata.uid);

    if (str_empty(address))
        return;
    if (!is_new_message(r, key))
        return;
    for (size_t i = 0; i < pod->spec.containers.len; i++) {
        const struct k8s_container *c = &pod->spec.containers.items[i];
        for (size_t k = 0; k < c->ports.len; k++) {
            const struct k8s_container_port *p = &c->ports.items[k];
            buf_printf(&endpoints, "%s%s:%d", endpoints.len ? ", " : "", address, p->container_port);
            if (!str_eq(p->protocol, "TCP"))
                buf_printf(&endpoints, "/%s", p->protocol);
            if (p->host_port && !pod->spec.host_network)
                buf_printf(&endpoints, " (port %d of this machine)", p->host_port);
        }
    }
    if (endpoints.len)
        terminal_note("%s is at %s", pod->metadata.name, buf_str(&endpoints));
}

int pod_exit_code(const struct k8s_pod_status *status, int refused)
{
    int worst = 0;

    if (str_eq(status->phase, "Succeeded"))
        return 0;
    for (size_t i = 0; i < status->container_statuses.len + status->init_container_statuses.len; i++) {
        const struct k8s_container_status *c =
            i < status->container_statuses.len
                ? &status->container_statuses.items[i]
                : &status->init_container_statuses.items[i - status->container_statuses.len];
        const struct k8s_container_state_terminated *end = container_last_termination(c);
        if (end && end->exit_code > worst)
            worst = end->exit_code;
    }
    return worst ? worst : refused;
}

/* ---- logs ---- */

enum { LOG_CHUNK_BYTES = 64 * 1024, PREFIX_WIDTH = 16, COLORS = 6, FIRST_COLOR = 31 };

struct follower {
    struct list node;
    struct followers *owner;
    char *id; /* the runtime's container ID for this run */
    char *namespace_, *pod, *container;
    bool ended;
    char *prefix; /* "hello/web", before every line */
    unsigned color;
    bool in_line; /* The last output did not end with a newline. */
    struct log_stream *stream;
};

static struct follower *follower_free(struct follower *f)
{
    if (!f)
        return NULL;
    log_stream_free(f->stream);
    free(f->prefix);
    free(f->id);
    free(f->namespace_);
    free(f->pod);
    free(f->container);
    free(f);
    return NULL;
}

static void follower_print(struct follower *f, const char *data, size_t len)
{
    terminal_clear();
    while (len) {
        const char *newline = memchr(data, '\n', len);
        size_t part = newline ? (size_t)(newline - data) + 1 : len;
        if (!f->in_line && terminal_has_colour(STDOUT_FILENO))
            (void)printf("\033[%um%-*s\033[0m │ ", f->color, PREFIX_WIDTH, f->prefix);
        else if (!f->in_line)
            (void)printf("%-*s | ", isatty(STDOUT_FILENO) ? PREFIX_WIDTH : 0, f->prefix);
        (void)fwrite(data, 1, part, stdout);
        f->in_line = !newline;
        data += part;
        len -= part;
    }
    (void)fflush(stdout);
}

static void follower_on_change(void *user)
{
    struct follower *f = user;
    AUTO(buf_done) struct buf text = BUF_INIT(4 * MIB);
    int r;

    if (f->ended)
        return;
    do {
        buf_clear(&text);
        r = log_stream_read(f->stream, &text, LOG_CHUNK_BYTES, NULL);
        follower_print(f, buf_str(&text), text.len);
    } while (r == 0);
    if (r == LOG_STREAM_END || r < 0 || ferror(stdout)) {
        f->ended = true;
        f->owner->on_end(f->owner->user);
    }
}

static bool is_running(void *user)
{
    const struct follower *f = user;
    struct pod_log log;

    return pods_log(f->owner->pods, f->namespace_, f->pod, f->container, false, &log) && log.running &&
           str_eq(log.container_id, f->id);
}

/* Returns NULL if the log cannot be opened, possibly because it does not exist yet. */
static struct follower *follower_new(struct followers *owner, const struct k8s_pod *pod, const char *container,
                                     const char *id)
{
    struct log_options options;
    struct pod_log log;

    if (!pods_log(owner->pods, pod->metadata.namespace, pod->metadata.name, container, false, &log) ||
        !str_eq(log.container_id, id))
        return NULL;
    struct follower *f = NEW(struct follower);
    *f = (struct follower){ .owner = owner,
                            .id = xstrdup(id),
                            .namespace_ = xstrdup(pod->metadata.namespace),
                            .pod = xstrdup(pod->metadata.name),
                            .container = xstrdup(container),
                            .prefix = xasprintf("%s/%s", pod->metadata.name, container),
                            .color = FIRST_COLOR + owner->started % COLORS };
    log_options_init(&options);
    options.follow = true;
    const struct log_stream_events events = { .on_change = follower_on_change, .is_running = is_running, .user = f };
    if (log_stream_open(owner->loop, log.path, &options, &events, &f->stream, NULL) < 0)
        return follower_free(f);
    owner->started++;
    list_push_back(&owner->all, &f->node);
    return f;
}

void followers_init(struct followers *f, struct loop *loop, struct pods *pods, void (*on_end)(void *user), void *user)
{
    *f = (struct followers){ .loop = loop, .pods = pods, .on_end = on_end, .user = user };
    list_init(&f->all);
}

void followers_done(struct followers *f)
{
    if (!f->loop)
        return;
    list_destroy(&f->all, struct follower, node, follower_free);
}

void followers_wake(struct followers *f, const struct k8s_pod *pod, const struct k8s_container_status *c)
{
    const char *separator = c->container_id ? strstr(c->container_id, "://") : NULL;
    struct follower *follower, *found = NULL;

    if (!separator)
        return;
    list_each(follower, &f->all, struct follower, node)
        found = str_eq(follower->id, separator + 3) ? follower : found;
    if (!found)
        found = follower_new(f, pod, c->name, separator + 3);
    if (found && !found->ended)
        log_stream_wake(found->stream);
}

bool followers_have_ended(const struct followers *f)
{
    struct follower *follower;

    list_each(follower, &f->all, struct follower, node) {
        if (!follower->ended)
            return false;
    }
    return true;
}
