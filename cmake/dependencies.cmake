# find_package first, pkg-config second. An error names the library and Debian's package.
find_package(Threads REQUIRED)
find_package(PkgConfig REQUIRED)

macro(kvorum_need found library package)
  if(NOT ${found})
    message(FATAL_ERROR "${library} is missing. On Debian, scripts/install-packages installs ${package}.")
  endif()
endmacro()

find_package(Boost 1.81 QUIET CONFIG)
kvorum_need(Boost_FOUND "Boost 1.81 or newer" "libboost1.81-dev or libboost-dev")
add_library(kvorum_asio INTERFACE)
target_link_libraries(kvorum_asio INTERFACE Boost::headers Threads::Threads)
target_compile_definitions(kvorum_asio INTERFACE BOOST_ASIO_NO_DEPRECATED BOOST_ASIO_DISABLE_BOOST_DATE_TIME)
if(KVORUM_SANITIZE MATCHES thread)
  # TSan does not understand fences. Here, locks order all data that threads share.
  target_compile_definitions(kvorum_asio INTERFACE BOOST_ASIO_DISABLE_FENCED_BLOCK)
endif()

find_package(absl QUIET)
kvorum_need(absl_FOUND Abseil libabsl-dev)

pkg_check_modules(XXHASH QUIET IMPORTED_TARGET libxxhash)
kvorum_need(XXHASH_FOUND xxHash libxxhash-dev)
pkg_check_modules(LZ4 QUIET IMPORTED_TARGET liblz4)
kvorum_need(LZ4_FOUND LZ4 liblz4-dev)
pkg_check_modules(ISAL QUIET IMPORTED_TARGET libisal)
kvorum_need(ISAL_FOUND ISA-L libisal-dev)

pkg_check_modules(UTF8PROC QUIET IMPORTED_TARGET libutf8proc)
kvorum_need(UTF8PROC_FOUND utf8proc libutf8proc-dev)
find_library(STEMMER_LIBRARY stemmer)
kvorum_need(STEMMER_LIBRARY "Snowball's libstemmer" libstemmer-dev)

find_package(OpenSSL 3.0 QUIET COMPONENTS Crypto SSL)
kvorum_need(OPENSSL_FOUND "OpenSSL 3" libssl-dev)

include(${CMAKE_CURRENT_LIST_DIR}/lua.cmake)

# The CMake files of prometheus-cpp may ask for CivetWeb, which we do not link.
find_package(prometheus-cpp QUIET)
kvorum_need(prometheus-cpp_FOUND prometheus-cpp "prometheus-cpp-dev and libcivetweb-dev")
find_package(spdlog QUIET)
kvorum_need(spdlog_FOUND spdlog libspdlog-dev)

# Sanitizers bring their own allocator.
if(NOT KVORUM_SANITIZE)
  pkg_check_modules(JEMALLOC QUIET IMPORTED_TARGET jemalloc)
  kvorum_need(JEMALLOC_FOUND jemalloc libjemalloc-dev)
  set_property(TARGET PkgConfig::JEMALLOC PROPERTY INTERFACE_SOURCES
    ${CMAKE_CURRENT_LIST_DIR}/aligned_alloc.cc)
endif()

if(KVORUM_TESTS)
  find_package(GTest QUIET)
  kvorum_need(GTest_FOUND GoogleTest libgtest-dev)
  # Debian 12's hiredis has a broken CMake file.
  pkg_check_modules(HIREDIS QUIET IMPORTED_TARGET hiredis)
  kvorum_need(HIREDIS_FOUND hiredis libhiredis-dev)
  # _FILE_OFFSET_BITS has no effect on 64 bits, but with it g++ rejects our precompiled headers.
  if(HIREDIS_FOUND)
    set_property(TARGET PkgConfig::HIREDIS PROPERTY INTERFACE_COMPILE_OPTIONS)
  endif()
endif()
if(KVORUM_BENCHMARKS)
  find_package(benchmark QUIET)
  kvorum_need(benchmark_FOUND "Google Benchmark" libbenchmark-dev)
endif()
