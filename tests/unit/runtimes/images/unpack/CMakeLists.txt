# SPDX-License-Identifier: Apache-2.0
pkg_check_modules(COMPRESSORS REQUIRED IMPORTED_TARGET zlib libzstd)
oarsman_unit_test(test_source LINK rt_unpack PkgConfig::COMPRESSORS)
oarsman_unit_test(test_erofs_entry LINK rt_unpack_tree)
