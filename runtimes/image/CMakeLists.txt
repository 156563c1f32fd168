# SPDX-License-Identifier: Apache-2.0
pkg_check_modules(GNUTLS REQUIRED IMPORTED_TARGET gnutls)
pkg_check_modules(NETTLE REQUIRED IMPORTED_TARGET nettle)

# Names of content, shared with the unpacker, which must not see the rest.
oarsman_component(rt_digest
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/digest
  SOURCES digest/digest.c
  LINK base
  LINK_PRIVATE PkgConfig::NETTLE)

# References and access rules are pure, so that the pod logic and the configuration can link them.
oarsman_component(rt_image_names
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  SOURCES names/access.c names/ref.c
  LINK base rt_contract
  LINK_PRIVATE rt_digest)

file(GLOB image_sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} *.c)
oarsman_component(rt_image
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  SOURCES ${image_sources}
  LINK base rt_contract rt_image_names
  LINK_PRIVATE rt_operation rt_bundle rt_digest base_io base_json base_http base_state_file)
# rt_image runs it; it does not link it.
add_subdirectory(unpack)
