/* SPDX-License-Identifier: Apache-2.0 */
/* plugins.h - connects the containers of a manager, and their sandboxes, with NRI plugins. */
#pragma once

#include "nri/nri.h"

/* config.host is filled in here. */
void rt_containers_start_nri(struct rt_containers *containers, struct nri_config config);
/* Call this before the manager is freed. It runs the loop, as nri_free() does. */
void rt_containers_stop_nri(struct rt_containers *containers);
