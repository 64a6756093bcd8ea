add_test(NAME mutants_apply
  COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/mutants_test.py ${PROJECT_SOURCE_DIR})
set_tests_properties(mutants_apply PROPERTIES TIMEOUT 900 LABELS tidy)
