// SPDX-License-Identifier: Apache-2.0
//! Calls key-value stores, SQLite and the blob store.
use crate::cloud::wasi::blobstore::blobstore;
use crate::cloud::wasi::blobstore::types::{IncomingValue, ObjectId, OutgoingValue};
use crate::sdk::fermyon::spin::{key_value, sqlite};
use crate::sdk::wasi::keyvalue::{atomics, batch, store};
use crate::{Calls, Outcome, each, show, strings};

fn text(bytes: Vec<u8>) -> String {
    String::from_utf8(bytes).unwrap()
}

pub fn key_value(label: &str, calls: Calls) -> Outcome {
    let store = key_value::open(label).map_err(show)?;
    each(calls, |words| match words {
        ["get", key] => show(key_value::get(store, key).map(text)),
        ["set", key, value] => show(key_value::set(store, key, value.as_bytes())),
        ["delete", key] => show(key_value::delete(store, key)),
        ["exists", key] => show(key_value::exists(store, key)),
        ["keys"] => show(key_value::get_keys(store)),
        _ => {
            key_value::close(store);
            "closed".into()
        }
    })
}

/// Appends one byte with compare-and-swap, and returns the number of attempts. A write may interfere with the first one.
fn append(bucket: &store::Bucket, key: &str, interference: &[&str]) -> Result<u32, store::Error> {
    let (mut cas, mut attempts) = (atomics::Cas::new(bucket, key)?, 1);
    loop {
        let value = text(cas.current()?.unwrap_or_default()) + "+";
        if let (1, [other]) = (attempts, interference) {
            bucket.set(key, other.as_bytes())?;
        }
        match atomics::swap(cas, value.as_bytes()) {
            Ok(()) => return Ok(attempts),
            Err(atomics::CasError::StoreError(e)) => return Err(e),
            Err(atomics::CasError::CasFailed(next)) => (cas, attempts) = (next, attempts + 1),
        }
    }
}

pub fn bucket(label: &str, calls: Calls) -> Outcome {
    let bucket = store::open(label).map_err(show)?;
    each(calls, |words| match words {
        ["increment", key, delta] => show(atomics::increment(&bucket, key, delta.parse().unwrap())),
        ["append", key, interference @ ..] => show(append(&bucket, key, interference)),
        ["get", keys @ ..] => show(batch::get_many(&bucket, &strings(keys))),
        ["set", keys @ ..] => {
            show(batch::set_many(&bucket, &keys.iter().map(|key| (key.to_string(), vec![0, 255])).collect::<Vec<_>>()))
        }
        ["delete", keys @ ..] => show(batch::delete_many(&bucket, &strings(keys))),
        _ => show(bucket.list_keys(None).map(|page| page.keys.len())),
    })
}

pub fn sqlite(label: &str, calls: Calls) -> Outcome {
    let connection = sqlite::open(label).map_err(show)?;
    each(calls, |words| {
        if words == ["close"] {
            sqlite::close(connection);
        }
        let parameters: Vec<_> = strings(&words[1..]).into_iter().map(sqlite::Value::Text).collect();
        let result = sqlite::execute(connection, words[0], &parameters);
        show(result.map(|all| all.rows.into_iter().map(|row| row.values).collect::<Vec<_>>()))
    })
}

pub fn blob(name: &str, words: &[&str]) -> Outcome {
    let container = || blobstore::get_container(name);
    let id = |container: &str, object: &str| ObjectId { container: container.into(), object: object.into() };
    Ok(match *words {
        ["create"] => blobstore::create_container(name)?.info()?.name,
        ["exists"] => show(blobstore::container_exists(name)?),
        ["remove"] => show(blobstore::delete_container(name)),
        ["clear"] => show(container()?.clear()),
        ["copy", from, other, to] => show(blobstore::copy_object(&id(name, from), &id(other, to))),
        ["move", from, other, to] => show(blobstore::move_object(&id(name, from), &id(other, to))),
        ["has", object] => show(container()?.has_object(object)?),
        ["size", object] => show(container()?.object_info(object)?.size),
        ["delete", object] => show(container()?.delete_object(object)),
        ["list"] => show(container()?.list_objects()?.read_stream_object_names(u64::MAX)?),
        ["skip"] => show(container()?.list_objects()?.skip_stream_object_names(1)?),
        [verb @ ("put" | "abandon"), object, data] => {
            let value = OutgoingValue::new_outgoing_value();
            let stream = value.outgoing_value_write_body().map_err(show)?;
            container()?.write_data(object, &value)?;
            data.as_bytes().chunks(4096).try_for_each(|chunk| stream.blocking_write_and_flush(chunk)).map_err(show)?;
            drop(stream);
            show(if verb == "put" { OutgoingValue::finish(value) } else { Ok(()) })
        }
        ["put-unfinished", object, data] => {
            let value = OutgoingValue::new_outgoing_value();
            let stream = value.outgoing_value_write_body().map_err(show)?;
            stream.blocking_write_and_flush(data.as_bytes()).map_err(show)?;
            drop(stream);
            show(container()?.write_data(object, &value))
        }
        ["range", object, first, last] => {
            let value = container()?.get_data(object, first.parse().unwrap(), last.parse().unwrap())?;
            show((value.size(), text(IncomingValue::incoming_value_consume_sync(value)?)))
        }
        _ => {
            let stream = IncomingValue::incoming_value_consume_async(container()?.get_data(words[1], 0, u64::MAX)?)?;
            text(std::iter::from_fn(|| stream.blocking_read(1 << 20).ok()).flatten().collect())
        }
    })
}
