# Parses the headers that nearly every file includes only once: this halves the time of a build. A
# source must still include what it uses: clang-tidy reads it without these and notices what is
# missing. The list has only headers of others, because a change to a listed header rebuilds
# everything.
set(KVORUM_COMMON_HEADERS
  <algorithm> <array> <atomic> <bit> <charconv> <chrono> <cmath> <condition_variable> <cstddef>
  <cstdint> <cstring> <deque> <filesystem> <fstream> <functional> <limits> <map> <memory> <mutex>
  <optional> <set> <span> <sstream> <string> <string_view> <thread> <utility> <variant> <vector>
  <absl/container/flat_hash_map.h> <absl/container/inlined_vector.h>)

add_library(kvorum_common_headers OBJECT cmake/precompiled.cc)
target_link_libraries(kvorum_common_headers PRIVATE kvorum_options absl::flat_hash_map absl::inlined_vector)
target_precompile_headers(kvorum_common_headers PRIVATE ${KVORUM_COMMON_HEADERS})

# For tests, with GoogleTest and their lower optimization: g++ accepts only a header that was
# compiled with the same options.
if(KVORUM_TESTS)
  add_library(kvorum_test_headers OBJECT cmake/precompiled.cc)
  target_link_libraries(kvorum_test_headers
    PRIVATE kvorum_options absl::flat_hash_map absl::inlined_vector GTest::gtest)
  target_compile_options(kvorum_test_headers PRIVATE $<$<CONFIG:Release>:-O1>)
  target_precompile_headers(kvorum_test_headers PRIVATE ${KVORUM_COMMON_HEADERS} <gtest/gtest.h>)
endif()
