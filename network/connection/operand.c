/* SPDX-License-Identifier: Apache-2.0 */
#include "operand.h"

#include <errno.h>
#include <strings.h>

#include "base/mem.h"
#include "base/str.h"

const char *const connection_protocol_names[] = { [RT_TCP] = "TCP", [RT_UDP] = "UDP", [RT_SCTP] = "SCTP" };

bool connection_protocol_parse(const char *name, enum rt_protocol *ret)
{
    for (enum rt_protocol protocol = RT_TCP; protocol <= RT_SCTP; protocol++) {
        if (strcasecmp(name, connection_protocol_names[protocol]) != 0)
            continue;
        *ret = protocol;
        return true;
    }
    return false;
}

static int operand_copy_name(const char *text, char ret[OPERAND_NAME_BYTES], struct err *err)
{
    const size_t len = strlen(text);

    if (!len || len >= OPERAND_NAME_BYTES || strspn(text, "abcdefghijklmnopqrstuvwxyz0123456789-.") != len)
        return err_set(err, -EINVAL, "\"%.64s\" is not a valid name", text);
    memcpy(ret, text, len + 1);
    return 0;
}

static int operand_parse_port(char *text, struct operand *ret, struct err *err)
{
    const char *port = strsep(&text, "/");
    int64_t number = 0;

    ret->has_protocol = text != NULL;
    if (text && !connection_protocol_parse(text, &ret->protocol))
        return err_set(err, -EINVAL, "expected the protocol tcp, udp or sctp, got \"%.64s\"", text);
    if (port[strspn(port, "-0123456789")])
        return operand_copy_name(port, ret->port_name, err);
    if (str_to_i64(port, 1, UINT16_MAX, &number) < 0)
        return err_set(err, -EINVAL, "expected a port's name or a number from 1 to 65535, got \"%.64s\"", port);
    ret->port = (uint16_t)number;
    return 0;
}

static bool is_routable_unicast(const struct ip_address *a)
{
    const struct ip_address any = { .len = a->len };
    const struct ip_address loopback = { .len = 16, .bytes[15] = 1 };

    if (ip_address_compare(a, &any) == 0 || ip_address_compare(a, &loopback) == 0)
        return false;
    if (a->len == 4)
        return a->bytes[0] != 127 && a->bytes[0] < 224;
    const bool is_link_local = a->bytes[0] == 0xfe && (a->bytes[1] & 0xc0) == 0x80;

    return a->bytes[0] != 0xff && !is_link_local;
}

static int operand_parse_address(const char *text, struct operand *ret, struct err *err)
{
    ret->kind = OPERAND_ADDRESS;
    ret->address = ip_address_parse(text);
    if (!ret->address.len)
        return err_set(err, -EINVAL, "\"%.64s\" is not an IP address", text);
    if (!is_routable_unicast(&ret->address))
        return err_set(err, -EINVAL, "it is not a unicast address that can be routed");
    return 0;
}

/* Returns OPERAND_NAME for any other word. */
static enum operand_kind operand_kind_of(const char *word)
{
    if (str_eq(word, "pod"))
        return OPERAND_POD;
    if (str_eq(word, "service") || str_eq(word, "svc"))
        return OPERAND_SERVICE;
    return OPERAND_NAME;
}

static int operand_parse_name(const char *text, struct operand *ret, struct err *err)
{
    AUTO(strv_free) char **parts = strv_split(text, '/');
    const size_t len = strv_len(parts);

    if (len > 1)
        ret->kind = operand_kind_of(parts[len - 2]);
    const size_t unqualified_len = ret->kind == OPERAND_NAME ? 1 : 2;

    if (!len || len > unqualified_len + 1)
        return err_set(err, -EINVAL, "expected an address, \"node\" or [NAMESPACE/][pod/|service/]NAME");
    if (len > unqualified_len && operand_copy_name(parts[0], ret->namespace_, err) < 0)
        return -EINVAL;
    return operand_copy_name(parts[len - 1], ret->name, err);
}

static int operand_parse_host(char *text, struct operand *ret, struct err *err)
{
    if (text[0] == '[' && str_has_suffix(text, "]")) {
        text[strlen(text) - 1] = '\0';
        return operand_parse_address(text + 1, ret, err);
    }
    if (strchr(text, ':') || ip_address_parse(text).len)
        return operand_parse_address(text, ret, err);
    if (!str_eq(text, "node"))
        return operand_parse_name(text, ret, err);
    ret->kind = OPERAND_NODE;
    return 0;
}

/* An IPv6 address has a port only if it is in brackets. Returns NULL if there is no port. */
static char *find_port_colon(char *text)
{
    char *colon = strrchr(text, ':');

    if (!colon || colon == strchr(text, ':'))
        return colon;
    return colon[-1] == ']' ? colon : NULL;
}

int operand_parse(const char *text, struct operand *ret, struct err *err)
{
    AUTO(free) char *host = xstrdup(text);
    char *colon = find_port_colon(host);
    struct operand operand = { .kind = OPERAND_NAME };

    if (colon)
        *colon = '\0';
    int r = operand_parse_host(host, &operand, err);

    if (r == 0 && colon)
        r = operand_parse_port(colon + 1, &operand, err);
    if (r < 0)
        return r;
    *ret = operand;
    return 0;
}
