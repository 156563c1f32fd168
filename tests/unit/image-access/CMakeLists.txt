# SPDX-License-Identifier: Apache-2.0
oarsman_unit_test(test_image_access LINK rt_image_names)
oarsman_unit_test(test_image_pins LINK rt_image rt_digest base_json INCLUDE ${PROJECT_SOURCE_DIR}/runtimes/lib/image)
