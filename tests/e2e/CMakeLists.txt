# Real processes. Each test starts what it needs on free ports, and ends it.
kvorum_library(test_cluster
  SOURCES load.cc test_cluster.cc
  LINK PkgConfig::HIREDIS GTest::gtest Threads::Threads)
target_compile_definitions(kvorum_test_cluster PRIVATE KVORUM_SERVER="$<TARGET_FILE:kvorum-server>")
add_dependencies(kvorum_test_cluster kvorum-server)

kvorum_test(durability_test SOURCES durability_test.cc LINK kvorum_test_cluster LABELS e2e)
set_tests_properties(durability_test PROPERTIES RUN_SERIAL ON)

# Python's standard library only. kvorum_cluster.py has the nodes and a client.
find_package(Python3 REQUIRED COMPONENTS Interpreter)
foreach(name observability_test deploy_test kubernetes_test recipes_test)
  add_test(NAME ${name} COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/${name}.py
    ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} ${PROJECT_SOURCE_DIR})
  set_tests_properties(${name} PROPERTIES TIMEOUT 300 LABELS e2e)
endforeach()
set_tests_properties(observability_test kubernetes_test PROPERTIES RUN_SERIAL ON)

# What `make install` copies, and that it works.
add_test(NAME install_test COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/install_test.py
  ${PROJECT_BINARY_DIR} ${PROJECT_SOURCE_DIR})
set_tests_properties(install_test PROPERTIES TIMEOUT 300 LABELS e2e)

add_test(NAME bad_inputs_test COMMAND Python3::Interpreter
  ${CMAKE_CURRENT_SOURCE_DIR}/bad_inputs_test.py $<TARGET_FILE:kvorum-server>)
set_tests_properties(bad_inputs_test PROPERTIES TIMEOUT 300 LABELS e2e RUN_SERIAL ON)

add_test(NAME peers_test COMMAND Python3::Interpreter
  ${CMAKE_CURRENT_SOURCE_DIR}/peers_test.py $<TARGET_FILE:kvorum-server>)
set_tests_properties(peers_test PROPERTIES TIMEOUT 300 LABELS e2e RUN_SERIAL ON)

# With TSan, too.
add_test(NAME io_threads_test COMMAND Python3::Interpreter
  ${CMAKE_CURRENT_SOURCE_DIR}/io_threads_test.py $<TARGET_FILE:kvorum-server>)
set_tests_properties(io_threads_test PROPERTIES TIMEOUT 300 LABELS e2e RUN_SERIAL ON)

# redis-cli and redis-py from the distribution.
add_test(NAME clients_test COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/clients_test.py
  $<TARGET_FILE:kvorum-server>)
set_tests_properties(clients_test PROPERTIES TIMEOUT 300 LABELS e2e RUN_SERIAL ON)

# From one node to five, and a dead node replaced, by the recipes of docs/operations.md.
add_test(NAME membership_test COMMAND Python3::Interpreter
  ${CMAKE_CURRENT_SOURCE_DIR}/membership_test.py $<TARGET_FILE:kvorum-server>)
set_tests_properties(membership_test PROPERTIES TIMEOUT 300 LABELS e2e RUN_SERIAL ON)

# A new cluster from a copied snapshot, and from the last node of an old one.
add_test(NAME restore_test COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/restore_test.py
  $<TARGET_FILE:kvorum-server> $<TARGET_FILE:kvorum-tool>)
set_tests_properties(restore_test PROPERTIES TIMEOUT 300 LABELS e2e)

# First starts: who begins, who joins, and who must not serve.
add_test(NAME founding_test COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/founding_test.py
  $<TARGET_FILE:kvorum-server> $<TARGET_FILE:kvorum-tool>)
set_tests_properties(founding_test PROPERTIES TIMEOUT 300 LABELS e2e)

# The same server, with the feature level of the release before. recipes_test upgrades from it.
kvorum_program(kvorum-server-older SOURCES ${PROJECT_SOURCE_DIR}/server/main.cc LINK kvorum_server)
target_compile_definitions(kvorum-server-older PRIVATE KVORUM_LEVEL_KNOWN=2)

# What released commits have built and written lies beside the repository. Without it these two tests
# are skipped, and say so.
set(RELEASED ${PROJECT_SOURCE_DIR}/../shared/released)
# The released server and this one in one cluster: upgraded one by one under load, held back, taken
# back and refused.
add_test(NAME upgrade_test COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/upgrade_test.py
  $<TARGET_FILE:kvorum-server> ${RELEASED}/a8aa135/kvorum-server.xz)
# The data of released servers, opened by this one.
add_test(NAME released_data_test COMMAND Python3::Interpreter
  ${CMAKE_CURRENT_SOURCE_DIR}/released_data_test.py $<TARGET_FILE:kvorum-server> ${RELEASED})
set_tests_properties(upgrade_test released_data_test PROPERTIES TIMEOUT 300 LABELS e2e RUN_SERIAL ON
  SKIP_REGULAR_EXPRESSION "released [a-z]+ (is|are) missing")

# Changes of leadership, and what clients notice.
add_test(NAME leadership_test COMMAND Python3::Interpreter
  ${CMAKE_CURRENT_SOURCE_DIR}/leadership_test.py $<TARGET_FILE:kvorum-server>)
set_tests_properties(leadership_test PROPERTIES TIMEOUT 300 LABELS e2e RUN_SERIAL ON)

# Queues, transactions, scripts and messages while leaders are killed.
add_test(NAME queues_test COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/queues_test.py
  $<TARGET_FILE:kvorum-server>)
set_tests_properties(queues_test PROPERTIES TIMEOUT 300 LABELS e2e RUN_SERIAL ON)

# CLIENT TRACKING and SENTINEL while the leader is killed.
add_test(NAME caching_test COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/caching_test.py
  $<TARGET_FILE:kvorum-server>)
set_tests_properties(caching_test PROPERTIES TIMEOUT 300 LABELS e2e RUN_SERIAL ON)

# What people bring from Redis, secrets, and CONFIG REWRITE.
add_test(NAME configuration_test COMMAND Python3::Interpreter
  ${CMAKE_CURRENT_SOURCE_DIR}/configuration_test.py $<TARGET_FILE:kvorum-server>)
set_tests_properties(configuration_test PROPERTIES TIMEOUT 300 LABELS e2e RUN_SERIAL ON)

# Slow requests, and logs that nobody reads.
add_test(NAME long_commands_test COMMAND Python3::Interpreter
  ${CMAKE_CURRENT_SOURCE_DIR}/long_commands_test.py $<TARGET_FILE:kvorum-server>)
set_tests_properties(long_commands_test PROPERTIES TIMEOUT 300 LABELS e2e RUN_SERIAL ON)

# Users through restarts, edited files and lost passwords.
add_test(NAME users_test COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/users_test.py
  $<TARGET_FILE:kvorum-server>)
set_tests_properties(users_test PROPERTIES TIMEOUT 300 LABELS e2e RUN_SERIAL ON)

# The refusals of users, beside those of Redis.
add_test(NAME judge_rights COMMAND Python3::Interpreter ${PROJECT_SOURCE_DIR}/tests/judge/rights_test.py
  $<TARGET_FILE:kvorum-server>)
set_tests_properties(judge_rights PROPERTIES TIMEOUT 300 LABELS judge)

# Data of a real Redis move in.
add_test(NAME import_test COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/import_test.py
  $<TARGET_FILE:kvorum-server>)
set_tests_properties(import_test PROPERTIES TIMEOUT 300 LABELS e2e RUN_SERIAL ON)

# Backups over the network, and files for Redis.
add_test(NAME backup_test COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/backup_test.py
  $<TARGET_FILE:kvorum-server>)
set_tests_properties(backup_test PROPERTIES TIMEOUT 300 LABELS e2e RUN_SERIAL ON)

# A way back to any moment, and real Redis servers that follow.
foreach(name archive_test replicas_test)
  add_test(NAME ${name} COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/${name}.py
    $<TARGET_FILE:kvorum-server>)
  set_tests_properties(${name} PROPERTIES TIMEOUT 300 LABELS e2e RUN_SERIAL ON)
endforeach()

# Several groups: from the first start on, and by RAFT DIVIDE.
foreach(name groups_test division_test)
  add_test(NAME ${name} COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/${name}.py
    $<TARGET_FILE:kvorum-server>)
  set_tests_properties(${name} PROPERTIES TIMEOUT 300 LABELS e2e RUN_SERIAL ON)
endforeach()

# All processes stand still, and locks hold.
add_test(NAME pauses_test COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/pauses_test.py
  $<TARGET_FILE:kvorum-server>)
set_tests_properties(pauses_test PROPERTIES TIMEOUT 300 LABELS e2e RUN_SERIAL ON)

# What waits and what watches, at a follower.
add_test(NAME proxy_port_test COMMAND Python3::Interpreter
  ${CMAKE_CURRENT_SOURCE_DIR}/proxy_port_test.py $<TARGET_FILE:kvorum-server>)
set_tests_properties(proxy_port_test PROPERTIES TIMEOUT 300 LABELS e2e RUN_SERIAL ON)

# The file for clients on the same machine.
add_test(NAME unix_socket_test COMMAND Python3::Interpreter
  ${CMAKE_CURRENT_SOURCE_DIR}/unix_socket_test.py $<TARGET_FILE:kvorum-server>)
set_tests_properties(unix_socket_test PROPERTIES TIMEOUT 300 LABELS e2e RUN_SERIAL ON)

# Clients with TLS, and what travels between nodes.
foreach(name tls_test tls_cluster_test)
  add_test(NAME ${name} COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/${name}.py
    ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
  set_tests_properties(${name} PROPERTIES TIMEOUT 300 LABELS e2e RUN_SERIAL ON)
endforeach()

# The page for people at the metrics port.
add_test(NAME status_page_test COMMAND Python3::Interpreter
  ${CMAKE_CURRENT_SOURCE_DIR}/status_page_test.py $<TARGET_FILE:kvorum-server>)
set_tests_properties(status_page_test PROPERTIES TIMEOUT 300 LABELS e2e RUN_SERIAL ON)

# Sockets of clients, and starts that take long.
add_test(NAME connections_test COMMAND Python3::Interpreter
  ${CMAKE_CURRENT_SOURCE_DIR}/connections_test.py $<TARGET_FILE:kvorum-server>)
set_tests_properties(connections_test PROPERTIES TIMEOUT 300 LABELS e2e RUN_SERIAL ON)

# docs/commands.md must agree with the server.
add_test(NAME commands_page COMMAND Python3::Interpreter ${PROJECT_SOURCE_DIR}/scripts/commands-page
  --check $<TARGET_FILE:kvorum-server>)
set_tests_properties(commands_page PROPERTIES TIMEOUT 60 LABELS e2e)
