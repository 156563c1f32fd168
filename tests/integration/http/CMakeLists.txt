# SPDX-License-Identifier: Apache-2.0
# base/http against a real server on loopback. No root; Python 3 and openssl.
oarsman_unit_test(test_http LINK base_http)
target_compile_definitions(test_http PRIVATE SERVER="${CMAKE_CURRENT_SOURCE_DIR}/server.py"
  HTTP2_SERVER="${CMAKE_CURRENT_SOURCE_DIR}/http2_server.py")
set_tests_properties(test_http PROPERTIES LABELS integration TIMEOUT 120)
