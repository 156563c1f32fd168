/* SPDX-License-Identifier: Apache-2.0 */
#include "pod_network.h"

#include <errno.h>

#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/str.h"
#include "network/host_cni.h"

#define K3S_CONF_DIR "/var/lib/rancher/k3s/agent/etc/cni/net.d"

/* The first is that of current releases, and the last is that of k3s's container image, which k3d runs. */
static const char *const k3s_bin_dirs[] = { "/var/lib/rancher/k3s/data/cni", "/var/lib/rancher/k3s/data/current/bin",
                                            "/bin", NULL };

static bool has_default_cni_dirs(const struct config *config)
{
    AUTO(config_done) struct config defaults = { 0 };

    config_init(&defaults);
    if (!str_eq(config->cni_conf_dir, defaults.cni_conf_dir))
        return false;
    if (strv_len(config->cni_bin_dirs) != strv_len(defaults.cni_bin_dirs))
        return false;
    for (size_t i = 0; i < strv_len(defaults.cni_bin_dirs); i++)
        if (!str_eq(config->cni_bin_dirs[i], defaults.cni_bin_dirs[i]))
            return false;
    return true;
}

static void use_k3s_cni_dirs(struct config *config)
{
    free(config->cni_conf_dir);
    config->cni_conf_dir = xstrdup(K3S_CONF_DIR);
    strv_free(config->cni_bin_dirs);
    config->cni_bin_dirs = strv_new();
    for (const char *const *dir = k3s_bin_dirs; *dir; dir++)
        strv_push(&config->cni_bin_dirs, *dir);
}

/* Returns -ENOTSUP with the reason if the host's plugins cannot be used. k3s's directories come first, because k3s
 * ignores what another runtime has left in the usual ones. */
static int find_host_cni(struct config *config, const char *host_process, const char *own_address, struct err *err)
{
    AUTO(free) char *k3s_dir = xasprintf("%s/root" K3S_CONF_DIR, host_process);
    const struct rt_host_cni k3s = {
        .host_process = host_process, .conf_dir = K3S_CONF_DIR, .bin_dirs = k3s_bin_dirs, .own_address = own_address
    };
    const struct rt_host_cni configured = { .host_process = host_process,
                                            .conf_dir = config->cni_conf_dir,
                                            .bin_dirs = (const char *const *)config->cni_bin_dirs,
                                            .own_address = own_address };

    if (has_default_cni_dirs(config) && path_presence(k3s_dir, NULL) != PATH_ABSENT) {
        const int r = rt_host_cni_check(&k3s, err);

        if (r == 0)
            use_k3s_cni_dirs(config);
        if (r != -ENOTSUP)
            return r;
        err_clear(err);
    }
    return rt_host_cni_check(&configured, err);
}

static int decide_network(struct config *config, const char *host_process, const char *own_address,
                          enum placeholder_use placeholders, struct pod_network_choice *ret, struct err *err)
{
    if (placeholders == PLACEHOLDERS_ALWAYS && config->network_mode)
        return err_set(err, -EINVAL, "--placeholders=always conflicts with --network-mode=%s", config->network_mode);
    if (placeholders == PLACEHOLDERS_ALWAYS) {
        *ret = (struct pod_network_choice){ VIRTUAL_NETWORK_PLACEHOLDERS, xstrdup("--placeholders is always") };
        return 0;
    }
    if (str_eq(config->network_mode, "bridge")) {
        *ret = (struct pod_network_choice){ VIRTUAL_NETWORK_BRIDGE, xstrdup("network.mode is bridge") };
        return 0;
    }

    const int r = find_host_cni(config, host_process, own_address, err);
    if (r == 0 || config->network_mode) { /* The user may know that other plugins work. */
        err_clear(err);
        *ret = (struct pod_network_choice){ VIRTUAL_NETWORK_HOST_CNI, NULL };
        return 0;
    }
    if (r != -ENOTSUP)
        return r;
    ret->network = placeholders == PLACEHOLDERS_AUTO ? VIRTUAL_NETWORK_PLACEHOLDERS : VIRTUAL_NETWORK_BRIDGE;
    ret->reason = xstrdup(err->msg);
    err_clear(err);
    return 0;
}

int pod_network_choose(struct config *config, const char *host_process, const char *own_address,
                       enum placeholder_use placeholders, struct pod_network_choice *ret, struct err *err)
{
    if (decide_network(config, host_process, own_address, placeholders, ret, err) < 0)
        return err->code;
    if (ret->network == VIRTUAL_NETWORK_BRIDGE)
        log_warn("init", "pods get a private bridge, which Services cannot reach", "reason=" LOG_Q,
                 LOG_QUOTE(ret->reason));
    if (ret->network != VIRTUAL_NETWORK_PLACEHOLDERS && placeholders != PLACEHOLDERS_NEVER)
        log_warn("init", "the placeholder pods are not used", "remedy=\"set placeholders.enabled=false in the chart\"");
    if (!config->network_mode) /* With placeholders too, the addresses come from a CNI plugin. */
        config->network_mode = xstrdup(ret->network == VIRTUAL_NETWORK_BRIDGE ? "bridge" : "cni");
    return 0;
}
