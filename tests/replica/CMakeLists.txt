kvorum_test(replica_test
  SOURCES follower_reads_test.cc leader_health_test.cc log_clock_test.cc member_feature_test.cc member_fixture.cc member_reads_test.cc
          log_limits_test.cc member_log_test.cc
          member_snapshot_test.cc member_test.cc priority_test.cc snapshot_transfer_test.cc
  LINK kvorum_replica kvorum_memory_files
  PRECOMPILED <tests/replica/member_fixture.h>)
