# SPDX-License-Identifier: Apache-2.0
foreach(stem toml hosts_file download_budget puller_hosts)
  oarsman_unit_test(test_${stem} LINK rt_images rt_images_digest base_io base_http base_json
    INCLUDE ${PROJECT_SOURCE_DIR}/runtimes/images)
endforeach()
