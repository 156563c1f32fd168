# SPDX-License-Identifier: Apache-2.0
name: CI
# The tests run as root on a Debian 12 machine, which GitHub does not host. Pull requests from forks must not get that
# access, so only pushes start this workflow.
on:
  push:
    branches: ["**"]
  workflow_call:
permissions:
  contents: read
jobs:
  test:
    runs-on: [self-hosted, linux, x64]
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # The linters and the upgrade tests read older commits.
          persist-credentials: false
      - run: .ci/run ${{ github.ref_type == 'tag' && '--all' || '' }}
