kvorum_library(raft
  SOURCES
    codec.cc core.cc division.cc election.cc invariants.cc log.cc membership.cc progress.cc reads.cc
    replication.cc torn_tail.cc
  LINK kvorum_base)
