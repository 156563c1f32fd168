# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_entry_list LINK rt_layer_tree base_io
  TARGETS runtimes/lib/image/unpack/erofs.c runtimes/lib/image/unpack/inode.c runtimes/lib/image/unpack/tree.c)
