module oarsman.dev/tests/wasm/guests/go

go 1.26
