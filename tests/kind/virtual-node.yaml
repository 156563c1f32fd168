# SPDX-License-Identifier: Apache-2.0
# The workloads that the test "virtual-node" runs on the virtual node.
apiVersion: v1
kind: ConfigMap
metadata: {name: settings}
data: {value: "config "}
---
apiVersion: v1
kind: Secret
metadata: {name: password}
stringData: {value: "secret "}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 2
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web, inner: "true"}}
    spec:
      tolerations: [{key: oarsman.dev/node, operator: Exists}]
      nodeSelector: {node.oarsman.dev/runtime-oarsman: "true"}
      terminationGracePeriodSeconds: 2
      containers:
      - name: web
        image: busybox:1
        command: [sh, -c, "echo web >/data/index.html; echo started; exec httpd -f -p 8080 -h /data"]
        ports: [{name: http, containerPort: 8080}]
        readinessProbe: {httpGet: {port: 8080}, periodSeconds: 2, timeoutSeconds: 5}
        resources: {requests: {cpu: 10m}, limits: {cpu: 4}} # cgroup v1 rejects a quota above that of the outer pod.
        volumeMounts: [{name: config, mountPath: /config}, {name: secret, mountPath: /secret}, {name: data, mountPath: /data}]
      volumes:
      - {name: config, configMap: {name: settings}}
      - {name: secret, secret: {secretName: password}}
      - {name: data, emptyDir: {}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: wasm}
spec:
  replicas: 2
  selector: {matchLabels: {app: wasm}}
  template:
    metadata: {labels: {app: wasm, inner: "true"}}
    spec:
      runtimeClassName: oarsman-wasm
      containers:
      - name: handler
        image: hello:1
        readinessProbe: {httpGet: {port: 8080}, periodSeconds: 2, timeoutSeconds: 5}
