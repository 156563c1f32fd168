/* SPDX-License-Identifier: Apache-2.0 */
#define PROTOBUF_TABLES
#include "cri_api/messages.h"
#include "cri_api/lifecycle.h"
