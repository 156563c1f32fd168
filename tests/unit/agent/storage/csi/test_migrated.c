/* SPDX-License-Identifier: Apache-2.0 */
/* test_migrated.c - migrated in-tree volumes get the handles under which the cluster's controllers attach them. */
#include "csi/csi.h"
#include "fact.h"
#include "k8s/object.h"
#include "k8s/persistent_volume.h"

/* Returns "DRIVER HANDLE KEY=VALUE …", or the error message. */
static const char *migrate(const char *spec)
{
    static char text[400];
    AUTO(free)
    char *json =
        xasprintf("{\"apiVersion\":\"v1\",\"kind\":\"PersistentVolume\",\"metadata\":{\"name\":\"pv\",\"labels\":"
                  "{\"topology.kubernetes.io/zone\":\"z1-b__z1-c\"}},\"spec\":%s}",
                  spec);
    struct k8s_object *old = NULL, *new;
    struct err err = ERR_INIT;

    assert_int_equal(k8s_decode(&k8s_persistent_volume_type, json, strlen(json), &old, NULL), 0);
    new = csi_migrated(old, &err);
    k8s_object_unref(old);
    if (!new)
        return strcpy(text, err.msg);
    const struct k8s_csi_persistent_volume_source *csi = K8S_OBJECT_AS(new, k8s_persistent_volume)->spec.csi;
    int len = csi ? snprintf(text, sizeof(text), "%s %s", csi->driver, csi->volume_handle) : snprintf(text, 2, "-");
    for (size_t i = 0; csi && i < csi->volume_attributes.len; i++)
        len += snprintf(text + len, sizeof(text) - (size_t)len, " %s=%s", csi->volume_attributes.items[i].key,
                        csi->volume_attributes.items[i].value);
    k8s_object_unref(new);
    return text;
}

FACT(in_tree_volumes_are_translated_for_their_csi_drivers)
{
    static const char *const cases[][2] = {
        { "{\"awsElasticBlockStore\":{\"volumeID\":\"aws://z1/vol-1\"}}", "ebs.csi.aws.com vol-1 partition=0" },
        { "{\"awsElasticBlockStore\":{\"volumeID\":\"vol-1\",\"partition\":2}}", "ebs.csi.aws.com vol-1 partition=2" },
        { "{\"gcePersistentDisk\":{\"pdName\":\"d\"}}",
          "pd.csi.storage.gke.io projects/UNSPECIFIED/regions/z1/disks/d partition=" },
        { "{\"azureDisk\":{\"diskName\":\"d\",\"diskURI\":\"/u\",\"fsType\":\"xfs\",\"cachingMode\":\"None\"}}",
          "disk.csi.azure.com /u cachingmode=None fstype=xfs kind=Managed" },
        { "{\"azureFile\":{\"secretName\":\"azure-storage-account-a-secret\",\"shareName\":\"s\",\"secretNamespace\":\"n\"}}",
          "file.csi.azure.com #a#s#pv#n sharename=s" },
        { "{\"cinder\":{\"volumeID\":\"c\"}}", "cinder.csi.openstack.org c" },
        { "{\"vsphereVolume\":{\"volumePath\":\"[ds] a.vmdk\",\"storagePolicyName\":\"gold\"}}",
          "csi.vsphere.vmware.com [ds] a.vmdk storagepolicyname=gold" },
        { "{\"portworxVolume\":{\"volumeID\":\"p\"}}", "pxd.portworx.com p" },
        { "{\"hostPath\":{\"path\":\"/p\"}}", "-" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        assert_string_equal(migrate(cases[i][0]), cases[i][1]);
}

FACT(a_volume_without_a_name_is_refused)
{
    assert_string_equal(migrate("{\"awsElasticBlockStore\":{}}"),
                        "PersistentVolume pv names no volume of the driver ebs.csi.aws.com");
}
