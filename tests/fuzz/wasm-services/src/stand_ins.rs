// SPDX-License-Identifier: Apache-2.0
//! What the parsers import from the rest of the host, from tokio-postgres and from Wasmtime. None of it does I/O.
pub use postgres_types as types;
use wasmtime::Result;

pub type WasiBody = bytes::Bytes;

pub struct Column(pub types::Type);

impl Column {
    pub fn name(&self) -> &str {
        "value"
    }
    pub fn type_(&self) -> &types::Type {
        &self.0
    }
}

pub struct Row {
    pub column: Column,
    pub value: Vec<u8>,
}

impl Row {
    pub fn columns(&self) -> &[Column] {
        std::slice::from_ref(&self.column)
    }
    pub fn try_get<'a, I, T: types::FromSql<'a>>(
        &'a self, _: I,
    ) -> Result<T, Box<dyn std::error::Error + Send + Sync>> {
        T::from_sql(&self.column.0, &self.value)
    }
}

pub const CONNECT_TIME: () = ();

#[derive(Debug)]
pub struct Refused(pub String);

impl From<Refused> for wasmtime::Error {
    fn from(refused: Refused) -> Self {
        Self::msg(refused.0)
    }
}

pub fn random() -> u64 {
    0
}

pub async fn within<T>(_: (), work: impl Future<Output = T>) -> T {
    work.await
}

pub mod databases {
    pub mod transport {
        pub type Transport = tokio::io::Empty;

        #[derive(PartialEq)]
        pub struct Endpoint {
            pub host: String,
        }

        impl Endpoint {
            pub fn new(url: &url::Url, _: u16, _: bool) -> Endpoint {
                Endpoint { host: url.host_str().unwrap_or_default().into() }
            }
            pub async fn connect(&self) -> wasmtime::Result<Transport> {
                Ok(tokio::io::empty())
            }
        }
    }
}

pub mod offers {
    /// The limit is lower than the host's, so that reaching it takes little time.
    #[derive(Default)]
    pub struct ResultSize(usize);

    impl ResultSize {
        pub fn add(&mut self, bytes: usize) -> Result<(), String> {
            self.0 += bytes;
            if self.0 > 16 << 20 { Err("the result is too large".into()) } else { Ok(()) }
        }
    }
}

pub mod spin_http {
    use http::{HeaderMap, HeaderName, HeaderValue, Response, StatusCode};

    pub fn to_pairs(_: &HeaderMap) -> Vec<(String, String)> {
        Vec::new()
    }

    pub fn from_pairs(pairs: Vec<(String, String)>) -> wasmtime::Result<HeaderMap> {
        let mut headers = HeaderMap::new();
        for (name, value) in pairs {
            headers.try_append(HeaderName::try_from(name)?, HeaderValue::try_from(value)?)?;
        }
        Ok(headers)
    }

    pub fn buffered_response(
        status: StatusCode, headers: HeaderMap, body: super::WasiBody,
    ) -> Response<super::WasiBody> {
        let mut response = Response::new(body);
        *response.status_mut() = status;
        *response.headers_mut() = headers;
        response
    }
}

pub mod wit {
    pub mod postgres4 {
        pub type Date = (i32, u8, u8);
        pub type Time = (u8, u8, u8, u32);
        type Range<N> = (Option<(N, Bound)>, Option<(N, Bound)>);

        pub enum Bound {
            Inclusive,
            Exclusive,
        }

        pub struct Interval {
            pub micros: i64,
            pub days: i32,
            pub months: i32,
        }

        pub struct Column {
            pub name: String,
            pub data_type: DbDataType,
        }

        macro_rules! values {
            ($($case:ident($value:ty),)*) => {
                pub enum DbDataType { $($case,)* Other(String) }
                pub enum DbValue { $($case($value),)* Unsupported(Vec<u8>), DbNull }
            };
        }
        values! {
            Boolean(bool), Int16(i16), Int32(i32), Int64(i64), Floating32(f32), Floating64(f64),
            Str(String), Binary(Vec<u8>), Uuid(String), Jsonb(Vec<u8>), Decimal(String),
            Date(Date), Time(Time), Datetime((i32, u8, u8, u8, u8, u8, u32)), Interval(Interval),
            RangeInt32(Range<i32>), RangeInt64(Range<i64>), RangeDecimal(Range<String>),
            ArrayInt32(Vec<Option<i32>>), ArrayInt64(Vec<Option<i64>>),
            ArrayDecimal(Vec<Option<String>>), ArrayStr(Vec<Option<String>>),
        }
    }
}
