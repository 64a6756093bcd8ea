list(APPEND KVORUM_COMMON_NAMES Doctor Info MyId Nodes Replicas WriteEntry kFlags kFlagsAdmin
  kSubcommands)
list(APPEND KVORUM_OVERLOADED_NAMES TextOf)
kvorum_library(commands HEADERS kvorum_node_headers
  SOURCES
    acl.cc backup.cc client.cc client_control.cc client_filter.cc cluster.cc config.cc connection.cc diagnosis.cc
    digest.cc divide.cc events.cc families.cc hotkeys.cc info.cc introspection.cc join.cc
    leadership.cc membership.cc memory.cc monitor.cc pubsub.cc raft.cc replication.cc sentinel.cc server.cc
    shards.cc slot_stats.cc slowness.cc snapshots.cc tracking.cc transactions.cc wait.cc
    maintenance.cc undo.cc retire.cc slot_migration.cc identity.cc client_list.cc migrate.cc
    exec_conditions.cc problem_log.cc modules.cc numbered_shards.cc
  LINK kvorum_node kvorum_metrics)
