/* SPDX-License-Identifier: Apache-2.0 */
/* host_addresses.c - finds the addresses of a virtual node's host. */
#include <errno.h>
#include <fcntl.h>

#include "base/mem.h"
#include "base/str.h"
#include "kernel/netlink.h"
#include "network/services.h"

#define IPVS_LINK "kube-ipvs0" /* It has the address of each Service, and no node ports. */

int rt_services_host_addresses(const char *host_process, char ***ret, struct err *err)
{
    AUTO(free) char *path = xasprintf("%s/ns/net", host_process);
    AUTO(close) int netns_fd = open(path, O_RDONLY | O_CLOEXEC);
    AUTO(netlink_close) struct netlink *nl = NULL;
    struct netlink_addresses found;
    int ipvs_index = 0;

    if (netns_fd < 0)
        return err_errno(err, errno, "open %s", path);
    if (netlink_open_in(netns_fd, &nl, err) < 0)
        return err->code;
    (void)netlink_index(nl, IPVS_LINK, &ipvs_index, NULL); /* Most hosts have none. */
    if (netlink_global_addresses_except(nl, ipvs_index, &found, err) < 0)
        return err->code;
    *ret = strv_new();
    for (size_t i = 0; i < found.len; i++)
        strv_push(ret, IP_ADDRESS_TEXT(&found.items[i].address));
    return 0;
}
