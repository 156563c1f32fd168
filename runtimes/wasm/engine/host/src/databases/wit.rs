// SPDX-License-Identifier: Apache-2.0
//! The bindings of Spin's database interfaces. The drivers use the newest version's types as their data model.
wasmtime::component::bindgen!({
    path: "wit/databases.wit",
    world: "oarsman:databases/databases",
    imports: {
        "spin:postgres/postgres@4.2.0.[constructor]connection-builder": async | trappable,
        default: async,
    },
    with: {
        "fermyon:spin/mqtt@2.0.0.connection": super::Mqtt,
        "fermyon:spin/mysql@2.0.0.connection": super::Mysql,
        "fermyon:spin/postgres@2.0.0.connection": super::Postgres,
        "fermyon:spin/redis@2.0.0.connection": super::Redis,
        "spin:mqtt/mqtt@3.0.0.connection": super::Mqtt,
        "spin:mysql/mysql@3.0.0.connection": super::Mysql,
        "spin:postgres/postgres@3.0.0.connection": super::Postgres,
        "spin:postgres/postgres@4.2.0.connection": super::Postgres,
        "spin:postgres/postgres@4.2.0.connection-builder": super::PostgresTarget,
        "spin:redis/redis@3.0.0.connection": super::Redis,
    },
});

pub use fermyon::spin::{mysql as mysql1, postgres as postgres1, redis as redis1};
pub use fermyon::spin2_0_0::{
    mqtt as mqtt2, mysql as mysql2, postgres as postgres2, rdbms_types as rdbms, redis as redis2,
};
pub use spin::{mqtt::mqtt as mqtt3, mysql::mysql as mysql3, redis::redis as redis3};
pub use spin::{postgres3_0_0::postgres as postgres3, postgres4_2_0::postgres as postgres4};
