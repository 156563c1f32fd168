# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154 # build-guests sources this file and sets the variables.
#
# The group "spin" of build-guests. Each directory in guests/spin is a C program or a crate of one workspace, and is
# cached under its own hash.

spin_target=wasm32-unknown-unknown
# Small code is cheap to build, and cheap for the engine to compile in every test.
spin_profile=(CARGO_PROFILE_RELEASE_OPT_LEVEL=s CARGO_PROFILE_RELEASE_STRIP=debuginfo CARGO_PROFILE_RELEASE_LTO=off)

spin_hash() { # spin_hash DIRECTORY
	{
		(cd "$1" && find . -name target -prune -o -type f -print0 | LC_ALL=C sort -z | xargs -0 sha256sum)
		printf '%s\n' "$rust_version" "$spin_target" "${spin_profile[@]}"
		cat -- "$guests"/tools/{component.mjs,package-lock.json}
		declare -f spin_compile
		if [[ -f $1/main.c ]]; then declare -f spin_compile_c; else cat -- "$guests"/spin/Cargo.{toml,lock}; fi
	} | sha256sum | cut -c 1-16
}

spin_compile() { # spin_compile NAME OUT
	local crate=$work/spin/$1 target=$root/tools-spin-target rust npm adapter
	rust=$(rust_tools)
	# Cargo compares modification times. The copy is newer than whatever another checkout has built under this name.
	[[ -d $work/spin ]] || cp -r -- "$guests/spin" "$work/spin"
	rm -f -- "$target/$spin_target"/release/*.wasm
	quietly env -C "$crate" RUSTC="$rust/rustc" "${spin_profile[@]}" \
		cargo build --release --locked --target "$spin_target" --target-dir "$target"
	touch -- "$target"
	cp -- "$target/$spin_target"/release/*.wasm "$2/$1.core.wasm"
	adapter=$(sed -n 's/^# Component: //p' "$crate/Cargo.toml")
	[[ $adapter != no ]] || return 0
	npm=$(npm_tools)
	quietly node "$npm/component.mjs" "$2/$1.core.wasm" "$2/$1.wasm" "${adapter:-reactor}"
}

# A go.mod names a version of Spin's Go SDK. Its bindings are written in C, so they compile without TinyGo.
spin_compile_c() { # spin_compile_c NAME OUT
	local source=$guests/spin/$1/main.c sdk binding flags=()
	if [[ -f $guests/spin/$1/go.mod ]]; then
		need go "a guest of Spin's Go SDK"
		quietly go -C "$guests/spin/$1" mod download "$(header "$source" SDK)"
		sdk=$(go -C "$guests/spin/$1" list -m -f '{{.Dir}}' "$(header "$source" SDK)")
		for binding in $(header "$source" Bindings); do
			flags+=(-isystem "$sdk/${binding%/*}" "$work/${binding#*/}.o")
			quietly clang --target=wasm32-wasi -O2 -I "$sdk/${binding%/*}" -c -o "${flags[-1]}" "$sdk/$binding.c"
		done
	fi
	c_module "$source" "$2/$1.core.wasm" "${flags[@]}"
}

spin_build() { # spin_build NAME CACHE-ENTRY
	[[ -z $check ]] || die "the guest \"$1\" is not built: run $0 spin $1 before the tests"
	lock_cache
	[[ ! -d $2 ]] || return 0
	say "building the guest \"$1\""
	mkdir "$work/out"
	if [[ -f $guests/spin/$1/main.c ]]; then
		spin_compile_c "$1" "$work/out"
	else
		spin_compile "$1" "$work/out"
	fi
	mv -T -- "$work/out" "$2"
}

# Without names, this builds every guest that is not reserved for the release tier.
spin_main() { # spin_main [all | NAME...]
	local names=("$@") name manifest entry dir
	if [[ ${1-all} == all ]]; then
		names=()
		for manifest in "$guests"/spin/*/{Cargo.toml,main.c}; do
			if (($#)) || ! grep -qx '# Tier: release' "$manifest"; then
				names+=("$(basename "$(dirname "$manifest")")")
			fi
		done
	fi
	dir=$root/links-spin-$(spin_hash "$guests/spin")
	mkdir -p "$dir"
	for name in "${names[@]}"; do
		[[ -f $guests/spin/$name/Cargo.toml || -f $guests/spin/$name/main.c ]] ||
			die "$guests/spin/$name has neither a Cargo.toml nor a main.c"
		entry=$root/spin-$name-$(spin_hash "$guests/spin/$name")
		[[ -d $entry ]] || spin_build "$name" "$entry"
		touch -- "$entry" "$dir"
		flock "$dir" cp -lu -- "$entry"/* "$dir/"
	done
	printf '%s\n' "$dir"
}
