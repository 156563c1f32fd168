/* SPDX-License-Identifier: Apache-2.0 */
/* machine_private.h - what the files of machine/ share with each other and with their tests. */
#pragma once

#include "base/limits.h"
#include "base/mem.h"
#include "machine_info/addresses.h"
#include "machine_info/container.h"
#include "machine_info/energy.h"
#include "machine_info/facts.h"
#include "machine_info/usage.h"

#define TEXT_BYTES (64 * KIB) /* the limit for a file of the kernel or of /etc */

/* The limit of processes and threads, or -1. A lack of memory or descriptors goes to *shortage, which may be NULL. */
int64_t machine_pids_max(struct err *shortage);

struct buf;
/* Appends the file to ret. Returns PATH_PRESENT, PATH_ABSENT or an error. */
int machine_read_below(const char *directory, const char *name, struct buf *ret, struct err *err);

/* ---- addresses.c ---- */

/* The interface of the IPv4 default route with the smallest metric in /proc/net/route. Caller owns; NULL: none.
 * Pure. */
char *default_route_v4(const char *route);
char *default_route_v6(const char *ipv6_route); /* the same from /proc/net/ipv6_route */
/* Writes the first global address of the interface, or else of lo, to ret, which holds INET6_ADDRSTRLEN bytes. Returns
 * false if there is none. Pure. */
struct local_addresses;
bool machine_address_of_interface(const struct local_addresses *all, unsigned index, char *ret);

/* ---- facts.c: texts of the kernel and of /etc, parsed. Pure. ---- */

const char *facts_next_line(const char *s); /* "": there is none */
int64_t facts_number(const char *s);        /* the decimal number that s begins with; -1: none */
/* "MemTotal:  1234 kB" of /proc/meminfo, in bytes; -1: not there. */
int64_t meminfo_bytes(const char *meminfo, const char *key);
char *os_release_name(const char *os_release); /* PRETTY_NAME without its quotes; NULL: not there. Caller owns. */
int64_t loadavg_tasks(const char *loadavg); /* processes and threads in /proc/loadavg ("… 2/345 …"); -1: not there */
int64_t vmstat_number(const char *vmstat, const char *key); /* in /proc/vmstat; -1: not there */
int64_t stat_busy_ticks(const char *stat); /* of all processors together, in /proc/stat; 0: not there */
int64_t stat_user_ticks(const char *stat); /* those of them outside of the kernel */
/* Percentage of the last minute in which tasks waited ("some avg60=12.34" of /proc/pressure/…); -1: not there. */
int64_t pressure_percent(const char *pressure);
/* "x86_64" → "amd64": Go's names, as the API has them. The machine's own name if it is not in the table. */
const char *architecture_of(const char *machine);
