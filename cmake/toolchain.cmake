# The oldest tools that can build Kvorum (docs/decisions/0055).
function(kvorum_need_version tool found least)
  if(found VERSION_LESS least)
    message(FATAL_ERROR "Kvorum needs ${tool} ${least} or newer, but found ${found}. `make toolchain` gets "
      "g++, CMake and Python: see CONTRIBUTING.md.")
  endif()
endfunction()

if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  kvorum_need_version(clang ${CMAKE_CXX_COMPILER_VERSION} 22)
elseif(CMAKE_CROSSCOMPILING)
  kvorum_need_version(g++ ${CMAKE_CXX_COMPILER_VERSION} 15) # scripts/cross has no newer one.
else()
  kvorum_need_version(g++ ${CMAKE_CXX_COMPILER_VERSION} 16)
endif()

if(KVORUM_TESTS)
  # The same interpreter as the scripts use, which is the one that follows .python-version.
  set(Python3_FIND_UNVERSIONED_NAMES FIRST)
  find_package(Python3 REQUIRED COMPONENTS Interpreter)
  file(STRINGS "${PROJECT_SOURCE_DIR}/.python-version" least_python)
  kvorum_need_version(Python ${Python3_VERSION} ${least_python})
endif()
