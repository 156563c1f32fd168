/* SPDX-License-Identifier: Apache-2.0 */
/*
 * challenge.h - what a host asks for when it responds with 401. Pure.
 *
 * Spec: RFC 9110, section 11.6.1; distribution specification, token authentication
 */
#pragma once

enum challenge_kind { CHALLENGE_NONE, CHALLENGE_BASIC, CHALLENGE_BEARER };

struct challenge {
    enum challenge_kind kind; /* It is CHALLENGE_NONE if no scheme is supported. */
    char realm[1024];         /* For CHALLENGE_BEARER, this is the URL of the token server, and not empty. */
    char service[256], scope[1024], error[128];
};

/* Parses the value of a WWW-Authenticate header, which may be NULL or hold several challenges. Bearer is preferred. A
 * parameter that does not fit counts as absent. */
void challenge_parse(const char *header, struct challenge *ret);
