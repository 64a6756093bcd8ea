# Compiles through ccache if it is installed. ccache sees paths relative to the project, so one
# cache serves every clone. It caches code that uses precompiled headers only with this sloppiness.
#
# Depend mode compares the files themselves, not the preprocessor's output. Otherwise a header whose
# comment has changed would get its old precompiled form, which `#pragma once` takes for another file.
option(KVORUM_CCACHE "Compile through ccache if it is installed" ON)
find_program(CCACHE_PROGRAM ccache)

# Sets <result> to a launcher that runs <compiler>, whose CMake id is GNU or Clang.
#
# The compiler may be a wrapper script. ccache cannot tell the type from a name such as `c++`, and
# would compare the times of a precompiled header's inputs, which differ in each clone. And the
# wrapper stays the same when the compiler behind it is upgraded, so its version counts too.
function(kvorum_ccache_launcher result compiler id)
  string(REPLACE GNU gcc type ${id})
  string(TOLOWER ${type} type)
  set(${result} env "CCACHE_BASEDIR=${PROJECT_SOURCE_DIR}" CCACHE_NOHASHDIR=1 CCACHE_DEPEND=1
    CCACHE_SLOPPINESS=pch_defines,time_macros "CCACHE_COMPILER=${compiler}" CCACHE_COMPILERTYPE=${type}
    "CCACHE_COMPILERCHECK=%compiler% --version" "CCACHE_EXTRAFILES=${compiler}" "${CCACHE_PROGRAM}"
    PARENT_SCOPE)
endfunction()

if(KVORUM_CCACHE AND CCACHE_PROGRAM AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
  kvorum_ccache_launcher(CMAKE_CXX_COMPILER_LAUNCHER "${CMAKE_CXX_COMPILER}" ${CMAKE_CXX_COMPILER_ID})
endif()
