# SPDX-License-Identifier: Apache-2.0
# The pods of "./dev demo cluster". The toleration admits them to an oarsman node, and the image decides how each one runs.
apiVersion: v1
kind: Pod
metadata:
  name: container
spec:
  tolerations:
    - { key: oarsman.dev/node, operator: Exists }
  terminationGracePeriodSeconds: 1
  containers:
    - name: server
      image: busybox:1
      command: [sh, -c, "echo Hello from a container >/tmp/index.html; exec httpd -f -v -p 8080 -h /tmp"]
      readinessProbe: { tcpSocket: { port: 8080 }, periodSeconds: 1 }
---
apiVersion: v1
kind: Pod
metadata:
  name: wasm
spec:
  tolerations:
    - { key: oarsman.dev/node, operator: Exists }
  containers:
    - name: server
      image: hello-http:1
      readinessProbe: { tcpSocket: { port: 8080 }, periodSeconds: 1 }
