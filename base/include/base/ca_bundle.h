/* SPDX-License-Identifier: Apache-2.0 */
/* ca_bundle.h - finds the machine's CA certificates at run time, because a static build runs on any distribution. */
#pragma once

/* Returns SSL_CERT_FILE if it is set, or else the distribution's bundle. Returns NULL if the machine has none. */
const char *ca_bundle_find(void);
