/* SPDX-License-Identifier: Apache-2.0 */
/* The operands of "oarsman diagnose connection". */
#include "operand.h"

#include "base/mem.h"
#include "fact.h"

FACT(each_spelling_is_parsed)
{
    static const char *const kinds[] = { [OPERAND_NAME] = "name",
                                         [OPERAND_POD] = "pod",
                                         [OPERAND_SERVICE] = "service",
                                         [OPERAND_ADDRESS] = "address",
                                         [OPERAND_NODE] = "node" };
    /* The kind, the namespace, the name or the address, the port's number and name, and the protocol. */
    static const char *const cases[][2] = {
        { "web", "name||web|0||" },
        { "shop/web:80", "name|shop|web|80||" },
        { "pod/node", "pod||node|0||" },
        { "svc/web:http", "service||web|0|http|" },
        { "pod/service/web:53/udp", "service|pod|web|53||UDP" },
        { "web.shop.svc:3gpp/SCTP", "name||web.shop.svc|0|3gpp|SCTP" },
        { "node:65535", "node|||65535||" },
        { "10.0.0.1:80/tcp", "address||10.0.0.1|80||TCP" },
        { "fd00::1:80", "address||fd00::1:80|0||" },
        { "[fd00::1]", "address||fd00::1|0||" },
        { "[fd00::1]:80/udp", "address||fd00::1|80||UDP" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct operand o;

        assert_int_equal(operand_parse(cases[i][0], &o, NULL), 0);
        AUTO(free)
        char *text = xasprintf("%s|%s|%s|%d|%s|%s", kinds[o.kind], o.namespace_,
                               o.address.len ? IP_ADDRESS_TEXT(&o.address) : o.name, o.port, o.port_name,
                               o.has_protocol ? connection_protocol_names[o.protocol] : "");

        assert_string_equal(text, cases[i][1]);
    }
}

FACT(an_error_names_the_wrong_part)
{
    static const char *const cases[][2] = {
        { "", "expected an address, \"node\" or [NAMESPACE/][pod/|service/]NAME" },
        { "shop/deployment/web", "expected an address, \"node\" or [NAMESPACE/][pod/|service/]NAME" },
        { "shop/", "\"\" is not a valid name" },
        { "Web", "\"Web\" is not a valid name" },
        { "web:", "expected a port's name or a number from 1 to 65535, got \"\"" },
        { "web:0", "expected a port's name or a number from 1 to 65535, got \"0\"" },
        { "web:65536", "expected a port's name or a number from 1 to 65535, got \"65536\"" },
        { "web:80/icmp", "expected the protocol tcp, udp or sctp, got \"icmp\"" },
        { "[web]:80", "\"web\" is not an IP address" },
        { "fd00::1/udp", "\"fd00::1/udp\" is not an IP address" },
        { "127.0.0.1:80", "it is not a unicast address that can be routed" },
        { "0.0.0.0", "it is not a unicast address that can be routed" },
        { "224.0.0.1", "it is not a unicast address that can be routed" },
        { "[fe80::1]:80", "it is not a unicast address that can be routed" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct err err = ERR_INIT;
        struct operand o;

        assert_true(operand_parse(cases[i][0], &o, &err) < 0);
        assert_string_equal(err.msg, cases[i][1]);
    }
}
