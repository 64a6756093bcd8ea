kvorum_library(tool COLD
  SOURCES archive_reader.cc arguments.cc backup.cc export.cc history.cc new_cluster.cc remote.cc
          restore_keys.cc skip_list.cc state.cc status.cc usage.cc
  LINK kvorum_archive kvorum_net)
