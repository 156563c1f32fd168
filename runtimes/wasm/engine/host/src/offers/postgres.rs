// SPDX-License-Identifier: Apache-2.0
//! Spin's interfaces for outbound PostgreSQL.
#![allow(clippy::result_large_err)] // The interface defines the error type.
use super::rdbms::upgrade;
use super::{HasOffers, Offers, with};
use crate::databases::wit::{postgres1 as v1, postgres2 as v2, postgres3 as v3, postgres4 as v4};
use crate::databases::{Postgres, PostgresTarget as Target, drivers};
use crate::ffi::Config;
use crate::keyvalue::Fault;
use rustls::pki_types::{CertificateDer, pem::PemObject};
use std::pin::Pin;
use std::task::{Context, Poll};
use tokio::sync::mpsc;
use v4::{Column, DbValue, Error};
use wasmtime::StoreContextMut;
use wasmtime::component::{Accessor, Destination, FutureReader, Resource, StreamProducer, StreamReader, StreamResult};

type Handle = Resource<Postgres>;
type Values = Vec<v4::ParameterValue>;
type Queried = (Vec<Column>, StreamReader<Vec<DbValue>>, FutureReader<Result<(), Error>>);

async fn open(config: &Config, target: Target) -> Result<Postgres, Error> {
    Ok(drivers()?.postgres(config, target).await?)
}

async fn open_async<T>(a: &Accessor<T, HasOffers>, target: Target) -> Result<Handle, Error> {
    let connection = open(with(a, |o| o.config), target).await?;
    Ok(with(a, |o| o.push(connection))?)
}

impl Offers<'_> {
    async fn implicit_connection(&mut self, address: String) -> Result<Postgres, Error> {
        let connection = match self.state.postgres.take().filter(|(last, _)| *last == address) {
            // A silent reconnection would run the rest of a transaction outside it.
            Some((_, lost)) if lost.is_closed() => {
                return Err(Error::ConnectionFailed("the connection is closed".into()));
            }
            Some((_, connection)) => connection,
            None => open(self.config, address.clone().into()).await?,
        };
        self.state.postgres = Some((address, connection.clone()));
        Ok(connection)
    }
}

impl v1::Host for Offers<'_> {
    async fn query(
        &mut self, address: String, sql: String, values: Vec<v1::ParameterValue>,
    ) -> Result<v1::RowSet, v1::Error> {
        Ok(self.implicit_connection(address).await?.query(sql, upgrade(values)?).await?.into())
    }
    async fn execute(
        &mut self, address: String, sql: String, values: Vec<v1::ParameterValue>,
    ) -> Result<u64, v1::Error> {
        Ok(self.implicit_connection(address).await?.execute(sql, upgrade(values)?).await?)
    }
}

macro_rules! older {
    ($v:ident) => {
        impl $v::Host for Offers<'_> {}
        impl $v::HostConnection for Offers<'_> {
            async fn open(&mut self, address: String) -> Result<Handle, $v::Error> {
                Ok(v4::HostConnection::open(self, address).await?)
            }
            async fn query(
                &mut self, c: Handle, sql: String, values: Vec<$v::ParameterValue>,
            ) -> Result<$v::RowSet, $v::Error> {
                Ok(self.cloned(&c)?.query(sql, upgrade(values)?).await?.into())
            }
            async fn execute(
                &mut self, c: Handle, sql: String, values: Vec<$v::ParameterValue>,
            ) -> Result<u64, $v::Error> {
                Ok(self.cloned(&c)?.execute(sql, upgrade(values)?).await?)
            }
            destructor!(Postgres);
        }
    };
}
older!(v2);
older!(v3);

impl v4::Host for Offers<'_> {}
impl v4::HostConnection for Offers<'_> {
    async fn open(&mut self, address: String) -> Result<Handle, Error> {
        Ok(self.push(open(self.config, address.into()).await?)?)
    }
    async fn query(&mut self, c: Handle, sql: String, values: Values) -> Result<v4::RowSet, Error> {
        self.cloned(&c)?.query(sql, values).await
    }
    async fn execute(&mut self, c: Handle, sql: String, values: Values) -> Result<u64, Error> {
        self.cloned(&c)?.execute(sql, values).await
    }
    destructor!(Postgres);
}

struct RowProducer(mpsc::Receiver<Vec<DbValue>>);

impl<T> StreamProducer<T> for RowProducer {
    type Item = Vec<DbValue>;
    type Buffer = Option<Vec<DbValue>>;

    fn poll_produce<'a>(
        mut self: Pin<&mut Self>, cx: &mut Context<'_>, _: StoreContextMut<'a, T>,
        mut destination: Destination<'a, Self::Item, Self::Buffer>, finish: bool,
    ) -> Poll<wasmtime::Result<StreamResult>> {
        Poll::Ready(Ok(match self.0.poll_recv(cx) {
            Poll::Pending if finish => StreamResult::Cancelled,
            Poll::Pending => return Poll::Pending,
            Poll::Ready(None) => StreamResult::Dropped,
            Poll::Ready(row) => {
                destination.set_buffer(row);
                StreamResult::Completed
            }
        }))
    }
}

impl<T: Send> v4::HostConnectionWithStore<T> for HasOffers {
    async fn open_async(a: &Accessor<T, Self>, address: String) -> Result<Handle, Error> {
        open_async(a, address.into()).await
    }
    async fn query_async(a: &Accessor<T, Self>, c: Handle, sql: String, values: Values) -> Result<Queried, Error> {
        let stream = with(a, |o| o.cloned(&c))?.stream(sql, values).await?;
        a.with(|mut access| {
            let rows = StreamReader::new(&mut access, RowProducer(stream.rows))?;
            Ok((stream.columns, rows, FutureReader::new(&mut access, stream.end)?))
        })
        .map_err(|e: wasmtime::Error| Error::Other(e.to_string()))
    }
    async fn execute_async(a: &Accessor<T, Self>, c: Handle, sql: String, values: Values) -> Result<u64, Error> {
        with(a, |o| o.cloned(&c))?.execute(sql, values).await
    }
}

impl v4::HostConnectionBuilder for Offers<'_> {
    async fn new(&mut self, address: String) -> wasmtime::Result<Resource<Target>> {
        Ok(self.table.push(address.into())?)
    }
    async fn set_ca_root(&mut self, builder: Resource<Target>, pem: String) -> Result<(), Error> {
        let roots = CertificateDer::pem_slice_iter(pem.as_bytes()).collect::<Result<Vec<_>, _>>().unwrap_or_default();
        if roots.is_empty() {
            return Err(Error::Other("the root certificate is not in PEM format".into()));
        }
        self.table.get_mut(&builder).map_err(Fault::from)?.roots = roots;
        Ok(())
    }
    async fn build(&mut self, builder: Resource<Target>) -> Result<Handle, Error> {
        let connection = open(self.config, self.cloned(&builder)?).await?;
        Ok(self.push(connection)?)
    }
    destructor!(Target);
}
impl<T: Send> v4::HostConnectionBuilderWithStore<T> for HasOffers {
    async fn build_async(a: &Accessor<T, Self>, builder: Resource<Target>) -> Result<Handle, Error> {
        open_async(a, with(a, |o| o.cloned(&builder))?).await
    }
}
