# SPDX-License-Identifier: Apache-2.0
# This toolchain links every program statically against OARSMAN_SYSROOT, which release/sysroot creates for OARSMAN_CPU.
set(CMAKE_TRY_COMPILE_PLATFORM_VARIABLES OARSMAN_SYSROOT OARSMAN_CPU)
set(triplet ${OARSMAN_CPU}-linux-gnu)
set(libraries ${OARSMAN_SYSROOT}/usr/lib/${triplet})

# A native build uses the headers of the machine, which has the same suite, and so shares the compiler cache with other builds.
if(NOT OARSMAN_CPU STREQUAL CMAKE_HOST_SYSTEM_PROCESSOR)
  set(CMAKE_SYSTEM_NAME Linux)
  set(CMAKE_SYSTEM_PROCESSOR ${OARSMAN_CPU})
  set(CMAKE_C_COMPILER ${triplet}-gcc)
  set(CMAKE_SYSROOT_COMPILE ${OARSMAN_SYSROOT})
  set(CMAKE_CROSSCOMPILING_EMULATOR qemu-${OARSMAN_CPU}-static)
  set(ENV{PKG_CONFIG_LIBDIR} ${libraries}/pkgconfig)
  set(ENV{PKG_CONFIG_SYSROOT_DIR} ${OARSMAN_SYSROOT})
endif()

set(CMAKE_LIBRARY_ARCHITECTURE ${triplet})
set(CMAKE_FIND_ROOT_PATH ${OARSMAN_SYSROOT})
set(CMAKE_FIND_ROOT_PATH_MODE_LIBRARY ONLY)
set(CMAKE_FIND_ROOT_PATH_MODE_PROGRAM NEVER)
set(CMAKE_SYSROOT_LINK ${OARSMAN_SYSROOT})
set(CMAKE_SKIP_RPATH ON)
# Without -B and -L, the compiler would prefer its own copy of libc, which gets no security fixes.
set(CMAKE_EXE_LINKER_FLAGS_INIT "-static-pie -B${libraries} -L${libraries}")
# Unlike shared libraries, the archives of libcurl and GnuTLS do not name their dependencies.
set(CMAKE_C_STANDARD_LIBRARIES_INIT "-lnghttp2 -lgnutls -lhogweed -lnettle -lgmp -ltasn1 -lz -lm")
