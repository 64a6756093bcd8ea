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
#include <functional>
#include <memory>
#include <string_view>
#include <utility>

#include "replica/member.h"
#include "server/node/context/surroundings.h"
#include "server/node/session/session.h"
#include "store/command/index.h"

namespace kvorum::server {

// Callers include the headers of the parts that they use.
class Access;
class AddressBook;
class AuditLog;
class AutoMembers;
class BackupTime;
class Batches;
class BlockedClients;
class Carrier;
class ClientSurvey;
class CommitNotices;
class ConsistencyWatch;
class Dispatcher;
class FeatureTeller;
class FileEdits;
class FlushRecords;
class Importer;
class InnerClients;
class KeyTransfers;
class LeaderWatch;
class Liveness;
class Neighbours;
class Notifications;
class Pause;
class Reads;
class Rejoin;
class ReplicaLinks;
class RivalWatch;
class Room;
class SavePoints;
class Sessions;
class ShardGossip;
class ShardMapCache;
class ShardSearch;
class SlotGate;
class SlotOwnership;
class SlotSender;
class SnapshotReaders;
class ScriptHandover;
class SplitRisks;
class Statistics;
class WaitList;

// The commands of the store, and these local ones.
store::CommandIndex AllCommands(CommandFamilies local);

class Node final : public Surroundings, private replica::Clients, private replica::Transport {
 public:
  // `restart` and `machine` are as in replica::Member. `start` is another number after each start
  // of the node. All other arguments must outlive the node.
  Node(Config& config, raft::Restart restart, store::Machine& machine,
       disk::SnapshotStore& snapshots, const NodeSeams& seams, uint64_t start, uint64_t seed,
       Now now, StartupResult result = {});
  ~Node() override;

  // ---- a turn ---------------------------------------------------------------------------------
  // Any number of inputs come between the two. The time is given at both ends. A lease must hold at
  // a moment after the request arrived, so EndTurn needs the time after the last input.
  void BeginTurn(Now time);
  // The peer's port was open, and now refuses connections: its process is probably dead.
  void PeerRefuses(NodeId peer);
  void EndTurn(Now time);
  [[nodiscard]] bool WantsTurn() const;
  // For tests, between two turns: what is wrong with the admission of requests, or "".
  [[nodiscard]] std::string_view BrokenInvariant() const;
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
  // The client reads no more either.
  void Broken(Session* session);
  // All connections and closes that the sockets had so far were reported.
  void SocketsDrained();
  // After a pause of the process, the caller should read its sockets until it can report that.
  [[nodiscard]] bool AwaitsDrainedSockets() const;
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
  void BeginDrain();  // idempotent
  // Only its own clients keep the draining node from stopping.
  [[nodiscard]] bool HasHandedOver() const;
  [[nodiscard]] bool Drained() const;
  [[nodiscard]] bool draining() const;
  void Happened(replica::Event event) override { Surroundings::Happened(std::move(event)); }

  // ---- parts ----------------------------------------------------------------------------------
  [[nodiscard]] const store::CommandIndex& commands() const;
  [[nodiscard]] Sessions& sessions();
  [[nodiscard]] const Sessions& sessions() const;
  [[nodiscard]] Statistics& stats();
  [[nodiscard]] const Statistics& stats() const;
  [[nodiscard]] AddressBook& addresses();
  [[nodiscard]] RivalWatch& rivals();
  [[nodiscard]] const RivalWatch& rivals() const;
  [[nodiscard]] Neighbours& neighbours();
  [[nodiscard]] const Neighbours& neighbours() const;
  [[nodiscard]] const LeaderWatch& leader_watch() const;
  [[nodiscard]] const Liveness& liveness() const;
  [[nodiscard]] const AutoMembers& auto_members() const;
  [[nodiscard]] FileEdits& file_edits();
  [[nodiscard]] FeatureTeller& feature();
  [[nodiscard]] const FeatureTeller& feature() const;
  [[nodiscard]] Room& room();
  [[nodiscard]] const Room& room() const;
  [[nodiscard]] SavePoints& save_points();
  [[nodiscard]] Notifications& notifications();
  [[nodiscard]] const Notifications& notifications() const;
  [[nodiscard]] const Carrier& carrier() const;
  [[nodiscard]] const ConsistencyWatch& watch() const;
  [[nodiscard]] BlockedClients& blocked();
  [[nodiscard]] const BlockedClients& blocked() const;
  [[nodiscard]] Access& access();
  [[nodiscard]] AuditLog& audit();
  [[nodiscard]] const AuditLog& audit() const;
  [[nodiscard]] const Importer& importer() const;
  [[nodiscard]] const SlotSender& slot_sender() const;
  [[nodiscard]] ReplicaLinks& replicas();
  [[nodiscard]] const ReplicaLinks& replicas() const;
  [[nodiscard]] SnapshotReaders& snapshot_readers();
  [[nodiscard]] const FlushRecords& flushes() const;
  [[nodiscard]] BackupTime& backup_time();
  [[nodiscard]] const BackupTime& backup_time() const;
  [[nodiscard]] UndoFiles* undo() const { return undo_; }  // may be null
  [[nodiscard]] Reads& reads();
  [[nodiscard]] InnerClients& inner_clients();
  [[nodiscard]] WaitList& waits();
  [[nodiscard]] KeyTransfers& key_transfers();
  [[nodiscard]] ScriptHandover& script_handover();
  [[nodiscard]] CommitNotices& commit_notices();
  [[nodiscard]] ClientSurvey& client_survey();
  [[nodiscard]] Dispatcher& dispatcher();
  [[nodiscard]] Pause& pause();
  [[nodiscard]] const SlotOwnership& ownership() const;
  [[nodiscard]] const ShardMapCache& groups() const;
  [[nodiscard]] const ShardGossip& gossip() const;
  [[nodiscard]] ShardSearch& shard_search();
  [[nodiscard]] const Rejoin& rejoin() const;
  [[nodiscard]] Batches& batches();
  [[nodiscard]] SlotGate& slots();
  [[nodiscard]] SplitRisks& split_risks();

  // ---- for local commands -----------------------------------------------------------------------
  // See server/node/cluster/catch_up.h.
  [[nodiscard]] bool caught_up() const;
  // See server/node/capacity/warm_up.h.
  [[nodiscard]] bool IsWarmingUp() const;
  // For CLIENT UNBLOCK: the client gets `reply`, or with WAIT the number of copies if `reply` is no
  // error. False: the session does not wait.
  bool Unblock(Session& session, std::string_view reply);
  void EndPause();
  // The writes that have passed the slot gate go before the cut.
  raft::ChangeResult ProposeCut(const raft::Configuration::Ids& founders, SlotRange range);
  // Runs `work` on the thread that owns the snapshot files, and then `done` in a turn.
  void WithSnapshots(std::function<void(disk::SnapshotStore&)> work, std::function<void()> done) {
    background_.Run([this, work = std::move(work)] { work(snapshots_); }, std::move(done));
  }

 private:
  struct Parts;
  struct PeerHandlers;

  bool TellTime(Now time);
  void FollowLeadership();
  void RunPeriodicTasks();
  void TendPeers();
  void TendGroups();
  void FollowHosts();

  // replica::Clients, Transport
  store::ReplySink* Applying(replica::ProposalId id) override;
  void Applied(replica::ProposalId id) override;
  void Lost(replica::ProposalId id, replica::Loss loss) override;
  store::ReplySink* ApplyingForeign() override;
  void TermApplied(Term term) override;
  void SnapshotBegins() override;
  void StateReplaced() override;
  void EntryApplied(const raft::Entry& entry) override;
  void Warn(std::string_view text) override;
  void ReadsReady(replica::ReadTicket up_to) override;
  void ReadsLost() override;
  void LeadershipChanged() override;
  void Halt(const Status& why) override { Surroundings::Halt(why); }
  void Send(NodeId to, raft::Message message) override {
    wire().SendToPeer(to, PeerMessage(std::move(message)));
  }
  void SendNow() override { wire().SendNow(); }

  disk::SnapshotStore& snapshots_;
  replica::Background& background_;
  UndoFiles* undo_;
  Micros periodic_at_ = 0;
  std::unique_ptr<Parts> parts_;
  replica::Member member_;  // last: it calls back into everything above
};

}  // namespace kvorum::server
