kvorum_library(memory_files SOURCES memory_files.cc LINK kvorum_disk)

kvorum_test(disk_test
  SOURCES crash_test.cc posix_files_test.cc restore_test.cc rot_test.cc snapshot_store_test.cc
          stored_log_test.cc tool_test.cc vote_file_test.cc wal_test.cc
  LINK kvorum_disk kvorum_memory_files)
