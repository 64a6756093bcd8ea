kvorum_library(pods COLD
  SOURCES crash_run.cc fault_run.cc operator_run.cc pod.cc release.cc scale_job.cc shard_run.cc
          stateful_set.cc world.cc
  LINK kvorum_memory_files kvorum_server)
kvorum_program(kvorum-pods COLD SOURCES main.cc LINK kvorum_pods)
kvorum_seeded_test(sim_pods SEEDS 60 LABELS sim COMMAND kvorum-pods faults FIRST COUNT)
kvorum_seeded_test(sim_pods_crashes SEEDS 30 LABELS sim COMMAND kvorum-pods crashes FIRST COUNT)
kvorum_seeded_test(sim_pods_operations SEEDS 40 LABELS sim COMMAND kvorum-pods operations FIRST COUNT)
kvorum_seeded_test(sim_pods_shards SEEDS 20 LABELS sim COMMAND kvorum-pods shards FIRST COUNT)
# One shard replaces all its members during a partition, while the other removes higher ids.
add_test(NAME sim_pods_shards_meet_again COMMAND kvorum-pods shards 10812 1)
# RAFT RETIRE reaches a shard that is splitting off the next one.
add_test(NAME sim_pods_shards_retire_in_split COMMAND kvorum-pods shards 21023 1)
# The replicas go down while a seed has lost its volume and the leader is cut off.
add_test(NAME sim_pods_shards_put_back COMMAND kvorum-pods shards 22148 1)
set_tests_properties(sim_pods_shards_meet_again sim_pods_shards_retire_in_split sim_pods_shards_put_back
                     PROPERTIES LABELS sim)
