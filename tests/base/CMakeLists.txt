kvorum_test(base_test
  SOURCES coding_test.cc crc32c_test.cc crc64_test.cc ids_test.cc rng_test.cc stats_test.cc status_test.cc
          time_text_test.cc
  LINK kvorum_base Boost::headers)
