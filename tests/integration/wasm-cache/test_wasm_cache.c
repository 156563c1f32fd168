/* SPDX-License-Identifier: Apache-2.0 */
#include <fcntl.h>
#include <signal.h>
#include <sys/file.h>
#include <sys/stat.h>

#include "base/file.h"
#include "fact.h"
#include "world.h"

static struct world w;

static void set_up(void)
{
    world_init(&w, "cache");
    world_open(&w);
}

static void tear_down(void)
{
    world_done(&w);
}
ALL_FACTS(world_need, NULL);
EACH_FACT(set_up, tear_down);

static void compiled(const struct answer *a)
{
    if (a->err.code)
        fail_msg("%s", a->err.msg);
    assert_true(path_exists(a->path));
}

static uint64_t compilations(void)
{
    return wasm_cache_counters(w.cache).compilations;
}

FACT(a_module_is_compiled_once)
{
    AUTO(free) char *path = world_text_module(&w, "hello", HELLO);
    struct stat st;
    struct answer first = world_get(&w, path, "sha256:hello");
    compiled(&first);
    assert_int_equal(first.kind, WASM_CORE);
    assert_string_equal(first.entry, "_start");
    assert_int_equal(first.exports, 2);
    assert_int_equal(first.imports, 0);
    assert_int_equal(first.memory_min_bytes, 1 << 16);
    assert_int_equal(stat(first.path, &st), 0);
    assert_int_equal(st.st_mode & 07777, 0400);
    struct answer second = world_get(&w, path, "sha256:hello");
    assert_string_equal(second.path, first.path);
    assert_int_equal(compilations(), 1);
    assert_int_equal(wasm_cache_counters(w.cache).hits, 1);
    assert_int_equal(world_files(&w, ""), 2);
}

FACT(the_next_start_finds_it)
{
    AUTO(free) char *path = world_text_module(&w, "hello", HELLO);
    struct answer first = world_get(&w, path, "sha256:hello");
    compiled(&first);
    world_close(&w);
    (void)unlink(path); /* not needed any more */
    world_open(&w);
    struct answer second = world_get(&w, path, "sha256:hello");
    compiled(&second);
    assert_int_equal(second.exports, first.exports);
    assert_int_equal(compilations(), 0);
    assert_int_equal(wasm_cache_counters(w.cache).hits, 1);
}

/* Its bytes have one name wherever they lie; nothing but the compiled code stays; no link leads out. */
FACT(a_module_in_a_volume_is_identified_by_its_digest)
{
    AUTO(free) char *one = world_text_module(&w, "one", HELLO);
    AUTO(free) char *two = world_text_module(&w, "two", HELLO);
    AUTO(free) char *link = xasprintf("%s/out", w.dir);
    size_t dir = strlen(w.dir);
    const char *const paths[] = { one + dir, two + dir, one + dir };
    for (size_t i = 0; i < ARRAY_LEN(paths); i++) {
        struct wasm_cache_request req = { .path = paths[i], .volume = w.dir };
        struct answer a = { .calls = 0 };
        (void)wasm_cache_get(w.cache, &req, answer_take, &a);
        world_wait(&w, &a);
        compiled(&a);
        assert_int_equal(compilations(), 1);
        assert_int_equal(world_files(&w, ""), 2);
    }
    assert_int_equal(symlink("/proc/self/exe", link), 0);
    struct wasm_cache_request req = { .path = "/out", .volume = w.dir };
    struct answer a = { .calls = 0 };
    (void)wasm_cache_get(w.cache, &req, answer_take, &a);
    world_wait(&w, &a);
    assert_int_equal(a.err.code, -ENOENT);
    wasm_cache_wait_cancel(wasm_cache_get(w.cache, &req, answer_take, &a));
    assert_int_equal(unlink(link), 0);
}

FACT(many_wait_for_one_compilation)
{
    AUTO(free) char *path = world_text_module(&w, "hello", HELLO);
    struct wasm_cache_request req = { .path = path, .identity = "sha256:hello" };
    struct answer answers[200] = { { .calls = 0 } };
    for (size_t i = 0; i < ARRAY_LEN(answers); i++)
        (void)wasm_cache_get(w.cache, &req, answer_take, &answers[i]);
    for (size_t i = 0; i < ARRAY_LEN(answers); i++) {
        world_wait(&w, &answers[i]);
        compiled(&answers[i]);
    }
    assert_int_equal(compilations(), 1);
}

FACT(different_modules_are_compiled_three_at_a_time_for_one_tenant)
{
    struct answer answers[6] = { { .calls = 0 } };
    for (size_t i = 0; i < ARRAY_LEN(answers); i++) {
        AUTO(free) char *name = xasprintf("m%zu", i);
        AUTO(free) char *path = world_text_module(&w, name, HELLO);
        struct wasm_cache_request req = { .path = path, .identity = name };
        (void)wasm_cache_get(w.cache, &req, answer_take, &answers[i]);
    }
    for (size_t i = 0; i < ARRAY_LEN(answers); i++) {
        world_wait(&w, &answers[i]);
        compiled(&answers[i]);
    }
    assert_int_equal(compilations(), ARRAY_LEN(answers));
    assert_int_equal(world_files(&w, ".json"), ARRAY_LEN(answers));
    assert_int_equal(rt_cgroup_check(w.cgroups, "/oarsman-compile/2", NULL), 0);
    assert_int_equal(rt_cgroup_check(w.cgroups, "/oarsman-compile/3", NULL), -ENOENT);
}

FACT(each_request_gets_its_own_function)
{
    AUTO(free) char *path = world_text_module(&w, "hello", HELLO);
    struct answer other = world_get_function(&w, path, "sha256:hello", "again");
    compiled(&other);
    assert_string_equal(other.entry, "again");
    struct answer none = world_get_function(&w, path, "sha256:hello", "never");
    assert_string_equal(none.err.msg, "module does not export the entry point never: it exports _start, again");
    assert_int_equal(compilations(), 1);
}

/* ---- entries that were touched ---- */

static void change_byte(const char *path)
{
    char byte;
    int fd = open(path, O_RDWR | O_CLOEXEC);
    assert_true(fd >= 0);
    assert_int_equal(pread(fd, &byte, 1, 1000), 1);
    byte ^= 1;
    assert_int_equal(pwrite(fd, &byte, 1, 1000), 1);
    (void)close(fd);
}

static void cut(const char *path)
{
    assert_int_equal(truncate(path, 20), 0);
}

static void replace_by_link(const char *path)
{
    (void)unlink(path);
    assert_int_equal(symlink("/bin/true", path), 0);
}

static void drop(const char *path)
{
    assert_int_equal(unlink(path), 0);
}

FACT(touched_code_is_compiled_anew)
{
    static const struct {
        const char *name, *suffix;
        void (*touch)(const char *path);
    } cases[] = {
        { "a byte of the code", ".cwasm", change_byte }, { "code that was cut", ".cwasm", cut },
        { "a link instead", ".cwasm", replace_by_link }, { "no code", ".cwasm", drop },
        { "a record that was cut", ".json", cut },       { "no record", ".json", drop },
    };
    AUTO(free) char *path = world_text_module(&w, "hello", HELLO);
    struct answer a = world_get(&w, path, "sha256:hello");
    uint64_t before = 0;
    compiled(&a);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        for (int restart = 0; restart < 2; restart++) {
            AUTO(free) char *file = world_file(&w, cases[i].suffix);
            bool code = str_eq(cases[i].suffix, ".cwasm");
            assert_non_null(file);
            if (restart)
                world_close(&w);
            cases[i].touch(file);
            if (restart)
                world_open(&w);
            before = compilations();
            a = world_get(&w, path, "sha256:hello");
            compiled(&a);
            /* Of a record that was read already nothing is needed again. */
            if (compilations() - before != (code || restart))
                fail_msg("%s, restart %d: %d compilations", cases[i].name, restart, (int)(compilations() - before));
            if (!code && !restart) { /* for the next round */
                world_close(&w);
                world_open(&w);
                a = world_get(&w, path, "sha256:hello");
                compiled(&a);
            }
            assert_int_equal(world_files(&w, ""), 2);
        }
}

FACT(running_guests_keep_their_code)
{
    AUTO(free) char *path = world_text_module(&w, "hello", HELLO);
    struct stat before, after;
    struct answer a = world_get(&w, path, "sha256:hello");
    compiled(&a);
    int fd = open(a.path, O_RDONLY | O_CLOEXEC);
    assert_int_equal(fstat(fd, &before), 0);
    AUTO(free) char *record = world_file(&w, ".json");
    drop(record);
    world_close(&w);
    world_open(&w); /* it sweeps code without a record */
    a = world_get(&w, path, "sha256:hello");
    compiled(&a);
    assert_int_equal(fstat(fd, &after), 0);
    assert_int_equal(after.st_size, before.st_size);
    assert_int_equal(after.st_nlink, 0);
    (void)close(fd);
}

static void change_engine_version(void)
{
    AUTO(free) char *record = world_file(&w, ".json");
    AUTO(buf_done) struct buf text = BUF_INIT(64 * KIB);
    assert_int_equal(file_read(AT_FDCWD, record, &text, NULL), 0);
    char *version = strstr(text.data, "48.0.");
    assert_non_null(version);
    version[5]++;
    assert_int_equal(file_write_atomic(AT_FDCWD, record, text.data, text.len, 0400, 0, NULL), 0);
}

FACT(entries_of_another_engine_or_module_are_swept)
{
    AUTO(free) char *path = world_text_module(&w, "hello", HELLO);
    struct answer a = world_get(&w, path, "sha256:hello");
    compiled(&a);
    world_close(&w);
    change_engine_version();
    AUTO(free) char *foreign = xasprintf("%s/README", w.cache_dir);
    assert_int_equal(file_write_atomic(AT_FDCWD, foreign, "x", 1, 0600, 0, NULL), 0);
    world_open(&w);
    assert_int_equal(world_files(&w, ""), 1);
    assert_true(path_exists(foreign)); /* not ours */
}

FACT(files_of_another_writer_are_left_alone)
{
    static const char key[] = "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef";
    AUTO(free) char *temp = xasprintf("%s/%s.1.cwasm.tmp", w.cache_dir, key);
    AUTO(free) char *code = xasprintf("%s/%s.cwasm", w.cache_dir, key);
    const char *const paths[] = { temp, code }; /* before and after it has got its name */
    for (size_t i = 0; i < ARRAY_LEN(paths); i++) {
        int fd = open(paths[i], O_RDWR | O_CREAT | O_CLOEXEC, 0600);
        assert_int_equal(flock(fd, LOCK_EX), 0);
        world_close(&w);
        world_open(&w);
        assert_true(path_exists(paths[i]));
        (void)close(fd); /* it has ended */
        world_close(&w);
        world_open(&w);
        assert_false(path_exists(paths[i]));
    }
}

/* ---- ends before the end ---- */

static struct wasm_cache_wait *ask_slow(struct answer *a)
{
    AUTO(free) char *path = world_slow_module(&w, "slow");
    struct wasm_cache_request req = { .path = path, .identity = "sha256:slow" };
    struct wasm_cache_wait *wait = wasm_cache_get(w.cache, &req, answer_take, a);
    while (compilations() == 0)
        (void)loop_once(w.loop, 10);
    return wait;
}

FACT(a_compiler_that_was_killed_leaves_nothing)
{
    struct answer a = { .calls = 0 };
    (void)ask_slow(&a);
    assert_int_equal(rt_cgroup_kill(w.cgroups, "/oarsman-compile/0", 5000, NULL), 0);
    world_wait(&w, &a);
    assert_string_equal(a.err.msg, "the compiler was killed by signal 9");
    assert_int_equal(world_files(&w, ""), 0);
    assert_int_equal(wasm_cache_counters(w.cache).failures, 1);
}

FACT(closing_ends_compilations)
{
    struct answer a = { .calls = 0 };
    (void)ask_slow(&a);
    AUTO(free) char *path = world_text_module(&w, "hello", HELLO);
    struct wasm_cache_request req = { .path = path, .identity = "sha256:hello" };
    (void)wasm_cache_get(w.cache, &req, answer_take, &a); /* one that is being looked for */
    world_close(&w);
    assert_int_equal(a.calls, 0);
    assert_false(world_has_children(&w));
    assert_int_equal(world_files(&w, ".tmp"), 0);
    assert_int_equal(rt_cgroup_check(w.cgroups, "/oarsman-compile", NULL), -ENOENT);
    world_open(&w);
}

FACT(a_cancelled_request_gets_no_answer_and_others_do)
{
    AUTO(free) char *path = world_text_module(&w, "hello", HELLO);
    struct wasm_cache_request req = { .path = path, .identity = "sha256:hello" };
    struct answer gone = { .calls = 0 }, there = { .calls = 0 };
    struct wasm_cache_wait *wait = wasm_cache_get(w.cache, &req, answer_take, &gone);
    (void)wasm_cache_get(w.cache, &req, answer_take, &there);
    wasm_cache_wait_cancel(wait);
    world_wait(&w, &there);
    compiled(&there);
    wait = wasm_cache_get(w.cache, &req, answer_take, &gone); /* known: the answer is on its way */
    wasm_cache_wait_cancel(wait);
    struct answer last = world_get(&w, path, "sha256:hello");
    compiled(&last);
    assert_int_equal(gone.calls, 0);
}

/* As many as may be compiled at once. Their path, caller's. */
static char *ask_large(struct answer slow[LIMIT_WASM_COMPILE_LARGE])
{
    char *path = world_slow_module(&w, "slow");
    for (size_t i = 0; i < LIMIT_WASM_COMPILE_LARGE; i++) {
        AUTO(free) char *identity = xasprintf("sha256:slow%zu", i);
        struct wasm_cache_request req = { .path = path, .identity = identity, .tenant = "shop" };
        (void)wasm_cache_get(w.cache, &req, answer_take, &slow[i]);
    }
    while (compilations() < LIMIT_WASM_COMPILE_LARGE)
        (void)loop_once(w.loop, 10);
    return path;
}

FACT(a_small_module_does_not_wait_behind_slow_ones)
{
    struct answer slow[LIMIT_WASM_COMPILE_LARGE] = { { .calls = 0 } };
    AUTO(free) char *slow_path = ask_large(slow);
    AUTO(free) char *path = world_text_module(&w, "hello", HELLO);
    assert_non_null(slow_path);
    struct answer small = world_get(&w, path, "sha256:hello");
    compiled(&small);
    for (size_t i = 0; i < ARRAY_LEN(slow); i++)
        assert_int_equal(slow[i].calls, 0);
}

FACT(an_unwanted_module_is_not_compiled)
{
    struct answer slow[LIMIT_WASM_COMPILE_LARGE] = { { .calls = 0 } }, gone = { .calls = 0 };
    AUTO(free) char *slow_path = ask_large(slow);
    struct wasm_cache_request req = { .path = slow_path, .identity = "sha256:one more" };
    struct wasm_cache_wait *wait = wasm_cache_get(w.cache, &req, answer_take, &gone);
    for (int i = 0; i < 20; i++)
        (void)loop_once(w.loop, 5);
    wasm_cache_wait_cancel(wait); /* while it waits for a place */
    for (size_t i = 0; i < ARRAY_LEN(slow); i++)
        world_wait(&w, &slow[i]);
    for (int i = 0; i < 20; i++)
        (void)loop_once(w.loop, 5);
    assert_int_equal(compilations(), LIMIT_WASM_COMPILE_LARGE);
    assert_int_equal(gone.calls, 0);
}

FACT(a_request_that_follows_a_cancelled_one_keeps_waiting)
{
    struct answer slow[LIMIT_WASM_COMPILE_LARGE] = { { .calls = 0 } }, a = { .calls = 0 };
    AUTO(free) char *slow_path = ask_large(slow);
    const struct wasm_cache_request req = { .path = slow_path, .identity = "sha256:one more" };
    struct wasm_cache_wait *wait = wasm_cache_get(w.cache, &req, answer_take, &a);

    for (int round = 0; round < 2; round++) {
        while (a.calls == 0 && !wasm_cache_wait_progress(wait).queued)
            (void)loop_once(w.loop, 5);
        assert_int_equal(a.calls, 0);
        wasm_cache_wait_cancel(wait);
        wait = wasm_cache_get(w.cache, &req, answer_take, &a);
    }

    assert_int_equal(rt_cgroup_kill(w.cgroups, "/oarsman-compile/0", 5000, NULL), 0);
    while (a.calls == 0 && compilations() == LIMIT_WASM_COMPILE_LARGE)
        (void)loop_once(w.loop, 5);
    assert_int_equal(a.calls, 0);
    assert_true(wasm_cache_wait_progress(wait).deadline_ms > 0);
}

/* ---- collecting ---- */

static bool is_used(void *user, const char *identity)
{
    return str_eq(user, identity);
}

FACT(unused_entries_are_collected)
{
    static char keep[] = "sha256:b";
    AUTO(free) char *path = world_text_module(&w, "hello", HELLO);
    struct answer a = world_get(&w, path, "sha256:a"), b = world_get(&w, path, keep);
    compiled(&a);
    compiled(&b);
    world_close(&w);
    world_open(&w); /* what it finds counts too */
    wasm_cache_collect(w.cache, is_used, keep);
    a = world_get(&w, path, "sha256:a"); /* while it is being removed */
    compiled(&a);
    assert_int_equal(compilations(), 1);
    b = world_get(&w, path, keep);
    compiled(&b);
    assert_int_equal(compilations(), 1);
    wasm_cache_collect(w.cache, is_used, keep);
    while (world_files(&w, "") > 2)
        (void)loop_once(w.loop, 10);
    assert_true(path_exists(b.path));
    wasm_cache_collect(w.cache, is_used, keep); /* nothing is left to do */
    assert_int_equal(world_files(&w, ""), 2);
}

/* ---- roles ---- */

static struct answer get_in_role(const char *path, enum wasm_role role)
{
    const struct wasm_cache_request req = { .path = path, .identity = "sha256:hello", .role = role };
    struct answer a = { .calls = 0 };
    (void)wasm_cache_get(w.cache, &req, answer_take, &a);
    world_wait(&w, &a);
    return a;
}

FACT(each_role_has_its_own_entry_and_all_are_collected)
{
    static char other[] = "sha256:other";
    AUTO(free) char *path = world_text_module(&w, "hello", HELLO);
    for (int restart = 0; restart < 2; restart++) {
        struct answer wagi = get_in_role(path, WASM_ROLE_SPIN_WAGI);
        compiled(&wagi);
        assert_int_equal(wagi.kind, WASM_HTTP);
        assert_true(str_has_prefix(wagi.entry, "wasi:cli/run@0.2."));
        assert_true(wasm_cache_has(w.cache, "sha256:hello"));
        assert_int_equal(get_in_role(path, WASM_ROLE_SPIN_COMMAND).kind, WASM_COMMAND);
        assert_string_equal(get_in_role(path, WASM_ROLE_PLAIN).entry, "_start");
        assert_int_equal(compilations(), restart ? 0 : 3);
        assert_int_equal(get_in_role(path, WASM_ROLE_SPIN_HTTP).err.code, -EINVAL);
        world_close(&w);
        world_open(&w);
    }
    wasm_cache_collect(w.cache, is_used, other);
    assert_false(wasm_cache_has(w.cache, "sha256:hello"));
    while (world_files(&w, "") > 0)
        (void)loop_once(w.loop, 10);
}

FACT(outdated_code_is_recompiled_in_its_role)
{
    AUTO(free) char *path = world_text_module(&w, "hello", HELLO);
    struct answer a = get_in_role(path, WASM_ROLE_SPIN_WAGI);
    compiled(&a);
    world_close(&w);
    change_engine_version();
    world_open(&w);
    assert_true(wasm_cache_outdated(w.cache, "sha256:hello"));
    wasm_cache_renew(w.cache, &(struct wasm_cache_request){ .path = path, .identity = "sha256:hello" });
    while (!wasm_cache_has(w.cache, "sha256:hello"))
        (void)loop_once(w.loop, 10);
    assert_true(path_exists(a.path));
    assert_int_equal(compilations(), 1);
}

/* ---- the blocking twin ---- */

FACT(one_request_needs_no_loop)
{
    AUTO(free) char *path = world_text_module(&w, "hello", HELLO);
    AUTO(arena_unref) struct arena *arena = arena_new(1 * MIB);
    struct wasm_cache_request req = { .path = path };
    struct wasm_module m;
    struct err err = ERR_INIT;
    struct stat first, second;
    for (int i = 0; i < 2; i++) {
        if (wasm_cache_get_once(&w.config, &req, arena, &m, &err) < 0)
            fail_msg("%s", err.msg);
        assert_int_equal(stat(m.path, i ? &second : &first), 0);
    }
    assert_int_equal(first.st_ino, second.st_ino);
    assert_string_equal(m.entry, "_start");
    assert_int_equal(m.exports.len, 2);
    assert_int_equal(rt_cgroup_check(w.cgroups, "/oarsman-compile/once", NULL), -ENOENT);
    req.function = "never";
    assert_int_equal(wasm_cache_get_once(&w.config, &req, arena, &m, &err), -EINVAL);
    /* An agent beside it finds the same: the identity of a module in a file is its digest. */
    AUTO(buf_done) struct buf text = BUF_INIT(64 * KIB);
    AUTO(free) char *record = world_file(&w, ".json");
    assert_int_equal(file_read(AT_FDCWD, record, &text, NULL), 0);
    assert_non_null(strstr(buf_str(&text), "\"identity\":\"sha256:"));
    assert_int_equal(world_files(&w, ""), 2);
}

FACT(without_a_compiler_there_is_no_cache)
{
    struct wasm_cache_config config = w.config;
    struct wasm_cache *cache = NULL;
    struct err err = ERR_INIT;
    config.compile = "/no/such/oarsman-wasm-compile";
    assert_int_equal(wasm_cache_open(w.loop, &config, &cache, &err), -ENOENT);
    assert_null(cache);
    config.compile = "/bin/false";
    assert_int_equal(wasm_cache_open(w.loop, &config, &cache, &err), -EIO);
    assert_string_equal(err.msg, "/bin/false --version: no valid output (exit code 1)");
}
