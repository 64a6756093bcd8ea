kvorum_library(simulator
  SOURCES
    audit_checker.cc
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
    sim_client.cc
    sim_node.cc
    sim_process.cc
    watcher.cc
    watcher_groups.cc
    slot_history.cc
    workload.cc
    world.cc
  LINK
    kvorum_check
    kvorum_memory_files
    kvorum_model
    kvorum_server
    kvorum_test_paths
  PRECOMPILED <tests/sim/world.h>)

# No test runs the scenarios under a sanitizer, so such a build leaves them out unless it is asked.
string(COMPARE EQUAL "${KVORUM_SANITIZE}" "" unsanitized)
option(KVORUM_SCENARIOS "Build the simulator with its scripted scenarios" ${unsanitized})
if(KVORUM_SCENARIOS)
  kvorum_library(scenarios COLD
    SOURCES
      audience.cc scenario.cc scenarios_clients.cc scenarios_distance.cc scenarios_elections.cc
      scenarios_groups.cc scenarios_leases.cc scenarios_log.cc scenarios_membership.cc
      scenarios_capture.cc scenarios_search.cc scenarios_subscribers.cc search_twin.cc
      scenarios_migration.cc scenarios_pipelines.cc scenarios_reads.cc scenarios_replicas.cc
      scenarios_replication.cc scenarios_shards.cc scenarios_slow.cc scenarios_snapshots.cc
      scenarios_storage.cc scenarios_time.cc scenarios_timeouts.cc scenarios_upgrades.cc
      scenarios_users.cc scenarios_waiting.cc scenarios_work.cc scenarios_memory.cc
      scenarios_confirmations.cc
    LINK kvorum_simulator)
  kvorum_compile_quickly(kvorum_scenarios)
  kvorum_program(kvorum-sim COLD SOURCES sim_main.cc LINK kvorum_scenarios)
else()
  kvorum_program(kvorum-sim COLD SOURCES no_scenarios.cc sim_main.cc LINK kvorum_simulator)
endif()

# Short runs of the simulator. `make campaign` runs long ones.
set(sim LABELS sim COMMAND kvorum-sim --first-seed FIRST --seeds COUNT)
kvorum_seeded_test(sim_swarm SEEDS 1000 ${sim})
# The search of a single hard history can take minutes.
set_tests_properties(sim_swarm_rest PROPERTIES TIMEOUT 1200)
kvorum_seeded_test(sim_groups SEEDS 500 ${sim} --groups)
kvorum_seeded_test(sim_migrations SEEDS 300 ${sim} --migrations)
kvorum_seeded_test(sim_course SEEDS 2 ${sim} --course all)
# At seed 19, a snapshot covers the forwarded write of a client that has gone.
kvorum_seeded_test(sim_heavy_loss SEEDS 20 ${sim} --course v0-2018/advanced-3)
if(KVORUM_SCENARIOS)
  kvorum_seeded_test(sim_scenarios SEEDS 3 ${sim} --scenario all)
  kvorum_seeded_test(sim_two_shards SEEDS 300 ${sim} --scenario 220)
  # Few seeds have a reply in flight just when the client's node leaves the shard.
  kvorum_seeded_test(sim_split_pipelines SEEDS 600 ${sim} --scenario 222)
  # Seed 12 fills a small voter between two of its reports.
  kvorum_seeded_test(sim_memory_ceiling SEEDS 15 ${sim} --scenario 281)
  kvorum_seeded_test(sim_capture SEEDS 100 ${sim} --scenario 295)
  kvorum_seeded_test(sim_search SEEDS 40 ${sim} --scenario 306)
  kvorum_seeded_test(sim_search_shards SEEDS 50 ${sim} --scenario 309)
  kvorum_seeded_test(sim_search_shard_faults SEEDS 15 ${sim} --scenario 310)
  kvorum_seeded_test(sim_subscribers SEEDS 60 ${sim} --scenario 300)
endif()

kvorum_test(sim_test SOURCES message_level_test.cc sim_test.cc LINK kvorum_simulator)
