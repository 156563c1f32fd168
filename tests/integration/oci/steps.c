/* SPDX-License-Identifier: Apache-2.0 */
#include "steps.h"

#include <fcntl.h>
#include <sched.h>
#include <sys/mount.h>

#include "base/array.h"
#include "base/file.h"
#include "fact.h"

struct world w;
const char *userns_pod;

static struct arena *arena;
static struct rt_oci_image usual_image;

static const char *new_pod(const char *uid, struct rt_ids users)
{
    struct rt_sandbox_config config = world_pod(&w, uid);

    config.network = RT_NS_POD;
    config.users = users;
    const struct answer pod = world_make_pod(&w, &config);
    assert_string_equal(pod.message, "");
    return arena_strdup(arena, pod.id);
}

void steps_begin(void)
{
    world_need();
    assert_int_equal(unshare(CLONE_NEWNS), 0);
    assert_int_equal(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL), 0);
    world_leave_network();
    arena = arena_new(256 * MIB);
    world_init(&w, "steps");
    w.bridged = true;
    world_open(&w);
    usual_image = w.image;
    (void)snprintf(w.pod_id, sizeof(w.pod_id), "%s", new_pod("ordinary", (struct rt_ids){ 0, 0 }));
    userns_pod = new_pod("userns", (struct rt_ids){ POD_FIRST_ID, 65536 });
}

void steps_end(void)
{
    world_done(&w);
    arena = arena_unref(arena);
}

bool uses_oarsman_run(void)
{
    return str_eq(str_or(getenv("OARSMAN_TEST_RUNTIME"), RT_OCI_OWN_HANDLER), RT_OCI_OWN_HANDLER);
}

/* ---- files of the node ---- */

const char *node_path(const char *name)
{
    return arena_printf(arena, "%s/%s", w.volumes_dir, name);
}

const char *node_dir(const char *name)
{
    const char *path = node_path(name);

    assert_int_equal(path_mkdirs(path, 0755, NULL), 0);
    return path;
}

static const char *with_parents(const char *name)
{
    const char *slash = strrchr(name, '/');

    if (slash)
        (void)node_dir(arena_strndup(arena, name, (size_t)(slash - name)));
    return node_path(name);
}

const char *node_file(const char *name, const char *content, mode_t mode)
{
    const char *path = with_parents(name);

    assert_int_equal(file_write_atomic(AT_FDCWD, path, content, strlen(content), mode, 0, NULL), 0);
    return path;
}

void node_link(const char *name, const char *target)
{
    assert_int_equal(symlink(target, with_parents(name)), 0);
}

void next_image(const char *name, const struct rt_image_run *run)
{
    if (name) {
        const char *const dirs[] = { node_dir(name), w.layer_dir };

        w.image.lowerdirs = (struct rt_strings){ arena_copy(arena, dirs, sizeof(dirs)), ARRAY_LEN(dirs) };
    }
    if (run)
        w.image.run = run;
}

/* ---- containers ---- */

struct rt_container_config script_in(const char *pod_id, const char *script)
{
    static unsigned count;
    const char *const command[] = { "sh", "-c", script };
    struct rt_container_config c = world_container(&w, pod_id, arena_printf(arena, "c%u", count++),
                                                   arena_copy(arena, command, sizeof(command)), ARRAY_LEN(command));

    c.log_path = arena_strdup(arena, c.log_path);
    return c;
}

void add_mount(struct rt_container_config *c, struct rt_mount mount)
{
    c->mounts = array_join(arena, c->mounts, c->mounts_len, &mount, 1, sizeof(mount));
    c->mounts_len++;
}

void run_as(struct rt_container_config *c, int64_t uid)
{
    c->security.has_uid = true;
    c->security.uid = uid;
}

void add_capability(struct rt_container_config *c, const char *name)
{
    c->security.add_capabilities = (struct rt_strings){ arena_copy(arena, &name, sizeof(name)), 1 };
}

static struct answer try_create(const struct rt_container_config *c)
{
    const struct answer a = world_create(&w, c);

    w.image = usual_image;
    return a;
}

const char *result_of(const struct rt_container_config *c)
{
    struct answer a = try_create(c);
    const struct answer start = a.code < 0 ? a : world_start(&w, a.id);

    if (start.code < 0)
        return arena_printf(arena, "failed: %s", start.message);
    a = world_wait_exit(&w, a.id);
    AUTO(free) char *text = world_log_text(a.log_path);
    assert_string_equal(world_remove(&w, a.id).message, "");
    return arena_strdup(arena, text);
}

struct answer created(const struct rt_container_config *c)
{
    const struct answer a = try_create(c);

    assert_string_equal(a.message, "");
    return a;
}

struct answer started(const struct rt_container_config *c)
{
    const struct answer a = created(c);

    assert_string_equal(world_start(&w, a.id).message, "");
    return world_status(&w, a.id);
}

/* ---- exec ---- */

struct session {
    struct answer end;
    struct rt_streams streams;
    const char *text;
};

static void on_exec_result(void *user, const struct err *err, const void *result)
{
    const struct rt_exec_result *r = result;
    struct session *s = user;

    s->end.done = true;
    s->text = err ? arena_printf(arena, "failed: %s", err->msg) : arena_strndup(arena, r->output, r->output_len);
}

const char *exec_result(const char *id, const char *script)
{
    const struct rt_strings command = { COMMAND("sh", "-c", script) };
    struct session s = { .text = NULL };

    (void)w.rt->containers->ops->exec_sync(w.rt->containers, id, &command,
                                           &(struct rt_call){ .done = on_exec_result, .user = &s });
    world_wait(&w, &s.end);
    return s.text;
}

static void on_exec_started(void *user, const struct err *err, const void *result)
{
    struct session *s = user;

    if (err)
        on_exec_result(user, err, NULL);
    else
        s->streams = *(const struct rt_streams *)result;
}

static void on_exec_exited(void *user, int exit_code, const struct err *err)
{
    struct session *s = user;

    (void)exit_code;
    s->end.done = true;
    if (err)
        on_exec_result(user, err, NULL);
}

const char *exec_result_with_terminal(const char *id, const char *script)
{
    const struct rt_exec_request request = { .container_id = id,
                                             .command = { COMMAND("sh", "-c", script) },
                                             .stdin_open = true,
                                             .stdout_open = true,
                                             .tty = true,
                                             .exited = on_exec_exited };
    struct session s = { .streams = { .stdin_fd = -1, .stdout_fd = -1, .terminal_fd = -1 } };
    char text[4096];
    size_t len = 0;

    (void)w.rt->containers->ops->exec(w.rt->containers, &request,
                                      &(struct rt_call){ .done = on_exec_started, .user = &s });
    world_wait(&w, &s.end);
    (void)loop_once(w.loop, 0); /* delivers the start of a command that ended without a terminal */
    for (ssize_t n; (n = read(s.streams.stdout_fd, text + len, sizeof(text) - len)) > 0;)
        len += (size_t)n;
    cleanup_close(&s.streams.stdin_fd);
    cleanup_close(&s.streams.stdout_fd);
    cleanup_close(&s.streams.terminal_fd);
    return s.text ? s.text : arena_strndup(arena, text, len);
}
