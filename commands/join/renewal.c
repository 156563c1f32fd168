/* SPDX-License-Identifier: Apache-2.0 */
/*
 * renewal.c - a machine that has joined before gets new credentials, and keeps its settings.
 *
 * The configuration file belongs to the administrator by then. All that the command changes is therefore a flag.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>

#include "base/file.h"
#include "base/presence.h"
#include "base/str.h"
#include "join/files.h"
#include "join/join.h"
#include "service_flags.h"

/* The service's flags count only if they name this configuration. */
static int read_service_flags(struct join *j, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_CONFIG_BYTES);

    if (file_read_optional(AT_FDCWD, JOIN_FLAGS_FILE, &text, err) < 0)
        return err->code;
    AUTO(free) char *line = service_flags_value(buf_str(&text));
    AUTO(strv_free) char **words = service_flags_split(str_or(line, ""));
    AUTO(strv_free) char **flags = config_flags_normalize(words);

    if (strv_has(flags, arena_printf(j->arena, "--config=%s", j->config)))
        j->renewal.flags = TAKE_PTR(flags);
    return 0;
}

static int read_network_settings(const struct join *j, char *const *flags, struct network_settings *ret,
                                 struct err *err)
{
    AUTO(strv_free) char **argv = join_agent_argv(j, flags);

    return join_network_settings(argv, ret, err);
}

int join_find_earlier_join(struct join *j, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_CONFIG_BYTES);
    AUTO(free) char *node = NULL;
    struct network_settings network;

    if (join_node_name(j->config, &node, err) < 0)
        return err->code;
    if (!node)
        return 0;
    if (file_read(AT_FDCWD, j->config, &text, err) < 0)
        return err->code;
    if (read_service_flags(j, err) < 0)
        return err->code;
    if (read_network_settings(j, j->renewal.flags, &network, err) < 0)
        return err->code;
    const bool has_kubeconfig = path_presence(j->kubeconfig, NULL) != PATH_ABSENT;
    const bool has_finished = !strstr(buf_str(&text), "\n" JOIN_UNFINISHED_MARK) && (has_kubeconfig || network.mode);

    if (has_finished)
        j->network.earlier = network;
    if (has_finished && !j->replaces)
        j->renewal.config = arena_strdup(j->arena, buf_str(&text));
    else
        j->renewal.flags = strv_free(j->renewal.flags);
    return 0;
}

int join_keep_flags(struct join *j, struct err *err)
{
    struct network_evidence *e = &j->network;
    const bool names_mode = service_flags_have(j->line.settings, "--network-mode=");
    AUTO(strv_free) char **given = TAKE(j->line.settings, strv_new());

    if (names_mode && !str_eq(e->requested.mode, str_or(e->earlier.mode, "cni")) &&
        !service_flags_have(given, "--network-services="))
        strv_pushf(&given, "--network-services=%s", str_eq(e->requested.mode, "bridge") ? "builtin" : "external");
    strv_push(&j->line.settings, given[0]);
    service_flags_merge(j->renewal.flags, given + 1, &j->line.settings);
    if (read_network_settings(j, j->line.settings + 1, &e->earlier, err) < 0)
        return err->code;
    e->earlier.mode = str_or(e->earlier.mode, "cni");
    e->earlier.services = str_or(e->earlier.services, "external");
    e->requested = (struct network_settings){ .mode = names_mode ? e->earlier.mode : NULL };
    return 0;
}

static bool had_same_server(const struct join *j)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_KUBECONFIG_BYTES);
    struct join_target earlier;
    struct err ignored = ERR_INIT;

    if (file_read(AT_FDCWD, j->kubeconfig, &text, &ignored) < 0)
        return false;
    if (join_target_parse(j->kubeconfig, buf_str(&text), text.len, j->arena, &earlier, &ignored) < 0)
        return false;
    return str_eq(earlier.server, j->target.server);
}

/* A cluster can replace its CA while the machine is off, so the same address counts once the identity is invalid. */
int join_check_renewal(struct join *j, const struct config *c, bool has_identity, struct err *err)
{
    AUTO(free) char *path = join_authority_path(j->kubeconfig);
    AUTO(buf_done) struct buf authority = BUF_INIT(LIMIT_CONFIG_BYTES);
    const int r = file_read_optional(AT_FDCWD, path, &authority, err);
    const bool was_k3s = !str_empty(c->k3s_url);

    if (r < 0)
        return r;
    const bool has_same_server = had_same_server(j);
    const bool has_same_ca = r == PATH_ABSENT || join_authorities_overlap(buf_str(&authority), j->target.authority);
    const bool is_same_cluster = has_same_ca || (has_same_server && !has_identity);

    if (!is_same_cluster || was_k3s != (j->kind == &join_k3s))
        return err_set(err, -EEXIST,
                       "this machine has joined another cluster, whose CA is in %s: stop the agent, run oarsman reset, "
                       "and join again",
                       path);
    if (!was_k3s || has_same_server || str_eq(c->k3s_url, j->k3s.url))
        return 0;
    strv_pushf(&j->line.settings, "--k3s-url=%s", j->k3s.url);
    if (!str_empty(c->api_server_tunnel_url))
        strv_pushf(&j->line.settings, "--api-server-tunnel-url=%s/connect", j->k3s.url);
    return 0;
}

int join_keep_config(const struct join *j, struct err *err)
{
    AUTO(free) char *header = join_config_header(j->facts.name, j->kubeconfig, j->cert_dir);

    (void)printf("this machine has joined before, so it keeps its settings%s\n",
                 j->profile ? ", and --profile has no effect" : "");
    if (str_has_prefix(j->renewal.config, header))
        return 0;
    AUTO(free) char *text = xasprintf("%s%s", header, join_config_body(j->renewal.config));

    return join_write_file(j->config, text, err);
}
