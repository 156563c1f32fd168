/* SPDX-License-Identifier: Apache-2.0 */
/* main.c - the command line; `explain` prints the scores of a pod, `plan` places all pods that wait. */
#include <errno.h>
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/program.h"
#include "base/str.h"
#include "service.h"

/* ---- the table of scores, with the hooks' own reasons ---- */

struct line {
    const struct place *place;
    struct hook_scores scores;
};

static int better_first(const void *a, const void *b)
{
    const struct line *x = a, *y = b;
    if (x->scores.score != y->scores.score)
        return x->scores.score < y->scores.score ? 1 : -1;
    return strcmp(x->place->name, y->place->name);
}

static void line_print(const struct world *w, const struct hook_request *q, const struct line *l, int width)
{
    AUTO(buf_done) struct buf why = BUF_TEXT;
    printf("%-*s %5.0f ", width, l->place->name, l->scores.score);
    for (unsigned h = 0; h < HOOK_NR; h++) {
        if (isnan(l->scores.by_hook[h])) {
            printf(" %10s", "-");
            continue;
        }
        printf(" %10.2f", l->scores.by_hook[h]);
        if (why.len)
            buf_puts(&why, "; ");
        (void)hooks[h]->score(&w->hooks, l->place, q, &why);
    }
    printf("   %s\n", why.len ? buf_str(&why) : "no hook scored this node");
}

static void table_print(const struct world *w, const struct hook_pod *pod)
{
    size_t len = 0;
    int width = 4;
    const struct place **places = xcalloc(w->places.used + 1, sizeof *places);
    for (size_t i = 0; world_next(w, &i, &places[len]); len++)
        width = (int)strlen(places[len]->name) > width ? (int)strlen(places[len]->name) : width;
    AUTO(free) struct hook_scores *scores = xcalloc(len + 1, sizeof *scores);
    AUTO(free) struct line *lines = xcalloc(len + 1, sizeof *lines);
    hooks_score(&w->hooks, pod, places, len, scores);
    for (size_t i = 0; i < len; i++)
        lines[i] = (struct line){ places[i], scores[i] };
    free(places);
    qsort(lines, len, sizeof *lines, better_first);
    printf("%-*s %5s ", width, "NODE", "SCORE");
    for (unsigned h = 0; h < HOOK_NR; h++)
        printf(" %7s x%g", hook_names[h], w->hooks.config->weight[h]);
    printf("   why\n");
    struct hook_request q;
    hooks_ask(&w->hooks, pod, &q);
    for (size_t i = 0; i < len; i++)
        line_print(w, &q, &lines[i], width);
}

/* ---- with a running cluster ---- */

struct session {
    struct cluster_view view;
    struct planner planner;
    struct err err; /* why the cluster cannot be read, or a pod not be placed */
};

static void plan_print(struct planner *p, const struct hook_pod *pod, const char *node)
{
    (void)p;
    printf("%s/%s %s\n", str_or(pod->metadata.namespace, "default"), str_or(pod->metadata.name, ""), str_or(node, "-"));
}

static void session_on_idle(struct planner *p, const struct err *err)
{
    struct session *s = container_of(p, struct session, planner);
    if (err)
        err_copy(&s->err, err);
    loop_stop(s->view.loop);
}

static void session_on_trouble(struct cluster_view *view, const char *kind, const struct err *err)
{
    struct session *s = container_of(view, struct session, view);
    err_copy(&s->err, err);
    (void)err_wrap(&s->err, "%s", kind);
    loop_stop(view->loop);
}

static void explain_on_listed(struct cluster_view *view)
{
    loop_stop(view->loop);
}

static void plan_on_listed(struct cluster_view *view)
{
    planner_run(&container_of(view, struct session, view)->planner);
}

/* pod: explains its scores; NULL: places all that wait. */
static int run_in_cluster(const struct options *o, const struct hook_pod *pod, struct err *err)
{
    struct session s = { .err = ERR_INIT };
    int r = cluster_view_open(&s.view, o->kubeconfig, o->config, err);
    if (r == 0) {
        planner_init(&s.planner, &s.view);
        s.planner.on_placed = plan_print;
        s.planner.on_idle = session_on_idle;
        s.view.on_listed = pod ? explain_on_listed : plan_on_listed;
        s.view.on_trouble = session_on_trouble;
        loop_run(s.view.loop);
        planner_stop(&s.planner);
        err_copy(err, &s.err);
        r = s.err.code;
    }
    if (r == 0 && pod)
        table_print(&s.view.world, pod);
    cluster_view_done(&s.view);
    return r;
}

/* ---- with a file of objects ---- */

struct waiting {
    const struct hook_pod **pods;
    size_t len, cap;
};

static void waiting_take(void *user, const struct hook_pod *pod)
{
    struct waiting *w = user;
    if (!plan_is_waiting(pod))
        return;
    w->pods = xgrow(w->pods, &w->cap, w->len + 1, sizeof *w->pods);
    w->pods[w->len++] = pod;
}

static int waiting_order(const void *a, const void *b)
{
    return plan_order(*(const struct hook_pod *const *)a, *(const struct hook_pod *const *)b);
}

static int run_offline(const struct options *o, const struct hook_pod *pod, struct arena *arena, struct err *err)
{
    AUTO(hook_config_done) struct hook_config config = { .diverse_by = NULL };
    AUTO(world_done) struct world world = { 0 };
    struct waiting all = { .len = 0 };
    int r = hook_config_load(o->config, &config, err);
    world_init(&world, &config);
    if (r == 0)
        r = objects_load(o->objects, arena, &world, waiting_take, &all, err);
    if (r == 0 && pod)
        table_print(&world, pod);
    if (r == 0 && all.len > 0)
        qsort(all.pods, all.len, sizeof *all.pods, waiting_order);
    for (size_t i = 0; r == 0 && !pod && i < all.len; i++) {
        const struct place *at = plan_best(&world, all.pods[i]);
        if (at)
            world_assume(&world, all.pods[i], at, 0);
        plan_print(NULL, all.pods[i], at ? at->name : NULL);
    }
    free(all.pods);
    return r;
}

/* ---- commands ---- */

static int explain_run(const struct options *o, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(4 * GIB);
    const struct hook_pod *pod;
    if (!o->file || !o->objects == !o->kubeconfig)
        return err_set(err, -EINVAL, "a pod manifest and exactly one of --objects and --kubeconfig are required");
    int r = objects_load_pod(o->file, arena, &pod, err);
    if (r < 0)
        return r;
    return o->objects ? run_offline(o, pod, arena, err) : run_in_cluster(o, pod, err);
}

static int plan_run(const struct options *o, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(4 * GIB);
    if (!o->objects == !o->kubeconfig)
        return err_set(err, -EINVAL, "exactly one of --objects and --kubeconfig is required");
    return o->objects ? run_offline(o, NULL, arena, err) : run_in_cluster(o, NULL, err);
}

static const struct command {
    const char *name, *arguments, *about;
    int (*run)(const struct options *o, struct err *err);
} commands[] = {
    { "serve", "[OPTION…]", "serve the extender requests of a kube-scheduler", service_run },
    { "explain", "POD.yaml (--objects FILE | --kubeconfig FILE) [--config FILE]",
      "print the score of each node for a pod, with the reasons", explain_run },
    { "plan", "(--objects FILE | --kubeconfig FILE) [--config FILE]",
      "choose nodes for all pods with the scheduling gate hooks.oarsman.dev/plan, and remove the gate", plan_run },
};

static const char options_help[] =
    "\nOptions:\n"
    "  --kubeconfig FILE       kubeconfig of the cluster; in a pod, serve uses its service account by default\n"
    "  --objects FILE          explain, plan: read the nodes and pods from a file, and change no cluster\n"
    "  --config FILE           weights and parameters of the scoring rules\n"
    "  --listen ADDRESS:PORT   serve: address for the scheduler (default 127.0.0.1:9920)\n"
    "  --observe ADDRESS:PORT  serve: address for /readyz and /metrics\n"
    "  --gate ADDRESS:PORT     serve: address of the admission webhook that lets pods be placed as a group\n"
    "  --label-runtimes        serve: label nodes with the runtime handlers that their kubelets report\n";

/* cmake/manual-page turns this text into the manual page. */
static int hooks_usage(int status)
{
    FILE *f = status ? stderr : stdout;
    for (size_t i = 0; i < ARRAY_LEN(commands); i++)
        (void)fprintf(f, "oarsman-hooks %s %s\n", commands[i].name, commands[i].arguments);
    (void)fputs("  score nodes for kube-scheduler\n\n"
                "This extender scores nodes by start time, runtime diversity, pressure, cost and locality. It never\n"
                "filters them.\n\nCommands:\n",
                f);
    for (size_t i = 0; i < ARRAY_LEN(commands); i++)
        (void)fprintf(f, "  %-8s %s\n", commands[i].name, commands[i].about);
    (void)fputs(options_help, f);
    return status;
}

static bool options_read(int argc, char **argv, struct options *o)
{
    const struct {
        const char *name, **to;
    } flags[] = { { "objects", &o->objects }, { "kubeconfig", &o->kubeconfig }, { "config", &o->config },
                  { "listen", &o->listen },   { "observe", &o->observe },       { "gate", &o->gate } };
    struct option known[ARRAY_LEN(flags) + 2] = { { 0 } };
    known[ARRAY_LEN(flags)] = (struct option){ "label-runtimes", no_argument, NULL, ARRAY_LEN(flags) };
    for (size_t i = 0; i < ARRAY_LEN(flags); i++)
        known[i] = (struct option){ flags[i].name, required_argument, NULL, (int)i };
    for (int c; (c = getopt_long(argc, argv, "", known, NULL)) != -1;) {
        if (c == '?')
            return false; /* getopt has printed the reason */
        if (c == ARRAY_LEN(flags))
            o->label_runtimes = true;
        else
            *flags[c].to = optarg;
    }
    o->file = argv[optind];
    return optind + 1 >= argc;
}

int main(int argc, char **argv)
{
    struct options o = { .file = NULL };
    struct err err = ERR_INIT;
    const char *name = argc > 1 ? argv[1] : "help";

    program_reserve_standard_streams();
    for (size_t i = 0; i < ARRAY_LEN(commands); i++) {
        if (!str_eq(commands[i].name, name))
            continue;
        if (!options_read(argc - 1, argv + 1, &o))
            return hooks_usage(2);
        if (commands[i].run(&o, &err) == 0)
            return 0;
        (void)fprintf(stderr, "oarsman-hooks %s: %s\n", name, err.msg);
        return 1;
    }
    return hooks_usage(str_eq(name, "help") || str_eq(name, "--help") ? 0 : 2);
}
