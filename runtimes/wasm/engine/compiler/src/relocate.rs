// SPDX-License-Identifier: Apache-2.0
//! Hides the first pages of a command's memory from the command, and gives them to the WASI adapter.
//!
//! A command exports no allocator, so the adapter would get its pages from `memory.grow`. But wasi-libc before 2023,
//! TinyGo and other runtimes take all memory up to `memory.size` for their heap, and would overwrite those pages.
//! Therefore every address of the module moves up by `SHIFT`. Loads and stores only get a larger static offset, and a
//! wrapper around each WASI function translates its pointers.
use crate::core_module::CoreModule;
use wasi_preview1_component_adapter_provider::WASI_SNAPSHOT_PREVIEW1_ADAPTER_NAME;
use wasm_encoder::reencode::{Error, Reencode, utils};
use wasm_encoder::{
    BlockType, CodeSection, ConstExpr, DataSection, ExportKind, ExportSection, Function, FunctionSection,
    InstructionSink, MemArg, MemoryType, Module, TypeSection, ValType,
};
use wasmparser::{DataKind, Operator, Parser, TypeRef};

const PAGE: i32 = 1 << 16;
const MAX_PAGES: u64 = 1 << 16;
/// The first page belongs to the wrappers. The other two hold the adapter's stack and state.
const HIDDEN_PAGES: i32 = 3;
const SHIFT: i32 = HIDDEN_PAGES * PAGE;
/// This word holds the address of the last page that the adapter has allocated.
const LAST_PAGE_ADDRESS: i32 = 0;
/// The translated iovec of the current call is stored here.
const IOVEC_ADDRESS: i32 = 8;
/// The rest of the first page receives argv or environ, and is zero between calls.
const POINTERS_ADDRESS: i32 = 16;
const WORD: MemArg = MemArg { offset: 0, align: 2, memory_index: 0 };
const ADAPTER_ALLOCATOR: &str = "cabi_realloc_adapter";

/// Returns the positions of the parameters of a WASI 0.1 function that are pointers.
fn pointer_parameters(function: &str) -> &'static [u32] {
    match function {
        "random_get" => &[0],
        "args_get" | "args_sizes_get" | "environ_get" | "environ_sizes_get" => &[0, 1],
        "poll_oneoff" => &[0, 1, 3],
        "path_symlink" => &[0, 3],
        "clock_res_get" | "fd_fdstat_get" | "fd_filestat_get" | "fd_prestat_get" | "fd_prestat_dir_name" => &[1],
        "fd_tell" | "path_create_directory" | "path_remove_directory" | "path_unlink_file" => &[1],
        "fd_read" | "fd_write" => &[1, 3],
        "path_readlink" => &[1, 3, 5],
        "fd_pread" | "fd_pwrite" | "fd_readdir" | "path_rename" | "sock_send" => &[1, 4],
        "sock_recv" => &[1, 4, 5],
        "clock_time_get" | "path_filestat_set_times" | "sock_accept" => &[2],
        "path_filestat_get" => &[2, 4],
        "path_link" => &[2, 5],
        "path_open" => &[2, 8],
        "fd_seek" => &[3],
        _ => &[],
    }
}

fn add_to_local(code: &mut InstructionSink, local: u32, amount: i32) {
    code.local_get(local).i32_const(amount).i32_add().local_set(local);
}

/// Replaces the iovecs in parameters 1 and 2 by the first one that is not empty. The adapter uses only that one.
fn translate_iovecs(code: &mut InstructionSink) {
    let (list, count, length) = (1, 2, MemArg { offset: 4, ..WORD });
    code.block(BlockType::Empty).loop_(BlockType::Empty);
    code.local_get(count).i32_eqz().br_if(1);
    code.local_get(list).i32_load(length).i32_eqz().if_(BlockType::Empty);
    add_to_local(code, list, 8);
    add_to_local(code, count, -1);
    code.br(1).end();
    code.i32_const(IOVEC_ADDRESS).local_get(list).i32_load(WORD).i32_const(SHIFT).i32_add().i32_store(WORD);
    code.i32_const(IOVEC_ADDRESS).local_get(list).i32_load(length).i32_store(length);
    code.i32_const(IOVEC_ADDRESS).local_set(list).i32_const(1).local_set(count);
    code.end().end();
}

/// Calls `args_get` or `environ_get`, and moves the translated pointers into the array in parameter 0.
fn call_for_strings(code: &mut InstructionSink, import: u32) {
    let (to, from) = (0, 1);
    code.i32_const(POINTERS_ADDRESS).local_get(1).call(import);
    code.i32_const(POINTERS_ADDRESS).local_set(from);
    code.loop_(BlockType::Empty).local_get(from).i32_load(WORD).if_(BlockType::Empty);
    code.local_get(to).local_get(from).i32_load(WORD).i32_const(SHIFT).i32_sub().i32_store(WORD);
    code.local_get(from).i32_const(0).i32_store(WORD);
    add_to_local(code, to, 4);
    add_to_local(code, from, 4);
    code.br(1).end().end();
}

fn wrapper(name: &str, import: u32, parameters: u32) -> Function {
    let mut function = Function::new([]);
    let code = &mut function.instructions();
    for &pointer in pointer_parameters(name) {
        add_to_local(code, pointer, SHIFT);
    }
    if matches!(name, "fd_read" | "fd_write" | "fd_pread" | "fd_pwrite" | "sock_recv" | "sock_send") {
        translate_iovecs(code);
    }
    if matches!(name, "args_get" | "environ_get") {
        call_for_strings(code, import);
    } else {
        for parameter in 0..parameters {
            code.local_get(parameter);
        }
        code.call(import);
    }
    code.end();
    function
}

/// The allocator returns the next hidden page. It traps if there is none, or if the request is larger than a page.
fn adapter_allocator() -> Function {
    let (page, size) = (0, 3);
    let mut function = Function::new([]);
    let code = &mut function.instructions();
    code.i32_const(LAST_PAGE_ADDRESS).i32_load(WORD).i32_const(PAGE).i32_add().local_set(page);
    code.local_get(page).i32_const(SHIFT).i32_ge_u().local_get(size).i32_const(PAGE).i32_gt_u().i32_or();
    code.if_(BlockType::Empty).unreachable().end();
    code.i32_const(LAST_PAGE_ADDRESS).local_get(page).i32_store(WORD).local_get(page).end();
    function
}

/// The wrappers and the allocator are appended, so the module's functions keep their indices and names.
struct Relocator<'a> {
    module: &'a CoreModule<'a>,
    imports: u32,
}

impl Relocator<'_> {
    fn parameters(&self, function: u32) -> u32 {
        self.module.signature(function).params().len() as u32
    }

    /// The locals `scratch` and `scratch + 1` are free to use.
    fn translate(&mut self, function: &mut Function, operator: Operator, scratch: u32) -> Result<(), Error> {
        let code = &mut function.instructions();
        match operator {
            Operator::MemorySize { .. } => {
                code.memory_size(0).i32_const(HIDDEN_PAGES).i32_sub();
                return Ok(());
            }
            Operator::MemoryGrow { .. } => {
                code.memory_grow(0).local_tee(scratch).i32_const(HIDDEN_PAGES).i32_sub();
                code.i32_const(-1).local_get(scratch).i32_const(-1).i32_ne().select();
                return Ok(());
            }
            Operator::MemoryCopy { .. } | Operator::MemoryFill { .. } | Operator::MemoryInit { .. } => {
                let (source, length) = (scratch, scratch + 1);
                code.local_set(length).local_set(source).i32_const(SHIFT).i32_add();
                if matches!(operator, Operator::MemoryCopy { .. }) {
                    add_to_local(code, source, SHIFT);
                }
                code.local_get(source).local_get(length);
            }
            _ => (),
        }
        function.instruction(&self.instruction(operator)?);
        Ok(())
    }
}

impl Reencode for Relocator<'_> {
    type Error = std::convert::Infallible;

    fn function_index(&mut self, function: u32) -> Result<u32, Error> {
        Ok(if function < self.imports { self.module.function_count() + function } else { function })
    }

    fn mem_arg(&mut self, arg: wasmparser::MemArg) -> Result<MemArg, Error> {
        Ok(MemArg { offset: (arg.offset + SHIFT as u64).min(u32::MAX.into()), ..utils::mem_arg(self, arg)? })
    }

    fn memory_type(&mut self, memory: wasmparser::MemoryType) -> Result<MemoryType, Error> {
        let enlarge = |pages: u64| (pages + HIDDEN_PAGES as u64).min(MAX_PAGES);
        Ok(MemoryType { minimum: enlarge(memory.initial), maximum: memory.maximum.map(enlarge), ..memory.into() })
    }

    fn parse_data(&mut self, data: &mut DataSection, segment: wasmparser::Data<'_>) -> Result<(), Error> {
        let DataKind::Active { offset_expr, .. } = segment.kind.clone() else {
            return utils::parse_data(self, data, segment);
        };
        // The engine maps a segment without copying it only if its offset is a single constant.
        let mut reader = offset_expr.get_operators_reader();
        let offset = match (reader.read()?, reader.read()?) {
            (Operator::I32Const { value }, Operator::End) => {
                ConstExpr::i32_const((value as u32).saturating_add(SHIFT as u32) as i32)
            }
            _ => self.const_expr(offset_expr)?.with_i32_const(SHIFT).with_i32_add(),
        };
        data.active(0, &offset, segment.data.iter().copied());
        Ok(())
    }

    fn parse_type_section(
        &mut self, types: &mut TypeSection, section: wasmparser::TypeSectionReader<'_>,
    ) -> Result<(), Error> {
        utils::parse_type_section(self, types, section)?;
        types.ty().function([ValType::I32; 4], [ValType::I32]);
        Ok(())
    }

    fn parse_function_section(
        &mut self, functions: &mut FunctionSection, section: wasmparser::FunctionSectionReader<'_>,
    ) -> Result<(), Error> {
        utils::parse_function_section(self, functions, section)?;
        for import in &self.module.imports {
            if let TypeRef::Func(ty) = import.ty {
                functions.function(ty);
            }
        }
        functions.function(self.module.types.as_ref().core_type_count_in_module());
        Ok(())
    }

    fn parse_export_section(
        &mut self, exports: &mut ExportSection, section: wasmparser::ExportSectionReader<'_>,
    ) -> Result<(), Error> {
        utils::parse_export_section(self, exports, section)?;
        exports.export(ADAPTER_ALLOCATOR, ExportKind::Func, self.module.function_count() + self.imports);
        Ok(())
    }

    fn parse_code_section(
        &mut self, code: &mut CodeSection, section: wasmparser::CodeSectionReader<'_>,
    ) -> Result<(), Error> {
        utils::parse_code_section(self, code, section)?;
        for (index, import) in (0..).zip(&self.module.imports) {
            code.function(&wrapper(import.name, index, self.parameters(index)));
        }
        code.function(&adapter_allocator());
        Ok(())
    }

    fn parse_function_body(&mut self, code: &mut CodeSection, body: wasmparser::FunctionBody<'_>) -> Result<(), Error> {
        let (mut locals, mut scratch) = (Vec::new(), self.parameters(self.imports + code.len()));
        for local in body.get_locals_reader()? {
            let (count, ty) = local?;
            locals.push((count, self.val_type(ty)?));
            scratch += count;
        }
        locals.push((2, ValType::I32));
        let mut function = Function::new(locals);
        let mut reader = body.get_operators_reader()?;
        while !reader.eof() {
            self.translate(&mut function, reader.read()?, scratch)?;
        }
        code.function(&function);
        Ok(())
    }

    /// Only the names stay, for backtraces. Debug information refers to positions in the old code.
    fn parse_custom_section(
        &mut self, module: &mut Module, section: wasmparser::CustomSectionReader<'_>,
    ) -> Result<(), Error> {
        if section.name() == "name" {
            module.section(&self.custom_section(section)?);
        }
        Ok(())
    }
}

/// Only WASI 0.1 calls can be translated. A module that uses other interfaces exports an allocator for their results,
/// and the adapter uses that one.
pub fn applies_to(module: &CoreModule) -> bool {
    let types = module.types.as_ref();
    let only_wasi = module
        .imports
        .iter()
        .all(|import| import.module == WASI_SNAPSHOT_PREVIEW1_ADAPTER_NAME && matches!(import.ty, TypeRef::Func(_)));
    only_wasi
        && module.exported_function(ADAPTER_ALLOCATOR).is_none()
        && types.memory_count() == 1
        && !types.memory_at(0).memory64
}

pub fn rewrite(module: &CoreModule) -> crate::Result<Vec<u8>> {
    let mut relocated = Module::new();
    let mut relocator = Relocator { module, imports: module.imports.len() as u32 };
    relocator.parse_core_module(&mut relocated, Parser::new(0), module.bytes)?;
    Ok(relocated.finish())
}
