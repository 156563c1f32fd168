/* SPDX-License-Identifier: Apache-2.0 */
/* volume_validate.c - the rules for the volumes of a pod, PersistentVolumes and their claims. */
#include <string.h>

#include "base/map.h"
#include "base/str.h"
#include "k8s/persistent_volume.h"
#include "k8s/pod.h"
#include "validate.h"

#define ACCESS_MODES "ReadOnlyMany|ReadWriteMany|ReadWriteOnce|ReadWriteOncePod"
#define VOLUME_MODES "Block|Filesystem"

/* ---- the volumes of a pod ---- */

static void check_empty_dir(const struct validation *v)
{
    const struct k8s_quantity *limit = &((const struct k8s_empty_dir_volume_source *)v->value)->size_limit;

    invalid_if(limit->whole < 0 || limit->nano < 0, v, "sizeLimit", "must be greater than or equal to 0");
}

static void check_csi(const struct validation *v)
{
    const struct k8s_local_object_reference *secret =
        ((const struct k8s_csi_volume_source *)v->value)->node_publish_secret_ref;

    if (secret)
        check_format(v, "nodePublishSecretRef.name", str_or(secret->name, ""), &dns_subdomain_format);
}

static void add_projected_path(const struct validation *v, size_t source, struct map *paths, const char *path)
{
    if (str_empty(path))
        return;
    if (map_put(paths, path, paths))
        refuse_value(v, FIELD("sources[%zu]", source), path, "conflicting duplicate paths");
}

static void check_projected(const struct validation *v)
{
    const struct k8s_projected_volume_source *p = v->value;
    AUTO(map_done) struct map paths = { 0 };

    for (size_t i = 0; i < p->sources.len; i++) {
        const struct k8s_volume_projection *s = &p->sources.items[i];
        if (s->secret) {
            for (size_t k = 0; k < s->secret->items.len; k++)
                add_projected_path(v, i, &paths, s->secret->items.items[k].path);
        }
        if (s->config_map) {
            for (size_t k = 0; k < s->config_map->items.len; k++)
                add_projected_path(v, i, &paths, s->config_map->items.items[k].path);
        }
        if (s->downward_api) {
            for (size_t k = 0; k < s->downward_api->items.len; k++)
                add_projected_path(v, i, &paths, s->downward_api->items.items[k].path);
        }
        if (s->cluster_trust_bundle)
            add_projected_path(v, i, &paths, s->cluster_trust_bundle->path);
        if (!s->pod_certificate)
            continue;
        add_projected_path(v, i, &paths, s->pod_certificate->credential_bundle_path);
        add_projected_path(v, i, &paths, s->pod_certificate->key_path);
        add_projected_path(v, i, &paths, s->pod_certificate->certificate_chain_path);
    }
}

static void check_trust_bundle(const struct validation *v)
{
    const char *name = ((const struct k8s_cluster_trust_bundle_projection *)v->value)->name;
    const char *colon = name ? strrchr(name, ':') : NULL; /* after the name of the signer */

    check_format(v, "name", colon ? colon + 1 : name, &dns_subdomain_format);
    if (name)
        forbid_fields(v, "labelSelector", "must be unset if name is specified");
}

static void check_certificate(const struct validation *v)
{
    const struct k8s_pod_certificate_projection *c = v->value;

    require_if(str_empty(c->credential_bundle_path) && str_empty(c->key_path) && str_empty(c->certificate_chain_path),
               v, "", "specify at least one of credentialBundlePath, keyPath, and certificateChainPath");
    check_annotations(v, "userAnnotations", &c->user_annotations);
    for (size_t i = 0; i < c->user_annotations.len; i++)
        invalid_if(!strchr(c->user_annotations.items[i].key, '/'), v, "userAnnotations", "a key needs a domain prefix");
}

/* ---- persistent volumes ---- */

static void check_access_modes(const struct validation *v, const char *const *modes, size_t len)
{
    for (size_t i = 1; i < len; i++)
        forbid_if(str_eq(modes[i], "ReadWriteOncePod") != str_eq(modes[0], "ReadWriteOncePod"), v, "accessModes",
                  "may not use ReadWriteOncePod with other access modes");
}

static void check_storage(const struct validation *v, const char *field, const struct k8s_resource_list *list)
{
    const struct k8s_quantity *size = k8s_resource_list_get(list, "storage");

    require_if(!size, v, field, "");
    invalid_if(size && size->whole <= 0 && size->nano <= 0, v, field, "must be greater than zero");
}

static void check_data_source(const struct validation *v, const char *field, const char *group, const char *kind,
                              const char *name)
{
    require_if(str_empty(kind) || str_empty(name), v, field, "kind and name must not be empty");
    invalid_if(str_empty(group) && !str_eq(kind, "PersistentVolumeClaim"), v, field,
               "kind must be 'PersistentVolumeClaim' when referencing the default apiGroup");
    check_format(v, FIELD("%s.apiGroup", field), str_or(group, NULL), &dns_subdomain_format);
}

static bool is_known_data_source(const struct k8s_typed_local_object_reference *source)
{
    if (str_eq(source->kind, "PersistentVolumeClaim"))
        return str_empty(source->api_group);
    return str_eq(source->kind, "VolumeSnapshot") && str_eq(source->api_group, "snapshot.storage.k8s.io");
}

static void check_claim_spec(const struct validation *v)
{
    const struct k8s_persistent_volume_claim_spec *spec = v->value;
    const struct k8s_typed_local_object_reference *source = spec->data_source;
    const struct k8s_typed_object_reference *ref = spec->data_source_ref;

    check_access_modes(v, spec->access_modes.items, spec->access_modes.len);
    check_storage(v, "resources.requests[storage]", &spec->resources.requests);
    /* In a claim that is no template, the API server drops a dataSource of a kind that it does not know. */
    if (source && (ref || !ENCLOSING(v, k8s_persistent_volume_claim) || is_known_data_source(source)))
        check_data_source(v, "dataSource", source->api_group, source->kind, source->name);
    if (ref)
        check_data_source(v, "dataSourceRef", ref->api_group, ref->kind, ref->name);
    invalid_if(source && ref &&
                   !(str_eq(source->api_group, ref->api_group) && str_eq(source->kind, ref->kind) &&
                     str_eq(source->name, ref->name)),
               v, "dataSource", "must match dataSourceRef");
}

static void check_persistent_volume(const struct validation *v)
{
    const struct k8s_persistent_volume_spec *spec = v->value;

    check_access_modes(v, spec->access_modes.items, spec->access_modes.len);
    check_storage(v, "capacity[storage]", &spec->capacity);
    invalid_if(spec->capacity.len > 1, v, "capacity", "only storage is supported");
    require_if(spec->local && !spec->node_affinity, v, "nodeAffinity", "Local volume requires node affinity");
    require_if(spec->volume_attributes_class_name && !spec->csi, v, "csi",
               "has to be specified when using volumeAttributesClassName");
    forbid_if(spec->host_path && str_eq(spec->host_path->path, "/") && str_eq(spec->reclaim_policy, "Recycle"), v,
              "persistentVolumeReclaimPolicy", "may not be 'recycle' for a hostPath mount of '/'");
}

static void check_secret_reference(const struct validation *v)
{
    const struct k8s_secret_reference *ref = v->value;

    if (str_has_suffix(v->path, ".nodeStageSecretRef")) /* The API server does not check this one. */
        return;
    check_format(v, "name", str_or(ref->name, ""), &dns_subdomain_format);
    check_format(v, "namespace", str_or(ref->namespace, ""), &dns_label_format);
}

const struct rule volume_rules[] = {
    FORMAT(k8s_volume, "name", REQUIRED, dns_label),
    UNION(k8s_volume, NULL, OPTIONAL, "volume type"),
    CHECK(k8s_empty_dir_volume_source, check_empty_dir),
    FORMAT(k8s_host_path_volume_source, "path", REQUIRED, no_backsteps),
    CHOICE(k8s_host_path_volume_source, "type", OPTIONAL,
           "BlockDevice|CharDevice|Directory|DirectoryOrCreate|File|FileOrCreate|Socket"),
    PRESENT(k8s_nfs_volume_source, "server"),
    FORMAT(k8s_nfs_volume_source, "path", REQUIRED, absolute_path),
    PRESENT(k8s_iscsi_volume_source, "targetPortal|iqn"),
    RANGE(k8s_iscsi_volume_source, "lun", OPTIONAL, 0, 255),
    PRESENT(k8s_persistent_volume_claim_volume_source, "claimName"),
    PRESENT(k8s_ephemeral_volume_source, "volumeClaimTemplate"),
    FORMAT(k8s_csi_volume_source, "driver", REQUIRED, driver_name),
    CHECK(k8s_csi_volume_source, check_csi),
    PRESENT(k8s_image_volume_source, "reference"),
    CHOICE(k8s_image_volume_source, "pullPolicy", OPTIONAL, PULL_POLICIES),

    PRESENT(k8s_secret_volume_source, "secretName"),
    RANGE(k8s_secret_volume_source, "defaultMode", NULLABLE, 0, 0777),
    PRESENT(k8s_config_map_volume_source, "name"),
    RANGE(k8s_config_map_volume_source, "defaultMode", NULLABLE, 0, 0777),
    PRESENT(k8s_key_to_path, "key"),
    FORMAT(k8s_key_to_path, "path", REQUIRED, volume_file_path),
    RANGE(k8s_key_to_path, "mode", NULLABLE, 0, 0777),
    RANGE(k8s_downward_api_volume_source, "defaultMode", NULLABLE, 0, 0777),
    FORMAT(k8s_downward_api_volume_file, "path", REQUIRED, volume_file_path),
    RANGE(k8s_downward_api_volume_file, "mode", NULLABLE, 0, 0777),
    UNION(k8s_downward_api_volume_file, NULL, REQUIRED, "fieldRef or resourceFieldRef"),

    RANGE(k8s_projected_volume_source, "defaultMode", NULLABLE, 0, 0777),
    CHECK(k8s_projected_volume_source, check_projected),
    UNION(k8s_volume_projection, NULL, OPTIONAL, "volume type per source"),
    PRESENT(k8s_secret_projection, "name"),
    PRESENT(k8s_config_map_projection, "name"),
    FORMAT(k8s_service_account_token_projection, "path", REQUIRED, volume_file_path),
    RANGE(k8s_service_account_token_projection, "expirationSeconds", NULLABLE, 600, INT64_C(1) << 32),
    UNION(k8s_cluster_trust_bundle_projection, "name|signerName", REQUIRED, "name or signerName"),
    FORMAT(k8s_cluster_trust_bundle_projection, "signerName", NULLABLE, signer_name),
    FORMAT(k8s_cluster_trust_bundle_projection, "path", REQUIRED, volume_file_path),
    CHECK(k8s_cluster_trust_bundle_projection, check_trust_bundle),
    FORMAT(k8s_pod_certificate_projection, "signerName", REQUIRED, signer_name),
    CHOICE(k8s_pod_certificate_projection, "keyType", REQUIRED,
           "RSA3072|RSA4096|ECDSAP256|ECDSAP384|ECDSAP521|ED25519"),
    RANGE(k8s_pod_certificate_projection, "maxExpirationSeconds", NULLABLE, 3600, INT64_C(91) * 24 * 3600),
    FORMAT(k8s_pod_certificate_projection, "credentialBundlePath|keyPath|certificateChainPath", OPTIONAL,
           volume_file_path),
    CHECK(k8s_pod_certificate_projection, check_certificate),

    CHOICE(k8s_persistent_volume_claim_spec, "accessModes", REQUIRED, ACCESS_MODES),
    CHOICE(k8s_persistent_volume_claim_spec, "volumeMode", NULLABLE, VOLUME_MODES),
    FORMAT(k8s_persistent_volume_claim_spec, "storageClassName|volumeAttributesClassName", OPTIONAL, dns_subdomain),
    CHECK(k8s_persistent_volume_claim_spec, check_claim_spec),
    CHOICE(k8s_persistent_volume_spec, "accessModes", REQUIRED, ACCESS_MODES),
    CHOICE(k8s_persistent_volume_spec, "volumeMode", NULLABLE, VOLUME_MODES),
    CHOICE(k8s_persistent_volume_spec, "persistentVolumeReclaimPolicy", OPTIONAL, "Delete|Recycle|Retain"),
    FORMAT(k8s_persistent_volume_spec, "storageClassName", OPTIONAL, dns_subdomain),
    FORMAT(k8s_persistent_volume_spec, "volumeAttributesClassName", NULLABLE, dns_subdomain),
    UNION(k8s_persistent_volume_spec,
          "hostPath|local|nfs|csi|gcePersistentDisk|awsElasticBlockStore|azureDisk|azureFile|vsphereVolume|cinder|"
          "portworxVolume|cephfs|rbd|glusterfs|iscsi|fc|flexVolume|flocker|quobyte|photonPersistentDisk|scaleIO|"
          "storageos",
          REQUIRED, "volume type"),
    CHECK(k8s_persistent_volume_spec, check_persistent_volume),
    PRESENT(k8s_volume_node_affinity, "required"),
    FORMAT(k8s_local_volume_source, "path", REQUIRED, no_backsteps),
    FORMAT(k8s_csi_persistent_volume_source, "driver", REQUIRED, driver_name),
    PRESENT(k8s_csi_persistent_volume_source, "volumeHandle"),
    CHECK(k8s_secret_reference, check_secret_reference),
    { .type = NULL },
};
