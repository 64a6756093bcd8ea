# Faults for real processes. The shim is preloaded into the nodes and links to none of our code.
add_library(kvorum_chaos_disk SHARED disk_shim.cc)
target_include_directories(kvorum_chaos_disk PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(kvorum_chaos_disk PRIVATE ${CMAKE_DL_LIBS})
# Without kvorum_options: a fortified header defines the same functions as the shim, and a sanitizer
# would have to be preloaded first.
target_compile_options(kvorum_chaos_disk PRIVATE -Wall -Wextra -Werror -U_FORTIFY_SOURCE)

kvorum_library(chaos COLD
  SOURCES aftermath.cc arena.cc client.cc history_file.cc load.cc nemesis.cc power_loss.cc proxy.cc
    recorder.cc
  LINK kvorum_test_cluster kvorum_check kvorum_base kvorum_asio)
add_dependencies(kvorum_chaos kvorum_chaos_disk)

kvorum_program(kvorum-chaos COLD SOURCES campaign.cc main.cc LINK kvorum_chaos)

add_test(NAME chaos_short COMMAND kvorum-chaos --server $<TARGET_FILE:kvorum-server> --seconds 35)
add_test(NAME chaos_members_short
  COMMAND kvorum-chaos --server $<TARGET_FILE:kvorum-server> --seconds 20 --faults churn)
set_tests_properties(chaos_short chaos_members_short
  PROPERTIES TIMEOUT 300 LABELS chaos RUN_SERIAL ON)

kvorum_test(chaos_scenarios_test
  SOURCES
    scenario.cc scenarios_clients_test.cc scenarios_elections_test.cc scenarios_leases_test.cc
    scenarios_storage_test.cc
  LINK kvorum_chaos
  LABELS chaos)
set_tests_properties(chaos_scenarios_test PROPERTIES RUN_SERIAL ON)

# All features at once, and the tests of its checks. Both need kvorum-chaos as the checker.
add_test(NAME everything_test
  COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/everything/everything_test.py
    $<TARGET_FILE:kvorum-server> $<TARGET_FILE:kvorum-chaos> --seed 1 --seconds 60)
set_tests_properties(everything_test PROPERTIES TIMEOUT 600 LABELS chaos RUN_SERIAL ON)
add_test(NAME everything_checks_test
  COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/everything/checks_test.py
    $<TARGET_FILE:kvorum-chaos>)
set_tests_properties(everything_checks_test PROPERTIES TIMEOUT 900 LABELS e2e)
