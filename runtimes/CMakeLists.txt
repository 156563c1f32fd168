# SPDX-License-Identifier: Apache-2.0
foreach(directory
    lib/operation lib/cgroup lib/seccomp lib/selinux lib/network lib/sandbox lib/init lib/bundle lib/image lib/container lib/wasm
    lib/confine lib/nri lib/waker
    backends/oci backends/wasm backends/cri router
    programs/oarsman-run programs/oarsman-pause programs/oarsman-unpack programs/oarsman-wasm programs/oarsman-wasm-compile
    programs/oarsman-pull programs/oarsman-manifest)
  add_subdirectory(${directory})
endforeach()
