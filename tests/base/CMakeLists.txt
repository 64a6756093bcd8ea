add_library(kvorum_test_paths STATIC paths.cc)
target_link_libraries(kvorum_test_paths PUBLIC kvorum_options)
target_compile_definitions(kvorum_test_paths PRIVATE
  KVORUM_SOURCE_DIR="${PROJECT_SOURCE_DIR}" KVORUM_PROGRAM_DIR="${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")

kvorum_test(base_test
  SOURCES coding_test.cc crc32c_test.cc crc64_test.cc ids_test.cc rng_test.cc stats_test.cc status_test.cc
          time_text_test.cc
  LINK kvorum_base Boost::headers)
