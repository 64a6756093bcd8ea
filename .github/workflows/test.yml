# SPDX-License-Identifier: Apache-2.0
name: test
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read

jobs:
  fresh-debian:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    container:
      image: debian:12
      options: --init
    steps:
      - run: apt-get update && apt-get install -y ca-certificates git make
      - uses: actions/checkout@v4
      - run: make cluster cluster-stop

  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container:
      image: gcc:16
      options: --init
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # The lint compares with an earlier commit.
      - uses: actions/setup-python@v5 # This reads .python-version.
      - run: pip install 'cmake~=4.4'
      - run: git config --global --add safe.directory "$PWD"
      - run: make precheck
      - run: make test

  plain-cmake:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    container: ${{ matrix.image }}
    strategy:
      fail-fast: false
      matrix:
        include:
          - image: ubuntu:24.04
            packages: scripts/install-packages build optimized
          - image: fedora:latest
            packages: >-
              dnf install -y abseil-cpp-devel boost-devel civetweb-devel cmake gawk gcc-c++ isa-l-devel
              jemalloc-devel libcurl-devel lz4-devel make openssl-devel prometheus-cpp-devel spdlog-devel
              libstemmer-devel utf8proc-devel xxhash-devel zlib-devel
    steps:
      - uses: actions/checkout@v4
      - run: ${{ matrix.packages }}
      - run: cmake -B build && cmake --build build -j "$(scripts/jobs)" && cmake --install build
      # This includes the check of Lua.
      - run: kvorum-server --check-config
