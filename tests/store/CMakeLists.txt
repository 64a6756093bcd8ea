kvorum_library(store_fixture COLD
  SOURCES fixture.cc moving_slots.cc printable.cc
  LINK kvorum_store GTest::gtest)

# One test compares store/lua/lua_json.cc with the original library.
find_library(LUA_CJSON_LIBRARY liblua5.1-cjson.a)
if(LUA_CJSON_LIBRARY)
  set(cjson_test lua_json_test.cc)
  set(cjson_library ${LUA_CJSON_LIBRARY})
elseif(DEFINED ENV{CI} AND KVORUM_DEVELOPER)
  kvorum_need(LUA_CJSON_LIBRARY lua-cjson lua-cjson-dev)
else()
  message(STATUS "The comparison with lua-cjson is skipped, because that library is missing")
endif()
kvorum_test(store_test
  SOURCES
    acked_trim_test.cc
    algebra_test.cc
    bad_inputs_test.cc
    deadline_index_test.cc
    capture_test.cc
    command_test.cc
    compactor_test.cc
    decimal_test.cc
    digest_test.cc
    dump_test.cc
    earth_test.cc
    envelope_test.cc
    evictor_test.cc
    exec_test.cc
    expiry_test.cc
    fast_paths_test.cc
    feature_test.cc
    file_edits_test.cc
    function_test.cc
    glob_test.cc
    group_test.cc
    hash_test.cc
    imported_functions_test.cc
    large_scripts_test.cc
    list_test.cc
    limits_test.cc
    lua_holes_test.cc
    lua_check_test.cc
    ${cjson_test}
    lua_test.cc
    machine_test.cc
    model_test.cc
    packed_tree_test.cc
    random_picks_test.cc
    large_keyspace_test.cc recency_test.cc
    record_heap_test.cc
    record_test.cc
    replication_test.cc
    same_on_every_cpu_test.cc
    scan_test.cc script_time_test.cc
    script_test.cc
    settings_test.cc
    slot_table_test.cc
    slot_test.cc
    snapshot_test.cc
    stamped_users_test.cc
    subscriber_counts_test.cc
    syntax_test.cc
    zset_value_test.cc
    migration_test.cc
    json_model_test.cc
    modules_test.cc
    search_meaning_test.cc
    search_model_test.cc
    search_shards_test.cc
    search_test.cc
    stored_bytes_test.cc
    types_test.cc
  LINK
    kvorum_store_fixture
    ${cjson_library})
