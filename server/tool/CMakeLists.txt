kvorum_library(tool COLD
  SOURCES archive_reader.cc arguments.cc backup.cc backup_check.cc clean_break.cc cluster_backup.cc
          compare.cc export.cc history.cc index_commands.cc large_key.cc manifest.cc
          migrate.cc new_cluster.cc new_file.cc redis_file.cc remote.cc restore_keys.cc scratch_folder.cc
          routed_client.cc cluster_client.cc skip_list.cc source_check.cc spool.cc state.cc status.cc
          command_table.cc verify.cc cluster_job.cc data_directory.cc init.cc member.cc new_nodes.cc node_files.cc
          reload_secrets.cc restore_layout.cc split.cc survey.cc undo_data.cc undo_flush.cc upgrade.cc
          archived_cluster.cc call.cc moment.cc migration_ends.cc rebalance.cc rebalance_plan.cc scale.cc
          first_state.cc inspection.cc ip_addresses.cc saved_cluster.cc slot_merge.cc snapshot_head.cc
          address_files.cc haproxy_file.cc certs.cc node_settings.cc node_template.cc
  LINK kvorum_archive kvorum_net)
