# Alerts for the built-in network, for the Prometheus Operator. For another Prometheus, everything below "spec:" is a rule file.
# The selector "and on (job, instance) oarsman_network_checked" leaves kube-proxy's nodes to their own alerts.
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: oarsman-network
  namespace: kube-system
  labels: {app.kubernetes.io/name: oarsman}
spec:
  groups:
  - name: oarsman-network
    rules:
    - alert: OarsmanPeersUnreachable
      expr: oarsman_network_unreachable_peers > 0
      for: 10m # A node that reboots is unreachable for a while, too.
      labels: {severity: warning}
      annotations:
        summary: "{{ $labels.instance }} cannot reach the pods of {{ $value }} other nodes."
        description: Run "oarsman diagnose node" on the node.
    - alert: OarsmanServiceRulesStale
      expr: |
        max without (ip_family) (
          time() - kubeproxy_sync_proxy_rules_last_timestamp_seconds > 60
          and kubeproxy_sync_proxy_rules_last_queued_timestamp_seconds > kubeproxy_sync_proxy_rules_last_timestamp_seconds
        )
        and on (job, instance) oarsman_network_checked
      for: 5m
      labels: {severity: critical}
      annotations:
        summary: "{{ $labels.instance }} does not apply the changes of Services."
        description: Run "oarsman diagnose node" on the node.
    - alert: OarsmanNftablesSyncFailing
      expr: increase(oarsman_network_nftables_sync_failures_total[5m]) > 0
      for: 10m
      labels: {severity: warning}
      annotations:
        summary: "{{ $labels.instance }} keeps failing to change the nftables table {{ $labels.table }}."
        description: The agent's log has the error.
    - alert: OarsmanFirewallBlocksPods
      expr: oarsman_network_forward_rules_error == 1
      for: 5m
      labels: {severity: warning}
      annotations:
        summary: "{{ $labels.instance }} cannot add the rules for its pods to the firewall."
        description: Run "oarsman diagnose node" on the node.
    - alert: OarsmanNetworkKeepsBeingChanged
      expr: increase(oarsman_network_repairs_total[15m]) > 10
      for: 15m
      labels: {severity: warning}
      annotations:
        summary: "Another program on {{ $labels.instance }} keeps changing the pod network ({{ $labels.object }})."
        description: Look for a firewall service, a network manager or configuration management.
    - alert: OarsmanPolicyDropsIncreased
      expr: |
        rate(oarsman_network_policy_dropped_packets_total[10m]) > 1
        and rate(oarsman_network_policy_dropped_packets_total[10m]) > 10 * rate(oarsman_network_policy_dropped_packets_total[1h] offset 1h)
      for: 10m
      labels: {severity: info}
      annotations:
        summary: "NetworkPolicies on {{ $labels.instance }} drop ten times as many packets as an hour ago."
        description: The setting network.logPolicyDrops logs the packets, and "oarsman diagnose connection" names the rule.
    - alert: OarsmanServicePacketsDropped
      expr: rate(oarsman_network_service_dropped_packets_total{reason=~"no_endpoints|no_local_endpoints"}[5m]) > 1
      for: 15m
      labels: {severity: info}
      annotations:
        summary: "Clients of {{ $labels.instance }} keep calling a Service that has no endpoint for them ({{ $labels.reason }})."
        description: Look for Services without ready pods.
