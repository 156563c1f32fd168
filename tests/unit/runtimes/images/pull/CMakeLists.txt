# SPDX-License-Identifier: Apache-2.0
oarsman_unit_test(test_pull_plan LINK rt_images INCLUDE ${PROJECT_SOURCE_DIR}/runtimes/images)
