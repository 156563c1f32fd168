/* SPDX-License-Identifier: Apache-2.0 */
/* test_http_system_cas.c - tests the collection of the system's CA certificates. */
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/file.h"
#include "fact.h"
#include "http_private.h"

#define FIRST                                                            \
    "-----BEGIN CERTIFICATE-----\n"                                      \
    "MIHGMHoCAQEwBQYDK2VwMBAxDjAMBgNVBAMMBWZpcnN0MB4XDTI2MTIyNjE3NTE1\n" \
    "MloXDTI2MTIyNzE3NTE1MlowEDEOMAwGA1UEAwwFZmlyc3QwKjAFBgMrZXADIQDE\n" \
    "t1HLGwUG0yvuGlyKSNRmN14Twd/7dbPyqu0dJmiGCTAFBgMrZXADQQDfDTDw3RU8\n" \
    "1hlyud2GXTj4WUqtBpU1OI75dHMpg03aEq3PfV6doLpQULSBD2khPwU5rZoOSn2S\n" \
    "8hr0Jo94a84M\n"                                                     \
    "-----END CERTIFICATE-----\n"
#define SECOND                                                           \
    "-----BEGIN CERTIFICATE-----\n"                                      \
    "MIHIMHwCAQEwBQYDK2VwMBExDzANBgNVBAMMBnNlY29uZDAeFw0yNjEyMjYxNzUx\n" \
    "NTJaFw0yNjEyMjcxNzUxNTJaMBExDzANBgNVBAMMBnNlY29uZDAqMAUGAytlcAMh\n" \
    "AIxF1uwSSQgx/CfEsXbMrxXxrdti9g6y8HKQbTs/WQEqMAUGAytlcANBAL7K1JHs\n" \
    "GuDtd4ob7EsgCETF6aaWgxdODUjtEn1HUY98nGkSoIWTw3nlnnRiD4g2LVjE+x/E\n" \
    "N+Agrd7fZnyHRAU=\n"                                                 \
    "-----END CERTIFICATE-----\n"
#define MALFORMED "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n"

static void put(const char *name, const char *text)
{
    assert_int_equal(path_mkdirs(fact_path("certs/java"), 0755, NULL), 0);
    assert_int_equal(file_write_atomic(AT_FDCWD, fact_path("%s", name), text, strlen(text), 0644, 0, NULL), 0);
}

static void put_link(const char *name, const char *target)
{
    assert_int_equal(symlink(target, fact_path("%s", name)), 0);
}

static void assert_collected(const char *expected)
{
    AUTO(buf_done) struct buf bundle = BUF_INIT(4096);

    assert_int_equal(system_cas_collect(fact_path("certs/bundle.crt"), fact_path("certs"), &bundle), 0);
    assert_string_equal(buf_str(&bundle), expected);
}

FACT(each_certificate_of_a_debian_directory_is_collected_once)
{
    put("certs/bundle.crt", FIRST SECOND);
    put("first.crt", FIRST);
    put("certs/second.pem", "A comment\n" SECOND);
    put_link("certs/first.pem", "../first.crt");
    put_link("certs/1234abcd.0", "first.pem");
    put_link("certs/removed.pem", "../removed.crt");
    assert_collected(FIRST SECOND);
}

FACT(a_certificate_that_the_bundle_lacks_stays_trusted)
{
    put("second.crt", SECOND);
    put_link("certs/second.pem", "../second.crt");
    assert_collected(SECOND);
    put("certs/bundle.crt", FIRST);
    assert_collected(FIRST SECOND);
}

FACT(a_malformed_certificate_does_not_affect_the_others)
{
    put("certs/bundle.crt", FIRST MALFORMED SECOND "-----BEGIN CERTIFICATE-----\nAA");
    assert_collected(FIRST SECOND);
}

FACT(an_incomplete_collection_is_an_error)
{
    AUTO(buf_done) struct buf bundle = BUF_INIT(sizeof(FIRST));

    put("certs/bundle.crt", FIRST SECOND);
    assert_int_equal(system_cas_collect(fact_path("certs/bundle.crt"), fact_path("certs"), &bundle), -E2BIG);
}
