# SPDX-License-Identifier: Apache-2.0
name: test
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    container:
      image: debian:12
      options: --init
    steps:
      - run: apt-get update && apt-get install -y ca-certificates git make
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # The lint compares with an earlier commit.
      - run: git config --global --add safe.directory "$PWD"
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: make toolchain
      - run: make cluster cluster-stop
      - run: make precheck
      - run: make test

  plain-cmake:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    container: fedora:latest
    steps:
      - uses: actions/checkout@v4
      - run: >-
          dnf install -y abseil-cpp-devel boost-devel civetweb-devel gawk gcc-c++ isa-l-devel jemalloc-devel
          libcurl-devel libstemmer-devel lz4-devel make openssl-devel prometheus-cpp-devel python3-pip
          spdlog-devel utf8proc-devel xxhash-devel zlib-devel
      - run: python3 -m pip install 'cmake~=4.4'
      - run: cmake -B build && cmake --build build -j "$(scripts/jobs)" && cmake --install build
      # This includes the check of Lua.
      - run: kvorum-server --check-config
