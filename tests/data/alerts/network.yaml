# Cases for "promtool test rules". rules.yaml is the spec of manifests/monitoring/alerts.yaml. Each case has a node that must raise the
# alert, and one with a harmless event that must not.
rule_files: [rules.yaml]
tests:
- name: a peer stays unreachable
  interval: 1m
  input_series:
  - {series: 'oarsman_network_unreachable_peers{instance="bad"}', values: 2x30}
  - {series: 'oarsman_network_unreachable_peers{instance="good"}', values: 0x14 1x15}
  alert_rule_test:
  - eval_time: 20m
    alertname: OarsmanPeersUnreachable
    exp_alerts:
    - exp_labels: {instance: bad, severity: warning}
      exp_annotations:
        summary: bad cannot reach the pods of 2 other nodes.
        description: Run "oarsman diagnose node" on the node.

- name: a change of a Service is not applied
  interval: 1m
  input_series:
  - {series: 'kubeproxy_sync_proxy_rules_last_timestamp_seconds{instance="bad",ip_family="IPv4"}', values: 10x30}
  - {series: 'kubeproxy_sync_proxy_rules_last_timestamp_seconds{instance="bad",ip_family="IPv6"}', values: 10x30}
  - {series: 'kubeproxy_sync_proxy_rules_last_queued_timestamp_seconds{instance="bad",ip_family="IPv4"}', values: 11x30}
  - {series: 'kubeproxy_sync_proxy_rules_last_queued_timestamp_seconds{instance="bad",ip_family="IPv6"}', values: 11x30}
  - {series: 'kubeproxy_sync_proxy_rules_last_timestamp_seconds{instance="idle"}', values: 10x30}
  - {series: 'kubeproxy_sync_proxy_rules_last_queued_timestamp_seconds{instance="idle"}', values: 9x30}
  - {series: 'kubeproxy_sync_proxy_rules_last_timestamp_seconds{instance="busy"}', values: 0+60x30}
  - {series: 'kubeproxy_sync_proxy_rules_last_queued_timestamp_seconds{instance="busy"}', values: 1+60x30}
  - {series: 'kubeproxy_sync_proxy_rules_last_timestamp_seconds{instance="kube-proxy"}', values: 10x30}
  - {series: 'kubeproxy_sync_proxy_rules_last_queued_timestamp_seconds{instance="kube-proxy"}', values: 11x30}
  - {series: 'oarsman_network_checked{instance="bad"}', values: 1x30}
  - {series: 'oarsman_network_checked{instance="idle"}', values: 1x30}
  - {series: 'oarsman_network_checked{instance="busy"}', values: 1x30}
  promql_expr_test:
  - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
    eval_time: 20m
    exp_samples: [{labels: '{alertname="OarsmanServiceRulesStale",instance="bad"}', value: 1}]

- name: transactions keep failing
  interval: 1m
  input_series:
  - {series: 'oarsman_network_nftables_sync_failures_total{instance="bad",table="t"}', values: 0+6x30}
  - {series: 'oarsman_network_nftables_sync_failures_total{instance="good",table="t"}', values: 0x16 2x13}
  promql_expr_test:
  - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
    eval_time: 20m
    exp_samples: [{labels: '{alertname="OarsmanNftablesSyncFailing",instance="bad"}', value: 1}]

- name: the firewall cannot be changed
  interval: 1m
  input_series:
  - {series: 'oarsman_network_forward_rules_error{instance="bad"}', values: 1x30}
  - {series: 'oarsman_network_forward_rules_error{instance="good"}', values: 0x18 1x2}
  promql_expr_test:
  - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
    eval_time: 20m
    exp_samples: [{labels: '{alertname="OarsmanFirewallBlocksPods",instance="bad"}', value: 1}]

- name: another program undoes each repair
  interval: 1m
  input_series:
  - {series: 'oarsman_network_repairs_total{instance="bad",object="bridge"}', values: 0+1x60}
  - {series: 'oarsman_network_repairs_total{instance="good",object="nftables"}', values: 0x20 4x40}
  promql_expr_test:
  - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
    eval_time: 35m
    exp_samples: [{labels: '{alertname="OarsmanNetworkKeepsBeingChanged",instance="bad"}', value: 1}]

- name: a policy begins to drop packets
  interval: 1m
  input_series:
  - {series: 'oarsman_network_policy_dropped_packets_total{instance="bad"}', values: 0x120 600+600x30}
  - {series: 'oarsman_network_policy_dropped_packets_total{instance="steady"}', values: 0+600x151}
  - {series: 'oarsman_network_policy_dropped_packets_total{instance="few"}', values: 0x120 1+1x30}
  promql_expr_test:
  - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
    eval_time: 145m
    exp_samples: [{labels: '{alertname="OarsmanPolicyDropsIncreased",instance="bad"}', value: 1}]

- name: clients call a Service without endpoints
  interval: 1m
  input_series:
  - {series: 'oarsman_network_service_dropped_packets_total{instance="bad",reason="no_endpoints"}', values: 0+600x30}
  - {series: 'oarsman_network_service_dropped_packets_total{instance="good",reason="source_range"}', values: 0+600x30}
  promql_expr_test:
  - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
    eval_time: 25m
    exp_samples: [{labels: '{alertname="OarsmanServicePacketsDropped",instance="bad"}', value: 1}]
