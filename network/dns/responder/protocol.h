/* SPDX-License-Identifier: Apache-2.0 */
/*
 * protocol.h - what the agent passes to oarsman-dns.
 *
 *   oarsman-dns DOMAIN RESOLV-CONF POD-ADDRESS POD-PORT [OWN-ADDRESS...]
 *
 * Other names go to a pod of the DNS Service, which knows the cluster's stub domains, and then to the servers of
 * RESOLV-CONF, except those that would lead back here. Both arguments may be empty.
 *
 * The zone has one record in each line, in any order. Names are in lower case, and have no final dot:
 *
 *   NAME A|AAAA|CNAME|PTR|TXT VALUE
 *   NAME SRV TARGET PORT
 *   NAME EMPTY -                      The name exists, even if it has no record.
 */
#pragma once

#include "base/limits.h"

#define LIMIT_DNS_ZONE_BYTES (128 * MIB) /* about 150,000 endpoints of headless Services with one port */

/* The sockets are bound and non-blocking. The UDP socket reports packet information, and the TCP socket listens. */
enum { DNS_ZONE_FD = 0, DNS_UDP_FD = 3, DNS_TCP_FD = 4 };
