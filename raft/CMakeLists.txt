kvorum_library(raft
  SOURCES
    codec.cc core.cc division.cc election.cc invariants.cc log.cc membership.cc progress.cc reads.cc
    replication.cc uncertain_tail.cc
  LINK kvorum_base)
