// SPDX-License-Identifier: Apache-2.0
//
// The components of a node, and how they are connected. Only the sources of Node include this.
#pragma once

#include "server/node/acl/access.h"
#include "server/node/audit/audit_log.h"
#include "server/node/backup/backup_time.h"
#include "server/node/backup/flush_records.h"
#include "server/node/backup/snapshot_readers.h"
#include "server/node/capacity/room.h"
#include "server/node/capacity/save_points.h"
#include "server/node/capacity/use_exchange.h"
#include "server/node/capacity/warm_up.h"
#include "server/node/cluster/auto_members.h"
#include "server/node/cluster/catch_up.h"
#include "server/node/cluster/client_survey.h"
#include "server/node/cluster/commit_notices.h"
#include "server/node/cluster/consistency_watch.h"
#include "server/node/cluster/feature_teller.h"
#include "server/node/cluster/group_settings.h"
#include "server/node/cluster/leader_watch.h"
#include "server/node/cluster/link_check.h"
#include "server/node/cluster/liveness.h"
#include "server/node/cluster/neighbours.h"
#include "server/node/cluster/own_address.h"
#include "server/node/context/turn_budget.h"
#include "server/node/cross_shard/fences.h"
#include "server/node/cross_shard/lanes.h"
#include "server/node/cross_shard/metadata_sync.h"
#include "server/node/cross_shard/relay.h"
#include "server/node/cross_shard/relay_host.h"
#include "server/node/cross_shard/script_handover.h"
#include "server/node/cross_shard/script_spread.h"
#include "server/node/cross_shard/search_fan_out.h"
#include "server/node/cross_shard/shard_broadcast.h"
#include "server/node/dispatch/abandoned.h"
#include "server/node/dispatch/busy_clients.h"
#include "server/node/dispatch/dispatcher.h"
#include "server/node/dispatch/farewell.h"
#include "server/node/dispatch/input.h"
#include "server/node/dispatch/ownership_changes.h"
#include "server/node/dispatch/router.h"
#include "server/node/dispatch/slot_gate.h"
#include "server/node/edits/file_edits.h"
#include "server/node/execute/batch_sink.h"
#include "server/node/execute/batches.h"
#include "server/node/execute/blocked_clients.h"
#include "server/node/execute/inner_counts.h"
#include "server/node/execute/reads.h"
#include "server/node/execute/replies.h"
#include "server/node/execute/wait_list.h"
#include "server/node/execute/waiter_link.h"
#include "server/node/execute/waiter_queues.h"
#include "server/node/forward/carrier.h"
#include "server/node/forward/guests.h"
#include "server/node/migration/key_holds.h"
#include "server/node/migration/key_transfers.h"
#include "server/node/migration/slot_receiver.h"
#include "server/node/migration/slot_sender.h"
#include "server/node/node.h"
#include "server/node/push/notifications.h"
#include "server/node/redis_sync/importer.h"
#include "server/node/redis_sync/replica_links.h"
#include "server/node/session/inner_clients.h"
#include "server/node/session/moved_hint.h"
#include "server/node/session/pause.h"
#include "server/node/session/sessions.h"
#include "server/node/session/split_risks.h"
#include "server/node/session/statistics.h"
#include "server/node/topology/host_health.h"
#include "server/node/topology/rejoin.h"
#include "server/node/topology/shard_gossip.h"
#include "server/node/topology/shard_map_cache.h"
#include "server/node/topology/shard_search.h"
#include "server/node/topology/slot_ownership.h"

namespace kvorum::server {

// The parts keep references to each other, and use none of them in their constructors.
struct Node::Parts {
  Parts(Node& node, const raft::Restart& restart, disk::SnapshotStore& snapshots,
        const NodeSeams& seams, uint64_t start, uint64_t seed, Now now)
      : index(AllCommands(seams.commands)),
        stats(node, now.boot_us),
        audit(node, index, seams.audit),
        groups(node),
        ownership(node, groups),
        sessions(node, stats.count(), [&node](Session& session) { node.HungUp(&session); }),
        inner_clients(node, sessions, [&node](Session& session) { node.Closed(&session); }),
        risks(node, stats, sessions),
        reads(node, ownership, stats, sessions, notifications, access, blocked, replies, inner,
              budget),
        batches(node, sessions.scheduler(), replies, room, sink, subscriber_log, seed),
        health(node),
        gossip(node, groups, health, batches),
        search(node, groups),
        rejoin(node, groups, search),
        survey(node),
        addresses(node, groups, survey),
        rivals(node, ownership, addresses, survey),
        own_address(node, addresses),
        neighbours(node, groups, search, addresses, rivals),
        liveness(node, groups, neighbours),
        leader(node, liveness, now.boot_us),
        client_survey(node, node, index, ownership, groups, liveness, start),
        commit_notices(node, sessions),
        link_check(node),
        catch_up(node),
        auto_members(node, neighbours, now.boot_us),
        feature(node),
        settings(node, batches),
        file_edits(node, index, sessions, inner_clients, groups, catch_up, audit),
        save_points(node),
        uses(node, neighbours),
        warm_up(node),
        room(node, batches, uses),
        guests(node, sessions, access, [&node](Session& session) { node.Closed(&session); }),
        notifications(node, ownership, neighbours, groups, liveness, sessions, stats.count(),
                      start),
        subscriber_log(node, notifications.subscribers()),
        access(node, index, stats, sessions, notifications.monitors(), health, audit, restart,
               seams.disk.stored()),
        importer(node, sessions, batches, room, seams.source, !restart.has_entries()),
        slot_sender(node, groups, batches, room, ~seed),
        slot_receiver(node, groups, batches, room),
        snapshot_readers(node, snapshots, seams.background),
        flushes(node, seams.background),
        backup_time(node, stats.count().backup_at_ms, seams.background),
        moved_hint(node, stats.count()),
        replicas(node, sessions, snapshots, snapshot_readers, seams.background),
        watch(node),
        waiter_queues(
            node, index, sessions, replies, batches,
            [this](uint64_t client) { blocked.Call(client); },
            [this](Session& session) { input.ProcessBacklog(session); }),
        waiter_link(node, waiter_queues),
        blocked(node, sessions, notifications.watchers(), replies, waiter_link, pause),
        replies(node, ownership, stats, sessions, notifications, blocked, access, audit,
                [this](Session& session, const Request& request, const store::CommandRow& row) {
                  return router.RunDeferred(session, request, row);
                }),
        carrier(node, stats, sessions, replies, reads, inner, start),
        waits(node, sessions, replies),
        key_holds(node, replies),
        key_transfers(node, sessions, replies, inner_clients, room, start),
        farewell(node, sessions, neighbours, leader, blocked),
        abandoned(node, sessions),
        inner(node, index, stats, notifications, access, audit, risks,
              [this](const Session& caller, store::Argv argv, bool is_first_call) {
                return busy.Interrupt(caller, argv, is_first_call);
              }),
        sink(node, stats, sessions.scheduler(), replies, reads, inner),
        pause(node.machine()),
        router(node, node, ownership, stats, sessions, access, neighbours, leader, room, carrier,
               blocked, replies, reads, batches, farewell, budget, waiter_queues, scripts,
               key_holds, feature),
        relay(node, stats, sessions, groups, replies, carrier),
        relay_host(
            node, sessions, access, blocked, gossip,
            [&node](Session& session) { node.InputEnded(&session); },
            [&node](Session& session) { node.Closed(&session); }),
        fences(node, ownership, batches),
        lanes(ownership, sessions, replies, inner_clients),
        broadcast(node, sessions, groups, gossip, waits, inner_clients),
        search_fan_out(node, sessions, groups, waits, inner_clients, broadcast),
        repair(node, ownership, groups, inner_clients),
        scripts(node, ownership, groups, inner_clients),
        script_handover(node, groups, inner_clients),
        slots(node, ownership, stats, sessions, groups, neighbours, blocked, risks,
              {guests, carrier, relay, relay_host, fences, lanes, broadcast, search_fan_out,
               client_survey},
              router),
        ownership_changes(node, ownership, sessions, groups, guests, notifications, blocked,
                          replies, reads, carrier),
        dispatcher(node, index, sessions, neighbours, room, notifications, pause, access, reads,
                   importer, abandoned, file_edits, router, slots, scripts, busy, audit),
        input(node, stats, sessions, replies, reads, batches, router, dispatcher, budget),
        busy(node, sessions, access, notifications.watchers(), router, input, budget) {}

  store::CommandIndex index;
  Statistics stats;
  AuditLog audit;
  ShardMapCache groups;
  SlotOwnership ownership;
  Sessions sessions;
  InnerClients inner_clients;
  SplitRisks risks;
  Reads reads;
  Batches batches;
  HostHealth health;
  ShardGossip gossip;
  ShardSearch search;
  Rejoin rejoin;
  PeerSurvey survey;
  AddressBook addresses;
  RivalWatch rivals;
  OwnAddress own_address;
  Neighbours neighbours;
  Liveness liveness;
  LeaderWatch leader;
  ClientSurvey client_survey;
  CommitNotices commit_notices;
  LinkCheck link_check;
  CatchUp catch_up;
  AutoMembers auto_members;
  FeatureTeller feature;
  GroupSettings settings;
  FileEdits file_edits;
  SavePoints save_points;
  UseExchange uses;
  WarmUp warm_up;
  Room room;
  Guests guests;
  Notifications notifications;
  SubscriberLog subscriber_log;
  Access access;
  Importer importer;
  SlotSender slot_sender;
  SlotReceiver slot_receiver;
  SnapshotReaders snapshot_readers;
  FlushRecords flushes;
  BackupTime backup_time;
  MovedHint moved_hint;
  ReplicaLinks replicas;
  ConsistencyWatch watch;
  WaiterQueues waiter_queues;
  WaiterLink waiter_link;
  BlockedClients blocked;
  Replies replies;
  Carrier carrier;
  WaitList waits;
  KeyHolds key_holds;
  KeyTransfers key_transfers;
  Farewell farewell;
  AbandonedRequests abandoned;
  InnerCounts inner;
  BatchSink sink;
  Pause pause;
  TurnBudget budget;
  Router router;
  Relay relay;
  RelayHost relay_host;
  Fences fences;
  Lanes lanes;
  ShardBroadcast broadcast;
  SearchFanOut search_fan_out;
  SharedRepair repair;
  ScriptSpread scripts;
  ScriptHandover script_handover;
  SlotGate slots;
  OwnershipChanges ownership_changes;
  Dispatcher dispatcher;
  Input input;
  BusyClients busy;
};

}  // namespace kvorum::server
