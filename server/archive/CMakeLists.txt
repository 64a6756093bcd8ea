kvorum_library(archive
  SOURCES archive_files.cc archive_writer.cc history_name.cc snapshot_copy.cc undo_folder.cc
  LINK kvorum_store kvorum_disk)
