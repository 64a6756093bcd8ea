# The parts of the load generator, and a short run of every program in benchmark/.
if(NOT KVORUM_BENCHMARKS)
  return()
endif()
kvorum_test(load_test
  SOURCES histogram_test.cc keys_test.cc options_test.cc replies_test.cc schedule_test.cc
    tally_test.cc
  LINK kvorum_load)

add_test(NAME load_runs_test COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/load_runs_test.py
  ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
set_tests_properties(load_runs_test PROPERTIES TIMEOUT 900 LABELS e2e RUN_SERIAL ON)
add_test(NAME production_test COMMAND Python3::Interpreter
  ${CMAKE_CURRENT_SOURCE_DIR}/production_test.py ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
set_tests_properties(production_test PROPERTIES TIMEOUT 900 LABELS e2e RUN_SERIAL ON)
add_test(NAME bench_report_test COMMAND Python3::Interpreter
  ${CMAKE_CURRENT_SOURCE_DIR}/bench_report_test.py)
add_test(NAME bench_page_test COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/page_test.py)
set_tests_properties(bench_report_test bench_page_test PROPERTIES TIMEOUT 900)
