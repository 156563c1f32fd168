# SPDX-License-Identifier: Apache-2.0
# The second pod of "./dev demo cluster". Its image contains hello-http.wat.
apiVersion: v1
kind: Pod
metadata:
  name: wasm
spec:
  runtimeClassName: oarsman-wasm
  containers:
    - name: server
      image: hello-http:1
      readinessProbe: { tcpSocket: { port: 8080 }, periodSeconds: 1 }
