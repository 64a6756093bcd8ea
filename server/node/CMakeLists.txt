kvorum_library(node
  SOURCES
    access.cc batch_sink.cc batches.cc blocked_clients.cc carried_replies.cc carrier.cc
    client_line.cc consistency_watch.cc dispatcher.cc event_log.cc farewell.cc feature_teller.cc
    group_settings.cc guests.cc importer.cc inner_counts.cc input.cc key_watchers.cc login.cc
    monitors.cc neighbours.cc node.cc notifications.cc pubsub.cc reads.cc replies.cc room.cc
    router.cc save_points.cc session.cc sessions.cc slow_log.cc statistics.cc tracking.cc
    use_exchange.cc user_file_teller.cc wait_list.cc rdb_copy.cc replica_links.cc
  LINK kvorum_config kvorum_replica kvorum_store kvorum_disk kvorum_raft kvorum_resp kvorum_base
  PRECOMPILED <server/node/surroundings.h>)
