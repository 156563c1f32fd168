# SPDX-License-Identifier: Apache-2.0
name: Advisories
on:
  pull_request:
    paths: [runtimes/wasm/engine/Cargo.lock]
  schedule:
    - cron: "17 5 * * *"
  workflow_call:
permissions:
  contents: read
jobs:
  crates:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: ./dev advisories
