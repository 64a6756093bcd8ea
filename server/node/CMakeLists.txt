# The path of every request.
set(KVORUM_HOT_SOURCES "^(scheduling|session|dispatch|execute|push|audit)/")
set(KVORUM_COLD_SOURCES "^(admission|backup/|cluster/|context/|edits/|migration/|redis_sync/|topology/(rejoin|shard_[gs]))")
# Most edits are in this folder, and each compiles a whole unit again.
set(KVORUM_UNIT_SOURCES 24)
list(APPEND KVORUM_COMMON_NAMES kSecondUs kLookEveryUs PieceKind)

# Parsing the node's headers takes several seconds, so this folder and its users share the result.
add_library(kvorum_node_headers OBJECT ${PROJECT_SOURCE_DIR}/cmake/precompiled.cc)
target_link_libraries(kvorum_node_headers PRIVATE kvorum_replica kvorum_config)
target_precompile_headers(kvorum_node_headers PRIVATE ${KVORUM_COMMON_HEADERS} <server/node/node.h>
  <server/node/session/sessions.h> <server/node/cluster/neighbours.h>)

kvorum_library(node HEADERS kvorum_node_headers
  SOURCES
    admission.cc node.cc node_peers.cc
    dispatch/abandoned.cc dispatch/busy_clients.cc dispatch/dispatcher.cc dispatch/farewell.cc
    dispatch/input.cc
    dispatch/ownership_changes.cc dispatch/route.cc dispatch/router.cc dispatch/slot_gate.cc
    edits/edit_tracker.cc edits/file_edits.cc
    cross_shard/fences.cc cross_shard/lane_plans.cc cross_shard/lanes.cc
    cross_shard/metadata_sync.cc cross_shard/relay.cc cross_shard/relay_host.cc
    cross_shard/script_handover.cc
    cross_shard/script_spread.cc cross_shard/search_fan_out.cc cross_shard/shard_broadcast.cc
    forward/carrier.cc forward/guests.cc
    execute/batch_sink.cc execute/batches.cc execute/blocked_clients.cc execute/inner_counts.cc
    execute/reads.cc execute/replies.cc execute/wait_list.cc
    execute/waiter_admission.cc execute/waiter_link.cc execute/waiter_queues.cc
    migration/key_holds.cc
    migration/key_transfers.cc migration/slot_receiver.cc migration/slot_sender.cc
    redis_sync/import_line.cc redis_sync/importer.cc
    redis_sync/rdb_copy.cc redis_sync/replica_links.cc
    backup/backup_time.cc backup/flush_records.cc backup/snapshot_readers.cc
    acl/access.cc acl/client_line.cc
    audit/audit_arguments.cc audit/audit_event.cc audit/audit_log.cc
    push/cluster_subscribers.cc push/far_events.cc push/far_messages.cc push/key_watchers.cc
    push/message_inbox.cc push/message_outbox.cc push/monitors.cc
    push/notifications.cc push/pubsub.cc push/subscriber_feed.cc push/subscriber_log.cc
    push/subscription_holds.cc push/tracking.cc
    capacity/memory_guard.cc capacity/room.cc capacity/save_points.cc capacity/use_exchange.cc
    capacity/warm_up.cc
    cluster/address_book.cc cluster/auto_members.cc cluster/consistency_watch.cc
    cluster/client_survey.cc cluster/feature_teller.cc cluster/group_settings.cc cluster/leader_watch.cc
    cluster/commit_notices.cc cluster/link_check.cc cluster/liveness.cc cluster/move_check.cc cluster/neighbours.cc
    cluster/own_address.cc cluster/peer_survey.cc cluster/rival_watch.cc
    scheduling/cost_model.cc scheduling/fair_queue.cc scheduling/scheduler.cc
    scheduling/send_window.cc
    session/buffer_pool.cc session/request_cost.cc
    session/client_memory.cc session/hot_keys.cc session/login.cc session/profiler.cc
    session/request_queue.cc session/session.cc session/sessions.cc session/slow_log.cc
    session/split_risks.cc session/statistics.cc
    topology/rejoin.cc topology/shard_gossip.cc topology/shard_map_cache.cc topology/shard_search.cc
    topology/key_counts.cc topology/slot_ownership.cc
    context/event_log.cc
    capacity/capture_budget.cc
  LINK kvorum_startup kvorum_config kvorum_replica kvorum_store kvorum_disk kvorum_raft kvorum_resp kvorum_base)
kvorum_inline_more(kvorum_node)
