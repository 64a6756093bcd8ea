kvorum_library(pods COLD
  SOURCES crash_run.cc fault_run.cc operator_run.cc pod.cc stateful_set.cc world.cc
  LINK kvorum_memory_files kvorum_server)
kvorum_program(kvorum-pods COLD SOURCES main.cc LINK kvorum_pods)
add_test(NAME sim_pods COMMAND kvorum-pods faults 1 60)
add_test(NAME sim_pods_crashes COMMAND kvorum-pods crashes 1 30)
add_test(NAME sim_pods_operations COMMAND kvorum-pods operations 1 40)
set_tests_properties(sim_pods sim_pods_operations sim_pods_crashes PROPERTIES LABELS sim)
kvorum_cpu_bound(sim_pods sim_pods_operations sim_pods_crashes)
