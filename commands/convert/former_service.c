/* SPDX-License-Identifier: Apache-2.0 */
/*
 * former_service.c - finds the services of a former node agent, and reads their arguments and variables.
 *
 * Only k3s's installer calls the agent's service "k3s-agent". Ansible roles call it "k3s-node" or "k3s", and Alpine has
 * one service for both roles. The command line therefore decides what a service of k3s is.
 */
#include <errno.h>
#include <fcntl.h>
#include <strings.h>

#include "base/file.h"
#include "base/presence.h"
#include "base/str.h"
#include "join/join.h"
#include "shell_text.h"

#define OPENRC_DIR "/etc/init.d"

static const char *const unit_dirs[] = { "/etc/systemd/system", "/usr/local/lib/systemd/system",
                                         "/usr/lib/systemd/system", "/lib/systemd/system" };

enum former_syntax { SYNTAX_VARIABLES, SYNTAX_UNIT, SYNTAX_OPENRC };

/* ---- one service ---- */

void former_service_done(struct former_service *s)
{
    strv_free(s->files);
    strv_free(s->named_files);
    map_done(&s->variables);
    map_done(&s->sources);
}

static int former_collect_file(int dir_fd, const char *name, void *user)
{
    struct stat st;

    if (fstatat(dir_fd, name, &st, 0) == 0 && !S_ISDIR(st.st_mode))
        strv_push(user, name);
    return 0;
}

int former_list_files(const char *dir, const char *extension, const char *other_extension, char ***paths,
                      struct err *err)
{
    AUTO(strv_free) char **names = strv_new();

    if (path_each(dir, former_collect_file, &names, err) < 0)
        return err->code;
    strv_sort(names);
    for (char **name = names; *name; name++) {
        const char *dot = str_or(strrchr(*name, '.'), "");

        if (!extension || !strcasecmp(dot, extension) || !strcasecmp(dot, other_extension))
            strv_pushf(paths, "%s/%s", dir, *name);
    }
    return 0;
}

static int former_service_read_file(struct former_service *s, const char *path, enum former_syntax syntax,
                                    struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_CONFIG_BYTES);
    AUTO(map_done) struct map variables = MAP_INIT;
    const char *name;
    void *value;

    if (strv_has(s->files, path))
        return 0;
    const int presence = file_read_optional(AT_FDCWD, path, &text, err);
    if (presence != PATH_PRESENT)
        return presence < 0 ? presence : 0;
    if (strlen(buf_str(&text)) != text.len)
        return err_set(err, -EINVAL, "%s: expected text in UTF-8", path);
    strv_push(&s->files, path);
    char *source = arena_strdup(s->arena, path);
    if (syntax == SYNTAX_UNIT)
        shell_read_unit(buf_str(&text), s->name, s->arena, &variables, &s->named_files);
    else
        shell_read_variables(buf_str(&text), s->arena, &variables);
    const char *command_line = map_remove(&variables, syntax == SYNTAX_UNIT ? "ExecStart" : "command_args");
    if (command_line) {
        s->command_line = command_line;
        s->command_source = source;
    }
    if (syntax == SYNTAX_OPENRC) /* Its other variables configure OpenRC. */
        return 0;
    for (size_t i = 0; map_next(&variables, &i, &name, &value);) {
        (void)map_put(&s->variables, name, value);
        (void)map_put(&s->sources, name, source);
    }
    return 0;
}

static int former_service_read_definition(struct former_service *s, struct err *err)
{
    AUTO(strv_free) char **paths = strv_new();

    if (former_service_read_file(s, arena_printf(s->arena, OPENRC_DIR "/%s", s->name), SYNTAX_OPENRC, err) < 0)
        return err->code;
    for (size_t i = 0; !*paths && i < ARRAY_LEN(unit_dirs); i++) {
        const char *unit = arena_printf(s->arena, "%s/%s.service", unit_dirs[i], s->name);

        if (path_presence(unit, NULL) != PATH_ABSENT)
            strv_push(&paths, unit);
    }
    const char *drop_in_dir = arena_printf(s->arena, "%s/%s.service.d", unit_dirs[0], s->name);
    if (former_list_files(drop_in_dir, ".conf", ".conf", &paths, err) < 0)
        return err->code;
    for (char **path = paths; *path; path++)
        if (former_service_read_file(s, *path, SYNTAX_UNIT, err) < 0)
            return err->code;
    return 0;
}

/* The usual files also count if the service has been removed. */
static int former_service_read_variables(struct former_service *s, const struct former_agent *agent, struct err *err)
{
    AUTO(strv_free) char **paths = strv_new();

    strv_pushf(&paths, "/etc/conf.d/%s", s->name);
    strv_pushf(&paths, "/etc/default/%s", s->name);
    strv_pushf(&paths, "/etc/sysconfig/%s", s->name);
    strv_pushf(&paths, "%s/%s.service.env", unit_dirs[0], s->name);
    if (agent->config_dir)
        strv_pushf(&paths, "%s/%s.env", agent->config_dir, s->name);
    if (agent->variable_file)
        strv_push(&paths, agent->variable_file);
    for (char **path = paths; *path; path++)
        if (!strv_has(s->named_files, *path) && former_service_read_file(s, *path, SYNTAX_VARIABLES, err) < 0)
            return err->code;
    for (char **path = s->named_files; *path; path++)
        if (former_service_read_file(s, *path, SYNTAX_VARIABLES, err) < 0)
            return err->code;
    return 0;
}

/* A variable that only holds arguments must not be reported as a key without an effect. */
static void former_service_expand(struct former_service *s, const struct former_agent *agent)
{
    AUTO(strv_free) char **used = strv_new();

    s->command_line = shell_expand(s->command_line, &s->variables, s->arena, &used);
    for (char **name = used; *name; name++)
        if (!former_variable_is_option(*name, agent->variable_prefix))
            (void)map_remove(&s->variables, *name);
}

/* The kubelet's unit only refers to its variables. */
int former_service_read(const struct former_agent *agent, const char *name, struct arena *arena,
                        struct former_service *ret, struct err *err)
{
    *ret = (struct former_service){ .name = name, .arena = arena, .files = strv_new(), .named_files = strv_new() };
    if (agent != &former_agents[FORMER_KUBELET] && former_service_read_definition(ret, err) < 0)
        return err->code;
    if (former_service_read_variables(ret, agent, err) < 0)
        return err->code;
    if (ret->command_line)
        former_service_expand(ret, agent);
    return 0;
}

/* ---- all services of a program ---- */

void former_services_done(struct former_services *s)
{
    strv_free(s->workers);
    strv_free(s->servers);
}

bool former_service_is_of(const struct former_agent *agent, const char *name)
{
    if (agent != &former_agents[FORMER_K3S])
        return str_eq(name, agent->service) || str_eq(name, agent->server_service);
    return str_has_prefix(name, "k3s") && name[strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-_")] == '\0';
}

static int former_collect_names(const struct former_agent *agent, const char *dir, const char *suffix, char ***names,
                                struct err *err)
{
    AUTO(strv_free) char **paths = strv_new();

    if (former_list_files(dir, NULL, NULL, &paths, err) < 0)
        return err->code;
    for (char **path = paths; *path; path++) {
        const char *file = *path + strlen(dir) + 1;

        if (!str_has_suffix(file, suffix))
            continue;
        AUTO(free) char *name = xstrndup(file, strlen(file) - strlen(suffix));
        if (former_service_is_of(agent, name) && !strv_has(*names, name))
            strv_push(names, name);
    }
    return 0;
}

static void former_services_add(struct former_services *all, const struct former_agent *agent,
                                const struct former_service *s)
{
    AUTO(strv_free) char **words = shell_split_words(str_or(s->command_line, ""));
    char **role = words;

    while (*role && !str_eq(*role, "agent") && !str_eq(*role, "server"))
        role++;
    if (*role ? str_eq(*role, "agent") : str_eq(s->name, agent->service))
        strv_push(&all->workers, s->name);
    else if (*role || str_eq(s->name, agent->server_service))
        strv_push(&all->servers, s->name);
}

int former_services_list(const struct former_agent *agent, struct former_services *ret, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    AUTO(strv_free) char **names = strv_new();

    *ret = (struct former_services){ .workers = strv_new(), .servers = strv_new() };
    for (size_t i = 0; i < ARRAY_LEN(unit_dirs); i++)
        if (former_collect_names(agent, unit_dirs[i], ".service", &names, err) < 0)
            return err->code;
    if (former_collect_names(agent, OPENRC_DIR, "", &names, err) < 0)
        return err->code;
    for (char **name = names; *name; name++) {
        AUTO(former_service_done) struct former_service service = { .name = NULL };

        if (former_service_read(agent, *name, arena, &service, err) < 0)
            return err->code;
        former_services_add(ret, agent, &service);
    }
    return 0;
}
