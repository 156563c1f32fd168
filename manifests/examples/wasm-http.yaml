# SPDX-License-Identifier: Apache-2.0
# A web handler behind a Service: a component that exports wasi:http/incoming-handler. Who listens is the node: on the
# container's first declared port, with a fresh instance of the component for each request.
# manifests/cluster/runtimeclass.yaml goes first.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: wasm-http
spec:
  replicas: 3
  selector:
    matchLabels: { app: wasm-http }
  template:
    metadata:
      labels: { app: wasm-http }
      annotations:
        # Where the handler may send requests of its own; without this line: anywhere.
        wasm.oarsman.dev/allowed-hosts: '["api.example.com", "*.internal.example.com:8443"]'
    spec:
      runtimeClassName: oarsman-wasm
      containers:
        - name: handler
          image: 127.0.0.1:5000/http-wasm:1
          ports:
            - { name: http, containerPort: 8080 }
          env:
            - { name: GREETING, value: Hello }
          resources:
            requests: { cpu: 5m, memory: 8Mi }
            limits: { memory: 64Mi }
---
apiVersion: v1
kind: Service
metadata:
  name: wasm-http
spec:
  selector: { app: wasm-http }
  ports:
    - { name: http, port: 80, targetPort: http }
