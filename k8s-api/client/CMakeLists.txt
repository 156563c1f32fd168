# SPDX-License-Identifier: Apache-2.0
oarsman_component(k8s_client
  SOURCES backoff.c identity.c identity_file.c interest.c snapshot.c throttle.c kubeconfig.c patch.c plugin.c rest.c token.c watch.c
    failover.c outage.c pacing.c snapshot_items.c snapshot_marks.c watch_cache.c
  PUBLIC_INCLUDE ${PROJECT_SOURCE_DIR}/k8s-api/include
  LINK k8s_types k8s_writer base base_io base_http
  LINK_PRIVATE base_yaml base_certificate base_state_file)

# This part is pure, so that code which runs without a client, or in the simulator, can link it.
oarsman_component(k8s_writer
  SOURCES writer.c
  PUBLIC_INCLUDE ${PROJECT_SOURCE_DIR}/k8s-api/include)
