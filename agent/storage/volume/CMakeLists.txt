# SPDX-License-Identifier: Apache-2.0
oarsman_component(agent_volume
  SOURCES volume.c kinds.c claim.c claim_link.c content_tree.c contents.c kubelet_disks.c mount.c
          old_content.c outer_claim.c ownership.c projected_pem.c stats.c subpath.c unmount.c nested_mounts.c unmount_content.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base_io k8s_types agent_environment agent_pod agent_decide
  LINK_PRIVATE Threads::Threads)
