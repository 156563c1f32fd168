# SPDX-License-Identifier: Apache-2.0
pkg_check_modules(GNUTLS REQUIRED IMPORTED_TARGET gnutls)
oarsman_component(agent_refs
  SOURCES accounts.c claim.c kept.c late_objects.c empty_projections.c refs_api.c refs_static.c token.c
          certificates_watch.c pem_certificates.c pod_certificate_plan.c pod_certificates.c pod_key.c trust_anchors.c
          trust_bundles.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base_io agent_credentials agent_pod k8s_client
  LINK_PRIVATE agent_csi agent_io PkgConfig::GNUTLS)
