/* SPDX-License-Identifier: Apache-2.0 */
#include "runtime/images.h"

#include <stdlib.h>
#include <string.h>

#include "base/boot_id.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"
#include "config/config.h"
#include "images/image.h"
#include "runtime/programs.h"
#include "selinux_labels/policy.h"
#include "strv_view.h"

static void log_image_warning(const char *message)
{
    if (log_is_news(clock_boot_ms(), "images %s", message))
        log_warn("images", "an image source reported a problem", "problem=" LOG_Q, LOG_QUOTE(message));
}

static enum rt_layer_format layer_format_from_name(const char *name)
{
    if (str_eq(name, "erofs"))
        return RT_LAYERS_EROFS;
    if (str_eq(name, "erofs-loop"))
        return RT_LAYERS_EROFS_LOOP;
    if (str_eq(name, "auto"))
        return RT_LAYERS_AUTO;
    return RT_LAYERS_DIRECTORY;
}

int runtime_open_images(struct loop *loop, const struct config *config, bool read_only, struct rt_images **ret,
                        struct err *err)
{
    const int found = runtime_find_programs(err);

    if (found < 0)
        return found;
    if (selinux_policy_load(err) < 0)
        return err->code;
    if (boot_id_check(err) < 0) /* Every user of records opens the image store first. */
        return err->code;
    AUTO(free) char *root = xasprintf("%s/images", config->state_dir);
    AUTO(free) char *unpack = runtime_program("oarsman-unpack");
    const struct rt_strings plain_http = strings_of(config->insecure_registries);
    const struct rt_strings hosts_dirs = strings_of(config->registry_hosts_dirs);
    struct rt_platform platforms[1 + RT_PLATFORMS_WASM_NR] = { rt_platform_native() };
    const unsigned pulls_max = config->serialize_image_pulls ? 1 : (unsigned)config->max_parallel_image_pulls;
    const struct rt_images_opts opts = {
        .root = root,
        .unpack_path = unpack,
        .plain_http = &plain_http,
        .certs_dir = str_or(config->registry_certs_dir, NULL),
        .platforms = platforms,
        .platforms_len = runtime_supports_wasm(config) ? ARRAY_LEN(platforms) : 1,
        .local_modules = config->wasm_local_modules,
        .read_only = read_only,
        .pulls_max = pulls_max,
        .pulls_per_second = config->registry_pull_qps,
        .pulls_burst = config->registry_burst,
        .hosts_dirs = &hosts_dirs,
        .warn = log_image_warning,
        .containerd_content_dir = str_or(config->containerd_content_dir, NULL),
        .verifier_dir = str_or(config->image_verifier_dir, NULL),
        .pull_memory_bytes = (uint64_t)config->image_pull_memory_bytes,
        .limits = {
            .layer_bytes = (uint64_t)config->image_max_layer_bytes,
            .layer_entries = (uint64_t)config->image_max_layer_entries,
            .layers = (uint64_t)config->image_max_layers,
            .config_bytes = (uint64_t)config->image_max_config_bytes,
            .min_free_bytes = (uint64_t)config->image_min_free_bytes,
            .progress_timeout_ms = (uint64_t)config->image_progress_timeout_ms,
        },
        .layer_format = layer_format_from_name(config->image_layer_format),
    };

    memcpy(&platforms[1], rt_platforms_wasm, sizeof(rt_platforms_wasm));
    return rt_images_open(loop, &opts, ret, err);
}
