# Warnings, hardening and sanitizers for all our targets.
add_library(kvorum_options INTERFACE)
target_include_directories(kvorum_options INTERFACE ${PROJECT_SOURCE_DIR})
target_compile_options(kvorum_options INTERFACE
  -Wall -Wextra -Wshadow -Wconversion -Wno-sign-conversion -Wnon-virtual-dtor
  -Woverloaded-virtual -Wimplicit-fallthrough -Wno-missing-field-initializers -fno-omit-frame-pointer -fstack-protector-strong)
# Sums and products of scores and positions are replicated. With a fused multiply-add, one CPU would
# round once and another twice.
target_compile_options(kvorum_options INTERFACE -ffp-contract=off)
if(NOT CMAKE_SYSTEM_PROCESSOR MATCHES "x86_64")
  # Bytes compare and widen as on x86-64. -Wpsabi only reports differences to g++ 10.
  target_compile_options(kvorum_options INTERFACE -fsigned-char -Wno-psabi)
  # There g++ objects to the move of an absl::InlinedVector, which copies its unused places too.
  target_compile_options(kvorum_options INTERFACE $<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>)
endif()
if(KVORUM_WERROR)
  target_compile_options(kvorum_options INTERFACE -Werror)
endif()
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # False positives in the standard library. With precompiled headers, g++ forgets that the code is
  # not ours.
  target_compile_options(kvorum_options INTERFACE
    -Wno-stringop-overflow -Wno-stringop-overread -Wno-array-bounds)
  # Debian's Abseil includes <ciso646>, which libstdc++ answers with a #warning.
  target_compile_options(kvorum_options INTERFACE -Wno-cpp)
  # In a unit (units.cmake), g++ takes each source for a header.
  target_compile_options(kvorum_options INTERFACE -Wno-subobject-linkage)
  # The compiler collects its garbage less often.
  target_compile_options(kvorum_options INTERFACE --param=ggc-min-heapsize=524288)
  # -O2 implies these. Without them, g++ rejects our precompiled headers at lower levels.
  set(precompiles "$<NOT:$<BOOL:$<TARGET_PROPERTY:DISABLE_PRECOMPILE_HEADERS>>>")
  if(CMAKE_SYSTEM_PROCESSOR MATCHES "x86_64")
    target_compile_options(kvorum_options INTERFACE
      $<${precompiles}:-munroll-only-small-loops> $<${precompiles}:-mvzeroupper>)
  elseif(CMAKE_SYSTEM_PROCESSOR MATCHES "aarch64")
    target_compile_options(kvorum_options INTERFACE $<${precompiles}:-mearly-ra=all>)
  endif()
else()
  target_compile_options(kvorum_options INTERFACE -Wno-gnu-zero-variadic-macro-arguments -Wno-missing-designated-field-initializers)
  # The stable_sort of libstdc++ 12 uses functions that it calls deprecated itself.
  target_compile_options(kvorum_options INTERFACE -Wno-deprecated-declarations)
  target_compile_options(kvorum_options INTERFACE -Wno-cpp) # <ciso646>, as above
endif()
if(KVORUM_SANITIZE)
  target_compile_options(kvorum_options INTERFACE -fsanitize=${KVORUM_SANITIZE} -fno-sanitize-recover=all)
  target_link_options(kvorum_options INTERFACE -fsanitize=${KVORUM_SANITIZE})
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND KVORUM_SANITIZE MATCHES address)
    # With both runtimes shared, UBSan ignores log_path, by which scripts/sanitize finds reports.
    target_link_options(kvorum_options INTERFACE -static-libasan -static-libubsan)
  endif()
elseif(CMAKE_BUILD_TYPE STREQUAL "Release")
  target_compile_options(kvorum_options INTERFACE -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2)
endif()
if(KVORUM_FUZZ)
  if(NOT CMAKE_CXX_COMPILER_ID MATCHES "Clang")
    message(FATAL_ERROR "KVORUM_FUZZ needs clang: see scripts/fuzz")
  endif()
  # libFuzzer's coverage for all targets; its main only for the fuzz targets.
  target_compile_options(kvorum_options INTERFACE -fsanitize=fuzzer-no-link)
  target_link_options(kvorum_options INTERFACE -fsanitize=fuzzer-no-link)
endif()
# The same options for libraries and programs, so that all can use the same precompiled headers.
target_compile_options(kvorum_options INTERFACE -fPIE)
target_link_options(kvorum_options INTERFACE -pie -Wl,-z,relro,-z,now)
# All symbols are bound at the start, so calls into shared libraries need no stubs.
target_compile_options(kvorum_options INTERFACE -fno-plt)

# CMake warns of each target that reuses headers while they are disabled.
function(kvorum_reuse_headers name from)
  if(NOT CMAKE_DISABLE_PRECOMPILE_HEADERS)
    target_precompile_headers(${name} REUSE_FROM ${from})
  endif()
endfunction()

# PRECOMPILED <header> ...: headers of ours that nearly every source of the target includes. They are
# parsed once for the target, and a change of theirs rebuilds it as a whole.
function(kvorum_precompile name common)
  if(ARGN)
    target_precompile_headers(${name} PRIVATE ${KVORUM_COMMON_HEADERS} ${ARGN})
  else()
    kvorum_reuse_headers(${name} ${common})
  endif()
endfunction()

# For a target whose speed does not matter. With less optimization, it compiles a third faster.
function(kvorum_optimize_less name)
  target_compile_options(${name} PRIVATE $<$<CONFIG:Release>:-O1>)
endfunction()

# kvorum_ordinary_level(<option> <target> ...): the optimized build (profile.cmake) keeps its level.
function(kvorum_ordinary_level option)
  if(NOT KVORUM_PROFILE)
    set_property(TARGET ${ARGN} APPEND PROPERTY COMPILE_OPTIONS $<$<CONFIG:Release>:${option}>)
  endif()
endfunction()

# For test cases, which take longer to compile than to run. clang without optimization needs less than
# half of g++'s time, and the objects of both can be linked. ccache exchanges the compiler.
find_program(KVORUM_QUICK_CXX clang++-22)
# Both must use the same libstdc++, but clang would choose the distribution's.
execute_process(COMMAND ${CMAKE_CXX_COMPILER} -print-libgcc-file-name OUTPUT_VARIABLE libgcc)
cmake_path(GET libgcc PARENT_PATH KVORUM_GCC_FOLDER)
function(kvorum_compile_quickly name)
  if(NOT (KVORUM_DEVELOPER AND KVORUM_QUICK_CXX AND CCACHE_PROGRAM IN_LIST CMAKE_CXX_COMPILER_LAUNCHER)
     OR NOT CMAKE_BUILD_TYPE STREQUAL "Release" OR CMAKE_CROSSCOMPILING OR KVORUM_SANITIZE
     OR NOT CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    return()
  endif()
  kvorum_ccache_launcher(launcher "${KVORUM_QUICK_CXX}" Clang)
  set_target_properties(${name} PROPERTIES DISABLE_PRECOMPILE_HEADERS ON CXX_COMPILER_LAUNCHER "${launcher}")
  target_compile_options(${name} PRIVATE --gcc-install-dir=${KVORUM_GCC_FOLDER} -O0
    -Wno-unknown-warning-option -Wno-unused-command-line-argument -Wno-deprecated-declarations)
endfunction()

# For the present folder and those below it. With ASan's checks, optimizing this code would take longer
# than the tests spend in it.
function(kvorum_do_not_optimize_under_asan)
  if(KVORUM_SANITIZE MATCHES address AND NOT KVORUM_FUZZ)
    add_compile_options(-O0)
  endif()
endfunction()

# In a unit of many sources, g++ uses up its budget for inlining, and then calls even the smallest
# functions. For the folders on the path of every request.
function(kvorum_inline_more name)
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND NOT KVORUM_SANITIZE)
    target_compile_options(${name} PRIVATE $<$<CONFIG:Release>:--param=inline-unit-growth=100>)
  endif()
endfunction()

# kvorum_library(<folder> [COLD] SOURCES ... LINK ... PRECOMPILED ...): the only target of a folder.
# COLD: its speed does not matter, see kvorum_optimize_less. HEADERS <target>: it uses the precompiled
# headers of that target.
function(kvorum_library name)
  cmake_parse_arguments(ARG "COLD" "HEADERS" "SOURCES;LINK;PRECOMPILED" ${ARGN})
  add_library(kvorum_${name} STATIC ${ARG_SOURCES})
  kvorum_units(kvorum_${name} ${ARG_SOURCES})
  target_link_libraries(kvorum_${name} PUBLIC kvorum_options ${ARG_LINK})
  if(ARG_COLD)
    kvorum_optimize_less(kvorum_${name})
  endif()
  if(NOT ARG_HEADERS)
    set(ARG_HEADERS kvorum_common_headers)
  endif()
  kvorum_precompile(kvorum_${name} ${ARG_HEADERS} ${ARG_PRECOMPILED})
endfunction()

# kvorum_program(<name> [COLD] SOURCES ... LINK ...): an executable that is not a test.
function(kvorum_program name)
  cmake_parse_arguments(ARG "COLD" "" "SOURCES;LINK" ${ARGN})
  add_executable(${name} ${ARG_SOURCES})
  target_link_libraries(${name} PRIVATE kvorum_options ${ARG_LINK})
  if(ARG_COLD)
    kvorum_optimize_less(${name})
  endif()
  kvorum_reuse_headers(${name} kvorum_common_headers)
endfunction()

# kvorum_cpu_bound(<test> ...): each of these tests keeps a core busy. The scripts give ctest three
# slots for each core, because most tests with real processes only wait.
function(kvorum_cpu_bound)
  set_tests_properties(${ARGN} PROPERTIES PROCESSORS 3 TIMEOUT 900)
  if(KVORUM_SANITIZE)
    set_tests_properties(${ARGN} PROPERTIES TIMEOUT 2400)
  endif()
endfunction()

# kvorum_seeded_test(<name> SEEDS <n> [LABELS ...] COMMAND ...): a test of the seeds 1 to n, as two
# tests. <name> runs the first fifth, and <name>_rest the others, only in `make test-all`. The command
# has the words FIRST and COUNT for the first seed and their number.
function(kvorum_seeded_test name)
  cmake_parse_arguments(ARG "" "SEEDS" "LABELS;COMMAND" ${ARGN})
  math(EXPR fifth "(${ARG_SEEDS} + 4) / 5")
  math(EXPR next "${fifth} + 1")
  math(EXPR rest "${ARG_SEEDS} - ${fifth}")
  set(tests ${name} ${name}_rest)
  set(firsts 1 ${next})
  set(counts ${fifth} ${rest})
  foreach(test first count IN ZIP_LISTS tests firsts counts)
    list(TRANSFORM ARG_COMMAND REPLACE "^FIRST$" ${first} OUTPUT_VARIABLE command)
    list(TRANSFORM command REPLACE "^COUNT$" ${count})
    add_test(NAME ${test} COMMAND ${command})
  endforeach()
  set_property(TEST ${tests} PROPERTY LABELS ${ARG_LABELS})
  set_property(TEST ${name}_rest APPEND PROPERTY LABELS extended more-seeds)
  kvorum_cpu_bound(${tests})
endfunction()

# kvorum_test(<name> SOURCES ... LINK ...): one GoogleTest binary, run as one ctest entry. The
# product's code is optimized as in a release. The tests' own code is not, because compiling it would
# take longer than running it.
function(kvorum_test name)
  cmake_parse_arguments(ARG "" "" "SOURCES;LINK;LABELS;PRECOMPILED" ${ARGN})
  add_executable(${name} ${ARG_SOURCES})
  kvorum_units(${name} ${ARG_SOURCES})
  target_link_libraries(${name} PRIVATE ${ARG_LINK} kvorum_test_paths GTest::gtest GTest::gtest_main)
  kvorum_optimize_less(${name})
  kvorum_compile_quickly(${name})
  if(ARG_PRECOMPILED)
    list(APPEND ARG_PRECOMPILED <gtest/gtest.h>)
  endif()
  kvorum_precompile(${name} kvorum_test_headers ${ARG_PRECOMPILED})
  add_test(NAME ${name} COMMAND ${name})
  set_tests_properties(${name} PROPERTIES LABELS "${ARG_LABELS}")
  kvorum_cpu_bound(${name})
endfunction()
