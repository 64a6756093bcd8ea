kvorum_program(micro_bench
  SOURCES micro_bench.cc
  LINK kvorum_server kvorum_raft kvorum_store kvorum_resp benchmark::benchmark)
if(TARGET PkgConfig::JEMALLOC)
  target_link_libraries(micro_bench PRIVATE PkgConfig::JEMALLOC)
endif()
if(KVORUM_TESTS)
  # Short runs, so that a broken benchmark is noticed.
  add_test(NAME micro_bench_runs COMMAND micro_bench --benchmark_min_time=0.01)
  set_tests_properties(micro_bench_runs PROPERTIES TIMEOUT 900 LABELS extended)
endif()

# The load generator without its main, so that tests can link it.
kvorum_library(load
  SOURCES load/histogram.cc load/keys.cc load/link.cc load/options.cc load/replies.cc
    load/schedule.cc load/tally.cc load/worker.cc
  LINK kvorum_base kvorum_tls Threads::Threads)
kvorum_program(kvorum-bench SOURCES load/main.cc LINK kvorum_load)
kvorum_program(kvorum-cache SOURCES cache/main.cc cache/streams.cc LINK kvorum_load)
kvorum_program(kvorum-rounds SOURCES rounds/main.cc LINK kvorum_load)

# What the hardware allows. Uses only the parser of the product.
kvorum_program(kvorum-roofline
  SOURCES roofline/echo_reads.cc roofline/main.cc roofline/leader.cc
  LINK kvorum_resp Threads::Threads)
