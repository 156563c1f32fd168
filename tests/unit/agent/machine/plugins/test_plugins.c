/* SPDX-License-Identifier: Apache-2.0 */
#include "plugins/plugins.h"

#include <sys/stat.h>

#include "base/file.h"
#include "base/grpc_server.h"
#include "base/loop.h"
#include "fact.h"

/* ---- a registrar ---- */

#define INFO_FIELDS(F)                  \
    F(1, value, const char *, type)     \
    F(2, value, const char *, name)     \
    F(3, value, const char *, endpoint) \
    F(4, values, const char *, versions)
PROTOBUF_STRUCT(info, INFO_FIELDS);
PROTOBUF_TYPE(info, INFO_FIELDS);
#define OUTCOME_FIELDS(F)         \
    F(1, value, bool, registered) \
    F(2, value, const char *, error)
PROTOBUF_STRUCT(outcome, OUTCOME_FIELDS);
PROTOBUF_TYPE(outcome, OUTCOME_FIELDS);

static struct loop *loop;
static struct plugins *plugins;
static const char *registry_dir;
static struct info plugin_info;
static char *notified;                      /* the status that the registrar received, or NULL */
static struct buf handler_calls = BUF_TEXT; /* the calls that the handler received */
static const struct plugin *waiting;

static void get_info(void *user, struct grpc_call *c, const void *request)
{
    (void)user, (void)request;
    grpc_respond(c, &plugin_info);
}

static void notify(void *user, struct grpc_call *c, const void *request)
{
    const struct outcome *outcome = request;

    (void)user;
    free(notified);
    notified = xasprintf("%s%s", outcome->registered ? "yes" : "", str_or(outcome->error, ""));
    grpc_respond(c, &(struct protobuf_nothing){ .unused = false });
}

static struct grpc_server *registrar_new(const char *name)
{
    static const struct grpc_method methods[] = {
        { "/pluginregistration.Registration/GetInfo", &protobuf_nothing_message, &info_message, get_info },
        { "/pluginregistration.Registration/NotifyRegistrationStatus", &outcome_message, &protobuf_nothing_message,
          notify },
    };
    const struct grpc_server_opts opts = { .methods = methods, .methods_len = ARRAY_LEN(methods) };
    AUTO(free) char *path = xasprintf("%s/%s", registry_dir, name);
    struct grpc_server *server;

    assert_int_equal(grpc_server_new(loop, &opts, -1, path, &server, NULL), 0);
    return server;
}

/* ---- a handler ---- */

static int check(void *user, const struct plugin *p, struct err *err)
{
    (void)user;
    return p->versions_len ? 0 : err_set(err, -EINVAL, "%s has no version", p->name);
}

static void added(void *user, const struct plugin *p)
{
    (void)user;
    buf_printf(&handler_calls, "+%s", p->name);
    waiting = p;
}

static void removed(void *user, const struct plugin *p)
{
    (void)user;
    buf_printf(&handler_calls, "-%s", p->name);
}

static void plugins_begin(void)
{
    static const char *const versions[] = { "1.0" };
    static const struct plugin_handler handler = { .type = "Test", .check = check, .added = added, .removed = removed };

    registry_dir = fact_path("registry");
    notified = NULL;
    waiting = NULL;
    buf_clear(&handler_calls);
    plugin_info = (struct info){ .type = "Test", .name = "one" };
    plugin_info.versions.items = versions;
    plugin_info.versions.len = 1;
    assert_int_equal(path_mkdirs(registry_dir, 0755, NULL), 0);
    assert_int_equal(loop_new(&loop, NULL), 0);
    plugins = plugins_new(loop, registry_dir, &handler, 1);
}

static void plugins_end(void)
{
    plugins = plugins_free(plugins);
    while (loop_once(loop, 0))
        ;
    loop = loop_free(loop);
    free(notified);
    buf_done(&handler_calls);
}
EACH_FACT(plugins_begin, plugins_end);

static void wait_for_handler_calls(const char *wanted)
{
    while (!str_eq(buf_str(&handler_calls), wanted))
        (void)loop_once(loop, -1);
}

static void wait_for_notification(const char *wanted)
{
    while (!notified)
        (void)loop_once(loop, -1);
    assert_string_equal(notified, wanted);
    free(TAKE_PTR(notified));
}

FACT(a_plugin_is_registered_notified_and_unregistered)
{
    struct grpc_server *server = registrar_new("one.sock");

    wait_for_handler_calls("+one");
    assert_string_equal(waiting->versions[0], "1.0");
    plugins_finish_registration(waiting, NULL);
    wait_for_notification("yes");
    grpc_server_free(server);
    wait_for_handler_calls("+one-one");
}

FACT(a_recreated_socket_is_a_new_plugin)
{
    struct grpc_server *server = registrar_new("one.sock");

    wait_for_handler_calls("+one");
    grpc_server_free(server);
    server = registrar_new("one.sock");
    wait_for_handler_calls("+one-one+one");
    plugins_finish_registration(waiting, NULL);
    wait_for_notification("yes");
    grpc_server_free(server);
}

FACT(a_socket_in_a_new_subdirectory_is_found)
{
    AUTO(free) char *subdir = xasprintf("%s/vendor", registry_dir);

    (void)loop_once(loop, 0);
    assert_int_equal(path_mkdirs(subdir, 0755, NULL), 0);
    struct grpc_server *server = registrar_new("vendor/one.sock");
    wait_for_handler_calls("+one");
    grpc_server_free(server);
}

static void expect_refusal(const char *wanted)
{
    struct grpc_server *server = registrar_new("one.sock");
    AUTO(free) char *text = xasprintf(wanted, registry_dir);

    wait_for_notification(text);
    grpc_server_free(server);
}

FACT(a_rejected_plugin_receives_the_reason)
{
    plugin_info.type = "Other";
    expect_refusal("RegisterPlugin error -- no handler registered for plugin type: Other at socket %s/one.sock");
    plugin_info.type = "Test";
    plugin_info.versions.len = 0;
    expect_refusal("RegisterPlugin error -- plugin validation failed with err: one has no version");
    assert_int_equal(handler_calls.len, 0);
}

FACT(a_failed_registration_is_reported_and_retried)
{
    struct grpc_server *server = registrar_new("one.sock");
    struct err err = ERR_INIT;

    err_set(&err, -EIO, "no reason");
    wait_for_handler_calls("+one");
    plugins_finish_registration(waiting, &err);
    wait_for_notification("RegisterPlugin error -- plugin registration failed with err: no reason");
    wait_for_handler_calls("+one-one+one");
    grpc_server_free(server);
}
