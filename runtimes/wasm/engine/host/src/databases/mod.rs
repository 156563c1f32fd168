// SPDX-License-Identifier: Apache-2.0
//! Connections to Redis, PostgreSQL and MySQL.

/// Makes the drivers available. There are none yet.
pub fn enable_drivers() {}
