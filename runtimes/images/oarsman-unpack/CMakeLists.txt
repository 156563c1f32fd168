# SPDX-License-Identifier: Apache-2.0
# Both programs start once per layer, so they link few libraries. digest.c says why the unpacker has GnuTLS.
oarsman_component(rt_unpack_confine
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}
  SOURCES confine.c
  LINK rt_unpack_tree base_confine)

oarsman_program(oarsman-erofs
  SOURCES erofs_main.c
  LINK rt_unpack_tree rt_unpack_confine)

oarsman_program(oarsman-unpack
  SOURCES main.c
  LINK rt_unpack rt_unpack_confine)
# The image store looks for its other helpers beside this one.
add_dependencies(oarsman-unpack oarsman-erofs oarsman-manifest oarsman-pull)
