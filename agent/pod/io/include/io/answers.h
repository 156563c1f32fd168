/* SPDX-License-Identifier: Apache-2.0 */
/* answers.h - what others may ask about the pods of this machine (server/server.h), answered. */
#pragma once

#include "io/runner.h"
#include "server/server.h"

struct server_pods answers_of_runner(struct runner *r); /* borrowed */
