// SPDX-License-Identifier: Apache-2.0
//! Converts between the types of the SQL drivers and those of older interfaces. This file is pure.
use crate::databases::ConnectError;
use crate::databases::wit::{postgres1 as v1, postgres3 as v3, postgres4 as v4, rdbms as v2};
use crate::keyvalue::Fault;

macro_rules! host_errors {
    ($($error:ty),*) => {$(
        impl From<ConnectError> for $error {
            fn from(e: ConnectError) -> Self {
                Self::ConnectionFailed(e.into())
            }
        }
        impl From<Fault> for $error {
            fn from(fault: Fault) -> Self {
                Self::Other(fault.into())
            }
        }
    )*};
}
host_errors!(v2::Error, v4::Error);

impl From<v4::Error> for v2::Error {
    fn from(e: v4::Error) -> Self {
        match e {
            v4::Error::ConnectionFailed(text) => Self::ConnectionFailed(text),
            v4::Error::BadParameter(text) => Self::BadParameter(text),
            v4::Error::QueryFailed(v4::QueryError::Text(text)) => Self::QueryFailed(text),
            v4::Error::QueryFailed(v4::QueryError::DbError(e)) => Self::QueryFailed(e.as_text),
            v4::Error::ValueConversionFailed(text) => Self::ValueConversionFailed(text),
            v4::Error::Other(text) => Self::Other(text),
        }
    }
}

impl From<v2::Error> for v1::Error {
    fn from(e: v2::Error) -> Self {
        match e {
            v2::Error::ConnectionFailed(text) => Self::ConnectionFailed(text),
            v2::Error::BadParameter(text) => Self::BadParameter(text),
            v2::Error::QueryFailed(text) => Self::QueryFailed(text),
            v2::Error::ValueConversionFailed(text) => Self::ValueConversionFailed(text),
            v2::Error::Other(text) => Self::OtherError(text),
        }
    }
}

impl From<v4::Error> for v1::Error {
    fn from(e: v4::Error) -> Self {
        v2::Error::from(e).into()
    }
}

/// Converts parameters from an older version, and rows to it. The first list has the cases that it shares with version 4,
/// and the second has those that PostgreSQL lacks.
macro_rules! older {
    ($old:ident, [$($shared:ident)*], [$($unsigned:ident)*]) => {
        impl TryFrom<$old::ParameterValue> for v4::ParameterValue {
            type Error = v2::Error;
            fn try_from(value: $old::ParameterValue) -> Result<Self, v2::Error> {
                match value {
                    $($old::ParameterValue::$shared(value) => Ok(Self::$shared(value)),)*
                    $($old::ParameterValue::$unsigned(_) => {
                        Err(v2::Error::ValueConversionFailed("PostgreSQL has no unsigned integers".into()))
                    })*
                    $old::ParameterValue::DbNull => Ok(Self::DbNull),
                }
            }
        }
        impl From<v4::RowSet> for $old::RowSet {
            fn from(all: v4::RowSet) -> Self {
                let column = |column: v4::Column| $old::Column {
                    name: column.name,
                    data_type: match column.data_type {
                        $(v4::DbDataType::$shared => $old::DbDataType::$shared,)*
                        _ => $old::DbDataType::Other,
                    },
                };
                let value = |value| match value {
                    $(v4::DbValue::$shared(value) => $old::DbValue::$shared(value),)*
                    v4::DbValue::DbNull => $old::DbValue::DbNull,
                    _ => $old::DbValue::Unsupported,
                };
                Self {
                    columns: all.columns.into_iter().map(column).collect(),
                    rows: all.rows.into_iter().map(|row| row.into_iter().map(value).collect()).collect(),
                }
            }
        }
    };
}
older!(v2, [Boolean Int8 Int16 Int32 Int64 Floating32 Floating64 Str Binary], [Uint8 Uint16 Uint32 Uint64]);
older!(v3, [Boolean Int8 Int16 Int32 Int64 Floating32 Floating64 Str Binary Date Time Datetime Timestamp], []);

pub fn upgrade<P: TryInto<v4::ParameterValue>>(parameters: Vec<P>) -> Result<Vec<v4::ParameterValue>, P::Error> {
    parameters.into_iter().map(P::try_into).collect()
}
