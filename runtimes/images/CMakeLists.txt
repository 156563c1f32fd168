# SPDX-License-Identifier: Apache-2.0
pkg_check_modules(GNUTLS REQUIRED IMPORTED_TARGET gnutls)

# Names of content, shared with the unpacker, which must not see the rest.
oarsman_component(rt_images_digest
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/digest
  SOURCES digest/digest.c digest/digest_name.c
  LINK base
  LINK_PRIVATE PkgConfig::GNUTLS)

# References and access rules are pure, so that the pod logic and the configuration can link them.
oarsman_component(rt_images_names
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  SOURCES names/access.c names/ref.c names/rewrite.c
  LINK base rt_contract
  LINK_PRIVATE rt_images_digest)

# What the store exchanges with oarsman-pull and oarsman-manifest.
oarsman_component(rt_images_wire
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/wire
  SOURCES wire/puller_protocol.c wire/wire.c
  LINK base)

oarsman_component(rt_images_fields
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/manifest
  SOURCES manifest/fields.c manifest/manifest_decode.c
  LINK rt_images_names rt_images_wire rt_images_digest base_json)

oarsman_component(rt_images
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  SOURCES images.c load.c preload.c shared_pull.c
    pull/local.c pull/pull.c pull/pull_documents.c pull/pull_layer.c pull/pull_layers.c pull/pull_plan.c
    pull/pull_record.c pull/verify.c
    registry/download_budget.c registry/fetch.c registry/fetch_doc.c registry/fetch_ingest.c
    registry/hosts_dir.c registry/hosts_file.c registry/keyring.c registry/puller.c registry/puller_hosts.c
    registry/toml.c
    manifest/fields_reader.c manifest/manifest.c partial/partial.c
    discard/discard.c store/layer_dir.c store/layer_watch.c store/record.c store/store.c store/store_disk.c
    store/store_format.c store/store_lookup.c store/unpack_memory.c store/unpacker.c
  LINK base rt_contract rt_images_names
  LINK_PRIVATE rt_images_fields rt_operation rt_bundle rt_images_digest rt_unpack_budget rt_selinux_labels base_io base_json base_http
    base_state_file)

foreach(directory unpack oarsman-manifest oarsman-pull oarsman-unpack)
  add_subdirectory(${directory})
endforeach()
