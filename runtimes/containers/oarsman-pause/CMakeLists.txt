# SPDX-License-Identifier: Apache-2.0
oarsman_program(oarsman-pause SOURCES pause.c LINK base)
# A shared library of the node would be writable through /proc/1/map_files. Sanitizers cannot be linked statically.
if(NOT OARSMAN_SANITIZE)
  target_link_options(oarsman-pause PRIVATE -static-pie)
endif()
