kvorum_library(replica
  SOURCES
    disk_room.cc
    divider.cc
    feature_poll.cc
    hand_over.cc
    leader_health.cc
    log_clock.cc
    log_cut.cc
    member.cc
    proposals.cc
    read_points.cc
    restore.cc
    snapshot_inbox.cc
    snapshot_streams.cc
    snapshot_taker.cc
    time_keeper.cc
  LINK kvorum_raft kvorum_disk kvorum_store kvorum_base)
