# SPDX-License-Identifier: Apache-2.0
oarsman_unit_test(test_refs_static LINK agent_refs base_io)
oarsman_unit_test(test_refs_api SOURCES ${PROJECT_SOURCE_DIR}/agent/sources/refs/refs_api.c ${PROJECT_SOURCE_DIR}/agent/sources/refs/kept.c
  ${PROJECT_SOURCE_DIR}/agent/sources/refs/late_objects.c ${PROJECT_SOURCE_DIR}/agent/sources/refs/empty_projections.c
  no_certificates.c
  LINK agent_environment agent_pod k8s_types base_sim
  INCLUDE ${PROJECT_SOURCE_DIR}/agent/sources/refs ${PROJECT_SOURCE_DIR}/agent/sources/refs/include ${PROJECT_SOURCE_DIR}/agent/pod/io/include
          ${PROJECT_SOURCE_DIR}/agent/sources/credentials/include
          $<TARGET_PROPERTY:k8s_client,INTERFACE_INCLUDE_DIRECTORIES>)
pkg_check_modules(GNUTLS REQUIRED IMPORTED_TARGET gnutls)
foreach(stem pod_certificate_plan pod_key trust_anchors)
  oarsman_unit_test(test_${stem} LINK agent_refs agent_environment PkgConfig::GNUTLS INCLUDE ${PROJECT_SOURCE_DIR}/agent/sources/refs)
endforeach()
