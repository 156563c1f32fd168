# SPDX-License-Identifier: Apache-2.0
pkg_check_modules(GNUTLS REQUIRED IMPORTED_TARGET gnutls)
oarsman_component(agent_pki
  SOURCES pki.c request.c bootstrap.c k3s.c rotation.c store.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base base_certificate k8s_client
  LINK_PRIVATE base_io PkgConfig::GNUTLS base_state_file)
