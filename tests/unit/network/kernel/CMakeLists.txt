# SPDX-License-Identifier: Apache-2.0
foreach(part bridge_allocator bridge_masquerade bridge_rules forward_rules nft_run cni_config cni_host cni_records cni_request cni_result cni_watch network_record service_table conntrack drop_parse)
  oarsman_unit_test(test_${part} LINK network INCLUDE ${PROJECT_SOURCE_DIR}/network)
endforeach()
