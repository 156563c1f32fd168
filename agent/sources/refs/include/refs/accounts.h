/* SPDX-License-Identifier: Apache-2.0 */
/* accounts.h - the service accounts of this node's pods, for image credential providers. */
#pragma once

#include "credentials/credentials.h"

struct accounts;
struct k8s_client;

struct accounts *accounts_new(struct k8s_client *client); /* client is borrowed. */
struct accounts *accounts_free(struct accounts *a);       /* Returns NULL. */
struct credentials_accounts *accounts_port(struct accounts *a);
