# Compiles through ccache if it is installed. ccache sees paths relative to the project, so one
# cache serves every clone. It caches code that uses precompiled headers only with this sloppiness.
#
# Depend mode compares the files themselves, not the preprocessor's output. Otherwise a header whose
# comment has changed would get its old precompiled form, which `#pragma once` takes for another file.
option(KVORUM_CCACHE "Compile through ccache if it is installed" ON)
find_program(CCACHE_PROGRAM ccache)
if(KVORUM_CCACHE AND CCACHE_PROGRAM AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
  set(CMAKE_CXX_COMPILER_LAUNCHER env "CCACHE_BASEDIR=${PROJECT_SOURCE_DIR}" CCACHE_NOHASHDIR=1
    CCACHE_DEPEND=1 CCACHE_SLOPPINESS=pch_defines,time_macros "${CCACHE_PROGRAM}")
endif()
