/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_linear.c - fails if some work of the agent grows faster than the object that causes it. See README.md.
 */
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/map.h"
#include "base/mem.h"
#include "base/str.h"
#include "counter.h"
#include "subject.h"

/* At four times the size, a block runs 4 times as often if it is linear, up to 6 times in a sort, and 16 times if it is
 * quadratic. */
enum { SIZE_FACTOR = 4, COUNT_FACTOR_MAX = 9, HARMLESS_COUNT = 1000 };

/* The small sizes. Those of containers are lower, because each container causes passes over all others. */
enum { ELEMENTS = 32, CONTAINERS = 12, REPETITIONS = 128 };

enum { SKIPPED = 77, RUN_TIMEOUT_S = 300 };

static const struct subject *const subjects[] = {
    &pod_subject,   &config_map_subject, &secret_subject, &service_subject,
    &slice_subject, &node_subject,       &policy_subject,
};

struct run {
    bool has_taken_effect;
    struct counts counts;
};

struct test {
    const char *filter; /* Only the cases whose names contain it run. */
    bool is_quick;      /* It leaves out the cases that most resemble others. */
    size_t size;        /* If it is not 0, each case runs once with this size, and its largest step is printed. */
    const struct subject *subject;
    struct run *small, *large; /* shared with the child processes */
    struct map places;         /* the address of a block → its function, file and line */
    struct map reported;       /* A function is printed only for the first case in which it fails. */
    size_t cases, effective_cases, failed_cases;
};

/* One of the two is set. */
struct input {
    const struct fill_case *filled;
    const struct shape *shape;
};

static void must(int result, const char *what)
{
    if (result >= 0)
        return;
    perror(what);
    _exit(EXIT_FAILURE);
}

/* Generated volumes name paths of the node, so the run gets a root directory of its own. */
static void enter_empty_root(void)
{
    must(unshare(CLONE_NEWNS), "unshare");
    must(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL), "make the mounts private");
    must(mount("tmpfs", "/tmp", "tmpfs", 0, "mode=0755"), "mount /tmp");
    must(mkdir("/tmp/proc", 0755), "create /tmp/proc");
    must(mount("/proc", "/tmp/proc", NULL, MS_BIND | MS_REC, NULL), "mount /tmp/proc");
    must(chroot("/tmp"), "chroot");
    must(chdir("/"), "chdir");
}

static void write_shape(const char *text, size_t size, struct buf *out)
{
    for (const char *begin = strstr(text, "<<<"); begin; begin = strstr(text, "<<<")) {
        const char *end = strstr(begin, ">>>");
        AUTO(free) char *before = xstrndup(text, (size_t)(begin - text));
        AUTO(free) char *repeated = xstrndup(begin + strlen("<<<"), (size_t)(end - begin) - strlen("<<<"));

        fill_write_text(before, size, "", out);
        for (size_t i = 0; i < size; i++)
            fill_write_text(repeated, i, "", out);
        text = end + strlen(">>>");
    }
    fill_write_text(text, size, "", out);
}

static void write_input(const struct input *input, size_t size, struct buf *out)
{
    if (input->shape)
        write_shape(input->shape->text, size, out);
    else
        fill_write(input->filled, size, out);
}

static pid_t start_run(const struct test *t, const struct input *input, size_t size, struct run *ret)
{
    AUTO(buf_done) struct buf json = BUF_TEXT;

    (void)fflush(stdout);
    const pid_t pid = fork();

    must(pid, "fork");
    if (pid > 0)
        return pid;
    (void)alarm(RUN_TIMEOUT_S);
    enter_empty_root();
    write_input(input, size, &json);
    counter_start();
    ret->has_taken_effect = t->subject->run(json.data, json.len);
    counter_finish(&ret->counts);
    _exit(EXIT_SUCCESS);
}

static bool await_run(pid_t pid, const char *name)
{
    int status = 0;

    must(waitpid(pid, &status, 0), "waitpid");
    if (status != 0)
        printf("FAILED %s: the run has ended with the wait status %#x\n", name, (unsigned)status);
    return status == 0;
}

/* Returns the function and the file of a block. The caller frees it. */
static char *describe_block(uint32_t address)
{
    AUTO(free) char *program = xasprintf("/proc/%d/exe", getpid());
    AUTO(free) char *hexadecimal = xasprintf("%x", address - 1); /* It is the return address of a call. */
    char line[256] = "";
    int ends[2];

    must(pipe2(ends, O_CLOEXEC), "pipe");
    const pid_t pid = fork();

    if (pid == 0) {
        must(dup2(ends[1], STDOUT_FILENO), "dup2");
        must(execlp("addr2line", "addr2line", "-fps", "-e", program, hexadecimal, NULL), "addr2line");
    }
    (void)close(ends[1]);
    must((int)read(ends[0], line, sizeof(line) - 1), "read from addr2line");
    (void)close(ends[0]);
    (void)waitpid(pid, NULL, 0);
    return xstrndup(line, strcspn(line, "\n"));
}

/* The descriptions are cached, because addr2line is slow. */
static const char *place_of(struct test *t, uint32_t address)
{
    AUTO(free) char *key = xasprintf("%x", address);

    if (!map_get(&t->places, key))
        (void)map_put(&t->places, key, describe_block(address));
    return map_get(&t->places, key);
}

static bool is_exempt(const char *function)
{
    return str_has_suffix(function, "_slot at map.c") || /* Collisions depend on the random seed of the hash. */
           str_eq(function, "log_is_news at log.c");     /* It searches a table of a fixed size, which fills up. */
}

static bool compare_counts(struct test *t, const char *name, size_t large_size, bool is_last_try)
{
    const uint64_t harmless = HARMLESS_COUNT + large_size * large_size / 32; /* A quadratic loop runs more often. */
    bool is_linear = true;

    for (size_t i = 0; i < t->large->counts.len; i++) {
        const struct block_count *large = &t->large->counts.blocks[i];
        const uint64_t small = counts_get(&t->small->counts, large->address);

        if (large->count <= harmless || large->count <= COUNT_FACTOR_MAX * small)
            continue;
        const char *place = place_of(t, large->address);
        AUTO(free) char *function = xstrndup(place, strcspn(place, ":"));

        if (is_exempt(function))
            continue;
        if (!is_last_try)
            return false;
        if (is_linear)
            printf("FAILED %s\n", name);
        is_linear = false;
        if (!map_put(&t->reported, function, t))
            printf("  %llu operations become %llu in %s\n", (unsigned long long)small, (unsigned long long)large->count,
                   place);
    }
    return is_linear;
}

/* Probes use real sockets, whose timing can join several passes into one step. Quadratic work shows in every try. */
static bool compare_sizes(struct test *t, const char *name, const struct input *input, size_t size)
{
    enum { TRIES = 3 };

    for (int i = 1; i <= TRIES; i++) {
        const pid_t small = start_run(t, input, size, t->small);
        const pid_t large = start_run(t, input, SIZE_FACTOR * size, t->large);
        const bool small_has_ended = await_run(small, name);
        const bool large_has_ended = await_run(large, name);

        if (!small_has_ended || !large_has_ended)
            return false;
        if (compare_counts(t, name, SIZE_FACTOR * size, i == TRIES))
            return true;
    }
    return false;
}

static bool print_largest_step(struct test *t, const char *name, const struct input *input)
{
    if (!await_run(start_run(t, input, t->size, t->large), name))
        return false;
    printf("%12llu %s%s\n", (unsigned long long)t->large->counts.largest_step, name,
           t->large->has_taken_effect ? "" : " (without effect)");
    return true;
}

static void run_case(struct test *t, const char *field, const struct input *input, size_t size)
{
    AUTO(free) char *name = xasprintf("%s %s", t->subject->kind, field);
    bool has_passed;

    if (!strstr(name, t->filter))
        return;
    if (t->size)
        has_passed = print_largest_step(t, name, input);
    else
        has_passed = compare_sizes(t, name, input, size);
    if (getenv("VERBOSE"))
        printf("%s: %llu operations in the largest step\n", name, (unsigned long long)t->large->counts.largest_step);
    t->cases++;
    t->failed_cases += !has_passed;
    t->effective_cases += has_passed && t->large->has_taken_effect;
}

static size_t small_size_of(const struct fill_case *c)
{
    if (c->pattern)
        return REPETITIONS;
    return str_has_suffix(c->path[c->grown]->key, "ontainers") ? CONTAINERS : ELEMENTS;
}

/* Init containers and ephemeral containers have the type of the others, and the probes share one type too. */
static bool repeats_another_case(const struct fill_case *c)
{
    static const char *const repeated[] = { "initContainers", "ephemeralContainers", "readinessProbe", "startupProbe" };

    for (size_t i = 0; i < c->path_len; i++)
        for (size_t k = 0; k < ARRAY_LEN(repeated); k++)
            if (str_eq(c->path[i]->key, repeated[k]) && c->path_len > i + 2)
                return true;
    return false;
}

/* The cases with many containers are the slowest. Their nested values are also reached by the records around them. */
static bool is_minor_case(const struct fill_case *c)
{
    const enum json_shape shape = c->path[c->path_len - 1]->type->shape;

    return small_size_of(c) == CONTAINERS && c->path_len > c->grown + 2 && shape != JSON_RECORD;
}

static void on_case(void *user, const struct fill_case *c)
{
    const struct test *t = user;
    AUTO(free) char *field = fill_case_name(c);

    if (t->is_quick && (repeats_another_case(c) || is_minor_case(c)))
        return;
    run_case(user, field, &(struct input){ .filled = c }, small_size_of(c));
}

/* Many fields refuse a generic value. But if most objects have no effect, the test no longer reaches the code. */
static bool run_subject(struct test *t, const struct subject *subject)
{
    t->subject = subject;
    t->cases = t->effective_cases = t->failed_cases = 0;
    fill_each_case(subject->type, subject->hints, on_case, t);
    for (const struct shape *shape = subject->shapes; shape && shape->name; shape++)
        run_case(t, shape->name, &(struct input){ .shape = shape }, ELEMENTS);
    printf("%s: %zu cases, %zu with an effect, %zu failed\n", subject->kind, t->cases, t->effective_cases,
           t->failed_cases);
    return t->failed_cases == 0 && (t->filter[0] || 2 * t->effective_cases > t->cases);
}

int main(int argc, char **argv)
{
    const bool is_quick = argc == 2 && str_eq(argv[1], "--quick");
    struct test t = { .filter = argc > 1 && !is_quick ? argv[1] : "", .is_quick = is_quick };
    uint64_t size = 0;
    bool has_passed = true;

    if (argc > 3 || (argc == 3 && str_to_u64(argv[2], UINT32_MAX, &size) < 0)) {
        (void)fprintf(stderr, "usage: test_linear [--quick | PART-OF-A-NAME [SIZE]]\n");
        return EXIT_FAILURE;
    }
    if (unshare(CLONE_NEWNET) < 0) { /* Generated probes name hosts. */
        (void)printf("SKIP: test_linear: needs root to create a network namespace: %s\n", strerror(errno));
        return SKIPPED;
    }
    t.size = size;
    t.small = mmap(NULL, 2 * sizeof(struct run), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    must(t.small == MAP_FAILED ? -1 : 0, "mmap");
    t.large = t.small + 1;
    for (size_t i = 0; i < ARRAY_LEN(subjects); i++)
        has_passed &= run_subject(&t, subjects[i]);
    map_destroy(&t.places, free);
    map_done(&t.reported);
    return has_passed ? EXIT_SUCCESS : EXIT_FAILURE;
}
