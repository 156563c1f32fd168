# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_entry_list LINK rt_unpack_tree base_io
  TARGETS runtimes/images/unpack/erofs.c runtimes/images/unpack/inode.c runtimes/images/unpack/tree.c)
