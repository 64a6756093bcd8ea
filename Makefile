# SPDX-License-Identifier: Apache-2.0
# Every target installs its missing Debian or Ubuntu packages (with sudo when not root) and prints what
# it does. The logic is in scripts/.
.DEFAULT_GOAL := help
.PHONY: help help-tests help-bench build install package cluster cluster-stop check test released ci format lint asan asan-all tsan chaos-scenarios bench bench-check bench-turns bench-large bench-cache bench-full bench-soak bench-types bench-commands bench-members bench-groups bench-prices failover compat redis-suite campaign mutants fuzz chaos clean
# These variables are for the scripts: sizes of campaign, mutants, fuzz and chaos.
export SEEDS FIRST SCENARIOS COURSE FUZZ CHAOS CHAOS_SEED
.NOTPARALLEL:

# Lists the targets whose comment begins with this mark.
list = sed -nE 's/^([a-z-]+): +\#\#$(1) /  make \1\t/p' $(MAKEFILE_LIST) | expand -t 24

help:           ## this list
	@$(call list,)

help-tests:     ## longer tests: sanitizers, simulator, fuzzing, chaos
	@$(call list,tests)

help-bench:     ## comparisons of speed and memory
	@$(call list,bench)

build:          ## the server, its tool and the tests: build/release/bin/
	@scripts/build release

install:        ## programs, configuration, unit, manual: PREFIX= DESTDIR=
	@scripts/build release server
	@cmake --build build/release --target manual
	@cmake --install build/release --prefix "$(or $(PREFIX),/usr/local)"

package:        ## a Debian package: build/kvorum_*.deb
	@scripts/package

cluster:        ## three nodes on this machine, data in ./kvorum-data; TLS=1 for TLS
	@scripts/build release server
	@scripts/cluster start

cluster-stop:   ## stop them; the data stays
	@scripts/cluster stop

check:          ## between two edits: unit tests, a little simulation
	@scripts/check

test:           ## before a commit: all tests, with real processes
	@scripts/test

ci:             ## what continuous integration runs
	@scripts/ci

format:         ## clang-format over the tracked C++ files
	@scripts/format

lint:           ## clang-format and clang-tidy, changing nothing
	@scripts/format --check
	@scripts/lint

released:       ##tests build the released commits from git history, once: then `make test` runs the upgrade tests
	@scripts/build-released

asan:           ##tests under ASan and UBSan: the simulator, and the tests of parsers, store and disk
	@scripts/sanitize asan

asan-all:       ##tests every unit test under ASan and UBSan
	@scripts/sanitize asan-all

tsan:           ##tests the tests with threads under TSan
	@scripts/sanitize tsan

bench:          ##bench side by side with Redis, Valkey, etcd and a roofline on this machine: ARGS=--quick takes two minutes
	@scripts/install-packages build bench
	@benchmark/run side_by_side $(ARGS)

bench-check:    ##bench has Kvorum become slower? Compared with redis-server, or with BASELINE=path of another kvorum-server
	@scripts/install-packages build bench
	@benchmark/run bench_check $(if $(BASELINE),--baseline $(BASELINE)) $(ARGS)

bench-turns:    ##bench the same load on several systems in turn, for a busy machine: ARGS="redis7-always kvorum-3 path/to/kvorum-server"
	@scripts/install-packages build bench
	@benchmark/run in_turn $(or $(ARGS),redis7-always kvorum-3 roofline)

bench-large:    ##bench ten million keys, ten thousand connections: memory, snapshots, restarts, compared with one Redis: ARGS="--keys 1000000"
	@scripts/install-packages build bench
	@benchmark/run large $(ARGS)

bench-cache:    ##bench how often a full cache misses, compared with the newest Valkey: ARGS="--only zipf"
	@scripts/install-packages build bench
	@benchmark/run cache $(ARGS)

bench-full:     ##bench what writes into a full cache cost, compared with one that has room: ARGS="--nodes 3"
	@scripts/install-packages build bench
	@benchmark/run full $(ARGS)

bench-soak:     ##bench the memory of a full cache for an hour, with replicas that load snapshots: ARGS="--minutes 10"
	@scripts/install-packages build bench
	@benchmark/run soak $(ARGS)

bench-types:    ##bench hashes, lists, sets, sorted sets and streams, compared with Redis: memory and speed
	@scripts/install-packages build bench
	@benchmark/run by_type $(ARGS)

bench-commands: ##bench each family of commands on small and large data, compared with the newest Valkey: ARGS="--only sets"
	@scripts/install-packages build bench
	@benchmark/run by_command $(ARGS)

bench-members:  ##bench one node grows to three and five, and one is replaced, while clients write: ARGS="--rate 5000"
	@scripts/install-packages build bench
	@benchmark/run members $(ARGS)

bench-groups:   ##bench what a group costs among two and four, and how long a division takes
	@scripts/install-packages build bench
	@benchmark/run groups $(ARGS)

bench-prices:   ##bench the work that script-work-limit counts, compared with the CPU time
	@benchmark/run prices $(ARGS)

failover:       ##bench how long clients wait when the leader dies, compared with etcd, Sentinel and Cluster: TRIALS=20
	@scripts/install-packages build bench
	@scripts/build release server
	@python3 benchmark/failover.py --trials $(or $(TRIALS),20)

compat:         ##tests client libraries, queues, locks and limiters; needs their package registries
	@scripts/install-packages compat bench
	@scripts/build release server
	@python3 tests/compat/run.py --server build/release/bin/kvorum-server
	@python3 tests/compat/growing.py build/release/bin/kvorum-server
	@python3 tests/compat/with_newer_servers.py build/release/bin/kvorum-server

redis-suite:    ##tests Redis's own tests against Kvorum; fetches them from the distribution's source package
	@scripts/install-packages build suite
	@scripts/build release kvorum-server
	@python3 tests/compat/redis_suite.py --server build/release/bin/kvorum-server

campaign:       ##tests simulator, scenarios, course, fuzz, chaos: SEEDS=100000 SCENARIOS=200 COURSE=200 FUZZ=0.1 CHAOS=600; 0 leaves one out
	@scripts/campaign

mutants:        ##tests planted bugs that the simulator must find within SEEDS=2000; only some of them: ONLY=id,id
	@scripts/mutants $(or $(SEEDS),2000) $(ONLY)

fuzz:           ##tests libFuzzer on all code that reads foreign bytes: FUZZ=1 times ten million runs of the parser, a million of the others
	@scripts/fuzz $(or $(FUZZ),1)

chaos-scenarios: ##tests real processes: the named schedules of faults, and a short run of all faults
	@scripts/chaos scenarios

chaos:          ##tests real processes, every fault, three and five nodes, members that change: CHAOS=120 seconds, CHAOS_SEED=the day's number
	@scripts/chaos $(or $(CHAOS),120) $(CHAOS_SEED)

clean:          ## remove build/; the data of `make cluster` stays
	rm -rf build
