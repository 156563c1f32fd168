/* SPDX-License-Identifier: Apache-2.0 */
#include "network/links.h"

#include "netlink.h"

int rt_link_delete(const char *name, struct err *err)
{
    AUTO(netlink_close) struct netlink *nl = NULL;
    const int r = netlink_open(&nl, err);

    return r < 0 ? r : netlink_delete_link(nl, name, err);
}
