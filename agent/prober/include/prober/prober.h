/* SPDX-License-Identifier: Apache-2.0 */
/*
 * prober.h - the process that reads the responses to HTTP and gRPC checks.
 *
 * The agent starts it by executing its own program under this name. A program that uses check.h must therefore call
 * prober_main() when argv[0] is PROBER_NAME.
 */
#pragma once

#define PROBER_NAME "oarsman-prober"

/* Confines the process, and serves the agent until that closes the channel. Returns the exit code. */
int prober_main(void);
