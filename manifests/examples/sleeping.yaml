# SPDX-License-Identifier: Apache-2.0
# A web server that sleeps after a minute without requests. Its node needs --pod-sleep=true.
apiVersion: v1
kind: Pod
metadata:
  name: preview
  annotations:
    oarsman.dev/sleep-after: 60s
spec:
  tolerations:
    - { key: oarsman.dev/node, operator: Exists }
  containers:
    - name: web
      image: busybox:1
      command: [sh, -c, "date > /tmp/index.html; exec httpd -f -p 8080 -h /tmp"]
      readinessProbe:
        httpGet: { port: 8080 }
      resources:
        requests: { cpu: 1m, memory: 2Mi } # The scheduler counts these while the pod sleeps.
        limits: { memory: 64Mi }
