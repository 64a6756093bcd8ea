kvorum_library(import
  SOURCES command_stream.cc import_files.cc rdb_file.cc redis_cluster.cc slot_filter.cc source_bytes.cc
  LINK kvorum_store)
