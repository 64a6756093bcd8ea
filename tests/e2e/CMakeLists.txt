# Real processes. Each test starts what it needs on free ports, and ends it.
kvorum_library(test_cluster COLD
  SOURCES load.cc test_cluster.cc
  LINK kvorum_test_paths PkgConfig::HIREDIS GTest::gtest Threads::Threads)
add_dependencies(kvorum_test_cluster kvorum-server)

kvorum_test(durability_test SOURCES durability_test.cc LINK kvorum_test_cluster LABELS e2e)
set_tests_properties(durability_test PROPERTIES RUN_SERIAL ON)

# Python's standard library only. kvorum_cluster.py has the nodes and a client.
set(SERVER $<TARGET_FILE:kvorum-server>)

# kvorum_e2e(<name> ... [ALONE] WITH <argument> ...): runs each <name>.py, whose first lines say
# what it shows. ALONE: no other test runs beside it.
function(kvorum_e2e)
  cmake_parse_arguments(ARG "ALONE" "" "WITH" ${ARGN})
  foreach(name ${ARG_UNPARSED_ARGUMENTS})
    add_test(NAME ${name}
      COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/${name}.py ${ARG_WITH})
    set_tests_properties(${name} PROPERTIES TIMEOUT 900 LABELS e2e RUN_SERIAL ${ARG_ALONE})
  endforeach()
endfunction()

kvorum_e2e(
  archive_test auto_id_test backup_test caching_test clients_test configuration_test connections_test
  across_shards_test copies_test long_log_test slow_node_test one_server_test peer_link_faults_test
  crash_test division_test edited_settings_test groups_test import_test io_threads_test joining_users_test membership_test
  memory_test migrate_test old_data_test peers_test queues_test replicas_test rewrite_users_test
  socket_buffers_test standalone_role_test status_page_test unix_socket_test untrusted_text_test users_test
  WITH ${SERVER})
kvorum_e2e(large_string_test limits_test peer_rotation_test WITH ${SERVER})
# This keeps the cores busy, and shows that a short election timeout survives it.
kvorum_e2e(long_commands_test ALONE WITH ${SERVER})
# This needs the cores for hundreds of handshakes, which have a time limit.
kvorum_e2e(peer_tls_test ALONE WITH ${SERVER})
# This floods a node, and checks how long requests wait.
kvorum_e2e(audit_test ALONE WITH ${SERVER})
kvorum_e2e(founding_test restore_test scale_test status_tool_test WITH ${SERVER} $<TARGET_FILE:kvorum-tool>)
kvorum_e2e(tls_cluster_test tls_test WITH ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
kvorum_e2e(deploy_test recipes_test WITH ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} ${PROJECT_SOURCE_DIR})
kvorum_e2e(compose_test kubernetes_test WITH ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} ${PROJECT_SOURCE_DIR})
kvorum_e2e(install_test WITH ${PROJECT_BINARY_DIR} ${PROJECT_SOURCE_DIR})

# The programs of the newest release come from `make released` (released_programs.py). Without
# them, the cases that run one are skipped, and `make test-all` lists them.
kvorum_e2e(sharded_upgrade_test upgrade_test WITH ${SERVER})
kvorum_e2e(cluster_import_test hardening_test slot_migration_test WITH ${SERVER})
kvorum_e2e(cluster_jobs_test restore_model_test tool_connections_test WITH ${SERVER})
kvorum_e2e(mixed_expiry_test module_samples_test modules_test WITH ${SERVER})
kvorum_e2e(search_migration_test search_oracle_test WITH ${SERVER})
kvorum_e2e(search_samples_test search_shards_test search_test WITH ${SERVER})
kvorum_e2e(mixed_startup_test rejoin_test released_data_test released_scripts_test WITH ${SERVER})
# This test grows with each release.
set_tests_properties(released_data_test PROPERTIES TIMEOUT 1800)
# unittest also says "Ran 0 tests" when setUpClass fails, so only "OK" marks a skip.
set_tests_properties(upgrade_test PROPERTIES SKIP_REGULAR_EXPRESSION "Ran 0 tests in [0-9.]+s\n\nOK")
kvorum_e2e(container_backup_test harness_test interface_test WITH ${SERVER})
kvorum_e2e(entrypoint_test haproxy_test large_replies_test migrate_command_test script_kill_test WITH ${SERVER})
kvorum_e2e(capture_test conditional_exec_test thread_limit_test WITH ${SERVER})
kvorum_e2e(later_changes_test proxy_protocol_test single_node_test stopping_test WITH ${SERVER})
kvorum_e2e(empty_shard_test exhaustion_test peer_user_test WITH ${SERVER})
kvorum_e2e(list_skips_test slow_scrapes_test)
kvorum_cpu_bound(deploy_test division_test import_test recipes_test released_scripts_test)

add_test(NAME celery_trace_test COMMAND Python3::Interpreter ${PROJECT_SOURCE_DIR}/tests/compat/celery_trace_test.py)
set_tests_properties(celery_trace_test PROPERTIES TIMEOUT 900 LABELS e2e)

# The refusals of users, beside those of Redis.
add_test(NAME judge_rights COMMAND Python3::Interpreter ${PROJECT_SOURCE_DIR}/tests/judge/rights_test.py
  $<TARGET_FILE:kvorum-server>)
set_tests_properties(judge_rights PROPERTIES TIMEOUT 900 LABELS judge)

# docs/reference/commands.md must agree with the server.
add_test(NAME commands_page COMMAND Python3::Interpreter ${PROJECT_SOURCE_DIR}/scripts/commands-page
  --check $<TARGET_FILE:kvorum-server>)
set_tests_properties(commands_page PROPERTIES TIMEOUT 900 LABELS e2e)

# docs/reference/tool-commands.md must agree with the tool.
add_test(NAME tool_page COMMAND Python3::Interpreter ${PROJECT_SOURCE_DIR}/scripts/tool-page
  --check $<TARGET_FILE:kvorum-tool>)
set_tests_properties(tool_page PROPERTIES TIMEOUT 900 LABELS e2e)

# docs/reference/kvorum-tool.md and docs/reference/raft-commands.md must agree with the programs.
kvorum_e2e(reference_pages_test WITH ${SERVER} $<TARGET_FILE:kvorum-tool>)

# The examples of docs/develop/. python3-redis is installed for the distribution's Python only.
add_test(NAME examples_test COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/examples_test.py ${SERVER})
add_test(NAME task_pages_test COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/task_pages_test.py ${SERVER})
set_tests_properties(examples_test task_pages_test PROPERTIES TIMEOUT 900 LABELS e2e)
kvorum_e2e(data_pages_test disaster_pages_test getting_started_test upkeep_pages_test WITH ${SERVER})

# docs/reference/metrics.md must agree with the server.
add_test(NAME metrics_page COMMAND Python3::Interpreter ${PROJECT_SOURCE_DIR}/scripts/metrics-page
  --check ${SERVER})
set_tests_properties(metrics_page PROPERTIES TIMEOUT 900 LABELS e2e)

# The tests below check timeouts and elections, or need one leader throughout, but they mostly wait. So
# they run beside each other, after all other tests.
get_property(folders DIRECTORY .. PROPERTY SUBDIRECTORIES)
foreach(folder ${folders})
  get_property(tests DIRECTORY ${folder} PROPERTY TESTS)
  list(APPEND others ${tests})
endforeach()
set(timing_tests bad_inputs_test leadership_test pauses_test proxy_port_test timeouts_test)
kvorum_e2e(${timing_tests} WITH ${SERVER})
kvorum_e2e(observability_test WITH ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
set_tests_properties(${timing_tests} observability_test PROPERTIES DEPENDS "${others}")

# `make test` runs the tests below, and has about five minutes on two cores for them, the unit tests and the
# simulation. All other tests of this folder get the label "extended", for `make test-all` and CI.
get_property(extended DIRECTORY PROPERTY TESTS)
list(REMOVE_ITEM extended
  clients_test configuration_test durability_test groups_test membership_test
  queues_test restore_test tls_test users_test
  commands_page interface_test judge_rights list_skips_test metrics_page reference_pages_test tool_page)
set_property(TEST ${extended} APPEND PROPERTY LABELS extended)

# Preloaded by kvorum_slow.py, which looks for it beside the server.
add_library(kvorum_slow_disk MODULE slow_disk.cc)
add_dependencies(kvorum-server kvorum_slow_disk)

# Preloaded by thread_limit_test.py.
add_library(kvorum_thread_limit MODULE thread_limit.cc)
add_dependencies(kvorum-server kvorum_thread_limit)

# Preloaded by mixed_expiry_test.py.
add_library(kvorum_late_clock MODULE late_clock.cc)
add_dependencies(kvorum-server kvorum_late_clock)
