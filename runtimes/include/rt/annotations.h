/* SPDX-License-Identifier: Apache-2.0 */
/* annotations.h - the container annotation that list() must return. A backend may omit the others to save memory. */
#pragma once

/* The container was created without its CPU quota, which the agent sets later. */
#define RT_ANNOTATION_BOOST "oarsman.dev/startup-cpu-boost"
