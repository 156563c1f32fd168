# This ServiceMonitor scrapes the kubelet API of all nodes, with or without oarsman. kube-prometheus already includes an
# equivalent. The Prometheus Operator maintains the Service with --kubelet-service=kube-system/kubelet.
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: kubelet
  namespace: kube-system
  labels: {app.kubernetes.io/name: kubelet}
spec:
  jobLabel: k8s-app # Dashboards and alerts select job="kubelet".
  selector: {matchLabels: {k8s-app: kubelet}}
  endpoints:
  - &page
    port: https-metrics
    scheme: https
    path: /metrics
    interval: 30s
    honorLabels: true
    bearerTokenFile: /var/run/secrets/kubernetes.io/serviceaccount/token
    tlsConfig: {insecureSkipVerify: true} # Nodes may have self-signed certificates.
    relabelings: [{sourceLabels: [__metrics_path__], targetLabel: metrics_path}]
  - {<<: *page, path: /metrics/cadvisor, honorTimestamps: false}
  - {<<: *page, path: /metrics/probes}
  - {<<: *page, path: /metrics/slis, interval: 5s}
