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
        requests: { cpu: 100m, memory: 16Mi } # What it needs when it is awake
        limits: { memory: 64Mi }
