kvorum_test(raft_test
  SOURCES codec_test.cc confirmed_read_test.cc group_test.cc lateness_test.cc log_test.cc
    progress_test.cc script_test.cc timeout_test.cc trace_cluster.cc uncertain_tail_test.cc
  LINK kvorum_raft)
