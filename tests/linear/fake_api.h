/* SPDX-License-Identifier: Apache-2.0 */
/* fake_api.h - replaces the API client with a server that has every object that a pod can refer to. */
#pragma once

#include "k8s/object.h"

struct loop;

/* object is the ConfigMap or Secret that every name of its kind refers to, or NULL. Other objects are small. */
void fake_api_start(struct loop *loop, struct k8s_object *object);
struct k8s_object *fake_api_decode(const struct json_type *type, const char *json); /* The quotes are single ones. */
