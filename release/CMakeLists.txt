# SPDX-License-Identifier: Apache-2.0
# Every build compiles startup.c, so that the linters see it. Only a static release links it.
add_library(static_startup OBJECT startup.c)
target_link_libraries(static_startup PRIVATE base oarsman_flags)
if(NOT OARSMAN_SYSROOT)
  return()
endif()

add_executable(nft $<TARGET_OBJECTS:static_startup>) # libnft.a has main().
target_link_libraries(nft PRIVATE -lnft -lnftnl -lmnl oarsman_flags)
target_link_libraries(oarsman PRIVATE static_startup)
target_link_libraries(oarsman-hooks PRIVATE static_startup)
