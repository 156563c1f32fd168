/* SPDX-License-Identifier: Apache-2.0 */
/* nfnetlink.h - the netlink messages that nftables and conntrack share. */
#pragma once

#include <stdint.h>

#include <libmnl/libmnl.h>

/* This is enough for three names of the maximum length and for two keys. Initialize it, because of its padding. */
union nfnetlink_request {
    struct nlmsghdr header;
    char bytes[1280];
};

struct nlmsghdr *nfnetlink_put_header(union nfnetlink_request *request, int type, int flags, uint8_t family);
/* Both return NULL if the attribute is missing. parent may be NULL. */
const struct nlattr *nfnetlink_attr(const struct nlmsghdr *h, uint16_t type);
const struct nlattr *nfnetlink_nested(const struct nlattr *parent, uint16_t type);
/* Sends a dump request and passes each response to fn. It blocks, and returns 0 or -errno. A concurrent change does not
 * fail the dump, because nftables flags it for a change of any table. */
int nfnetlink_dump(const struct nlmsghdr *request, void (*fn)(const struct nlmsghdr *h, void *user), void *user);
/* The same on the socket *fd, which is opened if it is -1, and stays open unless the dump fails. The event loop needs
 * this, because closing a netfilter socket waits for any nftables transaction in progress. */
int nfnetlink_dump_on(int *fd, const struct nlmsghdr *request, void (*fn)(const struct nlmsghdr *h, void *user),
                      void *user);
