add_test(NAME tidy COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/tidy.py ${PROJECT_SOURCE_DIR})
add_test(NAME tidy_self_test COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/tidy_test.py)
add_test(NAME install_packages_test
  COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/install_packages_test.py)
add_test(NAME ccache_test
  COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/ccache_test.py ${CMAKE_CXX_COMPILER})
set_tests_properties(ccache_test tidy tidy_self_test install_packages_test PROPERTIES TIMEOUT 900 LABELS tidy)
foreach(name changed_lines_test ci_scripts_test jobs_test)
  add_test(NAME ${name} COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/${name}.py)
  set_tests_properties(${name} PROPERTIES TIMEOUT 900 LABELS tidy)
endforeach()
