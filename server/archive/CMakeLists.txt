kvorum_library(archive
  SOURCES archive_files.cc archive_writer.cc snapshot_copy.cc
  LINK kvorum_store kvorum_disk)
