/* SPDX-License-Identifier: Apache-2.0 */
#define PROTOBUF_TABLES
#include "prober_protocol.h"
