/* SPDX-License-Identifier: Apache-2.0 */
/* checkpoint.c - reads and writes devices.json, and imports the checkpoints of a kubelet. */
#include <errno.h>

#include "base/effect.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/subject.h"
#include "devices_private.h"

enum { CHECKPOINT_VERSION = 1, WRITE_RETRY_MAX_MS = 4000 };

#define DEVICE_CHECKPOINT_FIELDS(F)                            \
    F(value, int64_t, version, "version", JSON_REQUIRED)       \
    F(value, const char *, boot_id, "bootID", 0)               \
    F(value, uint32_t, kubelet_checksum, "kubeletChecksum", 0) \
    F(values, const char *, resources, "resources", 0)         \
    F(objects, allocation_record, allocations, "grants", 0)    \
    F(objects, claim_record, claims, "claims", 0)
JSON_DEFINE(device_checkpoint, DEVICE_CHECKPOINT_FIELDS);

struct checkpoint_file {
    const char *path, *text;
};

static int checkpoint_encode(const struct devices *d, struct buf *ret)
{
    AUTO(free) const char **names = xcalloc(map_len(&d->resources) + 1, sizeof(*names));
    AUTO(free) struct allocation_record *allocations = xcalloc(map_len(&d->allocations) + 1, sizeof(*allocations));
    AUTO(free) struct claim_record *claims = xcalloc(map_len(&d->claims) + 1, sizeof(*claims));
    struct device_checkpoint all = { CHECKPOINT_VERSION, clock_boot_id(),    d->checkpoint.kubelet_checksum,
                                     { names, 0 },       { allocations, 0 }, { claims, 0 } };
    void *value;

    map_each(value, &d->resources)
        names[all.resources.len++] = ((struct plugin_resource *)value)->name;
    map_each(value, &d->allocations)
        allocations[all.allocations.len++] = *((struct allocation *)value)->record;
    map_each(value, &d->claims)
        claims[all.claims.len++] = *((struct dra_claim_state *)value)->record;
    return json_encode(&device_checkpoint_type, &all, ret);
}

static int checkpoint_run(void *request, struct err *err)
{
    const struct checkpoint_file *w = request;

    if (!w->text)
        return err_set(err, -E2BIG, "%s would be larger than %llu bytes", w->path, LIMIT_JSON_BYTES);
    effect("record devices");
    return state_file_save(w->path, w->text, strlen(w->text), FILE_SYNC, err);
}

static void checkpoint_save(void *user)
{
    struct devices *d = user;
    const uint64_t revision = d->checkpoint.revision;
    AUTO(free) char *path = xstrdup(d->checkpoint.path);
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_JSON_BYTES);
    struct checkpoint_file file = { .path = path };
    struct err err = ERR_INIT;

    if (checkpoint_encode(d, &text) >= 0)
        file.text = buf_str(&text);
    const int r = fiber_run_on_worker(WORKER_DISK, checkpoint_run, &file, &err);
    if (fiber_is_cancelled())
        return;
    if (r < 0) {
        devices_record_failure(d, &d->checkpoint.failure, "checkpoint",
                               xasprintf("cannot write the device checkpoint: %s", err.msg), WRITE_RETRY_MAX_MS);
        return;
    }

    pass_retry_clear(&d->checkpoint.failure);
    d->checkpoint.synced = revision;
    pass_schedule(&d->pass);
}

void checkpoint_write(struct devices *d)
{
    if (!fiber_group_is_empty(&d->checkpoint.writer) || d->checkpoint.synced == d->checkpoint.revision ||
        pass_is_before(&d->pass, d->checkpoint.failure.retry_boot_ms))
        return;
    SUBJECT_SCOPE(0); /* The work is for all pods. */
    fiber_spawn(&d->checkpoint.writer, d->loop, "device checkpoint", checkpoint_save, d);
}

uint64_t checkpoint_change(struct devices *d)
{
    pass_schedule(&d->pass);
    return ++d->checkpoint.revision;
}

/* A reboot keeps the assignments, but plugins and drivers must be called again. */
static int checkpoint_parse(void *user, const char *text, size_t len, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(8 * LIMIT_JSON_BYTES);
    struct devices *d = user;
    struct device_checkpoint all;

    if (json_decode(&device_checkpoint_type, text, len, NULL, arena, &all, err) < 0)
        return err->code;
    if (all.version > CHECKPOINT_VERSION)
        return err_set(err, -ENOTSUP, "version %lld was written by a newer oarsman", (long long)all.version);
    const bool same_boot = str_eq(all.boot_id, clock_boot_id());
    d->checkpoint.kubelet_checksum = all.kubelet_checksum;
    for (size_t i = 0; i < all.resources.len; i++)
        plugin_resource_add(d, all.resources.items[i])->revision = 0;
    for (size_t i = 0; i < all.allocations.len; i++) {
        struct allocation_record r = all.allocations.items[i];
        r.allocated = r.allocated && same_boot;
        (void)allocation_add(d, &r);
    }
    for (size_t i = 0; i < all.claims.len; i++) {
        struct claim_record r = all.claims.items[i];
        r.prepared = r.prepared && same_boot;
        r.called = r.called < r.drivers.len ? r.called : (uint32_t)r.drivers.len;
        if (r.uid) /* Older releases also stored claims that they had not fetched yet. */
            (void)dra_claims_add(d, &r);
    }
    return 0;
}

/* ---- the kubelet's checkpoints: pkg/kubelet/cm/dra/state and pkg/kubelet/cm/devicemanager/checkpoint ---- */

#define KUBELET_DEVICE_FIELDS(F)                \
    F(value, const char *, pool, "PoolName", 0) \
    F(value, const char *, device, "DeviceName", 0)
JSON_DEFINE(kubelet_device, KUBELET_DEVICE_FIELDS);
#define KUBELET_DRIVER_FIELDS(F)                      \
    F(objects, kubelet_device, devices, "Devices", 0) \
    F(values, const char *, skips, "skipNodeOperations", 0)
JSON_DEFINE(kubelet_driver, KUBELET_DRIVER_FIELDS);
JSON_DICT(kubelet_driver);
JSON_DICT_TYPE(kubelet_driver);
#define KUBELET_CLAIM_FIELDS(F)                                             \
    F(value, const char *, uid, "ClaimUID", JSON_REQUIRED)                  \
    F(value, const char *, name, "ClaimName", JSON_REQUIRED)                \
    F(value, const char *, namespace_, "Namespace", JSON_REQUIRED)          \
    F(dict, kubelet_driver, pods, "PodUIDs", 0) /* The values are empty. */ \
    F(dict, kubelet_driver, drivers, "DriverState", 0)
JSON_DEFINE(kubelet_claim, KUBELET_CLAIM_FIELDS);
#define KUBELET_DATA_FIELDS(F)                                 \
    F(objects, kubelet_claim, claims, "ClaimInfoStateList", 0) \
    F(value, struct json_multimap, resources, "RegisteredDevices", 0)
JSON_DEFINE(kubelet_data, KUBELET_DATA_FIELDS);
#define KUBELET_DRA_FILE_FIELDS(F)                      \
    F(value, const char *, data, "Data", JSON_REQUIRED) \
    F(value, uint32_t, checksum, "Checksum", JSON_REQUIRED)
JSON_DEFINE(kubelet_dra_file, KUBELET_DRA_FILE_FIELDS);
#define KUBELET_PLUGIN_FILE_FIELDS(F) F(embed, kubelet_data, data, "Data", 0)
JSON_DEFINE(kubelet_plugin_file, KUBELET_PLUGIN_FILE_FIELDS);

/* The claim is prepared again for the pods that still exist, and unprepared if there are none. */
static void import_kubelet_claim(struct devices *d, const struct kubelet_claim *k)
{
    AUTO(free) const char **names = xcalloc(k->pods.len + k->drivers.len + 1, sizeof(*names));
    AUTO(free) const char **skip_unprepare = xcalloc(k->drivers.len + 1, sizeof(*skip_unprepare));
    AUTO(free) struct claim_device *devices = NULL;
    struct claim_record r = { k->namespace_,
                              k->name,
                              k->uid,
                              { names, 0 },
                              { names + k->pods.len, 0 },
                              .skip_unprepare = { skip_unprepare, 0 } };
    size_t cap = 0;

    for (; r.pods.len < k->pods.len; r.pods.len++)
        names[r.pods.len] = k->pods.items[r.pods.len].key;
    for (size_t n = 0; n < k->drivers.len; n++) {
        const struct kubelet_driver_entry *driver = &k->drivers.items[n];

        if (operations_include(driver->value.skips.items, driver->value.skips.len, OPERATION_PREPARE))
            continue;
        if (operations_include(driver->value.skips.items, driver->value.skips.len, OPERATION_UNPREPARE))
            skip_unprepare[r.skip_unprepare.len++] = driver->key;
        r.called++;
        names[r.pods.len + r.drivers.len++] = driver->key;
        r.devices.items = devices = xgrow(devices, &cap, r.devices.len + driver->value.devices.len, sizeof(*devices));
        for (size_t i = 0; i < driver->value.devices.len; i++)
            devices[r.devices.len++] = (struct claim_device){ .driver = driver->key,
                                                              .pool = driver->value.devices.items[i].pool,
                                                              .device = driver->value.devices.items[i].device };
    }
    (void)dra_claims_add(d, &r);
}

static int parse_kubelet_claims(void *user, const char *text, size_t len, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_JSON_ARENA_BYTES);
    struct devices *d = user;
    struct kubelet_dra_file file;
    struct kubelet_data data;

    if (json_decode(&kubelet_dra_file_type, text, len, NULL, arena, &file, err) < 0)
        return err->code;
    if (json_decode(&kubelet_data_type, file.data, strlen(file.data), NULL, arena, &data, err) < 0)
        return err->code;
    if (file.checksum == d->checkpoint.kubelet_checksum)
        return 0;
    for (size_t i = 0; i < data.claims.len; i++)
        import_kubelet_claim(d, &data.claims.items[i]);
    d->checkpoint.kubelet_checksum = file.checksum;
    return 0;
}

/* Only the names matter: they make pods wait for the plugins. A pod's status has the IDs of its devices. */
static int parse_kubelet_resources(void *user, const char *text, size_t len, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_JSON_ARENA_BYTES);
    struct kubelet_plugin_file file;

    if (json_decode(&kubelet_plugin_file_type, text, len, NULL, arena, &file, err) < 0)
        return err->code;
    for (size_t i = 0; i < file.data.resources.len; i++)
        (void)plugin_resource_add(user, file.data.resources.items[i].key);
    return 0;
}

/* The kubelet's files stay as they are, so that it can take the node back. */
int checkpoint_load(struct devices *d, struct err *err)
{
    AUTO(free) char *claims = xasprintf("%s/dra_manager_state", d->opts.root_dir);
    AUTO(free) char *resources = xasprintf("%s/kubelet_internal_checkpoint", d->opts.plugin_dir);
    const struct state_file files[] = {
        { d->checkpoint.path, LIMIT_JSON_BYTES, CHECKPOINT_VERSION, STATE_FILE_BACKUP, checkpoint_parse, d },
        { claims, LIMIT_JSON_BYTES, 0, STATE_FILE_READ_ONLY, parse_kubelet_claims, d },
        { resources, LIMIT_JSON_BYTES, 0, STATE_FILE_READ_ONLY, parse_kubelet_resources, d },
    };

    for (size_t i = 0; i < ARRAY_LEN(files); i++)
        if (state_file_load(&files[i], err) < 0)
            return err->code;
    return 0;
}
