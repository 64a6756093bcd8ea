kvorum_test(resp_test
  SOURCES format_test.cc parser_test.cc peek_test.cc reply_reader_test.cc reply_test.cc
  LINK kvorum_resp)
