kvorum_library(node_fixture COLD SOURCES node_fixture.cc LINK kvorum_server kvorum_memory_files GTest::gtest)
kvorum_compile_quickly(kvorum_node_fixture)

kvorum_test(server_test
  SOURCES
    bad_inputs_test.cc boot_test.cc busy_test.cc carried_test.cc config_change_test.cc
    config_load_test.cc configuration_page_test.cc consistency_watch_test.cc drain_test.cc
    event_log_test.cc event_loop_test.cc eviction_test.cc feature_test.cc first_groups_test.cc
    founding_test.cc membership_test.cc startup_test.cc group_test.cc
    io_threads_test.cc local_commands_test.cc
    local_networks_test.cc log_lines_test.cc machine_memory_test.cc
    monitor_test.cc old_data_test.cc peer_place_test.cc peer_trust_test.cc
    peer_channel_test.cc peer_wire_test.cc pipeline_test.cc profiler_test.cc pubsub_test.cc
    reactor_watch_test.cc reading_scripts_test.cc
    redis_config_test.cc script_test.cc secrets_test.cc sentinel_test.cc time_test.cc
    tracking_test.cc transactions_test.cc turn_test.cc users_test.cc waiting_test.cc
    first_level_test.cc stream_readers_test.cc waiter_holds_test.cc
    archive_test.cc replicas_test.cc client_memory_test.cc memory_guard_test.cc
    memory_limits_test.cc index_commands_test.cc key_holds_test.cc shard_scope_test.cc
    shard_search_test.cc proxy_scope_test.cc far_events_test.cc cluster_clients_test.cc
    withheld_replies_test.cc mixed_pipelines_test.cc unlogged_writes_test.cc
    abandoned_writes_test.cc cut_off_test.cc counting_test.cc diagnosis_test.cc
    client_filter_test.cc one_server_test.cc far_messages_test.cc route_test.cc clocks_test.cc
    full_disk_test.cc
    service_dir_test.cc waiter_order_test.cc follower_clients_test.cc audit_log_test.cc
    save_test.cc scheduling_test.cc socket_budget_test.cc tls_session_test.cc
    waiting_reads_test.cc
  LINK kvorum_node_fixture kvorum_tool
  PRECOMPILED <tests/server/node_fixture.h>)
kvorum_test(rebalance_plan_test SOURCES cluster_job_test.cc rebalance_plan_test.cc LINK kvorum_tool
  LABELS extended)
kvorum_test(haproxy_file_test SOURCES haproxy_file_test.cc LINK kvorum_tool)

# The long tests of simulated nodes share a program, because their headers take longer to compile than
# they do. The entry node_models_test runs the suites that no other entry names.
kvorum_test(node_models_test
  SOURCES
    file_cluster.cc file_edits_model_test.cc file_edits_test.cc filling_shard.cc full_shard_test.cc
    loaded_nodes.cc neighbours_test.cc restore_simulation_test.cc warm_up_test.cc
  LINK kvorum_node_fixture kvorum_commands kvorum_tool
  LABELS extended)
set(entries file_edits_test full_shard_test neighbours_test restore_simulation_test)
set(filters "FileEdit*" "*DrawnDisks.*" "*DrawnLoad.*:*GreedyClient.*" "RestoreSimulation.*")
foreach(entry filter IN ZIP_LISTS entries filters)
  add_test(NAME ${entry} COMMAND node_models_test --gtest_filter=${filter})
endforeach()
list(JOIN filters ":" named)
set_tests_properties(node_models_test PROPERTIES ENVIRONMENT "GTEST_FILTER=-${named}")
set_tests_properties(${entries} PROPERTIES LABELS extended)
kvorum_cpu_bound(${entries})
