// SPDX-License-Identifier: Apache-2.0
//! Spin's interfaces for outbound MySQL.
use super::{HasOffers, Offers, streamed, with};
use crate::databases::wit::rdbms::{Column, DbValue, Error, ParameterValue, RowSet};
use crate::databases::wit::{mysql1 as v1, mysql2 as v2, mysql3 as v3};
use crate::databases::{Mysql, drivers};
use crate::ffi::Config;
use wasmtime::component::{Accessor, FutureReader, Resource, StreamReader};

type Values = Vec<ParameterValue>;
type Queried = (Vec<Column>, StreamReader<Vec<DbValue>>, FutureReader<Result<(), Error>>);

async fn open(config: &Config, address: String) -> Result<Mysql, Error> {
    Ok(drivers()?.mysql(config, &address).await?)
}

impl v1::Host for Offers<'_> {
    async fn query(&mut self, address: String, sql: String, values: Values) -> Result<RowSet, v1::Error> {
        Ok(open(self.config, address).await?.query(sql, values).await?)
    }
    async fn execute(&mut self, address: String, sql: String, values: Values) -> Result<(), v1::Error> {
        Ok(open(self.config, address).await?.execute(sql, values).await?)
    }
}

impl v2::Host for Offers<'_> {}
impl v2::HostConnection for Offers<'_> {
    async fn open(&mut self, address: String) -> Result<Resource<Mysql>, Error> {
        Ok(self.push(open(self.config, address).await?)?)
    }
    async fn query(&mut self, c: Resource<Mysql>, sql: String, values: Values) -> Result<RowSet, Error> {
        self.cloned(&c)?.query(sql, values).await
    }
    async fn execute(&mut self, c: Resource<Mysql>, sql: String, values: Values) -> Result<(), Error> {
        self.cloned(&c)?.execute(sql, values).await
    }
    destructor!(Mysql);
}

impl v3::Host for Offers<'_> {}
impl v3::HostConnection for Offers<'_> {
    destructor!(Mysql);
}
impl<T: Send> v3::HostConnectionWithStore<T> for HasOffers {
    async fn open(a: &Accessor<T, Self>, address: String) -> Result<Resource<Mysql>, Error> {
        let connection = open(with(a, |o| o.config), address).await?;
        Ok(with(a, |o| o.push(connection))?)
    }
    async fn query(a: &Accessor<T, Self>, c: Resource<Mysql>, sql: String, values: Values) -> Result<Queried, Error> {
        let all = with(a, |o| o.cloned(&c))?.query(sql, values).await?;
        let (rows, end) = streamed(a, all.rows, Ok(())).map_err(|e| Error::Other(e.to_string()))?;
        Ok((all.columns, rows, end))
    }
    async fn execute(a: &Accessor<T, Self>, c: Resource<Mysql>, sql: String, values: Values) -> Result<(), Error> {
        with(a, |o| o.cloned(&c))?.execute(sql, values).await
    }
}
