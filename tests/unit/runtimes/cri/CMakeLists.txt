# SPDX-License-Identifier: Apache-2.0
oarsman_unit_test(test_cri_translate INCLUDE ${PROJECT_SOURCE_DIR}/runtimes/cri LINK rt_cri rt_cri_api)
oarsman_unit_test(test_cri_grants INCLUDE ${PROJECT_SOURCE_DIR}/runtimes/cri LINK rt_cri rt_images_names)
oarsman_unit_test(test_cri_stream INCLUDE ${PROJECT_SOURCE_DIR}/runtimes/cri LINK rt_cri_stream rt_operation)
