# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154 # build-guests sources this file and sets the variables.
#
# The group "spin" of build-guests. Each directory in guests/spin is a crate, and is cached under its own hash.

spin_target=wasm32-unknown-unknown
# Small code is cheap to build, and cheap for the engine to compile in every test.
spin_profile=(CARGO_PROFILE_RELEASE_OPT_LEVEL=s CARGO_PROFILE_RELEASE_STRIP=debuginfo CARGO_PROFILE_RELEASE_LTO=off)

spin_hash() { # spin_hash DIRECTORY
	{
		(cd "$1" && find . -name target -prune -o -type f -print0 | LC_ALL=C sort -z | xargs -0 sha256sum)
		printf '%s\n' "$rust_version" "$spin_target" "${spin_profile[@]}"
		cat -- "$guests"/tools/{component.mjs,package-lock.json}
		declare -f spin_compile
	} | sha256sum | cut -c 1-16
}

spin_compile() { # spin_compile NAME OUT
	local crate=$work/crate-$1 target=$root/tools-spin-target rust npm adapter
	rust=$(rust_tools)
	# Cargo compares modification times. The copy is newer than whatever another checkout has built under this name.
	cp -r -- "$guests/spin/$1" "$crate"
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

spin_build() { # spin_build NAME CACHE-ENTRY
	[[ -z $check ]] || die "the guest \"$1\" is not built: run $0 spin $1 before the tests"
	lock_cache
	[[ ! -d $2 ]] || return 0
	say "building the guest \"$1\""
	mkdir "$work/out"
	spin_compile "$1" "$work/out"
	mv -T -- "$work/out" "$2"
}

# Without names, this builds every guest that is not reserved for the release tier.
spin_main() { # spin_main [all | NAME...]
	local names=("$@") name manifest entry dir
	if [[ ${1-all} == all ]]; then
		names=()
		for manifest in "$guests"/spin/*/Cargo.toml; do
			if (($#)) || ! grep -qx '# Tier: release' "$manifest"; then
				names+=("$(basename "$(dirname "$manifest")")")
			fi
		done
	fi
	dir=$root/links-spin-$(spin_hash "$guests/spin")
	mkdir -p "$dir"
	for name in "${names[@]}"; do
		[[ -f $guests/spin/$name/Cargo.lock ]] || die "$guests/spin/$name is not a crate with a Cargo.lock"
		entry=$root/spin-$name-$(spin_hash "$guests/spin/$name")
		[[ -d $entry ]] || spin_build "$name" "$entry"
		touch -- "$entry" "$dir"
		flock "$dir" cp -lu -- "$entry"/* "$dir/"
	done
	printf '%s\n' "$dir"
}
