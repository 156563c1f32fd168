# SPDX-License-Identifier: Apache-2.0
# base/http and the tunnel of k3s against a real server on loopback. No root; Python 3 and openssl.
oarsman_unit_test(test_http LINK base_http)
target_compile_definitions(test_http PRIVATE SERVER="${CMAKE_CURRENT_SOURCE_DIR}/server.py"
  HTTP2_SERVER="${CMAKE_CURRENT_SOURCE_DIR}/http2_server.py")
set_tests_properties(test_http PROPERTIES LABELS integration TIMEOUT 120)
oarsman_unit_test(test_tunnel_proxy LINK agent_k3s_tunnel base_http k8s_client)
target_compile_definitions(test_tunnel_proxy PRIVATE SERVER="${CMAKE_CURRENT_SOURCE_DIR}/server.py")
target_link_options(test_tunnel_proxy PRIVATE -Wl,--wrap=k8s_client_loop,--wrap=k8s_client_access)
set_tests_properties(test_tunnel_proxy PROPERTIES LABELS integration TIMEOUT 120)
