/* SPDX-License-Identifier: Apache-2.0 */
#include "streams/streams.h"

#include "fact.h"

FACT(the_first_that_both_know_is_taken)
{
    static const struct {
        enum stream_purpose purpose;
        const char *header, *name;
        bool websocket;
        enum stream_transport transport;
        unsigned version;
    } cases[] = {
        { STREAM_REMOTE_COMMAND, "v5.channel.k8s.io, v4.channel.k8s.io,v3.channel.k8s.io", "v4.channel.k8s.io", false,
          STREAM_SPDY, 4 },
        { STREAM_REMOTE_COMMAND, "v2.channel.k8s.io", "v2.channel.k8s.io", false, STREAM_SPDY, 2 },
        { STREAM_REMOTE_COMMAND, "channel.k8s.io", "channel.k8s.io", false, STREAM_SPDY, 1 },
        { STREAM_PORT_FORWARD, "portforward.k8s.io", "portforward.k8s.io", false, STREAM_SPDY, 1 },
        { STREAM_REMOTE_COMMAND, "v5.channel.k8s.io", "v5.channel.k8s.io", true, STREAM_WEBSOCKET, 5 },
        { STREAM_REMOTE_COMMAND, "channel.k8s.io", "channel.k8s.io", true, STREAM_WEBSOCKET, 3 },
        { STREAM_REMOTE_COMMAND, "v4.base64.channel.k8s.io", "v4.base64.channel.k8s.io", true, STREAM_WEBSOCKET_BASE64,
          4 },
        { STREAM_PORT_FORWARD, "SPDY/3.1+portforward.k8s.io", "SPDY/3.1+portforward.k8s.io", true,
          STREAM_SPDY_IN_WEBSOCKET, 1 },
        { STREAM_PORT_FORWARD, "v4.channel.k8s.io", "v4.channel.k8s.io", true, STREAM_WEBSOCKET, 4 },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char *const names[] = { (char *)(uintptr_t)cases[i].header, NULL };
        const struct stream_offer offer = {
            .method = "GET",
            .connection = "keep-alive, Upgrade",
            .upgrade = cases[i].websocket ? "WebSocket" : "SPDY/3.1",
            .versions = cases[i].websocket ? NULL : names,
            .websocket_key = "dGhlIHNhbXBsZSBub25jZQ==",
            .websocket_version = "13",
            .websocket_protocols = cases[i].websocket ? names : NULL,
        };
        AUTO(stream_agreement_done) struct stream_agreement a = { .accept = NULL };
        struct err err = ERR_INIT;
        int refused = stream_agree(&offer, cases[i].purpose, &a, &err);
        if (refused || a.transport != cases[i].transport || a.version != cases[i].version ||
            !str_eq(a.name, cases[i].name) || !a.accept == cases[i].websocket)
            fail_msg("%s: %d %s", cases[i].header, refused, err.msg);
    }
}

FACT(refusals_are_the_kubelet_s)
{
    static char names[] = "v9.channel.k8s.io,v8.channel.k8s.io";
    char *const unknown[] = { names, NULL };
    struct stream_offer offer = { .method = "POST", .connection = "Upgrade", .upgrade = "SPDY/3.1" };
    struct stream_agreement a;
    struct err err = ERR_INIT;
    assert_int_equal(stream_agree(&offer, STREAM_REMOTE_COMMAND, &a, &err), 400);
    assert_string_equal(err.msg, "unable to upgrade: header X-Stream-Protocol-Version does not exist in request");
    offer.versions = unknown;
    assert_int_equal(stream_agree(&offer, STREAM_REMOTE_COMMAND, &a, &err), 403);
    assert_string_equal(err.msg, "unable to upgrade: unable to negotiate protocol: client supports "
                                 "[v9.channel.k8s.io v8.channel.k8s.io], server accepts [v4.channel.k8s.io "
                                 "v3.channel.k8s.io v2.channel.k8s.io channel.k8s.io]");
    offer.connection = "close";
    assert_int_equal(stream_agree(&offer, STREAM_REMOTE_COMMAND, &a, &err), 400);
    assert_string_equal(err.msg, "Upgrade request required");
    offer = (struct stream_offer){ .method = "GET", .connection = "Upgrade", .upgrade = "websocket" };
    assert_int_equal(stream_agree(&offer, STREAM_REMOTE_COMMAND, &a, &err), 400);
    offer.websocket_key = "x";
    offer.websocket_version = "13";
    offer.websocket_protocols = unknown;
    assert_int_equal(stream_agree(&offer, STREAM_REMOTE_COMMAND, &a, &err), 403);
}

FACT(an_old_websocket_names_no_protocol)
{
    const struct stream_offer offer = { .method = "GET",
                                        .connection = "Upgrade",
                                        .upgrade = "websocket",
                                        .websocket_key = "x",
                                        .websocket_version = "13" };
    AUTO(stream_agreement_done) struct stream_agreement a = { .accept = NULL };
    assert_int_equal(stream_agree(&offer, STREAM_REMOTE_COMMAND, &a, NULL), 0);
    assert_string_equal(a.name, "");
    assert_int_equal(a.version, 3);
}
