# Compares Kvorum's commands with redis-server's. See README.md.
add_library(kvorum_judge_clock SHARED clock_shim.cc)
target_include_directories(kvorum_judge_clock PRIVATE ${PROJECT_SOURCE_DIR})
# Without kvorum_options: a sanitizer would have to be preloaded first.
target_compile_options(kvorum_judge_clock PRIVATE -Wall -Wextra -Werror)

kvorum_library(judge_generator COLD
  SOURCES arguments.cc release.cc reply.cc syntax.cc table.cc
  LINK kvorum_store_fixture kvorum_test_paths)
kvorum_program(kvorum-judge COLD
  SOURCES effects.cc judge.cc main.cc print.cc redis.cc migration.cc scripts.cc
  LINK kvorum_judge_generator)
add_dependencies(kvorum-judge kvorum_judge_clock)

add_test(NAME judge_scripts COMMAND kvorum-judge --scripts)
set_tests_properties(judge_scripts PROPERTIES LABELS judge)
kvorum_cpu_bound(judge_scripts)
set(judge LABELS judge COMMAND kvorum-judge --first-seed FIRST --seeds COUNT)
kvorum_seeded_test(judge_commands SEEDS 2000 ${judge})
kvorum_seeded_test(judge_effects SEEDS 300 ${judge} --effects)
kvorum_seeded_test(judge_migration SEEDS 300 ${judge} --migration)
get_property(tests DIRECTORY PROPERTY TESTS)
set_tests_properties(${tests} PROPERTIES SKIP_RETURN_CODE 77)

kvorum_test(shortcuts_test
  SOURCES shortcut_inputs_test.cc shortcut_requests.cc shortcut_twins.cc shortcuts_test.cc
  LINK kvorum_node_fixture kvorum_commands kvorum_judge_generator
  LABELS extended)

kvorum_program(kvorum-costs COLD SOURCES costs.cc LINK kvorum_node_fixture kvorum_commands kvorum_tool)
kvorum_compile_quickly(kvorum-costs)
add_test(NAME judge_costs COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/costs_test.py
  $<TARGET_FILE:kvorum-costs>)
set_tests_properties(judge_costs PROPERTIES LABELS "e2e;extended")
kvorum_cpu_bound(judge_costs)
set_tests_properties(judge_costs PROPERTIES TIMEOUT 1200)

add_test(NAME judge_routes COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/routes_test.py
  $<TARGET_FILE:kvorum-server> $<TARGET_FILE:kvorum-judge>)
add_test(NAME judge_spread COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/spread_test.py
  $<TARGET_FILE:kvorum-server>)
foreach(name clients first_requests)
  add_test(NAME judge_${name} COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py
    $<TARGET_FILE:kvorum-server> $<TARGET_FILE:kvorum-judge>)
endforeach()
# The label is e2e because they need the server and take too long for `make check`.
set_tests_properties(judge_routes judge_spread judge_clients judge_first_requests
  PROPERTIES TIMEOUT 900 LABELS "e2e;extended")
