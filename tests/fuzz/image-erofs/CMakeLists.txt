# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_entry_list LINK rt_layer_tree base_io)
