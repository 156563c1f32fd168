/* SPDX-License-Identifier: Apache-2.0 */
/* tables.c - the tables of all types, the table of kinds, and the values that are an integer or a string. */
#include <errno.h>
#include <string.h>

#include "base/json_nul.h"
#include "base/json_write.h"
#include "base/str.h"
#include "k8s/certificate_signing_request.h"
#include "k8s/cluster_trust_bundle.h"
#include "k8s/config_map.h"
#include "k8s/container.h"
#include "k8s/endpoint_slice.h"
#include "k8s/endpoints.h"
#include "k8s/event.h"
#include "k8s/int_or_string.h"
#include "k8s/kinds.h"
#include "k8s/lease.h"
#include "k8s/meta.h"
#include "k8s/namespace.h"
#include "k8s/network_policy.h"
#include "k8s/node.h"
#include "k8s/persistent_volume.h"
#include "k8s/pod.h"
#include "k8s/pod_certificate_request.h"
#include "k8s/pod_spec.h"
#include "k8s/pod_status.h"
#include "k8s/reference.h"
#include "k8s/resource_claim.h"
#include "k8s/runtime_class.h"
#include "k8s/scheduling.h"
#include "k8s/secret.h"
#include "k8s/service.h"
#include "k8s/service_account.h"
#include "k8s/service_brief.h"
#include "k8s/service_cidr.h"
#include "k8s/status.h"
#include "k8s/storage.h"
#include "k8s/subject_access_review.h"
#include "k8s/token_request.h"
#include "k8s/token_review.h"
#include "k8s/volume.h"
#include "k8s/webhook.h"
#include "k8s/workload.h"

JSON_TYPE(k8s_certificate_signing_request_spec, K8S_CERTIFICATE_SIGNING_REQUEST_SPEC_FIELDS);
JSON_TYPE(k8s_certificate_signing_request_condition, K8S_CERTIFICATE_SIGNING_REQUEST_CONDITION_FIELDS);
JSON_TYPE(k8s_certificate_signing_request_status, K8S_CERTIFICATE_SIGNING_REQUEST_STATUS_FIELDS);
JSON_TYPE(k8s_certificate_signing_request, K8S_CERTIFICATE_SIGNING_REQUEST_FIELDS);

JSON_TYPE(k8s_cluster_trust_bundle_spec, K8S_CLUSTER_TRUST_BUNDLE_SPEC_FIELDS);
JSON_TYPE(k8s_cluster_trust_bundle, K8S_CLUSTER_TRUST_BUNDLE_FIELDS);

JSON_TYPE(k8s_pod_certificate_request_spec, K8S_POD_CERTIFICATE_REQUEST_SPEC_FIELDS);
JSON_TYPE(k8s_pod_certificate_request_status, K8S_POD_CERTIFICATE_REQUEST_STATUS_FIELDS);
JSON_TYPE(k8s_pod_certificate_request, K8S_POD_CERTIFICATE_REQUEST_FIELDS);

JSON_TYPE(k8s_config_map, K8S_CONFIG_MAP_FIELDS);

JSON_TYPE(k8s_container_port, K8S_CONTAINER_PORT_FIELDS);
JSON_TYPE(k8s_config_map_env_source, K8S_CONFIG_MAP_ENV_SOURCE_FIELDS);
JSON_TYPE(k8s_secret_env_source, K8S_SECRET_ENV_SOURCE_FIELDS);
JSON_TYPE(k8s_env_from_source, K8S_ENV_FROM_SOURCE_FIELDS);
JSON_TYPE(k8s_object_field_selector, K8S_OBJECT_FIELD_SELECTOR_FIELDS);
JSON_TYPE(k8s_resource_field_selector, K8S_RESOURCE_FIELD_SELECTOR_FIELDS);
JSON_TYPE(k8s_config_map_key_selector, K8S_CONFIG_MAP_KEY_SELECTOR_FIELDS);
JSON_TYPE(k8s_secret_key_selector, K8S_SECRET_KEY_SELECTOR_FIELDS);
JSON_TYPE(k8s_file_key_selector, K8S_FILE_KEY_SELECTOR_FIELDS);
JSON_TYPE(k8s_env_var_source, K8S_ENV_VAR_SOURCE_FIELDS);
JSON_TYPE(k8s_env_var, K8S_ENV_VAR_FIELDS);
JSON_TYPE(k8s_resource_claim, K8S_RESOURCE_CLAIM_FIELDS);
JSON_TYPE(k8s_resource_requirements, K8S_RESOURCE_REQUIREMENTS_FIELDS);
JSON_TYPE(k8s_container_resize_policy, K8S_CONTAINER_RESIZE_POLICY_FIELDS);
JSON_TYPE(k8s_container_restart_rule_on_exit_codes, K8S_CONTAINER_RESTART_RULE_ON_EXIT_CODES_FIELDS);
JSON_TYPE(k8s_container_restart_rule, K8S_CONTAINER_RESTART_RULE_FIELDS);
JSON_TYPE(k8s_volume_mount, K8S_VOLUME_MOUNT_FIELDS);
JSON_TYPE(k8s_volume_device, K8S_VOLUME_DEVICE_FIELDS);
JSON_TYPE(k8s_exec_action, K8S_EXEC_ACTION_FIELDS);
JSON_TYPE(k8s_http_header, K8S_HTTP_HEADER_FIELDS);
JSON_TYPE(k8s_http_get_action, K8S_HTTP_GET_ACTION_FIELDS);
JSON_TYPE(k8s_tcp_socket_action, K8S_TCP_SOCKET_ACTION_FIELDS);
JSON_TYPE(k8s_grpc_action, K8S_GRPC_ACTION_FIELDS);
JSON_TYPE(k8s_probe, K8S_PROBE_FIELDS);
JSON_TYPE(k8s_sleep_action, K8S_SLEEP_ACTION_FIELDS);
JSON_TYPE(k8s_lifecycle_handler, K8S_LIFECYCLE_HANDLER_FIELDS);
JSON_TYPE(k8s_lifecycle, K8S_LIFECYCLE_FIELDS);
JSON_TYPE(k8s_capabilities, K8S_CAPABILITIES_FIELDS);
JSON_TYPE(k8s_se_linux_options, K8S_SE_LINUX_OPTIONS_FIELDS);
JSON_TYPE(k8s_windows_security_context_options, K8S_WINDOWS_SECURITY_CONTEXT_OPTIONS_FIELDS);
JSON_TYPE(k8s_security_profile_oci_base, K8S_SECURITY_PROFILE_OCI_BASE_FIELDS);
JSON_TYPE(k8s_security_profile_oci, K8S_SECURITY_PROFILE_OCI_FIELDS);
JSON_TYPE(k8s_seccomp_profile, K8S_SECCOMP_PROFILE_FIELDS);
JSON_TYPE(k8s_app_armor_profile, K8S_APP_ARMOR_PROFILE_FIELDS);
JSON_TYPE(k8s_cgroup_options, K8S_CGROUP_OPTIONS_FIELDS);
JSON_TYPE(k8s_security_context, K8S_SECURITY_CONTEXT_FIELDS);
JSON_TYPE(k8s_container, K8S_CONTAINER_FIELDS);
JSON_TYPE(k8s_ephemeral_container, K8S_EPHEMERAL_CONTAINER_FIELDS);

JSON_TYPE(k8s_event_source, K8S_EVENT_SOURCE_FIELDS);
JSON_TYPE(k8s_event_series, K8S_EVENT_SERIES_FIELDS);
JSON_TYPE(k8s_event, K8S_EVENT_FIELDS);

JSON_TYPE(k8s_lease_spec, K8S_LEASE_SPEC_FIELDS);
JSON_TYPE(k8s_lease, K8S_LEASE_FIELDS);

JSON_TYPE(k8s_owner_reference, K8S_OWNER_REFERENCE_FIELDS);
JSON_TYPE(k8s_object_meta, K8S_OBJECT_META_FIELDS);
JSON_TYPE(k8s_shard_info, K8S_SHARD_INFO_FIELDS);
JSON_TYPE(k8s_list_meta, K8S_LIST_META_FIELDS);
JSON_TYPE(k8s_label_selector_requirement, K8S_LABEL_SELECTOR_REQUIREMENT_FIELDS);
JSON_TYPE(k8s_label_selector, K8S_LABEL_SELECTOR_FIELDS);
JSON_TYPE(k8s_field_selector_requirement, K8S_FIELD_SELECTOR_REQUIREMENT_FIELDS);
JSON_TYPE(k8s_condition, K8S_CONDITION_FIELDS);

JSON_TYPE(k8s_config_map_node_config_source, K8S_CONFIG_MAP_NODE_CONFIG_SOURCE_FIELDS);
JSON_TYPE(k8s_node_config_source, K8S_NODE_CONFIG_SOURCE_FIELDS);
JSON_TYPE(k8s_node_pod_preemption_policy, K8S_NODE_POD_PREEMPTION_POLICY_FIELDS);
JSON_TYPE(k8s_node_spec, K8S_NODE_SPEC_FIELDS);
JSON_TYPE(k8s_node_condition, K8S_NODE_CONDITION_FIELDS);
JSON_TYPE(k8s_node_address, K8S_NODE_ADDRESS_FIELDS);
JSON_TYPE(k8s_daemon_endpoint, K8S_DAEMON_ENDPOINT_FIELDS);
JSON_TYPE(k8s_node_daemon_endpoints, K8S_NODE_DAEMON_ENDPOINTS_FIELDS);
JSON_TYPE(k8s_node_swap_status, K8S_NODE_SWAP_STATUS_FIELDS);
JSON_TYPE(k8s_node_system_info, K8S_NODE_SYSTEM_INFO_FIELDS);
JSON_TYPE(k8s_container_image, K8S_CONTAINER_IMAGE_FIELDS);
JSON_TYPE(k8s_attached_volume, K8S_ATTACHED_VOLUME_FIELDS);
JSON_TYPE(k8s_node_config_status, K8S_NODE_CONFIG_STATUS_FIELDS);
JSON_TYPE(k8s_node_runtime_handler_features, K8S_NODE_RUNTIME_HANDLER_FEATURES_FIELDS);
JSON_TYPE(k8s_node_runtime_handler, K8S_NODE_RUNTIME_HANDLER_FIELDS);
JSON_TYPE(k8s_node_features, K8S_NODE_FEATURES_FIELDS);
JSON_TYPE(k8s_node_status, K8S_NODE_STATUS_FIELDS);
JSON_TYPE(k8s_node, K8S_NODE_FIELDS);

JSON_TYPE(k8s_local_volume_source, K8S_LOCAL_VOLUME_SOURCE_FIELDS);
JSON_TYPE(k8s_secret_reference, K8S_SECRET_REFERENCE_FIELDS);
JSON_TYPE(k8s_csi_persistent_volume_source, K8S_CSI_PERSISTENT_VOLUME_SOURCE_FIELDS);
JSON_TYPE(k8s_volume_node_affinity, K8S_VOLUME_NODE_AFFINITY_FIELDS);
JSON_TYPE(k8s_in_tree_volume_source, K8S_IN_TREE_VOLUME_SOURCE_FIELDS);
JSON_TYPE(k8s_persistent_volume_legacy, K8S_PERSISTENT_VOLUME_LEGACY_FIELDS);
JSON_TYPE(k8s_persistent_volume_spec, K8S_PERSISTENT_VOLUME_SPEC_FIELDS);
JSON_TYPE(k8s_persistent_volume, K8S_PERSISTENT_VOLUME_FIELDS);
JSON_TYPE(k8s_persistent_volume_claim_condition, K8S_PERSISTENT_VOLUME_CLAIM_CONDITION_FIELDS);
JSON_TYPE(k8s_persistent_volume_claim_status, K8S_PERSISTENT_VOLUME_CLAIM_STATUS_FIELDS);
JSON_TYPE(k8s_persistent_volume_claim, K8S_PERSISTENT_VOLUME_CLAIM_FIELDS);

JSON_TYPE(k8s_csi_token_request, K8S_CSI_TOKEN_REQUEST_FIELDS);
JSON_TYPE(k8s_csi_driver_spec, K8S_CSI_DRIVER_SPEC_FIELDS);
JSON_TYPE(k8s_csi_driver, K8S_CSI_DRIVER_FIELDS);
JSON_TYPE(k8s_volume_node_resources, K8S_VOLUME_NODE_RESOURCES_FIELDS);
JSON_TYPE(k8s_csi_node_driver, K8S_CSI_NODE_DRIVER_FIELDS);
JSON_TYPE(k8s_csi_node_spec, K8S_CSI_NODE_SPEC_FIELDS);
JSON_TYPE(k8s_storage_health_condition, K8S_STORAGE_HEALTH_CONDITION_FIELDS);
JSON_TYPE(k8s_storage_health, K8S_STORAGE_HEALTH_FIELDS);
JSON_TYPE(k8s_csi_node_status, K8S_CSI_NODE_STATUS_FIELDS);
JSON_TYPE(k8s_csi_node, K8S_CSI_NODE_FIELDS);
JSON_TYPE(k8s_volume_error, K8S_VOLUME_ERROR_FIELDS);
JSON_TYPE(k8s_volume_attachment_status, K8S_VOLUME_ATTACHMENT_STATUS_FIELDS);
JSON_TYPE(k8s_volume_attachment, K8S_VOLUME_ATTACHMENT_FIELDS);

JSON_TYPE(k8s_allocated_device, K8S_ALLOCATED_DEVICE_FIELDS);
JSON_TYPE(k8s_device_allocation, K8S_DEVICE_ALLOCATION_FIELDS);
JSON_TYPE(k8s_allocation, K8S_ALLOCATION_FIELDS);
JSON_TYPE(k8s_claim_consumer, K8S_CLAIM_CONSUMER_FIELDS);
JSON_TYPE(k8s_resource_claim_status, K8S_RESOURCE_CLAIM_STATUS_FIELDS);
JSON_TYPE(k8s_resource_claim_object, K8S_RESOURCE_CLAIM_OBJECT_FIELDS);

JSON_TYPE_WITH_DERIVED(k8s_pod, K8S_POD_FIELDS, sizeof(struct k8s_pod) - offsetof(struct k8s_pod, index));

JSON_TYPE(k8s_sysctl, K8S_SYSCTL_FIELDS);
JSON_TYPE(k8s_pod_security_context, K8S_POD_SECURITY_CONTEXT_FIELDS);
JSON_TYPE(k8s_host_alias, K8S_HOST_ALIAS_FIELDS);
JSON_TYPE(k8s_pod_dns_config_option, K8S_POD_DNS_CONFIG_OPTION_FIELDS);
JSON_TYPE(k8s_pod_dns_config, K8S_POD_DNS_CONFIG_FIELDS);
JSON_TYPE(k8s_pod_readiness_gate, K8S_POD_READINESS_GATE_FIELDS);
JSON_TYPE(k8s_pod_os, K8S_POD_OS_FIELDS);
JSON_TYPE(k8s_pod_scheduling_gate, K8S_POD_SCHEDULING_GATE_FIELDS);
JSON_TYPE(k8s_pod_resource_claim, K8S_POD_RESOURCE_CLAIM_FIELDS);
JSON_TYPE(k8s_pod_scheduling_group, K8S_POD_SCHEDULING_GROUP_FIELDS);
JSON_TYPE(k8s_eviction_responder, K8S_EVICTION_RESPONDER_FIELDS);
JSON_TYPE(k8s_pod_spec, K8S_POD_SPEC_FIELDS);

JSON_TYPE(k8s_pod_condition, K8S_POD_CONDITION_FIELDS);
JSON_TYPE(k8s_host_ip, K8S_HOST_IP_FIELDS);
JSON_TYPE(k8s_pod_ip, K8S_POD_IP_FIELDS);
JSON_TYPE(k8s_container_state_waiting, K8S_CONTAINER_STATE_WAITING_FIELDS);
JSON_TYPE(k8s_container_state_running, K8S_CONTAINER_STATE_RUNNING_FIELDS);
JSON_TYPE(k8s_container_state_terminated, K8S_CONTAINER_STATE_TERMINATED_FIELDS);
JSON_TYPE(k8s_container_state, K8S_CONTAINER_STATE_FIELDS);
JSON_TYPE(k8s_image_volume_status, K8S_IMAGE_VOLUME_STATUS_FIELDS);
JSON_TYPE(k8s_volume_status, K8S_VOLUME_STATUS_FIELDS);
JSON_TYPE(k8s_volume_mount_status, K8S_VOLUME_MOUNT_STATUS_FIELDS);
JSON_TYPE(k8s_linux_container_user, K8S_LINUX_CONTAINER_USER_FIELDS);
JSON_TYPE(k8s_container_user, K8S_CONTAINER_USER_FIELDS);
JSON_TYPE(k8s_resource_health, K8S_RESOURCE_HEALTH_FIELDS);
JSON_TYPE(k8s_resource_status, K8S_RESOURCE_STATUS_FIELDS);
JSON_TYPE(k8s_container_status, K8S_CONTAINER_STATUS_FIELDS);
JSON_TYPE(k8s_pod_resource_claim_status, K8S_POD_RESOURCE_CLAIM_STATUS_FIELDS);
JSON_TYPE(k8s_container_extended_resource_request, K8S_CONTAINER_EXTENDED_RESOURCE_REQUEST_FIELDS);
JSON_TYPE(k8s_pod_extended_resource_claim_status, K8S_POD_EXTENDED_RESOURCE_CLAIM_STATUS_FIELDS);
JSON_TYPE(k8s_extra_node_allocatable_resource, K8S_EXTRA_NODE_ALLOCATABLE_RESOURCE_FIELDS);
JSON_TYPE(k8s_volume_health_condition, K8S_VOLUME_HEALTH_CONDITION_FIELDS);
JSON_TYPE(k8s_volume_health_status, K8S_VOLUME_HEALTH_STATUS_FIELDS);
JSON_TYPE(k8s_pod_volume_status, K8S_POD_VOLUME_STATUS_FIELDS);
JSON_TYPE(k8s_pod_status, K8S_POD_STATUS_FIELDS);

JSON_TYPE(k8s_object_reference, K8S_OBJECT_REFERENCE_FIELDS);
JSON_TYPE(k8s_local_object_reference, K8S_LOCAL_OBJECT_REFERENCE_FIELDS);
JSON_TYPE(k8s_typed_local_object_reference, K8S_TYPED_LOCAL_OBJECT_REFERENCE_FIELDS);
JSON_TYPE(k8s_typed_object_reference, K8S_TYPED_OBJECT_REFERENCE_FIELDS);

JSON_TYPE(k8s_runtime_class_overhead, K8S_RUNTIME_CLASS_OVERHEAD_FIELDS);
JSON_TYPE(k8s_runtime_class_scheduling, K8S_RUNTIME_CLASS_SCHEDULING_FIELDS);
JSON_TYPE(k8s_runtime_class, K8S_RUNTIME_CLASS_FIELDS);

JSON_TYPE(k8s_node_selector_requirement, K8S_NODE_SELECTOR_REQUIREMENT_FIELDS);
JSON_TYPE(k8s_node_selector_term, K8S_NODE_SELECTOR_TERM_FIELDS);
JSON_TYPE(k8s_node_selector, K8S_NODE_SELECTOR_FIELDS);
JSON_TYPE(k8s_preferred_scheduling_term, K8S_PREFERRED_SCHEDULING_TERM_FIELDS);
JSON_TYPE(k8s_node_affinity, K8S_NODE_AFFINITY_FIELDS);
JSON_TYPE(k8s_pod_affinity_term, K8S_POD_AFFINITY_TERM_FIELDS);
JSON_TYPE(k8s_weighted_pod_affinity_term, K8S_WEIGHTED_POD_AFFINITY_TERM_FIELDS);
JSON_TYPE(k8s_pod_affinity, K8S_POD_AFFINITY_FIELDS);
JSON_TYPE(k8s_pod_anti_affinity, K8S_POD_ANTI_AFFINITY_FIELDS);
JSON_TYPE(k8s_affinity, K8S_AFFINITY_FIELDS);
JSON_TYPE(k8s_toleration, K8S_TOLERATION_FIELDS);
JSON_TYPE(k8s_taint, K8S_TAINT_FIELDS);
JSON_TYPE(k8s_topology_spread_constraint, K8S_TOPOLOGY_SPREAD_CONSTRAINT_FIELDS);

JSON_TYPE(k8s_secret, K8S_SECRET_FIELDS);

JSON_TYPE(k8s_endpoint_conditions, K8S_ENDPOINT_CONDITIONS_FIELDS);
JSON_TYPE(k8s_endpoint_hint, K8S_ENDPOINT_HINT_FIELDS);
JSON_TYPE(k8s_endpoint_hints, K8S_ENDPOINT_HINTS_FIELDS);
JSON_TYPE(k8s_endpoint, K8S_ENDPOINT_FIELDS);
JSON_TYPE(k8s_endpoint_port, K8S_ENDPOINT_PORT_FIELDS);
JSON_TYPE(k8s_endpoint_slice, K8S_ENDPOINT_SLICE_FIELDS);

JSON_TYPE(k8s_namespace, K8S_NAMESPACE_FIELDS);

JSON_TYPE(k8s_network_policy_port, K8S_NETWORK_POLICY_PORT_FIELDS);
JSON_TYPE(k8s_ip_block, K8S_IP_BLOCK_FIELDS);
JSON_TYPE(k8s_network_policy_peer, K8S_NETWORK_POLICY_PEER_FIELDS);
JSON_TYPE(k8s_network_policy_rule, K8S_NETWORK_POLICY_RULE_FIELDS);
JSON_TYPE(k8s_network_policy_spec, K8S_NETWORK_POLICY_SPEC_FIELDS);
JSON_TYPE(k8s_network_policy, K8S_NETWORK_POLICY_FIELDS);

JSON_TYPE(k8s_service_port, K8S_SERVICE_PORT_FIELDS);
JSON_TYPE(k8s_client_ip_config, K8S_CLIENT_IP_CONFIG_FIELDS);
JSON_TYPE(k8s_session_affinity_config, K8S_SESSION_AFFINITY_CONFIG_FIELDS);
JSON_TYPE(k8s_service_spec, K8S_SERVICE_SPEC_FIELDS);
JSON_TYPE(k8s_port_status, K8S_PORT_STATUS_FIELDS);
JSON_TYPE(k8s_load_balancer_ingress, K8S_LOAD_BALANCER_INGRESS_FIELDS);
JSON_TYPE(k8s_load_balancer_status, K8S_LOAD_BALANCER_STATUS_FIELDS);
JSON_TYPE(k8s_service_status, K8S_SERVICE_STATUS_FIELDS);
JSON_TYPE(k8s_service, K8S_SERVICE_FIELDS);
JSON_TYPE(k8s_service_labels, K8S_SERVICE_LABELS_FIELDS);
JSON_TYPE(k8s_service_annotations, K8S_SERVICE_ANNOTATIONS_FIELDS);
JSON_TYPE(k8s_service_meta, K8S_SERVICE_META_FIELDS);
JSON_TYPE(k8s_service_brief, K8S_SERVICE_BRIEF_FIELDS);
JSON_TYPE(k8s_endpoint_brief, K8S_ENDPOINT_BRIEF_FIELDS);
JSON_TYPE(k8s_slice_brief, K8S_SLICE_BRIEF_FIELDS);
JSON_TYPE(k8s_endpoints_address, K8S_ENDPOINTS_ADDRESS_FIELDS);
JSON_TYPE(k8s_endpoints_port, K8S_ENDPOINTS_PORT_FIELDS);
JSON_TYPE(k8s_endpoints_subset, K8S_ENDPOINTS_SUBSET_FIELDS);
JSON_TYPE(k8s_endpoints, K8S_ENDPOINTS_FIELDS);

JSON_TYPE(k8s_service_cidr_spec, K8S_SERVICE_CIDR_SPEC_FIELDS);
JSON_TYPE(k8s_service_cidr, K8S_SERVICE_CIDR_FIELDS);

JSON_TYPE(k8s_service_account, K8S_SERVICE_ACCOUNT_FIELDS);

JSON_TYPE(k8s_status_cause, K8S_STATUS_CAUSE_FIELDS);
JSON_TYPE(k8s_status_details, K8S_STATUS_DETAILS_FIELDS);
JSON_TYPE(k8s_status, K8S_STATUS_FIELDS);

JSON_TYPE(k8s_field_selector_attributes, K8S_FIELD_SELECTOR_ATTRIBUTES_FIELDS);
JSON_TYPE(k8s_label_selector_attributes, K8S_LABEL_SELECTOR_ATTRIBUTES_FIELDS);
JSON_TYPE(k8s_resource_attributes, K8S_RESOURCE_ATTRIBUTES_FIELDS);
JSON_TYPE(k8s_non_resource_attributes, K8S_NON_RESOURCE_ATTRIBUTES_FIELDS);
JSON_TYPE(k8s_subject_access_review_spec, K8S_SUBJECT_ACCESS_REVIEW_SPEC_FIELDS);
JSON_TYPE(k8s_subject_access_review_status, K8S_SUBJECT_ACCESS_REVIEW_STATUS_FIELDS);
JSON_TYPE(k8s_subject_access_review, K8S_SUBJECT_ACCESS_REVIEW_FIELDS);

JSON_TYPE(k8s_bound_object_reference, K8S_BOUND_OBJECT_REFERENCE_FIELDS);
JSON_TYPE(k8s_token_request_spec, K8S_TOKEN_REQUEST_SPEC_FIELDS);
JSON_TYPE(k8s_token_request_status, K8S_TOKEN_REQUEST_STATUS_FIELDS);
JSON_TYPE(k8s_token_request, K8S_TOKEN_REQUEST_FIELDS);

JSON_TYPE(k8s_token_review_spec, K8S_TOKEN_REVIEW_SPEC_FIELDS);
JSON_TYPE(k8s_user_info, K8S_USER_INFO_FIELDS);
JSON_TYPE(k8s_token_review_status, K8S_TOKEN_REVIEW_STATUS_FIELDS);
JSON_TYPE(k8s_token_review, K8S_TOKEN_REVIEW_FIELDS);

JSON_TYPE(k8s_host_path_volume_source, K8S_HOST_PATH_VOLUME_SOURCE_FIELDS);
JSON_TYPE(k8s_empty_dir_volume_source, K8S_EMPTY_DIR_VOLUME_SOURCE_FIELDS);
JSON_TYPE(k8s_key_to_path, K8S_KEY_TO_PATH_FIELDS);
JSON_TYPE(k8s_secret_volume_source, K8S_SECRET_VOLUME_SOURCE_FIELDS);
JSON_TYPE(k8s_nfs_volume_source, K8S_NFS_VOLUME_SOURCE_FIELDS);
JSON_TYPE(k8s_iscsi_volume_source, K8S_ISCSI_VOLUME_SOURCE_FIELDS);
JSON_TYPE(k8s_persistent_volume_claim_volume_source, K8S_PERSISTENT_VOLUME_CLAIM_VOLUME_SOURCE_FIELDS);
JSON_TYPE(k8s_downward_api_volume_file, K8S_DOWNWARD_API_VOLUME_FILE_FIELDS);
JSON_TYPE(k8s_downward_api_volume_source, K8S_DOWNWARD_API_VOLUME_SOURCE_FIELDS);
JSON_TYPE(k8s_config_map_volume_source, K8S_CONFIG_MAP_VOLUME_SOURCE_FIELDS);
JSON_TYPE(k8s_secret_projection, K8S_SECRET_PROJECTION_FIELDS);
JSON_TYPE(k8s_downward_api_projection, K8S_DOWNWARD_API_PROJECTION_FIELDS);
JSON_TYPE(k8s_config_map_projection, K8S_CONFIG_MAP_PROJECTION_FIELDS);
JSON_TYPE(k8s_service_account_token_projection, K8S_SERVICE_ACCOUNT_TOKEN_PROJECTION_FIELDS);
JSON_TYPE(k8s_cluster_trust_bundle_projection, K8S_CLUSTER_TRUST_BUNDLE_PROJECTION_FIELDS);
JSON_TYPE(k8s_pod_certificate_projection, K8S_POD_CERTIFICATE_PROJECTION_FIELDS);
JSON_TYPE(k8s_volume_projection, K8S_VOLUME_PROJECTION_FIELDS);
JSON_TYPE(k8s_projected_volume_source, K8S_PROJECTED_VOLUME_SOURCE_FIELDS);
JSON_TYPE(k8s_csi_volume_source, K8S_CSI_VOLUME_SOURCE_FIELDS);
JSON_TYPE(k8s_volume_resource_requirements, K8S_VOLUME_RESOURCE_REQUIREMENTS_FIELDS);
JSON_TYPE(k8s_persistent_volume_claim_spec, K8S_PERSISTENT_VOLUME_CLAIM_SPEC_FIELDS);
JSON_TYPE(k8s_persistent_volume_claim_template, K8S_PERSISTENT_VOLUME_CLAIM_TEMPLATE_FIELDS);
JSON_TYPE(k8s_ephemeral_volume_source, K8S_EPHEMERAL_VOLUME_SOURCE_FIELDS);
JSON_TYPE(k8s_image_volume_source, K8S_IMAGE_VOLUME_SOURCE_FIELDS);
JSON_TYPE(k8s_volume_legacy, K8S_VOLUME_LEGACY_FIELDS);
JSON_TYPE(k8s_volume, K8S_VOLUME_FIELDS);

JSON_TYPE(k8s_webhook_service, K8S_WEBHOOK_SERVICE_FIELDS);
JSON_TYPE(k8s_webhook_client, K8S_WEBHOOK_CLIENT_FIELDS);
JSON_TYPE(k8s_webhook, K8S_WEBHOOK_FIELDS);
JSON_TYPE(k8s_mutating_webhook_configuration, K8S_MUTATING_WEBHOOK_CONFIGURATION_FIELDS);

JSON_TYPE(k8s_pod_template, K8S_POD_TEMPLATE_FIELDS);
JSON_TYPE(k8s_rolling_update, K8S_ROLLING_UPDATE_FIELDS);
JSON_TYPE(k8s_update_strategy, K8S_UPDATE_STRATEGY_FIELDS);
JSON_TYPE(k8s_stateful_set_rolling_update, K8S_STATEFUL_SET_ROLLING_UPDATE_FIELDS);
JSON_TYPE(k8s_stateful_set_strategy, K8S_STATEFUL_SET_STRATEGY_FIELDS);
JSON_TYPE(k8s_claim_retention_policy, K8S_CLAIM_RETENTION_POLICY_FIELDS);
JSON_TYPE(k8s_stateful_set_ordinals, K8S_STATEFUL_SET_ORDINALS_FIELDS);
JSON_TYPE(k8s_deployment_spec, K8S_DEPLOYMENT_SPEC_FIELDS);
JSON_TYPE(k8s_replica_set_spec, K8S_REPLICA_SET_SPEC_FIELDS);
JSON_TYPE(k8s_replication_controller_spec, K8S_REPLICATION_CONTROLLER_SPEC_FIELDS);
JSON_TYPE(k8s_daemon_set_spec, K8S_DAEMON_SET_SPEC_FIELDS);
JSON_TYPE(k8s_stateful_set_claim, K8S_STATEFUL_SET_CLAIM_FIELDS);
JSON_TYPE(k8s_stateful_set_spec, K8S_STATEFUL_SET_SPEC_FIELDS);
JSON_TYPE(k8s_job_spec, K8S_JOB_SPEC_FIELDS);
JSON_TYPE(k8s_job_template, K8S_JOB_TEMPLATE_FIELDS);
JSON_TYPE(k8s_cron_job_spec, K8S_CRON_JOB_SPEC_FIELDS);
JSON_TYPE(k8s_deployment, K8S_DEPLOYMENT_FIELDS);
JSON_TYPE(k8s_replica_set, K8S_REPLICA_SET_FIELDS);
JSON_TYPE(k8s_replication_controller, K8S_REPLICATION_CONTROLLER_FIELDS);
JSON_TYPE(k8s_daemon_set, K8S_DAEMON_SET_FIELDS);
JSON_TYPE(k8s_stateful_set, K8S_STATEFUL_SET_FIELDS);
JSON_TYPE(k8s_job, K8S_JOB_FIELDS);
JSON_TYPE(k8s_cron_job, K8S_CRON_JOB_FIELDS);

/* ---- kinds ---- */

#define CERTIFICATES "certificates.k8s.io/v1"
#define STORAGE      "storage.k8s.io/v1"

const struct k8s_kind k8s_kinds[K8S_KIND_NR] = {
    [K8S_KIND_POD] = { "v1", "Pod", "pods", true, &k8s_pod_type },
    [K8S_KIND_NODE] = { "v1", "Node", "nodes", false, &k8s_node_type },
    [K8S_KIND_LEASE] = { "coordination.k8s.io/v1", "Lease", "leases", true, &k8s_lease_type },
    [K8S_KIND_EVENT] = { "v1", "Event", "events", true, &k8s_event_type },
    [K8S_KIND_SECRET] = { "v1", "Secret", "secrets", true, &k8s_secret_type },
    [K8S_KIND_CONFIG_MAP] = { "v1", "ConfigMap", "configmaps", true, &k8s_config_map_type },
    [K8S_KIND_SERVICE] = { "v1", "Service", "services", true, &k8s_service_type },
    [K8S_KIND_SERVICE_ACCOUNT] = { "v1", "ServiceAccount", "serviceaccounts", true, &k8s_service_account_type },
    [K8S_KIND_SERVICE_CIDR] = { "networking.k8s.io/v1", "ServiceCIDR", "servicecidrs", false, &k8s_service_cidr_type },
    [K8S_KIND_ENDPOINT_SLICE] = { "discovery.k8s.io/v1", "EndpointSlice", "endpointslices", true,
                                  &k8s_endpoint_slice_type },
    [K8S_KIND_NAMESPACE] = { "v1", "Namespace", "namespaces", false, &k8s_namespace_type },
    [K8S_KIND_NETWORK_POLICY] = { "networking.k8s.io/v1", "NetworkPolicy", "networkpolicies", true,
                                  &k8s_network_policy_type },
    [K8S_KIND_RUNTIME_CLASS] = { "node.k8s.io/v1", "RuntimeClass", "runtimeclasses", false, &k8s_runtime_class_type },
    [K8S_KIND_PERSISTENT_VOLUME] = { "v1", "PersistentVolume", "persistentvolumes", false,
                                     &k8s_persistent_volume_type },
    [K8S_KIND_PERSISTENT_VOLUME_CLAIM] = { "v1", "PersistentVolumeClaim", "persistentvolumeclaims", true,
                                           &k8s_persistent_volume_claim_type },
    [K8S_KIND_CSI_DRIVER] = { STORAGE, "CSIDriver", "csidrivers", false, &k8s_csi_driver_type },
    [K8S_KIND_CSI_NODE] = { STORAGE, "CSINode", "csinodes", false, &k8s_csi_node_type },
    [K8S_KIND_VOLUME_ATTACHMENT] = { STORAGE, "VolumeAttachment", "volumeattachments", false,
                                     &k8s_volume_attachment_type },
    [K8S_KIND_RESOURCE_CLAIM] = { "resource.k8s.io/v1", "ResourceClaim", "resourceclaims", true,
                                  &k8s_resource_claim_object_type },
    [K8S_KIND_CERTIFICATE_SIGNING_REQUEST] = { CERTIFICATES, "CertificateSigningRequest", "certificatesigningrequests",
                                               false, &k8s_certificate_signing_request_type },
    [K8S_KIND_CLUSTER_TRUST_BUNDLE] = { CERTIFICATES, "ClusterTrustBundle", "clustertrustbundles", false,
                                        &k8s_cluster_trust_bundle_type },
    [K8S_KIND_POD_CERTIFICATE_REQUEST] = { CERTIFICATES, "PodCertificateRequest", "podcertificaterequests", true,
                                           &k8s_pod_certificate_request_type },
    [K8S_KIND_TOKEN_REQUEST] = { "authentication.k8s.io/v1", "TokenRequest", NULL, true, &k8s_token_request_type },
    [K8S_KIND_TOKEN_REVIEW] = { "authentication.k8s.io/v1", "TokenReview", "tokenreviews", false,
                                &k8s_token_review_type },
    [K8S_KIND_SUBJECT_ACCESS_REVIEW] = { "authorization.k8s.io/v1", "SubjectAccessReview", "subjectaccessreviews",
                                         false, &k8s_subject_access_review_type },
    [K8S_KIND_MUTATING_WEBHOOK_CONFIGURATION] = { "admissionregistration.k8s.io/v1", "MutatingWebhookConfiguration",
                                                  "mutatingwebhookconfigurations", false,
                                                  &k8s_mutating_webhook_configuration_type },
    [K8S_KIND_STATUS] = { "v1", "Status", NULL, false, &k8s_status_type },
};

const struct k8s_kind *k8s_kind_of_type(const struct json_type *type)
{
    for (size_t i = 0; i < K8S_KIND_NR; i++)
        if (k8s_kinds[i].type == type)
            return &k8s_kinds[i];
    return NULL;
}

/* ---- integer or string ---- */

/* Exactly, not through a double. */
static int decode_int(const struct json_token *token, int32_t *ret, struct err *err)
{
    bool negative = token->text[0] == '-';
    int64_t v = 0;

    for (size_t i = negative; i < token->len; i++) {
        if (token->text[i] < '0' || token->text[i] > '9')
            return err_set(err, -EINVAL, "expected integer or string, got %.*s",
                           (int)(token->len > 40 ? 40 : token->len), token->text);
        v = v * 10 + (token->text[i] - '0');
        if (v > (int64_t)INT32_MAX + negative)
            return err_set(err, -EINVAL, "%.*s is out of range for a 32-bit integer",
                           (int)(token->len > 40 ? 40 : token->len), token->text);
    }
    *ret = (int32_t)(negative ? -v : v);
    return 0;
}

static int int_or_string_decode(const struct json_token *token, struct arena *arena, void *dest, struct err *err)
{
    struct k8s_int_or_string *v = (struct k8s_int_or_string *)dest;

    if (token->kind == JSON_TOKEN_BOOL)
        return -EINVAL;
    v->has = true;
    if (token->kind == JSON_TOKEN_NUMBER) {
        v->is_int = true;
        return decode_int(token, &v->i, err);
    }
    if (memchr(token->text, '\0', token->len))
        return err_set(err, -EINVAL, "string with a NUL character");
    v->s = arena_strndup(arena, token->text, token->len);
    return v->s ? 0 : -E2BIG;
}

static void int_or_string_encode(const void *value, struct json_writer *w)
{
    const struct k8s_int_or_string *v = (const struct k8s_int_or_string *)value;

    if (v->is_int)
        json_write_int(w, v->i);
    else
        json_write_string(w, v->s ? v->s : "");
}

static uint64_t int_or_string_hash(const void *value)
{
    const struct k8s_int_or_string *v = (const struct k8s_int_or_string *)value;

    return v->is_int ? json_hash_mix(1, (uint64_t)v->i) : json_hash_string(v->s);
}

static const struct json_scalar scalar = {
    .expected = "integer or string",
    .decode = int_or_string_decode,
    .encode = int_or_string_encode,
    .hash = int_or_string_hash,
    .has_string = true,
    .string_offset = offsetof(struct k8s_int_or_string, s),
};

const struct json_type k8s_int_or_string_type = {
    .name = "k8s_int_or_string",
    .shape = JSON_SCALAR,
    .size = sizeof(struct k8s_int_or_string),
    .scalar = &scalar,
};
