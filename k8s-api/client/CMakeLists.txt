# SPDX-License-Identifier: Apache-2.0
oarsman_component(k8s_client
  SOURCES backoff.c identity.c identity_file.c interest.c kubeconfig.c patch.c plugin.c rest.c token.c watch.c
  PUBLIC_INCLUDE ${PROJECT_SOURCE_DIR}/k8s-api/include
  LINK k8s_types base base_io base_http
  LINK_PRIVATE base_yaml base_certificate)
