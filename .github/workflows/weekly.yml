# SPDX-License-Identifier: Apache-2.0
name: Weekly
on:
  schedule:
    - cron: "43 1 * * 6"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  test:
    runs-on: [self-hosted, linux, x64]
    timeout-minutes: 720
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
          persist-credentials: false
      - run: .ci/run --all
      - run: ./dev test weekly
