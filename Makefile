# SPDX-License-Identifier: Apache-2.0
# Every target installs its missing Debian or Ubuntu packages (with sudo when not root) and prints what
# it does. The logic is in scripts/.
.DEFAULT_GOAL := help
.PHONY: help help-tests toolchain build optimized install package docs cluster cluster-stop check precheck test test-all released ci qualify format lint asan asan-all tsan monitoring chaos-scenarios bench bench-check bench-page cross power-loss deploy-test compat redis-suite campaign mutants fuzz chaos clean
# These variables are for the scripts: sizes of campaign, mutants, fuzz and chaos.
export SEEDS FIRST SCENARIOS COURSE CLIENTS STARTS SHORTCUTS COSTS NEIGHBOURS DISKS PODS SEARCH FUZZ CHAOS CHAOS_SEED
export PATH := $(abspath build/toolchain/bin):$(PATH)
.NOTPARALLEL:

# Lists the targets whose comment begins with this mark.
list = sed -nE 's/^([a-z-]+): +\#\#$(1) /  make \1\t/p' $(MAKEFILE_LIST) | expand -t 24

help:           ## show this list
	@$(call list,)

help-tests:     ## list the longer tests: sanitizers, simulation, fuzzing, chaos
	@$(call list,tests)

toolchain:      ## get g++ 16, CMake 4.4 and Python with micromamba, in build/toolchain
	@scripts/install-toolchain

build:          ## build the server, kvorum-tool and the tests in build/release/bin/
	@scripts/build release

optimized:      ## build the programs of the package; then OPTIMIZED=yes tests or benchmarks them
	@scripts/build-optimized

install:        ## install programs, configuration, systemd unit and manual: PREFIX= DESTDIR=
	@scripts/build release server
	@cmake --build build/release --target manual
	@cmake --install build/release --prefix "$(or $(PREFIX),/usr/local)"

package:        ## build a Debian package: build/kvorum_*.deb; OPTIMIZED=no is quicker
	@scripts/package

docs:           ## build the manual as a site with search, in build/site
	@scripts/docs

cluster:        ## start three local nodes with data in ./kvorum-data; TLS=1 enables TLS
	@scripts/build release server
	@scripts/cluster start

cluster-stop:   ## stop those nodes and keep their data
	@scripts/cluster stop

check:          ## quick tests: unit tests and a short simulation
	@scripts/check

test:           ## unit tests, a fifth of the seeds and the main end-to-end tests; run before a commit
	@scripts/test

test-all:       ## make test, the remaining seeds and the extended tests
	@scripts/test --all

precheck:       ## format, source rules, lint of new code and generated pages: SINCE=commit
	@scripts/precheck $(SINCE)

ci:             ## what CI runs; only some of its steps: STEPS="static test extended asan"
	@scripts/ci $(STEPS)

format:         ## format the tracked C++ files with clang-format
	@scripts/format

lint:           ## check with clang-format and clang-tidy
	@scripts/format --check
	@scripts/lint

bench:          ## compare with Redis and Valkey: ARGS=--quick; benchmark/run has the other benchmarks
	@benchmark/run side_by_side $(ARGS)

bench-check:    ## look for a slowdown, against redis-server or BASELINE=path/to/kvorum-server
	@benchmark/run bench_check $(if $(BASELINE),--baseline $(BASELINE)) $(ARGS)

bench-page:     ## measure the tables of benchmark/README.md again: ARGS=--release; needs root and make optimized
	@OPTIMIZED=no scripts/build release server
	@cmake --install build/release --component programs --prefix build/ordinary >/dev/null
	@OPTIMIZED=$(or $(OPTIMIZED),yes) benchmark/run page $(ARGS); result=$$?; scripts/copy-figures && exit $$result

qualify:        ##tests run all long checks of a release, or resume them; repeat some: CHECKS="tsan fuzz"
	@scripts/qualify $(CHECKS)

released:       ##tests build the previous release from git history for the upgrade tests of `make test-all`
	@scripts/build-released

asan:           ##tests run the simulator, the parser, store and disk tests, and real nodes under ASan and UBSan
	@scripts/sanitize asan

asan-all:       ##tests run all unit tests under ASan and UBSan
	@scripts/sanitize asan-all

tsan:           ##tests run the multi-threaded tests under TSan
	@scripts/sanitize tsan

compat:         ##tests test client, queue and lock libraries, and the Helm chart; needs their package registries
	@scripts/install-packages cli compat bench
	@scripts/build release kvorum-server kvorum-tool kvorum-judge
	@python3 tests/compat/run.py --server build/release/bin/kvorum-server
	@python3 tests/compat/growing.py build/release/bin/kvorum-server
	@python3 tests/compat/elastic.py build/release/bin/kvorum-server
	@python3 tests/compat/sharded.py build/release/bin/kvorum-server
	@python3 tests/compat/failover.py build/release/bin/kvorum-server --systems kvorum
	@python3 tests/compat/with_newer_servers.py build/release/bin/kvorum-server
	@python3 tests/compat/valkey_cli_test.py build/release/bin/kvorum-server
	@python3 tests/compat/container_test.py build/release/bin/kvorum-server
	@python3 tests/compat/helm_test.py build/release/bin
	@python3 tests/compat/offsite_backup_test.py build/release/bin

deploy-test:    ##tests build the package and the image, and test them under systemd and Docker: ARGS="-k upgrade"
	@scripts/deploy-test $(ARGS)

redis-suite:    ##tests run Redis's test suite against Kvorum; downloads the distribution's source package
	@scripts/install-packages build suite
	@scripts/build release kvorum-server
	@python3 tests/compat/redis_suite.py --server build/release/bin/kvorum-server

campaign:       ##tests long run of simulation, differential tests, fuzzing and chaos: SEEDS=100000 SCENARIOS=200 COURSE=200 CLIENTS=300 STARTS=10 SHORTCUTS=3000 COSTS=60 NEIGHBOURS=100 DISKS=300 PODS=300 SEARCH=200 FUZZ=0.1 CHAOS=600; 0 skips one, ONLY=groups selects one
	@scripts/campaign $(ONLY)

mutants:        ##tests mutation testing: the tests must find each bug in SEEDS=2000; select: ONLY=id,id
	@scripts/mutants $(or $(SEEDS),2000) $(ONLY)

fuzz:           ##tests run libFuzzer on all parsers of untrusted input: FUZZ=1 scales the runs (10 million for RESP, 1 million for the others)
	@scripts/fuzz $(or $(FUZZ),1)

cross:          ##tests build for arm64, and test that build in an emulator beside the x86-64 one; needs micromamba
	@scripts/cross

power-loss:     ##tests cut the power of real nodes on ext4 and XFS: CUTS=5 for each test; needs root
	@scripts/install-packages power
	@scripts/build release server
	@python3 tests/power/power_loss_test.py build/release/bin/kvorum-server $(CUTS)

monitoring:     ##tests check the alerts, the dashboard and the status page during outages
	@scripts/monitoring

chaos-scenarios: ##tests fault injection on real processes: the scripted scenarios and a short random run
	@scripts/chaos scenarios

chaos:          ##tests random fault injection on real processes: CHAOS=120 seconds, CHAOS_SEED=n (default: from the date)
	@scripts/chaos $(or $(CHAOS),120) $(CHAOS_SEED)

clean:          ## empty build/; keeps build/toolchain and the data of `make cluster`
	rm -rf $(filter-out build/toolchain,$(wildcard build/*))
