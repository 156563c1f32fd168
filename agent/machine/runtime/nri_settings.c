/* SPDX-License-Identifier: Apache-2.0 */
#include "nri_settings.h"

#include "base/str.h"
#include "strv_view.h"

static const char *nri_path(const char *setting, const char *usual)
{
    return str_eq(setting, "none") ? NULL : str_or(setting, usual);
}

struct nri_config nri_settings(const struct config *c, bool has_cri_backend)
{
    /* Otherwise the usual paths belong to another runtime, even while that is not running. */
    const bool owns_machine = !c->guest && !c->virtual_node && !has_cri_backend;
    const char *default_socket = owns_machine ? NRI_USUAL_DIR "/nri.sock" : NULL;
    const char *default_plugin_dir = owns_machine ? "/opt/nri/plugins" : NULL;

    return (struct nri_config){
        .socket = nri_path(c->nri_socket, default_socket),
        .plugin_dir = nri_path(c->nri_plugin_dir, default_plugin_dir),
        .plugin_dir_is_default = str_empty(c->nri_plugin_dir),
        .config_dir = c->nri_config_dir,
        .run_dir = c->run_dir,
        .registration_timeout_ms = c->nri_registration_ms,
        .request_timeout_ms = c->nri_request_ms,
        .policy = { strings_of(c->nri_required_plugins), c->nri_toleration, strings_of(c->nri_rejected_adjustments) },
    };
}
