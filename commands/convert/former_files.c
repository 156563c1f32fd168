/* SPDX-License-Identifier: Apache-2.0 */
/* former_files.c - reads the files that a former node agent would have read, and applies them to the join. */
#include <errno.h>
#include <fcntl.h>
#include <net/if.h>
#include <stdio.h>

#include "base/file.h"
#include "base/local_addresses.h"
#include "base/presence.h"
#include "base/str.h"
#include "join/files.h"
#include "join/join.h"

#define NODE_ID_PATH            "/etc/rancher/node/id"
#define CREDENTIAL_PROVIDER_DIR "/var/lib/rancher/credentialprovider"

const struct former_agent former_agents[FORMER_AGENT_NR] = {
    [FORMER_K3S] = { .service = "k3s-agent",
                     .server_service = "k3s",
                     .variable_prefix = "K3S_",
                     .config_dir = "/etc/rancher/k3s",
                     .data_dir = "/var/lib/rancher/k3s" },
    [FORMER_RKE2] = { .service = "rke2-agent",
                      .server_service = "rke2-server",
                      .variable_prefix = "RKE2_",
                      .config_dir = "/etc/rancher/rke2",
                      .data_dir = "/var/lib/rancher/rke2" },
    [FORMER_K0S] = { .service = "k0sworker", .server_service = "k0scontroller", .data_dir = "/var/lib/k0s" },
    [FORMER_KUBELET] = { .service = "kubelet", .variable_file = "/var/lib/kubelet/kubeadm-flags.env" },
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

static int former_read_service(struct former_reading *r)
{
    struct join *j = r->join;
    AUTO(former_services_done) struct former_services installed = { .workers = NULL };
    AUTO(former_service_done) struct former_service service = { .name = NULL };
    const char *name;
    void *value;

    if (former_services_list(r->agent, &installed, r->err) < 0)
        return r->err->code;
    const char *chosen = str_or(j->replace.service, str_or(installed.workers[0], r->agent->service));
    if (former_service_read(r->agent, chosen, j->arena, &service, r->err) < 0)
        return r->err->code;
    r->command_line = str_or(service.command_line, "");
    r->command_source = service.command_source;
    for (char **path = service.files; *path; path++) {
        AUTO(map_done) struct map own = MAP_INIT;

        for (size_t i = 0; map_next(&service.variables, &i, &name, &value);)
            if (str_eq(map_get(&service.sources, name), *path))
                (void)map_put(&own, name, value);
        former_options_add_variables(&r->options, arena_strdup(j->arena, *path), r->agent->variable_prefix, &own);
        strv_push(&j->former.files, *path);
    }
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
    strv_push(&paths, main_path);
    if (former_list_files(arena_printf(arena, "%s.d", main_path), ".yaml", ".yml", &paths, r->err) < 0)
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

/* Since 1.32, the kubelet of k3s and RKE2 has a drop-in directory. They generate the files that are skipped here. */
static int former_find_kubelet_configs(struct join *j, const struct former_agent *agent, struct err *err)
{
    const struct former_settings *s = &j->former.settings;
    const char *dir = arena_printf(j->arena, "%s/agent/etc/kubelet.conf.d", str_or(s->data_dir, agent->data_dir));
    AUTO(strv_free) char **paths = strv_new();

    if (former_list_files(dir, ".conf", ".conf", &paths, err) < 0)
        return err->code;
    for (char **path = paths; *path; path++) {
        const char *name = *path + strlen(dir) + 1;
        const bool is_defaults = str_eq(name, "00-k3s-defaults.conf") || str_eq(name, "00-rke2-defaults.conf");

        if (is_defaults || str_eq(name, "10-cli-config.conf") || str_eq(*path, s->kubelet_config_file))
            continue;
        strv_push(&j->former.kubelet_configs, *path);
        strv_push(&j->former.files, *path);
    }
    return 0;
}

/* k3s uses these paths without an option. */
static void former_add_credential_providers(struct former_options *options)
{
    if (path_presence(CREDENTIAL_PROVIDER_DIR "/config.yaml", NULL) == PATH_PRESENT)
        former_options_add_arguments(options, CREDENTIAL_PROVIDER_DIR,
                                     "--image-credential-provider-bin-dir=" CREDENTIAL_PROVIDER_DIR "/bin "
                                     "--image-credential-provider-config=" CREDENTIAL_PROVIDER_DIR "/config.yaml");
}

int join_read_former_files(struct join *j, const struct former_agent *agent, struct err *err)
{
    AUTO(former_reading_done)
    struct former_reading r = { .join = j, .agent = agent, .options.arena = j->arena, .command_line = "", .err = err };
    struct former_settings *s = &j->former.settings;

    if (!j->former.files) {
        j->former.files = strv_new();
        j->former.kubelet_configs = strv_new();
    }
    former_settings_done(s);
    if (agent->config_dir)
        former_add_credential_providers(&r.options);
    if (former_read_service(&r) < 0)
        return err->code;
    if (agent->config_dir && former_read_config(&r) < 0)
        return err->code;
    former_options_add_arguments(&r.options, r.command_source, r.command_line);
    if (former_options_convert(&r.options, s, err) < 0)
        return err->code;
    if (s->kubelet_config_file)
        strv_push(&j->former.kubelet_configs, s->kubelet_config_file);
    if (!agent->config_dir)
        return 0;
    if (s->profile) /* Only that of k0s is converted. RKE2's selects a hardening benchmark. */
        strv_pushf(&s->notes, "%s: no effect: profile", agent->service);
    if (former_find_kubelet_configs(j, agent, err) < 0)
        return err->code;
    return former_read_registries(j, agent, err);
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
    AUTO(config_done) struct config defaults = { 0 };
    AUTO(buf_done) struct buf flag = BUF_TEXT;

    config_init(&defaults);
    if (!j->former.registries.first)
        return;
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

/* The file's fields replace the earlier ones. Each field is one line. */
static int former_take_kubelet_config(struct join *j, const char *path, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_CONFIG_BYTES);

    if (file_read(AT_FDCWD, path, &text, err) < 0)
        return err_wrap(err, "the former kubelet's configuration");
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

int join_take_former_kubelet_config(struct join *j, struct err *err)
{
    for (char **path = j->former.kubelet_configs; path && *path; path++)
        if (former_take_kubelet_config(j, *path, err) < 0)
            return err->code;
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
