/* SPDX-License-Identifier: Apache-2.0 */
/* cni_kernel.h - the kernel settings that CNI plugins and kube-proxy expect, but do not make themselves. */
#pragma once

#include <stdbool.h>

struct err;

/* Turns forwarding on, and lets iptables see bridged packets. Blocking. */
int rt_cni_prepare_kernel(bool has_ipv6, struct err *err);
