/* SPDX-License-Identifier: Apache-2.0 */
#include "base/mount_table.h"
#include "fact.h"
#include "outer_claim.h"

FACT(an_empty_dir_and_the_containers_own_files_are_no_claim)
{
    static const struct {
        const char *type, *root;
        bool is_ephemeral;
    } cases[] = {
        { "ext4", "/var/lib/kubelet/pods/u/volumes/kubernetes.io~empty-dir/state", true },
        { "xfs", "/pods/u/volumes/kubernetes.io~empty-dir/state", true },
        { "tmpfs", "/", true },
        { "overlay", "/var/lib", true },
        { "ext4", "/", false },
        { "ext4", "/var/local-path-provisioner/pvc-1", false },
        /* kind runs in a pod, and its nodes outlive the outer pod. */
        { "ext4", "/pods/u/volumes/kubernetes.io~empty-dir/docker/volumes/v/local-path-provisioner/pvc-1", false },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct mount_entry m = { .type = cases[i].type, .root = cases[i].root };

        if (outer_mount_is_ephemeral(&m) != cases[i].is_ephemeral)
            fail_msg("%s %s", m.type, m.root);
    }
}
