# SPDX-License-Identifier: Apache-2.0
foreach(directory cgroup seccomp selinux_labels init bundle nri waker sandbox container oci oarsman-run oarsman-pause)
  add_subdirectory(${directory})
endforeach()
