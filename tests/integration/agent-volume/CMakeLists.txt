# SPDX-License-Identifier: Apache-2.0
# Root; mounts in a namespace of its own. The sources of agent/storage/volume are built anew, with the crash points on.
set(volume ${PROJECT_SOURCE_DIR}/agent/storage/volume)
oarsman_unit_test(test_volume_mounts SOURCES ${PROJECT_SOURCE_DIR}/base/src/effect.c ${volume}/volume.c
  ${volume}/kinds.c ${volume}/claim.c ${volume}/contents.c ${volume}/mount.c ${volume}/nested_mounts.c
  ${volume}/claim_link.c ${volume}/kubelet_disks.c ${volume}/ownership.c ${volume}/projected_pem.c
  ${volume}/old_content.c ${volume}/outer_claim.c ${volume}/unmount.c ${volume}/unmount_content.c
  INCLUDE ${volume} ${volume}/include LINK base_io k8s_types agent_environment agent_decide Threads::Threads)
target_compile_definitions(test_volume_mounts PRIVATE OARSMAN_CRASH_POINTS)
oarsman_unit_test(test_volume_parts INCLUDE ${volume} LINK agent_volume base_io Threads::Threads)
target_link_options(test_volume_parts PRIVATE -Wl,--wrap=path_open_beneath)
oarsman_unit_test(test_volume_disk INCLUDE ${volume} LINK agent_volume)
target_link_options(test_volume_disk PRIVATE -Wl,--wrap=statx,--wrap=stat64)
oarsman_unit_test(test_volume_claims INCLUDE ${volume} LINK agent_volume)
# The test replaces agent/storage/csi.
set(manager ${PROJECT_SOURCE_DIR}/agent/storage/volume_manager)
oarsman_unit_test(test_volume_manager SOURCES ${manager}/access.c ${manager}/expiry.c ${manager}/manager.c
  ${manager}/detached.c ${manager}/programs.c ${manager}/repair.c ${manager}/set_up.c
  INCLUDE ${volume} $<TARGET_PROPERTY:agent_volume_manager,INCLUDE_DIRECTORIES>
  LINK agent_volume agent_translate rt_selinux_labels base_io)
target_link_options(test_volume_manager PRIVATE -Wl,--wrap=volume_set_up)
foreach(part mounts parts disk claims manager)
  set_tests_properties(test_volume_${part} PROPERTIES LABELS integration TIMEOUT 300 SKIP_RETURN_CODE 77)
endforeach()
