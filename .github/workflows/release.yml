# SPDX-License-Identifier: Apache-2.0
name: Release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
jobs:
  test:
    uses: ./.github/workflows/ci.yml
  advisories:
    uses: ./.github/workflows/advisories.yml
  build:
    runs-on: ubuntu-24.04
    container: rust:1.95-bookworm
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - name: Check that the tag matches the version
        run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          test "v$(cmake/version)" = "$GITHUB_REF_NAME"
      - run: rustup target add aarch64-unknown-linux-gnu
      - run: ./dev release
      - run: release/library-advisories build-release/dist/*.cdx.json
      - run: release/sources build-release/dist
      - uses: actions/upload-artifact@v4
        with:
          name: dist
          path: build-release/dist
          if-no-files-found: error
  draft:
    needs: [test, advisories, build]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: dist
      - run: sha256sum --check SHA256SUMS
      - run: gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --draft --verify-tag --generate-notes ./*
        env:
          GH_TOKEN: ${{ github.token }}
