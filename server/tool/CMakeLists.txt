kvorum_library(tool
  SOURCES arguments.cc backup.cc export.cc history.cc remote.cc restore_keys.cc state.cc
  LINK kvorum_net)
