list(APPEND KVORUM_COMMON_NAMES AllOf)
kvorum_library(config COLD
  SOURCES
    backup_directives.cc cluster_nodes.cc config_change.cc config_load.cc config_report.cc
    descriptors.cc directives.cc first_groups.cc group_directives.cc machine_memory.cc
    old_data.cc peer_trust.cc raft_directives.cc redis_directives.cc secrets.cc supervisor.cc
    tls_directives.cc uniform_settings.cc unix_socket.cc user_files.cc user_lines.cc version.cc
    audit_directives.cc baseline.cc baseline_format.cc cluster_id.cc replicated_lines.cc service_dir.cc
  LINK kvorum_store kvorum_disk kvorum_raft kvorum_resp kvorum_base kvorum_asio
    PkgConfig::XXHASH)

# Only this file is compiled again after a commit.
set_source_files_properties(version.cc PROPERTIES
  COMPILE_DEFINITIONS KVORUM_COMMIT="${KVORUM_COMMIT_SUFFIX}")
