# SPDX-License-Identifier: Apache-2.0
apiVersion: v2
name: oarsman
description: Virtual Kubernetes nodes that run containers and WebAssembly
type: application
version: 0.4.0
appVersion: 0.4.0
