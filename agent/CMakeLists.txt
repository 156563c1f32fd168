# SPDX-License-Identifier: Apache-2.0
# Each folder of the agent is a target; its public headers are in ROOM/include/ROOM/.
foreach(room config pki health machine instance cgroups runtime image_gc logs events pod pinning devices credentials plugins csi volume volume_manager streams tunnel api_servers server cri refs eviction leftovers offline_dns policy proxy routes probe sources static node runner pods_api daemon virtual_node cli)
  add_subdirectory(${room})
endforeach()
