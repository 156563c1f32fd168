# SPDX-License-Identifier: Apache-2.0
"""The code that the Python test harnesses share.

system      runs programs, waits for conditions, reports skips and reads /proc
api         has the clients of the API server, the kubelet API and etcd
cluster     starts and removes a control plane, its registry and its nodes
network     creates network namespaces, and runs kube-proxy in one
bench       has the figures, CPU times and bulk writes of benchmarks
inventory   lists what a node could leak, and compares two such lists
play        runs pods with "oarsman play"

A script puts tests/support on its path before it imports these modules:

    sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "support"))
"""
