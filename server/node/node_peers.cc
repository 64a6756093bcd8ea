// SPDX-License-Identifier: Apache-2.0
//
// Passes the messages of other nodes to the components that they are for.
#include <algorithm>
#include <utility>
#include <variant>

#include "server/config/cluster_nodes.h"
#include "server/node/node_parts.h"

namespace kvorum::server {

// One handler for each kind of message, so that a kind without one does not compile.
struct Node::PeerHandlers {
  Node& node;
  Parts& parts;
  NodeId from;
  Branch branch;
  // Terms and indexes of some messages mean nothing in another group's log.
  bool own_group;
  bool plausible = true;

  void operator()(raft::Message& message) {
    if (own_group) plausible = node.member_.Receive(from, std::move(message));
  }
  void operator()(Forward& forward) {
    if (own_group) parts.guests.OnForward(from, std::move(forward));
  }
  void operator()(const ForwardClose& close) {
    if (own_group) parts.guests.OnClose(from, close);
  }
  void operator()(const Waiters& news) {
    if (own_group) parts.waiter_queues.OnWaiters(from, news);
  }
  void operator()(const WaiterCalls& calls) {
    if (calls.again != WaiterCalls::Again::kNo) parts.waiter_link.Renew(from);
    if (calls.again == WaiterCalls::Again::kLater) parts.waiter_link.Rest();
    for (const uint64_t client : calls.clients) parts.blocked.Call(client);
  }
  void operator()(const StateDigest& digest) {
    if (own_group) parts.watch.OnDigest(from, digest);
  }
  void operator()(const FeatureAbility& ability) {
    if (own_group) node.member_.PeerCan(from, ability.level);
    const bool is_member = own_group && node.member_.core().configuration().Contains(from);
    if (!is_member) parts.search.OnQuestion(from, branch);
  }
  void operator()(const UpgradeHold& hold) {
    if (own_group) (void)parts.feature.SetHold(hold);  // the sender repeats it
  }
  void operator()(const ClientQuery& query) { parts.client_survey.OnQuery(from, query); }
  void operator()(ClientAnswer& answer) { parts.client_survey.OnAnswer(from, std::move(answer)); }
  void operator()(const CommitWish& /*wish*/) {
    if (own_group) parts.commit_notices.OnWish(from);
  }
  void operator()(const CommitNotice& notice) {
    if (own_group) node.member_.LearnCommit(from, notice.term, notice.commit);
  }
  void operator()(const LastBackup& report) { parts.backup_time.OnReport(report); }
  void operator()(SlotPiece& piece) { parts.slot_receiver.OnPiece(from, std::move(piece)); }
  void operator()(const SlotAck& ack) { parts.slot_sender.OnAck(ack); }
  void operator()(const KeyUses& uses) {
    if (own_group) parts.uses.OnKeyUses(from, uses);
  }
  void operator()(const UseQuery& query) {
    if (own_group) parts.warm_up.OnQuery(from, query);
  }
  void operator()(const UseAnswer& answer) {
    if (own_group) parts.warm_up.OnAnswer(from, answer);
  }
  void operator()(const MemoryOverhead& overhead) {
    if (own_group) parts.uses.OnOverhead(from, overhead, parts.room.guard().CommonOverhead());
  }
  void operator()(SilentNodes& report) {
    if (own_group) parts.liveness.OnReport(from, std::move(report));
  }
  void operator()(const SnapshotNotice& /*notice*/) {
    if (own_group) node.member_.PeerTakesSnapshot();
  }
  void operator()(const LinkProbe& probe) {
    if (own_group) parts.link_check.OnProbe(from, probe);
  }
  void operator()(const VoteWish& wish) {
    if (own_group) parts.auto_members.OnWish(from, wish);
  }
  void operator()(ForwardReply& reply) { parts.carrier.OnReply(from, std::move(reply)); }
  void operator()(Published& published) {
    if (!own_group) published.seen = Index();
    parts.notifications.pubsub().Publish(std::move(published));
  }
  void operator()(NumberedMessage& numbered) {
    parts.notifications.OnMessage(from, std::move(numbered));
  }
  void operator()(const MessageReceipt& receipt) { parts.notifications.OnReceipt(from, receipt); }
  void operator()(const SubscriberQuery& query) {
    parts.notifications.subscribers().OnQuery(from, query);
  }
  void operator()(SubscriberReport& report) {
    plausible = parts.notifications.subscribers().OnReport(from, std::move(report));
  }
  void operator()(const SubscriberSync& sync) {
    parts.notifications.subscribers().holds().OnSync(from, sync);
  }
  void operator()(KeyCounts& counts) { parts.groups.OnKeyCounts(from, branch, std::move(counts)); }
  void operator()(EntryMessage& arrived) {
    if (auto message = parts.notifications.far().Receive(from, branch, std::move(arrived)))
      parts.notifications.pubsub().Publish(std::move(*message));
  }
  void operator()(const NewAddress& address) {
    if (own_group) parts.own_address.OnNewAddress(from, address);
  }
  void operator()(const RivalAddress& rival) {
    if (const auto address = ParseAddress(NodeId(), rival.text)) parts.rivals.Suspect({*address});
  }
  void operator()(const ShardMap& map) { parts.search.OnAnswer(from, branch, map); }
  void operator()(SplitRiskReport& report) {
    if (own_group) parts.risks.OnReport(from, std::move(report));
  }
  void operator()(const Fence& fence) {
    const bool is_answer = fence.done && fence.asker == node.config().node_id;
    is_answer ? parts.relay.OnFenced(fence) : parts.fences.OnFence(from, fence);
  }
  void operator()(const TlsPorts& ports) { parts.neighbours.AnnouncedTls(from, ports); }
  void operator()(const Busy& busy) {
    node.member_.PeerBusy(from, busy.term, busy.commit);
    parts.groups.Heard(from);
  }
  void operator()(const OnBranch& /*on*/) {}  // the link has noted it
  void operator()(const GroupNews& news) {
    if (!parts.search.OnNews(news)) return;
    if (news.records.empty()) parts.gossip.TellStranger(from);
    for (const store::GroupRecord& record : news.records)
      parts.ownership_changes.HeardOf(record.branch);
    if (parts.groups.OnNews(from, branch, news)) node.FollowHosts();
  }
  void operator()(Relayed& relayed) {
    parts.relay_host.OnCommands(from, std::move(relayed.forward));
  }
  void operator()(const RelayLeft& left) { parts.relay_host.OnLeft(from, left); }
  void operator()(RelayReplies& replies) { parts.relay.OnReplies(from, std::move(replies)); }
};

bool Node::OnPeer(NodeId from, PeerMessage message, Now arrived, Branch branch) {
  TellTime(arrived);
  parts_->liveness.Heard(from);
  if (std::holds_alternative<raft::Message>(message)) parts_->groups.AdoptIfNew(branch);
  if (branch != parts_->groups.branch()) parts_->ownership_changes.HeardOf(branch);
  PeerHandlers handlers{*this, *parts_, from, branch, branch == parts_->groups.branch()};
  if (handlers.own_group) parts_->fences.Heard(from);
  std::visit(handlers, message);
  return handlers.plausible;
}

Busy Node::WhenBusy() const {
  const raft::Core& core = member_.core();
  return core.IsLeader() ? Busy{core.term(), core.commit()} : Busy{};
}

void Node::OnLinkReset(NodeId peer) {
  member_.PeerLost(peer);
  parts_->carrier.OnLinkReset(peer);
  parts_->guests.OnLinkReset(peer);
  parts_->waiter_queues.OnLinkReset(peer);
  parts_->waiter_link.Renew(peer);
  parts_->gossip.OnLinkReset(peer);
  parts_->relay.OnLinkReset(peer);
  parts_->relay_host.OnLinkReset(peer);
  parts_->notifications.subscribers().OnLinkReset(peer);
  parts_->notifications.outbox().OnLinkReset(peer);
}

}  // namespace kvorum::server
