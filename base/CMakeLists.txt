# SPDX-License-Identifier: Apache-2.0
# Two targets: base is pure; base_io touches the system and is what a simulator replaces.
pkg_check_modules(UV REQUIRED IMPORTED_TARGET libuv)

oarsman_component(base
  PUBLIC_INCLUDE include
  SOURCES src/arena.c src/array.c src/backoff.c src/buf.c src/err.c src/fair_queue.c src/fair_share.c
          src/map.c src/mem.c src/metrics.c src/rate_limit.c
          src/cidr.c src/cpuset.c src/duration.c src/host_port.c src/ip.c src/path_clean.c src/path_tree.c
          src/redact.c src/rlimits.c src/str.c src/subject.c src/text.c src/version.c)

oarsman_component(base_io
  PUBLIC_INCLUDE include
  SOURCES src/clock.c src/code_pages.c src/counted.c src/crash_log.c src/dir_watch.c src/disk_use.c src/effect.c
          src/fiber.c src/fiber_child.c src/file.c
          src/isolate.c src/local_addresses.c src/log.c src/log_json.c src/loop.c src/mount_table.c src/pass.c src/path.c src/proc.c
          src/proc_child.c src/program.c src/stored_file.c src/tree_walk.c src/unix_socket.c src/worker.c
  LINK base
  LINK_PRIVATE PkgConfig::UV Threads::Threads)

foreach(part certificate confine json state_file protobuf grpc http httpd spdy websocket yaml)
  add_subdirectory(${part})
endforeach()
