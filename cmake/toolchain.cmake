# The tests and benchmarks need the current tools. The two programs alone also build with those of
# Debian 12, for `make cluster`, the package and the image (docs/decisions/0055).
if(NOT KVORUM_TESTS AND NOT KVORUM_BENCHMARKS)
  return()
endif()

function(kvorum_need_version tool found least)
  if(found VERSION_LESS least)
    message(FATAL_ERROR "The tests and benchmarks need ${tool} ${least} or newer, but found ${found}. "
      "CONTRIBUTING.md says where to get it. `make cluster` and `make install` work without it.")
  endif()
endfunction()

kvorum_need_version(CMake ${CMAKE_VERSION} 4.4)
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  kvorum_need_version(clang ${CMAKE_CXX_COMPILER_VERSION} 22)
elseif(NOT CMAKE_CROSSCOMPILING) # scripts/cross uses Debian's cross compiler.
  kvorum_need_version(g++ ${CMAKE_CXX_COMPILER_VERSION} 16)
endif()

if(KVORUM_TESTS)
  # The same interpreter as the scripts use, which is the one that follows .python-version.
  set(Python3_FIND_UNVERSIONED_NAMES FIRST)
  find_package(Python3 REQUIRED COMPONENTS Interpreter)
  file(STRINGS "${PROJECT_SOURCE_DIR}/.python-version" least_python)
  kvorum_need_version(Python ${Python3_VERSION} ${least_python})
endif()
