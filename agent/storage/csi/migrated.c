/* SPDX-License-Identifier: Apache-2.0 */
/* migrated.c - CSI migration. The handles must match those under which the cluster's controllers attach volumes. */
#include <errno.h>

#include "base/str.h"
#include "csi_private.h"

struct migration {
    const struct k8s_persistent_volume *pv;
    const struct k8s_in_tree_volume_source *from;
    struct k8s_csi_persistent_volume_source *to; /* Its handle starts as the volumeID; NULL: the source is invalid. */
    struct arena *arena;
};

static void set_attribute(const struct migration *m, const char *key, const char *value) /* NULL sets none. */
{
    json_map_set(&m->to->volume_attributes, key, value, m->arena);
}

/* The volume ID has the form "vol-0123" or "aws://eu-west-1a/vol-0123". */
static void migrate_aws(const struct migration *m)
{
    const char *id = m->from->volume_id, *last = id ? strrchr(id, '/') : NULL;

    m->to->volume_handle = str_has_prefix(id, "aws://") ? last + 1 : id;
    set_attribute(m, "partition", arena_printf(m->arena, "%lld", (long long)m->from->partition));
}

/* A disk of several zones belongs to their region: "europe-west1-b__europe-west1-c". */
static void migrate_gce(const struct migration *m)
{
    const struct json_map *labels = &m->pv->metadata.labels;
    const char *zones = str_or(json_map_get(labels, "failure-domain.beta.kubernetes.io/zone"),
                               str_or(json_map_get(labels, "topology.kubernetes.io/zone"), "UNSPECIFIED"));
    const char *more = strstr(zones, "__");
    char *region = arena_strndup(m->arena, zones, more ? (size_t)(more - zones) : strlen(zones));

    if (str_empty(m->from->pd_name))
        return;
    if (more && strrchr(region, '-'))
        *strrchr(region, '-') = '\0';
    m->to->volume_handle = arena_printf(m->arena, "projects/UNSPECIFIED/%s/%s/disks/%s", more ? "regions" : "zones",
                                        region, m->from->pd_name);
    set_attribute(m, "partition",
                  m->from->partition ? arena_printf(m->arena, "%lld", (long long)m->from->partition) : "");
}

static void migrate_azure_disk(const struct migration *m)
{
    m->to->volume_handle = m->from->disk_uri;
    set_attribute(m, "kind", "Managed");
    set_attribute(m, "cachingmode", m->from->caching_mode);
    set_attribute(m, "fstype", m->from->fs_type);
}

/* The account is a part of the Secret's name: "azure-storage-account-NAME-secret". */
static void migrate_azure_file(const struct migration *m)
{
    static const char prefix[] = "azure-storage-account-", suffix[] = "-secret";
    const struct k8s_object_reference *claim = m->pv->spec.claim_ref;
    const char *secret = str_or(m->from->secret_name, ""), *account = secret;
    const char *namespace = str_or(m->from->secret_namespace, claim ? claim->namespace : NULL);
    const char *group = json_map_get(&m->pv->metadata.annotations, "kubernetes.io/azure-file-resource-group");
    size_t len = strlen(secret);
    struct k8s_secret_reference *ref = ARENA_NEW(m->arena, struct k8s_secret_reference);

    if (str_has_prefix(secret, prefix) && len > strlen(prefix) + strlen(suffix) && str_has_suffix(secret, suffix))
        account = arena_strndup(m->arena, secret + strlen(prefix), len - strlen(prefix) - strlen(suffix));
    if (str_empty(m->from->share_name) || str_empty(namespace))
        return;
    *ref = (struct k8s_secret_reference){ .name = secret, .namespace = namespace };
    m->to->fs_type = NULL;
    m->to->node_stage_secret_ref = ref;
    m->to->volume_handle = arena_printf(m->arena, "%s#%s#%s#%s#%s", str_or(group, ""), account, m->from->share_name,
                                        m->pv->metadata.name, namespace);
    set_attribute(m, "sharename", m->from->share_name);
}

static void migrate_vsphere(const struct migration *m)
{
    m->to->volume_handle = m->from->volume_path;
    set_attribute(m, "storagepolicyname", str_or(m->from->storage_policy, NULL));
}

static void migrate_portworx(const struct migration *m)
{
    const struct json_map *annotations = &m->pv->metadata.annotations;
    struct k8s_secret_reference *ref = ARENA_NEW(m->arena, struct k8s_secret_reference);

    ref->name = json_map_get(annotations, "openstorage.io/auth-secret-name");
    ref->namespace = json_map_get(annotations, "openstorage.io/auth-secret-namespace");
    if (ref->name && ref->namespace)
        m->to->node_stage_secret_ref = m->to->node_publish_secret_ref = m->to->node_expand_secret_ref = ref;
}

struct k8s_object *csi_migrated(struct k8s_object *volume, struct err *err)
{
    const struct k8s_persistent_volume *pv = K8S_OBJECT_AS(volume, k8s_persistent_volume);
    const struct k8s_persistent_volume_spec *spec = &pv->spec;
    const struct {
        const struct k8s_in_tree_volume_source *from;
        const char *driver;
        void (*migrate)(const struct migration *m);
    } plugins[] = { { spec->aws_elastic_block_store, "ebs.csi.aws.com", migrate_aws },
                    { spec->gce_persistent_disk, "pd.csi.storage.gke.io", migrate_gce },
                    { spec->azure_disk, "disk.csi.azure.com", migrate_azure_disk },
                    { spec->azure_file, "file.csi.azure.com", migrate_azure_file },
                    { spec->cinder, "cinder.csi.openstack.org", NULL },
                    { spec->vsphere_volume, "csi.vsphere.vmware.com", migrate_vsphere },
                    { spec->portworx_volume, "pxd.portworx.com", migrate_portworx } };
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    struct k8s_object *ret = NULL;

    for (size_t i = 0; i < ARRAY_LEN(plugins); i++) {
        const struct k8s_in_tree_volume_source *from = plugins[i].from;
        if (!from)
            continue;
        struct k8s_csi_persistent_volume_source to = { .driver = plugins[i].driver,
                                                       .volume_handle = from->volume_id,
                                                       .fs_type = from->fs_type,
                                                       .read_only = from->read_only };
        struct k8s_persistent_volume migrated = *pv;
        migrated.spec.csi = &to;
        if (plugins[i].migrate)
            plugins[i].migrate(&(struct migration){ pv, from, &to, arena });
        if (str_empty(to.volume_handle))
            (void)err_set(err, -EINVAL, "PersistentVolume %s names no volume of the driver %s", pv->metadata.name,
                          to.driver);
        else
            (void)k8s_object_new(&k8s_persistent_volume_type, &migrated, NULL, &ret, err);
        return ret;
    }
    return k8s_object_ref(volume);
}
