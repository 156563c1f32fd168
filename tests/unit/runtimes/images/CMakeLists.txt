# SPDX-License-Identifier: Apache-2.0
foreach(stem files ref keyring layout manifest mounted platform shared_pull image_record ingest store fields
    unpack_memory)
  oarsman_unit_test(test_${stem} LINK rt_images rt_images_wire rt_operation rt_images_digest base_io base_http base_json
    INCLUDE ${PROJECT_SOURCE_DIR}/runtimes/images)
endforeach()
target_link_options(test_keyring PRIVATE -Wl,--wrap=qsort)
oarsman_unit_test(test_digest LINK rt_images_digest)
oarsman_unit_test(test_tar LINK rt_unpack)
oarsman_unit_test(test_tree LINK rt_unpack_tree)
pkg_check_modules(ARCHIVE REQUIRED IMPORTED_TARGET libarchive>=3.3)
oarsman_unit_test(test_unpack SOURCES layer_writer.c LINK rt_unpack base_io PkgConfig::ARCHIVE)
oarsman_unit_test(test_image_access LINK rt_images_names)
oarsman_unit_test(test_image_pins LINK rt_images rt_images_digest base_json INCLUDE ${PROJECT_SOURCE_DIR}/runtimes/images)
