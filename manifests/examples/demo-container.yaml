# SPDX-License-Identifier: Apache-2.0
# The first pod of "./dev demo cluster". Its RuntimeClass brings it to an oarsman node.
apiVersion: v1
kind: Pod
metadata:
  name: container
spec:
  runtimeClassName: oarsman
  terminationGracePeriodSeconds: 1
  containers:
    - name: server
      image: busybox:1
      command: [sh, -c, "echo Hello from a container >/tmp/index.html; exec httpd -f -v -p 8080 -h /tmp"]
      readinessProbe: { tcpSocket: { port: 8080 }, periodSeconds: 1 }
