kvorum_library(import
  SOURCES command_stream.cc import_files.cc rdb_file.cc source_bytes.cc
  LINK kvorum_store)
