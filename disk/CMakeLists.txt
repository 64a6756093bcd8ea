list(APPEND KVORUM_COMMON_NAMES kMagic kSuffix kTemporarySuffix kVersion)
kvorum_library(disk
  SOURCES acquaintances.cc batch_builder.cc files.cc identity.cc inspect.cc log_index.cc log_reader.cc log_replay.cc
          new_node.cc posix_files.cc restore.cc seeds.cc segment.cc segment_files.cc snapshot_format.cc snapshot_reader.cc
          snapshot_store.cc snapshot_writer.cc stored_log.cc vote_file.cc wal.cc wal_open.cc
  LINK kvorum_base PkgConfig::LZ4)
