# SPDX-License-Identifier: Apache-2.0
# A WebAssembly program that runs once. Its image is an OCI artifact with one .wasm file: a module with a main function
# (WASI 0.1), or a component that exports wasi:cli/run.
# On a cluster (manifests/cluster/runtimeclass.yaml goes first):  kubectl apply -f wasm-command.yaml
# Without a cluster:                                               oarsman play wasm-command.yaml
apiVersion: v1
kind: Pod
metadata:
  name: wasm-command
spec:
  runtimeClassName: oarsman-wasm # brings the pod to a node that runs WebAssembly
  restartPolicy: Never
  containers:
    - name: hello
      image: 127.0.0.1:5000/hello-wasm:1
      # A program finds what it finds in a container: arguments (its name comes first), environment, files; and it has
      # an exit code.
      command: [hello]
      args: [world]
      env:
        - name: POD_NAME
          valueFrom: { fieldRef: { fieldPath: metadata.name } }
      volumeMounts:
        - { name: scratch, mountPath: /scratch } # a folder that the program may open; it sees no other file of the node
      resources:
        requests: { cpu: 5m, memory: 2Mi }
        limits: { memory: 32Mi } # the program's memory, and the host's around it
  volumes:
    - name: scratch
      emptyDir: {}
