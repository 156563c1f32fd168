/* SPDX-License-Identifier: Apache-2.0 */
#include "fact.h"

#include <fcntl.h>
#include <ftw.h>
#include <spawn.h>
#include <sys/stat.h>

enum { FACTS_MAX = 256 };

static struct fact *facts; /* by line: constructors may run in any order */
static const struct fact *all;

void fact_add(struct fact *fact)
{
    struct fact **at = &facts;
    while (*at && (*at)->line < fact->line)
        at = &(*at)->next;
    fact->next = *at;
    *at = fact;
}

/* ---- the folder ---- */

static char folder[64];
static bool folder_is_for_all;

const char *fact_folder(void)
{
    if (!folder[0]) {
        (void)snprintf(folder, sizeof(folder), "/tmp/oarsman-fact-XXXXXX");
        assert_non_null(mkdtemp(folder));
    }
    return folder;
}

const char *fact_path(const char *format, ...)
{
    static char paths[16][512];
    static size_t next;
    char *path = paths[next++ % 16];
    int len = snprintf(path, sizeof(paths[0]), "%s/", fact_folder());
    va_list args;
    va_start(args, format);
    len += vsnprintf(path + len, sizeof(paths[0]) - (size_t)len, format, args);
    va_end(args);
    assert_in_range(len, 1, sizeof(paths[0]) - 1);
    return path;
}

const char *fact_file(const char *name, const char *content)
{
    for (const char *slash = strchr(name, '/'); slash; slash = strchr(slash + 1, '/'))
        (void)mkdir(fact_path("%.*s", (int)(slash - name), name), 0755);
    const char *path = fact_path("%s", name);
    int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
    assert_int_equal(write(fd, content, strlen(content)), strlen(content));
    (void)close(fd);
    return path;
}

void fact_file_says(const char *name, const char *content)
{
    char text[64 * 1024];
    int fd = open(fact_path("%s", name), O_RDONLY | O_CLOEXEC);
    ssize_t len = fd < 0 ? 0 : read(fd, text, sizeof(text) - 1);
    assert_true(fd >= 0 && len >= 0);
    (void)close(fd);
    text[len] = '\0';
    assert_string_equal(text, content);
}

static int remove_entry(const char *path, const struct stat *st, int type, struct FTW *at)
{
    (void)st, (void)type, (void)at;
    return remove(path);
}

static void remove_folder(void)
{
    if (folder[0])
        assert_true(nftw(folder, remove_entry, 16, FTW_DEPTH | FTW_PHYS | FTW_MOUNT) == 0 || errno == ENOENT);
    folder[0] = '\0';
}

/* ---- servers ---- */

void fact_server(const char *const script[3], int *ports, size_t ports_len)
{
    const char *const argv[] = { "python3", script[0], script[1], script[2], NULL };
    posix_spawn_file_actions_t actions;
    int in[2], out[2];
    pid_t pid;
    assert_int_equal(pipe2(in, O_CLOEXEC) | pipe2(out, O_CLOEXEC), 0);
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_adddup2(&actions, in[0], 0);
    posix_spawn_file_actions_adddup2(&actions, out[1], 1);
    assert_int_equal(posix_spawnp(&pid, argv[0], &actions, NULL, (char *const *)argv, environ), 0);
    posix_spawn_file_actions_destroy(&actions);
    (void)close(in[0]);
    (void)close(out[1]);
    FILE *said = fdopen(out[0], "r");
    for (size_t i = 0; i < ports_len; i++)
        assert_int_equal(fscanf(said, "%d", &ports[i]), 1);
    (void)fclose(said);
}

/* ---- texts ---- */

static struct text {
    struct text *next;
    char text[];
} * texts;

const char *fact_json(const char *text)
{
    size_t len = strlen(text) + 1;
    struct text *t = malloc(sizeof(*t) + len);
    assert_non_null(t);
    t->next = texts;
    texts = t;
    for (size_t i = 0; i < len; i++)
        t->text[i] = text[i] == '\'' ? '"' : text[i];
    return t->text;
}

static void forget_texts(void)
{
    for (struct text *next; texts; texts = next) {
        next = texts->next;
        free(texts);
    }
}

/* ---- skips ---- */

static const struct fact *running;

const char *fact_running_name(void)
{
    return running ? running->name : program_invocation_short_name;
}

void fact_print_skip(const char *name, const char *format, ...)
{
    char reason[512];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(reason, sizeof(reason), format, args);
    va_end(args);
    (void)printf("SKIP: %s: %s\n", name, reason);
    (void)fflush(stdout);
}

/* ---- the run ---- */

static int call(void (*function)(void))
{
    if (function)
        function();
    return 0;
}

static void run(void **state)
{
    (void)call(((const struct fact *)*state)->run);
}

static int before_each(void **state)
{
    running = *state;
    folder_is_for_all = folder[0];
    return call(((const struct fact *)*state)->setup);
}

static int after_each(void **state)
{
    (void)call(((const struct fact *)*state)->teardown);
    forget_texts();
    if (!folder_is_for_all)
        remove_folder();
    running = NULL;
    return 0;
}

static int before_all(void **state)
{
    (void)state;
    return all ? call(all->setup) : 0;
}

static int after_all(void **state)
{
    (void)state;
    (void)call(all ? all->teardown : NULL);
    remove_folder();
    return 0;
}

int main(int argc, char **argv)
{
    static struct CMUnitTest tests[FACTS_MAX];
    const struct fact *around = NULL;
    size_t len = 0;
    for (struct fact *f = facts; f; f = f->next) {
        if (f->once)
            all = f;
        else if (!f->name)
            around = f;
        if (!f->name)
            continue;
        if (len == FACTS_MAX)
            abort();
        f->setup = around ? around->setup : NULL;
        f->teardown = around ? around->teardown : NULL;
        tests[len++] = (struct CMUnitTest){ f->name, run, before_each, after_each, f };
    }
    cmocka_set_test_filter(argc > 1 ? argv[1] : NULL);
    /* cmocka returns the number of failures. As an exit code, 77 would mean "skipped" and 256 would mean "passed". */
    return _cmocka_run_group_tests(program_invocation_short_name, tests, len, before_all, after_all) != 0;
}
