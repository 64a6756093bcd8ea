kvorum_library(node
  SOURCES
    access.cc batch_sink.cc batches.cc blocked_clients.cc carried_replies.cc carrier.cc
    client_line.cc client_memory.cc consistency_watch.cc dispatcher.cc event_log.cc every_group.cc
    farewell.cc feature_teller.cc group_map.cc group_settings.cc group_teller.cc guests.cc importer.cc
    inner_counts.cc input.cc key_watchers.cc login.cc monitors.cc neighbours.cc node.cc
    notifications.cc parting.cc pubsub.cc rdb_copy.cc reads.cc relay.cc relay_host.cc
    replica_links.cc replies.cc room.cc router.cc save_points.cc session.cc sessions.cc slot_gate.cc
    slow_log.cc statistics.cc tracking.cc use_exchange.cc user_file_teller.cc wait_list.cc
  LINK kvorum_config kvorum_replica kvorum_store kvorum_disk kvorum_raft kvorum_resp kvorum_base)
