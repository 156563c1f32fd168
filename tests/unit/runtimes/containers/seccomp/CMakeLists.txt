# SPDX-License-Identifier: Apache-2.0
pkg_check_modules(SECCOMP REQUIRED IMPORTED_TARGET libseccomp)
oarsman_unit_test(test_seccomp LINK rt_seccomp rt_bundle base_io PkgConfig::SECCOMP
  INCLUDE ${PROJECT_SOURCE_DIR}/runtimes/containers/seccomp)
target_compile_definitions(test_seccomp PRIVATE ALLOWED_CALLS="${CMAKE_CURRENT_SOURCE_DIR}/allowed.txt")
