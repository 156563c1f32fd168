/* SPDX-License-Identifier: Apache-2.0 */
/* contract_cri.h - the parts of the CRI fixture that cri_recovery.c uses too. */
#pragma once

#include "call.h"
#include "cri/client.h"

enum { CRI_PATIENCE_MS = 60000 };

extern struct rt_cri_config cri_config; /* contract_begin() fills it in. */

void cri_open(struct contract *c, const struct rt_cri_config *config); /* This sets c->runtime, and does not wait. */
void cri_wait_until_ready(struct contract *c);
