# SPDX-License-Identifier: Apache-2.0

oarsman_component(rt_bundle
  SOURCES config.c erofs.c layer_mount.c layer_ns.c mount_resolve.c mount_transfer.c mounts.c precreate.c process.c rootfs.c
          volume_copy.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK rt_contract rt_cgroup rt_init base_json base_io
  LINK_PRIVATE rt_selinux_labels base_state_file)
