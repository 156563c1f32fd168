// SPDX-License-Identifier: Apache-2.0
//! The functions of October 2023 for files that differ from WASI 0.2, which has neither permissions nor locks.
use super::{Instance, catch, define};
use wasmtime::Result;
use wasmtime::component::{ComponentNamedList, ComponentType, Lift, Resource, flags};
use wasmtime_wasi::filesystem::{Descriptor, WasiFilesystemView};
use wasmtime_wasi::p2::bindings::filesystem::types::{ErrorCode, HostDescriptor, PathFlags};

flags! {
    Modes {
        #[component(name = "readable")]
        const READABLE;
        #[component(name = "writable")]
        const WRITABLE;
        #[component(name = "executable")]
        const EXECUTABLE;
    }
}

#[derive(ComponentType, Lift)]
#[component(variant)]
#[allow(dead_code, reason = "only the linker's type check needs the payload")]
enum AccessType {
    #[component(name = "access")]
    Access(Modes),
    #[component(name = "exists")]
    Exists,
}

pub fn october_types(instance: &mut Instance) -> Result<()> {
    type File = Resource<Descriptor>;
    // A new file gets the default permissions whatever the modes are, as in Spin.
    instance.func_wrap_async("[method]descriptor.open-at", |mut store, params: (_, _, _, _, _, Modes)| {
        let (directory, path_flags, path, open_flags, flags, _) = params;
        Box::new(async move {
            Ok((catch(store.data_mut().filesystem().open_at(directory, path_flags, path, open_flags, flags).await)?,))
        })
    })?;
    refuse::<(File, PathFlags, String, AccessType)>(instance, "access-at")?;
    refuse::<(File, PathFlags, String, Modes)>(instance, "change-file-permissions-at")?;
    refuse::<(File, PathFlags, String, Modes)>(instance, "change-directory-permissions-at")?;
    for method in ["lock-shared", "lock-exclusive", "try-lock-shared", "try-lock-exclusive", "unlock"] {
        refuse::<(File,)>(instance, method)?;
    }
    Ok(())
}

fn refuse<P: ComponentNamedList + Lift + 'static>(instance: &mut Instance, method: &str) -> Result<()> {
    define(instance, &format!("[method]descriptor.{method}"), |_, _: P| Ok(Err::<(), _>(ErrorCode::Unsupported)))
}
