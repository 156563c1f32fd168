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

oarsman_component(rt_image
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  SOURCES download.c download_budget.c fetch.c fetch_doc.c fetch_file.c fetch_ingest.c hosts_dir.c hosts_file.c
    images.c keyring.c layer.c layer_dir.c load.c local.c manifest.c preload.c pull.c pull_layer.c pull_layers.c
    pull_plan.c record.c registry.c registry_auth.c registry_hosts.c registry_route.c shared_pull.c store.c
    store_disk.c store_format.c toml.c verify.c
  LINK base rt_contract rt_image_names
  LINK_PRIVATE rt_operation rt_bundle rt_digest rt_selinux base_io base_json base_http base_state_file)
# rt_image runs it; it does not link it.
add_subdirectory(unpack)
