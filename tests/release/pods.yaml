# SPDX-License-Identifier: Apache-2.0
# The Service and the host port need nft, and the profile needs libseccomp. The Service has no endpoint until the probe passes.
apiVersion: v1
kind: Service
metadata: { name: web }
spec:
  selector: { app: web }
  ports: [{ port: 80, targetPort: 8080 }]
---
apiVersion: v1
kind: Pod
metadata: { name: container, labels: { app: web } }
spec:
  restartPolicy: Never
  activeDeadlineSeconds: 300
  securityContext: { seccompProfile: { type: RuntimeDefault } }
  containers:
    - name: web
      image: busybox:1
      ports: [{ containerPort: 8080, hostPort: 8080 }]
      readinessProbe: { httpGet: { port: 8080 }, periodSeconds: 1, timeoutSeconds: 30 }
      command: [sh, -c]
      args:
        - |
          echo "served through a Service" >/index.html
          httpd -p 8080 -h /
          until timeout 10 wget -qO- http://web/; do sleep 1; done
---
apiVersion: v1
kind: Pod
metadata: { name: module }
spec:
  runtimeClassName: wasm
  restartPolicy: Never
  containers: [{ name: hello, image: "hello-wasm:1" }]
