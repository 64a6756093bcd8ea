kvorum_library(simulator
  SOURCES
    campaign.cc
    course.cc
    growth.cc
    lab.cc
    listener.cc
    message_level.cc
    minimize.cc
    nemesis.cc
    network.cc
    operator.cc
    plan.cc
    report.cc
    scenario.cc
    scenarios_clients.cc
    scenarios_distance.cc scenarios_elections.cc
    scenarios_groups.cc
    scenarios_leases.cc
    scenarios_log.cc
    scenarios_membership.cc
    scenarios_pipelines.cc
    scenarios_reads.cc
    scenarios_replicas.cc
    scenarios_replication.cc
    scenarios_shards.cc
    scenarios_slow.cc
    scenarios_snapshots.cc
    scenarios_storage.cc
    scenarios_time.cc
    scenarios_timeouts.cc
    scenarios_upgrades.cc
    scenarios_users.cc
    scenarios_waiting.cc
    scenarios_work.cc
    sim_client.cc
    sim_node.cc
    sim_process.cc
    watcher.cc
    watcher_groups.cc
    slot_history.cc
    scenarios_migration.cc
    workload.cc
    world.cc
  LINK
    kvorum_check
    kvorum_memory_files
    kvorum_model
    kvorum_server
  PRECOMPILED <tests/sim/world.h>)

set_source_files_properties(course.cc PROPERTIES COMPILE_DEFINITIONS
  KVORUM_COURSE_FILE="${CMAKE_CURRENT_SOURCE_DIR}/cs3700-scenarios.csv")

kvorum_program(kvorum-sim COLD SOURCES sim_main.cc LINK kvorum_simulator)

# A short run of the simulator. `make campaign` runs long ones.
add_test(NAME sim_thousand_seeds COMMAND kvorum-sim --seeds 1000)
add_test(NAME sim_scenarios COMMAND kvorum-sim --scenario all --seeds 3)
add_test(NAME sim_groups COMMAND kvorum-sim --groups --seeds 500)
add_test(NAME sim_migrations COMMAND kvorum-sim --migrations --seeds 300)
add_test(NAME sim_two_shards COMMAND kvorum-sim --scenario 220 --seeds 300)
add_test(NAME sim_course COMMAND kvorum-sim --course all --seeds 2)
set(runs sim_thousand_seeds sim_scenarios sim_groups sim_migrations sim_two_shards sim_course)
set_tests_properties(${runs} PROPERTIES LABELS sim)
kvorum_cpu_bound(${runs})

kvorum_test(sim_test SOURCES message_level_test.cc sim_test.cc LINK kvorum_simulator)
