// SPDX-License-Identifier: Apache-2.0
//
// A node without its sockets: sessions in front of a group member. Bytes come in, commands are
// parsed, checked and routed, bytes go out. The reactor drives it over real sockets, the simulator
// over virtual ones.
//
//   Input -> Dispatcher -> Router -+-> a local handler, WaitList, BlockedClients -+-> Replies
//   parses   may it run?   where?  |-> Reads ------------------------------------|
//                                  |-> Batches -> the log -> BatchSink ----------|
//                                  '-> Carrier -> the leader's Guests -----------'
//
// With several groups, the dispatcher asks the SlotGate first. It may give a command to the Relay.
//
// The node is the conductor: it knows the order of a turn, and which part gets which message. Each
// part names in its constructor the other parts that it uses.
//
// One thread calls everything.
#pragma once

#include <cstdint>
#include <string_view>
#include <utility>

#include "replica/member.h"
#include "server/node/acl/user_file_teller.h"
#include "server/node/capacity/save_points.h"
#include "server/node/capacity/use_exchange.h"
#include "server/node/cluster/consistency_watch.h"
#include "server/node/cluster/feature_teller.h"
#include "server/node/cluster/group_settings.h"
#include "server/node/cluster/group_teller.h"
#include "server/node/dispatch/input.h"
#include "server/node/dispatch/parting.h"
#include "server/node/dispatch/slot_gate.h"
#include "server/node/execute/wait_list.h"
#include "server/node/forward/carried_replies.h"
#include "server/node/forward/relay_host.h"
#include "server/node/migration/replica_links.h"

namespace kvorum::server {

// The commands of the store, and these local ones.
store::CommandIndex AllCommands(CommandFamilies local);

class Node final : public Surroundings, private replica::Clients, private replica::Transport {
 public:
  // `restart` and `machine` are as in replica::Member. `start` is another number after each start
  // of the node. All other arguments must outlive the node.
  Node(Config& config, raft::Restart restart, store::Machine& machine,
       disk::SnapshotStore& snapshots, const NodeSeams& seams, uint64_t start, uint64_t seed,
       Now now);
  ~Node() override;

  // ---- a turn ---------------------------------------------------------------------------------
  // Any number of inputs come between the two. The time is given at both ends. A lease must hold at
  // a moment after the request arrived, so EndTurn needs the time after the last input.
  void BeginTurn(Now time);
  void EndTurn(Now time);
  [[nodiscard]] bool WantsTurn() const {
    return sessions_.has_dirty() || reads_.HasReady() || member_.WantsTurn() ||
           notifications_.Due() || room_.WantsTurn() || blocked_.WantsTurn() ||
           importer_.WantsTurn() || replicas_.WantsTurn();
  }
  [[nodiscard]] Micros NextWakeup() const;

  // ---- clients --------------------------------------------------------------------------------
  Session* Open(PortKind kind, Source source = Source::kSocket);
  // Bytes were appended to session->input, or output was written and has room again.
  void Touch(Session* session);
  // The client sends no more. Its commands are executed and answered, then the session is closed. A
  // client that waits for a key is not waited for (server/node/execute/blocked_clients.h).
  void InputEnded(Session* session);
  // The same, when bytes of the client may not have been read yet.
  void HungUp(Session* session);
  // The client is gone. The session is freed when nothing refers to it any more.
  void Closed(Session* session);

  // ---- peers, disk ----------------------------------------------------------------------------
  // `arrived` must not be earlier than the message itself, because a promise to a leader counts
  // from it. False: the message cannot be true and was ignored.
  // `branch` is the sender's.
  bool OnPeer(NodeId from, PeerMessage message, Now arrived, Branch branch = {});
  void OnLinkReset(NodeId peer);
  // What to tell the peers if the rest of this turn takes long.
  [[nodiscard]] Busy WhenBusy() const;
  void Persisted(BatchNumber number) { member_.Persisted(number); }
  // SIGTERM: hands leadership on if a follower can take it. Drained() when all open requests are
  // answered, and recent clients were told where to go, or a short time has passed.
  void BeginDrain() { farewell_.BeginDrain(); }  // idempotent
  [[nodiscard]] bool Drained() const;
  [[nodiscard]] bool draining() const { return farewell_.draining(); }
  void Happened(replica::Event event) override { Surroundings::Happened(std::move(event)); }

  // ---- parts ----------------------------------------------------------------------------------
  [[nodiscard]] const store::CommandIndex& commands() const { return index_; }
  [[nodiscard]] Sessions& sessions() { return sessions_; }
  [[nodiscard]] const Sessions& sessions() const { return sessions_; }
  [[nodiscard]] Statistics& stats() { return stats_; }
  [[nodiscard]] const Statistics& stats() const { return stats_; }
  [[nodiscard]] Neighbours& neighbours() { return neighbours_; }
  [[nodiscard]] const Neighbours& neighbours() const { return neighbours_; }
  [[nodiscard]] FeatureTeller& feature() { return feature_; }
  [[nodiscard]] const FeatureTeller& feature() const { return feature_; }
  [[nodiscard]] Room& room() { return room_; }
  [[nodiscard]] const Room& room() const { return room_; }
  [[nodiscard]] Notifications& notifications() { return notifications_; }
  [[nodiscard]] const Notifications& notifications() const { return notifications_; }
  [[nodiscard]] const Carrier& carrier() const { return carrier_; }
  [[nodiscard]] const ConsistencyWatch& watch() const { return watch_; }
  [[nodiscard]] BlockedClients& blocked() { return blocked_; }
  [[nodiscard]] const BlockedClients& blocked() const { return blocked_; }
  [[nodiscard]] Access& access() { return access_; }
  [[nodiscard]] UserFileTeller& user_file() { return user_file_; }
  [[nodiscard]] const Importer& importer() const { return importer_; }
  [[nodiscard]] ReplicaLinks& replicas() { return replicas_; }
  [[nodiscard]] const ReplicaLinks& replicas() const { return replicas_; }
  [[nodiscard]] Reads& reads() { return reads_; }
  [[nodiscard]] WaitList& waits() { return waits_; }
  [[nodiscard]] Dispatcher& dispatcher() { return dispatcher_; }
  [[nodiscard]] Pause& pause() { return pause_; }
  [[nodiscard]] const GroupMap& groups() const { return groups_; }
  [[nodiscard]] const GroupTeller& group_teller() const { return group_teller_; }
  [[nodiscard]] SlotGate& slots() { return slots_; }

  // ---- for local commands -----------------------------------------------------------------------
  // The last known leader; 0: none since the start.
  [[nodiscard]] NodeId last_leader() const { return last_leader_; }
  // For CLIENT UNBLOCK: the client gets `reply`, or with WAIT the number of copies if `reply` is no
  // error. False: the session does not wait.
  bool Unblock(Session& session, std::string_view reply) {
    return blocked_.Unblock(session, reply) || waits_.Unblock(session, reply);
  }
  void EndPause();
  // The writes that have passed the slot gate go before the cut.
  raft::ChangeResult ProposeCut(const raft::Configuration::Ids& founders, SlotRange range) {
    batches_.ProposeOpen();
    return member_.ProposeCut(founders, range);
  }
  // Runs `work` on the thread that owns the snapshot files, and then `done` in a turn.
  void WithSnapshots(std::function<void(disk::SnapshotStore&)> work, std::function<void()> done) {
    background_.Run([this, work = std::move(work)] { work(snapshots_); }, std::move(done));
  }

 private:
  void TellTime(Now time);
  bool OnMember(NodeId from, PeerMessage message);
  void TendGroups();

  // replica::Clients, Transport
  store::ReplySink* Applying(replica::ProposalId id) override { return batches_.Applying(id); }
  void Applied(replica::ProposalId id) override { batches_.Applied(id); }
  void Lost(replica::ProposalId id, replica::Loss loss) override { batches_.Lost(id, loss); }
  store::ReplySink* ApplyingForeign() override { return carrier_.Watch(); }
  void TermApplied(Term term) override { carrier_.TermApplied(term); }
  void StateReplaced() override;
  void EntryApplied(Index index) override;
  void ReadsReady(replica::ReadTicket up_to) override { reads_.Ready(up_to); }
  void ReadsLost() override { reads_.Lost(); }
  void LeadershipChanged() override;
  void Halt(const Status& why) override { Surroundings::Halt(why); }
  void Send(NodeId to, raft::Message message) override {
    wire().SendToPeer(to, PeerMessage(std::move(message)));
  }
  void SendNow() override { wire().SendNow(); }

  disk::SnapshotStore& snapshots_;
  replica::Background& background_;
  // The parts keep references to each other, and use none of them in their constructors.
  store::CommandIndex index_;
  Statistics stats_;
  Sessions sessions_;
  Reads reads_;
  Batches batches_;
  GroupMap groups_;
  GroupTeller group_teller_;
  Neighbours neighbours_;
  FeatureTeller feature_;
  GroupSettings settings_;
  SavePoints save_points_;
  UseExchange uses_;
  Room room_;
  Guests guests_;
  Notifications notifications_;
  Access access_;
  UserFileTeller user_file_;
  Importer importer_;
  ReplicaLinks replicas_;
  ConsistencyWatch watch_;
  BlockedClients blocked_;
  Replies replies_;
  CarriedReplies carried_;
  Carrier carrier_;
  WaitList waits_;
  Farewell farewell_;
  InnerCounts inner_;
  BatchSink sink_;
  Pause pause_;
  TurnBudget budget_;
  Router router_;
  Relay relay_;
  RelayHost relay_host_;
  EveryGroup every_group_;
  SlotGate slots_;
  Parting parting_;
  Dispatcher dispatcher_;
  Input input_;
  NodeId last_leader_;
  replica::Member member_;  // last: it calls back into everything above
};

}  // namespace kvorum::server
