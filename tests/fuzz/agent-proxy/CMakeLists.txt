# SPDX-License-Identifier: Apache-2.0
pkg_check_modules(MNL REQUIRED IMPORTED_TARGET libmnl)
oarsman_fuzzer(fuzz_services SOURCES services_driver.c table_model.c
  LINK network_services network_dns network_dns_responder network PkgConfig::MNL
  INCLUDE ${PROJECT_SOURCE_DIR}/network
  TARGETS network/services/endpoints.c network/services/plan.c network/services/queue.c network/dns/records.c network/dns/dns_service.c
          network/services/kernel/elements.c network/services/kernel/rules.c
          network/services/kernel/table.c k8s-api/include/k8s/service*.h k8s-api/include/k8s/endpoint_slice.h)
