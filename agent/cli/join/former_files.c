/* SPDX-License-Identifier: Apache-2.0 */
/* former_files.c - reads the files that a former node agent would have read, and applies them to the join. */
#include <errno.h>
#include <fcntl.h>
#include <net/if.h>
#include <stdio.h>
#include <strings.h>

#include "base/file.h"
#include "base/local_addresses.h"
#include "base/presence.h"
#include "base/str.h"
#include "join/files.h"
#include "join/join.h"
#include "join/shell_text.h"

#define NODE_ID_PATH "/etc/rancher/node/id"

const struct former_agent former_agents[FORMER_AGENT_NR] = {
    [FORMER_K3S] = { .service = "k3s-agent",
                     .server_service = "k3s",
                     .variable_prefix = "K3S_",
                     .config_dir = "/etc/rancher/k3s",
                     .data_dir = "/var/lib/rancher/k3s",
                     .variable_files = { "/etc/systemd/system/k3s-agent.service.env",
                                         "/etc/rancher/k3s/k3s-agent.env" } },
    [FORMER_RKE2] = { .service = "rke2-agent",
                      .server_service = "rke2-server",
                      .variable_prefix = "RKE2_",
                      .config_dir = "/etc/rancher/rke2",
                      .data_dir = "/var/lib/rancher/rke2" },
    [FORMER_K0S] = { .service = "k0sworker", .server_service = "k0scontroller", .data_dir = "/var/lib/k0s" },
    [FORMER_KUBELET] = { .service = "kubelet", .variable_files = { "/var/lib/kubelet/kubeadm-flags.env" } },
};

struct former_reading {
    struct join *join;
    const struct former_agent *agent;
    struct former_options options;
    const char *command_line, *command_source;
    struct err *err;
};

static void former_reading_done(struct former_reading *r)
{
    former_options_done(&r->options);
}
DEFINE_CLEANUP_DONE(struct former_reading, former_reading_done)

/* ---- reading ---- */

/* Returns PATH_PRESENT, PATH_ABSENT or an error. */
static int former_read_file(struct join *j, const char *path, struct buf *ret, struct err *err)
{
    const int r = file_read_optional(AT_FDCWD, path, ret, err);

    if (r == PATH_PRESENT && !strv_has(j->former.files, path))
        strv_push(&j->former.files, path);
    return r;
}

static int former_collect_file(int dir_fd, const char *name, void *user)
{
    struct stat st;

    if (fstatat(dir_fd, name, &st, 0) == 0 && !S_ISDIR(st.st_mode))
        strv_push(user, name);
    return 0;
}

/* Appends path, and then its drop-ins with those extensions in their order. */
static int former_list_with_drop_ins(const char *path, const char *extension, const char *other_extension,
                                     char ***paths, struct err *err)
{
    AUTO(free) char *dir = xasprintf("%s.d", path);
    AUTO(strv_free) char **names = strv_new();

    strv_push(paths, path);
    if (path_each(dir, former_collect_file, &names, err) < 0)
        return err->code;
    strv_sort(names);
    for (char **name = names; *name; name++) {
        const char *dot = str_or(strrchr(*name, '.'), "");

        if (!strcasecmp(dot, extension) || !strcasecmp(dot, other_extension))
            strv_pushf(paths, "%s/%s", dir, *name);
    }
    return 0;
}

enum former_syntax { SYNTAX_VARIABLES, SYNTAX_UNIT, SYNTAX_OPENRC };

static int former_read_service_file(struct former_reading *r, const char *path, enum former_syntax syntax)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_CONFIG_BYTES);
    struct arena *arena = r->join->arena;
    const char *source = arena_strdup(arena, path);
    struct map variables = { 0 };
    const int presence = former_read_file(r->join, path, &text, r->err);

    if (presence != PATH_PRESENT)
        return presence < 0 ? presence : 0;
    if (strlen(buf_str(&text)) != text.len)
        return err_set(r->err, -EINVAL, "%s: expected text in UTF-8", path);
    if (syntax == SYNTAX_UNIT)
        shell_read_unit(buf_str(&text), arena, &variables);
    else
        shell_read_variables(buf_str(&text), arena, &variables);
    const char *command_line = map_remove(&variables, syntax == SYNTAX_UNIT ? "ExecStart" : "command_args");
    if (command_line) {
        r->command_line = command_line;
        r->command_source = source;
    }
    if (syntax != SYNTAX_OPENRC) /* Its other variables configure OpenRC. */
        former_options_add_variables(&r->options, source, r->agent->variable_prefix, &variables);
    map_done(&variables);
    return 0;
}

/* The kubelet's unit only refers to its variables. */
static int former_read_service(struct former_reading *r)
{
    const struct former_agent *agent = r->agent;
    struct arena *arena = r->join->arena;
    AUTO(strv_free) char **units = strv_new();
    const char *const variable_files[] = { arena_printf(arena, "/etc/default/%s", agent->service),
                                           arena_printf(arena, "/etc/sysconfig/%s", agent->service),
                                           agent->variable_files[0], agent->variable_files[1] };

    if (agent != &former_agents[FORMER_KUBELET]) {
        const char *unit = arena_printf(arena, "/etc/systemd/system/%s.service", agent->service);

        if (former_read_service_file(r, arena_printf(arena, "/etc/init.d/%s", agent->service), SYNTAX_OPENRC) < 0)
            return r->err->code;
        if (former_list_with_drop_ins(unit, ".conf", ".conf", &units, r->err) < 0)
            return r->err->code;
    }
    for (char **unit = units; *unit; unit++)
        if (former_read_service_file(r, *unit, SYNTAX_UNIT) < 0)
            return r->err->code;
    for (size_t i = 0; i < ARRAY_LEN(variable_files); i++)
        if (variable_files[i] && former_read_service_file(r, variable_files[i], SYNTAX_VARIABLES) < 0)
            return r->err->code;
    return 0;
}

static int former_read_config(struct former_reading *r)
{
    struct arena *arena = r->join->arena;
    AUTO(former_options_done) struct former_options arguments = { .arena = arena };
    AUTO(strv_free) char **paths = strv_new();

    former_options_add_arguments(&arguments, "", r->command_line);
    const char *chosen = str_or(former_options_get(&r->options, "config"), former_options_get(&arguments, "config"));
    const char *main_path = str_or(chosen, arena_printf(arena, "%s/config.yaml", r->agent->config_dir));
    if (strstr(main_path, "://"))
        return err_set(r->err, -ENOTSUP, "%s reads its configuration from a URL: save it as %s/config.yaml instead",
                       r->agent->service, r->agent->config_dir);
    if (former_list_with_drop_ins(main_path, ".yaml", ".yml", &paths, r->err) < 0)
        return r->err->code;
    for (char **path = paths; *path; path++) {
        AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_CONFIG_BYTES);

        if (former_read_file(r->join, *path, &text, r->err) < 0)
            return r->err->code;
        if (former_options_add_yaml(&r->options, arena_strdup(arena, *path), buf_str(&text), text.len, r->err) < 0)
            return r->err->code;
    }
    return 0;
}

static int former_read_registries(struct join *j, const struct former_agent *agent, struct err *err)
{
    struct former_settings *s = &j->former.settings;
    const char *path = str_or(s->registries_file, arena_printf(j->arena, "%s/registries.yaml", agent->config_dir));
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_CONFIG_BYTES);
    struct registry_files *files = &j->former.registries;

    if (former_read_file(j, path, &text, err) < 0)
        return err->code;
    if (registries_convert(path, buf_str(&text), text.len, s->disables_default_endpoint, j->arena, files, err) < 0)
        return err->code;
    if (files->unused)
        strv_pushf(&s->notes, "%s: no effect: %s", path, files->unused);
    return 0;
}

int join_read_former_files(struct join *j, const struct former_agent *agent, struct err *err)
{
    AUTO(former_reading_done)
    struct former_reading r = { .join = j, .agent = agent, .options.arena = j->arena, .command_line = "", .err = err };

    if (!j->former.files)
        j->former.files = strv_new();
    former_settings_done(&j->former.settings);
    if (former_read_service(&r) < 0)
        return err->code;
    if (agent->config_dir && former_read_config(&r) < 0)
        return err->code;
    former_options_add_arguments(&r.options, r.command_source, r.command_line);
    if (former_options_convert(&r.options, &j->former.settings, err) < 0)
        return err->code;
    return agent->config_dir ? former_read_registries(j, agent, err) : 0;
}

/* ---- applying ---- */

static bool has_setting(char *const *flags, const char *flag)
{
    const size_t len = strcspn(flag, "=") + 1;

    for (; *flags; flags++)
        if (strncmp(*flags, flag, len) == 0)
            return true;
    return false;
}

void join_add_default_flag(struct join *j, const char *flag)
{
    if (!has_setting(j->line.settings, flag))
        strv_push(&j->line.settings, flag);
}

/* A flag of the command replaces the former agent's. Only labels and taints add up, as with k3s. */
static void former_apply_flags(struct join *j)
{
    AUTO(strv_free) char **typed = TAKE(j->line.settings, strv_new());

    strv_push(&j->line.settings, typed[0]);
    for (char **flag = j->former.settings.flags; *flag; flag++) {
        const bool adds_up = str_has_prefix(*flag, "--node-labels=") ||
                             str_has_prefix(*flag, "--register-with-taints=");

        if (adds_up || !has_setting(typed, *flag))
            strv_push(&j->line.settings, *flag);
    }
    for (char **flag = typed + 1; *flag; flag++)
        strv_push(&j->line.settings, *flag);
}

static int former_apply_name(struct join *j, struct err *err)
{
    const struct former_settings *s = &j->former.settings;
    AUTO(buf_done) struct buf id = BUF_INIT(KIB);
    char hostname[HOST_NAME_MAX + 1] = "";

    if (!s->node_name && !s->with_node_id)
        return 0;
    if (!s->node_name && gethostname(hostname, sizeof(hostname) - 1) < 0)
        return err_errno(err, errno, "read the hostname");
    if (s->with_node_id && file_read_optional(AT_FDCWD, NODE_ID_PATH, &id, err) < 0)
        return err->code;
    if (s->with_node_id && id.len == 0)
        strv_push(&j->former.settings.notes, "with-node-id: no effect, because " NODE_ID_PATH " does not exist");
    const int id_len = (int)strcspn(buf_str(&id), " \r\n");
    join_add_default_flag(j, arena_printf(j->arena, "--hostname-override=%s%s%.*s", str_or(s->node_name, hostname),
                                          id_len ? "-" : "", id_len, buf_str(&id)));
    return 0;
}

/* The overlay uses the node's address, so the node takes that of flannel's interface. */
static int former_apply_interface(struct join *j, struct err *err)
{
    const char *name = j->former.settings.interface;
    AUTO(local_addresses_done) struct local_addresses all = { .len = 0 };

    if (!name)
        return 0;
    if (has_setting(j->line.settings, "--node-ip=")) {
        strv_push(&j->former.settings.notes, "flannel-iface: no effect, because the overlay uses the node's address");
        return 0;
    }
    const unsigned index = if_nametoindex(name);
    if (local_addresses_list(AF_UNSPEC, &all, err) < 0)
        return err->code;
    for (size_t i = 0; i < all.len; i++) { /* IPv4 comes first. */
        const struct local_address *a = &all.items[i];
        const struct ip_address address = ip_address_from_bytes(a->bytes, a->family == AF_INET ? 4 : 16);

        if (a->interface_index == index) {
            strv_pushf(&j->line.settings, "--node-ip=%s", IP_ADDRESS_TEXT(&address));
            return 0;
        }
    }
    return err_set(err, -EADDRNOTAVAIL, "flannel-iface: this machine has no address on %s: start it, or pass --node-ip",
                   name);
}

/* The usual directories of hosts.toml files come after the converted ones. */
static void former_apply_registries(struct join *j)
{
    AUTO(free) char *dir = join_registries_dir(j->config);
    AUTO(config_done) struct config defaults;
    AUTO(buf_done) struct buf flag = BUF_TEXT;

    if (!j->former.registries.first)
        return;
    config_init(&defaults);
    buf_printf(&flag, "--registry-hosts-dirs=%s", dir);
    for (char **usual = defaults.registry_hosts_dirs; !has_setting(j->line.settings, flag.data) && *usual; usual++)
        buf_printf(&flag, ",%s", *usual);
    strv_push(&j->line.settings, buf_str(&flag));
}

int join_apply_former_files(struct join *j, struct err *err)
{
    const struct former_settings *s = &j->former.settings;

    if (strv_len(j->former.files) == 0)
        return 0;
    if (former_apply_name(j, err) < 0)
        return err->code;
    former_apply_flags(j);
    if (former_apply_interface(j, err) < 0)
        return err->code;
    former_apply_registries(j);
    for (char **path = j->former.files; *path; path++)
        (void)printf("using the settings in %s\n", *path);
    for (char **note = s->notes; *note; note++)
        (void)printf("note: %s\n", *note);
    (void)fflush(stdout);
    return 0;
}

/* The file's fields replace those of the cluster. Each field is one line. */
int join_take_former_kubelet_config(struct join *j, struct err *err)
{
    const char *path = j->former.settings.kubelet_config_file;
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_CONFIG_BYTES);

    if (!path)
        return 0;
    if (file_read(AT_FDCWD, path, &text, err) < 0)
        return err_wrap(err, "the former kubelet's --config");
    AUTO(strv_free) char **earlier = strv_split(buf_str(&j->settings.kubelet), '\n');
    buf_clear(&j->settings.kubelet);
    if (join_take_kubelet_config(j, path, buf_str(&text), err) < 0)
        return err->code;
    AUTO(free) char *own = xasprintf("\n%s", buf_str(&j->settings.kubelet));
    for (char **line = earlier; *line; line++) {
        AUTO(free) char *key = xasprintf("\n%.*s:", (int)strcspn(*line, ":"), *line);

        if (**line && !strstr(own, key))
            buf_printf(&j->settings.kubelet, "%s\n", *line);
    }
    return 0;
}

int join_write_registries(const struct join *j, struct err *err)
{
    AUTO(free) char *dir = join_registries_dir(j->config);

    if (!j->former.registries.first)
        return 0;
    if (path_remove_tree(dir, err) < 0)
        return err->code;
    for (const struct registry_file *file = j->former.registries.first; file; file = file->next) {
        AUTO(free) char *path = xasprintf("%s/%s/hosts.toml", dir, file->directory);

        if (join_write_file(path, file->text, err) < 0)
            return err->code;
    }
    return 0;
}
