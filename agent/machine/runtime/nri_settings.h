/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

#include "config/config.h"
#include "nri/nri.h"

/* The result borrows from the configuration. Pure. */
struct nri_config nri_settings(const struct config *c, bool has_cri_backend);
