/* SPDX-License-Identifier: Apache-2.0 */
#include "fake_runtime.h"

#include <fcntl.h>
#include <stdlib.h>

#include "base/file.h"
#include "base/mem.h"
#include "base/str.h"
#include "bundle/capability.h"
#include "bundle/config.h"
#include "bundle/mounts.h"
#include "bundle/rootfs.h"
#include "counter.h"
#include "cri/translate.h"
#include "decide/containers.h"
#include "fake/fake.h"
#include "oci/spec.h"

static const struct cri_target cri_target = { .owner = "node", .pod_cgroup = "/kubepods/pod" };
static const struct rt_containers_ops *fake_ops;
static const struct rt_sandboxes_ops *fake_sandbox_ops;

/* The same calls as in the OCI backend's bundle.c. An error ends the creation there, too. */
static void write_oci_bundle(const struct rt_container_config *config, bool oarsman_run)
{
    static const char *const shell[] = { "sh" };
    static const char *const image_volume[] = { "/data" };
    const struct rt_strings none = { .len = 0 };
    const struct rt_sandbox_place place = { .id = "pod", .shm_dir = "/shm", .pid = RT_NS_CONTAINER };
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    AUTO(user_ids_done) struct user_ids user = { .uid = 0 };
    AUTO(buf_done) struct buf text = BUF_TEXT;
    AUTO(strv_free) char **args = NULL;
    AUTO(close) int root_fd = open("/rootfs", O_PATH | O_DIRECTORY | O_CLOEXEC);
    const struct mount_context context = {
        .root_fd = root_fd, .dir = "/bundle", .users = &place.users, .oarsman_run = oarsman_run
    };
    struct rt_container_config with_volumes;
    struct rt_container_config prepared;
    struct err err = ERR_INIT;
    unsigned cuts = 0;

    if (process_args(&config->command, &config->args, &none, &(struct rt_strings){ shell, 1 }, &args, &err) < 0)
        return;
    if (user_resolve(&config->security, NULL, "", "", &user, &err) < 0)
        return;
    if (volumes_add(root_fd, &(struct rt_names){ image_volume, 1 }, config, arena, &with_volumes, &err) < 0)
        return;
    const int r = mount_prepare(&context, &with_volumes, arena, &prepared, &err);

    (void)mount_release(context.dir, NULL);
    if (r < 0)
        return;
    AUTO(strv_free)
    char **env = process_env(
        &(struct process_env_input){ .image = &none, .container = config->envs, .container_len = config->envs_len });
    const struct spec_input in = {
        .config = &prepared,
        .place = &place,
        .rootfs = "/rootfs",
        .cgroup_path = "/kubepods/pod/container",
        .args = args,
        .env = env,
        .cwd = str_or(config->working_dir, "/"),
        .user = &user,
        .capabilities = capability_mask(&config->security.add_capabilities, &config->security.drop_capabilities, &cuts),
        .pid = RT_NS_CONTAINER,
        .cgroup_version = 2,
        .oarsman_run = oarsman_run,
    };

    AUTO(arena_unref) struct arena *scratch = arena_new(SIZE_MAX);
    struct oci_config spec;

    if (spec_build(&in, scratch, &spec, &err) == 0)
        (void)bundle_config_encode(&spec, &text, &err);
}

static void write_cri_request(const struct rt_container_config *config)
{
    const struct cri_pod_sandbox_config sandbox = { .hostname = "pod" };
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    struct cri_create_container_request request;
    struct err err = ERR_INIT;

    (void)cri_translate_container(config, &sandbox, &cri_target, arena, &request, &err);
}

static struct rt_op *create_container(struct rt_containers *containers, const struct rt_container_config *config,
                                      const struct rt_call *call)
{
    write_oci_bundle(config, true);
    write_oci_bundle(config, false);
    write_cri_request(config);
    counter_pause();
    struct rt_op *op = fake_ops->create(containers, config, call);

    counter_resume();
    return op;
}

static struct rt_op *create_sandbox(struct rt_sandboxes *sandboxes, const struct rt_sandbox_config *config,
                                    const struct rt_call *call)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    struct cri_run_pod_sandbox_request request;
    struct err err = ERR_INIT;

    (void)cri_translate_sandbox(config, &cri_target, arena, &request, &err);
    return fake_sandbox_ops->create(sandboxes, config, call);
}

static void script_pod(struct rt_fake *fake, const struct k8s_pod *pod)
{
    for (size_t i = 0; i < containers_len(pod); i++) {
        const struct container_ref c = containers_at(pod, i);
        AUTO(free) char *name = xasprintf("%s/%s/%s", pod->metadata.namespace, pod->metadata.name, c.spec->name);

        rt_fake_script(fake, str_or(c.spec->image, ""), &(struct rt_fake_script){ .pull_ms = 1 });
        rt_fake_script_container(fake, name, &(struct rt_fake_script){ .exits = c.kind == CONTAINER_INIT });
    }
    for (size_t i = 0; i < pod->spec.volumes.len; i++) {
        const struct k8s_image_volume_source *image = pod->spec.volumes.items[i].image;

        if (image)
            rt_fake_script(fake, str_or(image->reference, ""), &(struct rt_fake_script){ .pull_ms = 1 });
    }
}

struct rt_runtime *fake_runtime_new(struct loop *loop, const struct k8s_pod *pod)
{
    static struct rt_containers_ops ops;
    static struct rt_sandboxes_ops sandbox_ops;
    struct rt_fake *fake;

    if (rt_fake_new(loop, &fake, NULL) < 0 || path_mkdirs("/rootfs/etc", 0755, NULL) < 0)
        abort();
    counter_pause();
    script_pod(fake, pod);
    counter_resume();
    struct rt_runtime *runtime = rt_fake_runtime(fake);

    fake_ops = runtime->containers->ops;
    ops = *fake_ops;
    ops.create = create_container;
    runtime->containers->ops = &ops;
    fake_sandbox_ops = runtime->sandboxes->ops;
    sandbox_ops = *fake_sandbox_ops;
    sandbox_ops.create = create_sandbox;
    runtime->sandboxes->ops = &sandbox_ops;
    return runtime;
}
