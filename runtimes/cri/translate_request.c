/* SPDX-License-Identifier: Apache-2.0 */
/* translate_request.c - builds CRI requests. Pure. */
#include <errno.h>
#include <inttypes.h>

#include "base/array.h"
#include "base/mem.h"
#include "base/str.h"
#include "rt/masked_paths.h"
#include "translate.h"

/* The message tables declare each list as a struct of its own. */
#define LIST_OF(list)            \
    {                            \
        (list).items, (list).len \
    }

_Static_assert(RT_NS_POD == 0 && RT_NS_CONTAINER == 1 && RT_NS_NODE == 2 && RT_NS_TARGET == 3, "NamespaceMode");
_Static_assert(RT_TCP == 0 && RT_UDP == 1 && RT_SCTP == 2, "Protocol");
_Static_assert(RT_PROPAGATION_HOST_TO_CONTAINER == 1 && RT_PROPAGATION_BIDIRECTIONAL == 2, "MountPropagation");

JSON_TYPE(cri_record, CRI_RECORD_FIELDS);

static int runtime_lacks(const char *feature, struct err *err)
{
    return err_set(err, -ENOTSUP, "the CRI runtime does not support %s", feature);
}

static void annotate_record(struct json_map *annotations, const struct cri_record *record, struct arena *arena)
{
    AUTO(buf_done) struct buf text = BUF_TEXT;

    (void)json_encode(&cri_record_type, record, &text);
    json_map_set(annotations, CRI_ANNOTATION_RECORD, arena_strdup(arena, buf_str(&text)), arena);
}

static const struct cri_security_profile *request_profile(int32_t type, const char *name, struct arena *arena)
{
    const struct cri_security_profile profile = { type, type == CRI_PROFILE_LOCALHOST ? name : NULL };

    return arena_copy(arena, &profile, sizeof(profile));
}

static const struct cri_selinux_option *request_selinux(const struct rt_selinux_options *from, struct arena *arena)
{
    const struct cri_selinux_option option = { from->user, from->role, from->type, from->level };

    if (str_empty(from->user) && str_empty(from->role) && str_empty(from->type) && str_empty(from->level))
        return NULL;
    return arena_copy(arena, &option, sizeof(option));
}

/* ---- Resources ---- */

static struct json_map request_unified(const struct rt_resources *r, const struct cri_target *target,
                                       struct arena *arena)
{
    const int64_t swap_bytes = r->swap_bytes ? r->swap_bytes : -1;
    const struct {
        const char *file;
        int64_t value;
        const char *removed;
    } files[] = {
        { "memory.high", r->memory_high_bytes, "max" },
        { "memory.min", r->memory_min_bytes, "0" },
        { "memory.low", r->memory_low_bytes, "0" },
        { "memory.swap.max", target->counts_swap ? swap_bytes : 0, "0" },
        { "memory.oom.group", target->oom_group, "0" },
        { "pids.max", r->pids, "max" },
    };
    struct json_map unified = { .len = 0 };

    if (target->cgroup_v2) {
        for (size_t i = 0; i < ARRAY_LEN(files); i++)
            if (files[i].value)
                json_map_set(&unified, files[i].file,
                             files[i].value < 0 ? files[i].removed : arena_printf(arena, "%" PRId64, files[i].value),
                             arena);
    }
    return unified;
}

static struct cri_linux_container_resources request_cpu_and_memory(const struct rt_resources *r)
{
    return (struct cri_linux_container_resources){
        .cpu_period = (int64_t)r->cpu_period_us,
        .cpu_quota = r->cpu_quota_us,
        .cpu_shares = (int64_t)r->cpu_shares,
        .memory_limit_in_bytes = r->memory_bytes,
    };
}

int cri_translate_resources(const struct rt_resources *resources, const struct cri_target *target, struct arena *arena,
                            struct cri_linux_container_resources *ret, struct err *err)
{
    struct cri_hugepage_limit *pages = arena_alloc(arena, RT_HUGEPAGE_NR * sizeof(*pages));
    size_t len = 0;

    if (resources->pids > 0 && !target->cgroup_v2)
        return runtime_lacks("a PID limit for a container with cgroup v1", err);
    for (size_t i = 0; i < RT_HUGEPAGE_NR; i++) {
        const int64_t bytes = resources->hugepages.bytes[i];

        if (bytes)
            pages[len++] = (struct cri_hugepage_limit){ rt_hugepage_names[i].kernel, bytes > 0 ? (uint64_t)bytes : 0 };
    }
    *ret = request_cpu_and_memory(resources);
    ret->oom_score_adj = resources->oom_score_adj;
    ret->cpuset_cpus = resources->cpuset_cpus;
    ret->cpuset_mems = resources->cpuset_mems;
    ret->hugepage_limits.items = pages;
    ret->hugepage_limits.len = len;
    ret->unified = request_unified(resources, target, arena);
    return 0;
}

/* ---- Sandboxes ---- */

static const struct cri_user_namespace *request_user_namespace(const struct rt_ids *ids, struct arena *arena)
{
    struct cri_user_namespace *users = ARENA_NEW(arena, struct cri_user_namespace);
    struct cri_id_mapping *mapping = ARENA_NEW(arena, struct cri_id_mapping);

    *mapping = (struct cri_id_mapping){ .host_id = ids->first, .length = ids->len };
    if (ids->len)
        *users = (struct cri_user_namespace){ RT_NS_POD, { mapping, 1 }, { mapping, 1 } };
    else
        users->mode = RT_NS_NODE;
    return users;
}

static void request_network(const struct rt_sandbox_config *from, struct arena *arena,
                            struct cri_pod_sandbox_config *to)
{
    const struct cri_dns_config dns = { LIST_OF(from->dns_servers), LIST_OF(from->dns_searches),
                                        LIST_OF(from->dns_options) };
    struct cri_port_mapping *ports = arena_alloc(arena, from->ports_len * sizeof(*ports));

    for (size_t i = 0; i < from->ports_len; i++) {
        const struct rt_port_mapping *p = &from->ports[i];

        ports[i] = (struct cri_port_mapping){ (int32_t)p->protocol, p->container_port, p->host_port, p->host_ip };
    }
    to->port_mappings.items = ports;
    to->port_mappings.len = from->ports_len;
    if (dns.servers.len || dns.searches.len || dns.options.len)
        to->dns_config = arena_copy(arena, &dns, sizeof(dns));
    if (from->network != RT_NS_NODE)
        to->hostname = from->hostname;
}

/* Runtimes need the dotted form. If the first separator of a name is a slash, dots and slashes have swapped roles. */
static const char *dotted_sysctl(const char *name, struct arena *arena)
{
    char *dotted = arena_strdup(arena, name);

    if (name[strcspn(name, "./")] == '/')
        for (char *c = dotted; (c = strpbrk(c, "./")); c++)
            *c = *c == '/' ? '.' : '/';
    return dotted;
}

static struct cri_linux_container_resources request_sandbox_size(const struct rt_sandbox_size *size)
{
    return (struct cri_linux_container_resources){
        .cpu_period = (int64_t)size->cpu_period_us,
        .cpu_quota = size->cpu_quota_us,
        .cpu_shares = (int64_t)size->cpu_shares,
        .memory_limit_in_bytes = size->memory_bytes,
    };
}

static void annotate_bandwidth(struct json_map *annotations, const char *key, uint64_t bits, struct arena *arena)
{
    if (bits)
        json_map_set(annotations, key, arena_printf(arena, "%" PRIu64, bits), arena);
}

/* They follow those that the map has already. Of two entries with one key, a receiver takes the later. */
static void request_sysctls(const struct rt_sandbox_config *config, struct arena *arena, struct json_map *sysctls)
{
    struct json_pair *items =
        array_join(arena, sysctls->items, sysctls->len, NULL, config->sysctls_len, sizeof(*items));

    for (size_t i = 0; i < config->sysctls_len; i++)
        items[sysctls->len++] =
            (struct json_pair){ dotted_sysctl(config->sysctls[i].name, arena), config->sysctls[i].value };
    sysctls->items = items;
}

int cri_translate_sandbox(const struct rt_sandbox_config *config, const struct cri_target *target, struct arena *arena,
                          struct cri_run_pod_sandbox_request *ret, struct err *err)
{
    AUTO(buf_done) struct buf encoded = BUF_TEXT;
    const struct cri_sandbox_security security = {
        .namespace_options.network = (int32_t)config->network,
        .namespace_options.pid = (int32_t)config->pid,
        .namespace_options.ipc = (int32_t)config->ipc,
        .namespace_options.userns_options = request_user_namespace(&config->users, arena),
        .selinux_options = request_selinux(&config->selinux, arena),
        .privileged = config->privileged,
        .seccomp = request_profile(CRI_PROFILE_RUNTIME_DEFAULT, NULL, arena),
    };
    struct cri_pod_sandbox_config to = {
        .metadata = { config->name, config->uid, config->namespace_, config->attempt },
        .log_directory = config->log_directory,
        .linux_.cgroup_parent = target->pod_cgroup,
        .linux_.security_context = security,
        .linux_.overhead = request_sandbox_size(&config->overhead),
        .linux_.resources = request_sandbox_size(&config->size),
    };

    if (config->shm_bytes)
        return runtime_lacks("a size for /dev/shm", err);
    if (config->users.len && !target->handler.user_namespaces)
        return runtime_lacks("user namespaces (hostUsers: false)", err);
    request_network(config, arena, &to);
    request_sysctls(config, arena, &to.linux_.sysctls);

    protobuf_encode(&cri_pod_sandbox_config_message, &to, &encoded);
    const struct cri_record record = {
        .resources = config->resources,
        .config = { (const unsigned char *)encoded.data, encoded.len },
        .cgroup_parent = config->cgroup_parent,
        .is_slice = target->uses_slices,
    };
    to.labels = config->labels;
    json_map_set(&to.labels, RT_LABEL_POD_UID, config->uid, arena);
    json_map_set(&to.labels, CRI_LABEL_OWNER, target->owner, arena);
    to.annotations = config->annotations;
    annotate_bandwidth(&to.annotations, "kubernetes.io/ingress-bandwidth", config->ingress_bits, arena);
    annotate_bandwidth(&to.annotations, "kubernetes.io/egress-bandwidth", config->egress_bits, arena);
    annotate_record(&to.annotations, &record, arena);
    *ret = (struct cri_run_pod_sandbox_request){ to, config->runtime_handler };
    return 0;
}

/* An unlimited amount stays as it is. */
static int64_t without_overhead(int64_t amount, int64_t overhead)
{
    return amount > overhead ? amount - overhead : amount;
}

struct cri_update_pod_sandbox_resources_request
cri_translate_sandbox_resize(const char *id, const struct rt_resources *limits,
                             const struct cri_linux_container_resources *overhead)
{
    struct cri_linux_container_resources to = request_cpu_and_memory(limits);

    to.cpu_shares = without_overhead(to.cpu_shares, overhead->cpu_shares > RT_SHARES_MIN ? overhead->cpu_shares : 0);
    to.cpu_quota = without_overhead(to.cpu_quota, overhead->cpu_quota);
    to.memory_limit_in_bytes = without_overhead(to.memory_limit_in_bytes, overhead->memory_limit_in_bytes);
    return (struct cri_update_pod_sandbox_resources_request){ id, *overhead, to };
}

/* ---- Containers ---- */

const char *cri_signal_name(int32_t value, char buffer[CRI_SIGNAL_NAME_BYTES])
{
    enum { RTMIN = 35, RTMIN_LAST = 50, RTMAX = 65 };
    static const char *const names[RTMIN + 1] = {
        NULL,      "SIGABRT", "SIGALRM",   "SIGBUS",  "SIGCHLD",   "SIGCLD",   "SIGCONT", "SIGFPE",  "SIGHUP",
        "SIGILL",  "SIGINT",  "SIGIO",     "SIGIOT",  "SIGKILL",   "SIGPIPE",  "SIGPOLL", "SIGPROF", "SIGPWR",
        "SIGQUIT", "SIGSEGV", "SIGSTKFLT", "SIGSTOP", "SIGSYS",    "SIGTERM",  "SIGTRAP", "SIGTSTP", "SIGTTIN",
        "SIGTTOU", "SIGURG",  "SIGUSR1",   "SIGUSR2", "SIGVTALRM", "SIGWINCH", "SIGXCPU", "SIGXFSZ", "SIGRTMIN",
    };

    if (value < 0 || value > RTMAX)
        return NULL;
    if (value <= RTMIN)
        return names[value];
    if (value == RTMAX)
        return "SIGRTMAX";
    if (value <= RTMIN_LAST)
        (void)snprintf(buffer, CRI_SIGNAL_NAME_BYTES, "SIGRTMIN+%d", value - RTMIN);
    else
        (void)snprintf(buffer, CRI_SIGNAL_NAME_BYTES, "SIGRTMAX-%d", RTMAX - value);
    return buffer;
}

static int request_stop_signal(const char *name, int32_t *ret, struct err *err)
{
    char buffer[CRI_SIGNAL_NAME_BYTES];
    const char *known;

    for (int32_t value = 1; (known = cri_signal_name(value, buffer)); value++)
        if (str_eq(known, name)) {
            *ret = value;
            return 0;
        }
    return err_set(err, -EINVAL, "unknown stop signal \"%s\"", name);
}

static void request_mount_options(unsigned denied, struct arena *arena, struct cri_mount *to)
{
    const char **options = arena_alloc(arena, 3 * sizeof(*options));

    to->mount_options.items = options;
    if (denied & RT_MOUNT_NOEXEC)
        options[to->mount_options.len++] = "noexec";
    if (denied & RT_MOUNT_NODEV)
        options[to->mount_options.len++] = "nodev";
    if (denied & RT_MOUNT_NOSUID)
        options[to->mount_options.len++] = "nosuid";
}

static int request_mount(const struct rt_mount *from, const struct cri_user_namespace *users,
                         const struct cri_target *target, struct arena *arena, struct cri_mount *ret, struct err *err)
{
    /* The runtime mounts an image volume by itself, with its own choice of these two flags. */
    const unsigned denied = from->image_id ? from->denied & ~(unsigned)(RT_MOUNT_NODEV | RT_MOUNT_NOSUID)
                                           : from->denied;
    const struct cri_image_spec image = { .image = from->image_id };

    if (denied && !target->features.mount_options)
        return runtime_lacks("bindMountOptions", err);
    if (from->recursive_readonly && !target->handler.recursive_readonly_mounts)
        return runtime_lacks("recursiveReadOnly", err);
    *ret = (struct cri_mount){
        .container_path = from->container_path,
        .host_path = from->host_path,
        .readonly = from->readonly,
        .selinux_relabel = from->selinux_relabel,
        .propagation = (int32_t)from->propagation,
        .recursive_read_only = from->recursive_readonly,
        .image_sub_path = from->image_sub_path,
    };
    if (from->image_id) {
        ret->host_path = NULL;
        ret->image = arena_copy(arena, &image, sizeof(image));
    }
    request_mount_options(denied, arena, ret);
    if (users && (from->image_id || !from->mapped)) {
        ret->uid_mappings.items = ret->gid_mappings.items = users->uids.items;
        ret->uid_mappings.len = ret->gid_mappings.len = users->uids.len;
    }
    return 0;
}

static void request_devices(const struct rt_container_config *from, struct arena *arena,
                            struct cri_container_config *to)
{
    struct cri_device *devices = arena_alloc(arena, from->devices_len * sizeof(*devices));
    struct cri_cdi_device *cdi = arena_alloc(arena, from->cdi_devices.len * sizeof(*cdi));

    for (size_t i = 0; i < from->devices_len; i++) {
        const struct rt_device *d = &from->devices[i];

        devices[i] = (struct cri_device){ d->container_path, d->host_path, d->permissions };
    }
    for (size_t i = 0; i < from->cdi_devices.len; i++)
        cdi[i].name = from->cdi_devices.items[i];
    to->devices.items = devices;
    to->devices.len = from->devices_len;
    to->cdi_devices.items = cdi;
    to->cdi_devices.len = from->cdi_devices.len;
}

/* Older versions of CRI-O read only this deprecated form, and would silently apply their default profile. */
static const char *request_app_armor_name(const struct rt_security *from, struct arena *arena)
{
    if (from->app_armor == RT_APP_ARMOR_LOCALHOST)
        return arena_printf(arena, "localhost/%s", from->app_armor_profile);
    return from->app_armor == RT_APP_ARMOR_UNCONFINED ? "unconfined" : "runtime/default";
}

static struct cri_container_security request_security(const struct rt_security *from,
                                                      const struct cri_namespace_option *pod, struct arena *arena)
{
    static const int32_t seccomp[] = {
        [RT_SECCOMP_UNCONFINED] = CRI_PROFILE_UNCONFINED,
        [RT_SECCOMP_RUNTIME_DEFAULT] = CRI_PROFILE_RUNTIME_DEFAULT,
        [RT_SECCOMP_LOCALHOST] = CRI_PROFILE_LOCALHOST,
    };
    static const int32_t app_armor[] = {
        [RT_APP_ARMOR_UNCONFINED] = CRI_PROFILE_UNCONFINED,
        [RT_APP_ARMOR_RUNTIME_DEFAULT] = CRI_PROFILE_RUNTIME_DEFAULT,
        [RT_APP_ARMOR_LOCALHOST] = CRI_PROFILE_LOCALHOST,
    };
    const struct cri_int64_value uid = { from->uid }, gid = { from->gid };
    struct cri_container_security to = {
        .capabilities = { LIST_OF(from->add_capabilities), LIST_OF(from->drop_capabilities) },
        .privileged = from->privileged,
        .namespace_options = *pod,
        .selinux_options = request_selinux(&from->selinux, arena),
        .readonly_rootfs = from->readonly_rootfs,
        .supplemental_groups = { from->supplemental_groups, from->supplemental_groups_len },
        .supplemental_groups_policy = from->supplemental_groups_strict ? CRI_GROUPS_STRICT : CRI_GROUPS_MERGE,
        .no_new_privs = from->no_new_privs,
        .seccomp = request_profile(seccomp[from->seccomp], from->seccomp_localhost_path, arena),
    };

    if (from->has_uid)
        to.run_as_user = arena_copy(arena, &uid, sizeof(uid));
    else
        to.run_as_username = from->username;
    if (from->has_gid)
        to.run_as_group = arena_copy(arena, &gid, sizeof(gid));
    if (from->app_armor != RT_APP_ARMOR_AS_USUAL) {
        to.apparmor = request_profile(app_armor[from->app_armor], from->app_armor_profile, arena);
        to.apparmor_profile = request_app_armor_name(from, arena);
    }
    if (from->pid == RT_NS_TARGET) {
        to.namespace_options.pid = RT_NS_TARGET;
        to.namespace_options.target_id = from->target_container_id;
    }
    return to;
}

static void request_masked_paths(const struct cri_target *target, struct arena *arena,
                                 struct cri_container_security *to)
{
    const size_t more = strv_len(target->masked_paths);

    to->masked_paths.items =
        array_join(arena, rt_masked_paths, ARRAY_LEN(rt_masked_paths), target->masked_paths, more, sizeof(char *));
    to->masked_paths.len = ARRAY_LEN(rt_masked_paths) + more;
    to->readonly_paths.items = rt_readonly_paths;
    to->readonly_paths.len = ARRAY_LEN(rt_readonly_paths);
}

static int check_container_features(const struct rt_container_config *config, const struct cri_target *target,
                                    struct err *err)
{
    for (int i = 0; i < RLIMITS_COUNT; i++)
        if (config->rlimits.of[i].set)
            return err_set(err, -ENOTSUP, "CRI cannot set %s; configure it in the runtime", rlimits_name(i));
    if (config->idle_ms)
        return runtime_lacks("containers that sleep while idle", err);
    if (config->security.supplemental_groups_strict && !target->features.supplemental_groups_policy)
        return runtime_lacks("supplementalGroupsPolicy: Strict", err);
    return 0;
}

int cri_translate_container(const struct rt_container_config *config, const struct cri_pod_sandbox_config *sandbox,
                            const struct cri_target *target, struct arena *arena,
                            struct cri_create_container_request *ret, struct err *err)
{
    const struct cri_namespace_option *namespaces = &sandbox->linux_.security_context.namespace_options;
    struct cri_mount *mounts = arena_alloc(arena, config->mounts_len * sizeof(*mounts));
    const struct cri_record record = {
        .resources = config->resources,
        .sandbox_id = config->sandbox_id,
        .image = config->image,
        .image_id = config->image_id,
        .tty = config->tty,
    };
    struct cri_container_config to = {
        .metadata = { config->name, config->attempt },
        .image = { .image = config->image_id, .user_specified_image = config->image },
        .command = LIST_OF(config->command),
        .args = LIST_OF(config->args),
        .working_dir = config->working_dir,
        .envs = { config->envs, config->envs_len },
        .mounts = { mounts, config->mounts_len },
        .labels = config->labels,
        .annotations = config->annotations,
        .log_path = config->log_path,
        .stdin_ = config->stdin_open,
        .stdin_once = config->stdin_once,
        .tty = config->tty,
        .linux_.security_context = request_security(&config->security, namespaces, arena),
    };
    int r = check_container_features(config, target, err);

    if (r == 0)
        r = cri_translate_resources(&config->resources, target, arena, &to.linux_.resources, err);
    if (r == 0 && !str_empty(config->stop_signal))
        r = request_stop_signal(config->stop_signal, &to.stop_signal, err);
    if (r < 0)
        return r;
    for (size_t i = 0; i < config->mounts_len; i++)
        if (request_mount(&config->mounts[i], namespaces->userns_options, target, arena, &mounts[i], err) < 0)
            return err_wrap(err, "mount %s", config->mounts[i].container_path);
    request_devices(config, arena, &to);
    if (!config->security.unmasked_proc)
        request_masked_paths(target, arena, &to.linux_.security_context);
    json_map_set(&to.labels, CRI_LABEL_OWNER, target->owner, arena);
    annotate_record(&to.annotations, &record, arena);
    *ret = (struct cri_create_container_request){ config->sandbox_id, to, *sandbox };
    return 0;
}

int cri_resolve_user(struct cri_container_security *security, const struct cri_image *image, bool not_root,
                     struct err *err)
{
    static const struct cri_int64_value root;

    if (!security->run_as_user && str_empty(security->run_as_username)) {
        if (image->uid || str_empty(image->username))
            security->run_as_user = image->uid ? image->uid : &root;
        else
            security->run_as_username = image->username;
    }
    /* A runtime truncates the number to 32 bits, which can make it 0. */
    if (security->run_as_user && (security->run_as_user->value < 0 || security->run_as_user->value > RT_ID_MAX))
        return err_set(err, -EINVAL, "user ID %" PRId64 " is out of range", security->run_as_user->value);
    if (not_root && (!security->run_as_user || security->run_as_user->value == 0))
        return err_set(err, -EPERM, "container has runAsNonRoot, and its user is root or not numeric");
    return 0;
}
