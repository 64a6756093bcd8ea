kvorum_program(kvorum-pods COLD SOURCES main.cc pod.cc stateful_set.cc
  LINK kvorum_memory_files kvorum_server)
add_test(NAME sim_pods COMMAND kvorum-pods 1 60)
set_tests_properties(sim_pods PROPERTIES LABELS sim)
kvorum_cpu_bound(sim_pods)
