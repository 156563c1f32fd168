# SPDX-License-Identifier: Apache-2.0
# spin-operator runs a SpinApp with "executor: oarsman" on oarsman nodes. Apply this in the SpinApp's namespace, after
# cluster/runtimeclass.yaml.
apiVersion: core.spinkube.dev/v1alpha1
kind: SpinAppExecutor
metadata:
  name: oarsman
spec:
  createDeployment: true
  deploymentConfig:
    runtimeClassName: oarsman-spin
    installDefaultCACerts: true
