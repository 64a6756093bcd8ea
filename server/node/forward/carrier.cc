// SPDX-License-Identifier: Apache-2.0
#include "server/node/forward/carrier.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "server/config/limits.h"
#include "store/entry/envelope.h"
#include "store/users/user.h"

namespace kvorum::server {
namespace {

// For WAIT, if this node leads by then: it must wait for everything that the client has seen.
void NoteSeen(Session& session, Position position) {
  session.last_write = std::max(session.last_write, position.index);
  if (position.index != Index()) session.Confirm();
}

}  // namespace

// Sees all commands that other members proposed, and finds those of this node's clients.
class Carrier::LogWatcher final : public store::ReplySink {
 public:
  explicit LogWatcher(Carrier& carrier) : carrier_(carrier) {}

  resp::Reply* Begin(uint32_t command, const store::Origin* origin) override {
    own_ = origin != nullptr && origin->node == carrier_.around_.config().node_id &&
           origin->start == carrier_.start_;
    if (!own_) return nullptr;
    found_ = carrier_.pending_.find(origin->sequence);
    // If the leader's reply was faster, this one is dropped. But the store counts the lookups of a
    // write only if somebody takes its reply.
    resp::Reply* reply = &(unread_ = resp::Reply(&unread_bytes_, resp::Protocol::kResp2));
    unread_.Limit(kAlwaysFitsBytes);
    unread_.LimitValues(kAlwaysFitsBytes, 0);
    if (found_ != carrier_.pending_.end()) {
      Session& session = *found_->second.session;
      const QueuePlace place = found_->second.place;
      carrier_.reads_.RunBefore(session, place, command);
      reply = carrier_.replies_.BeginReply(session, session.queue[place].request.With({}), place);
    }
    sequence_ = origin->sequence;
    carrier_.inner_.RunFor(nullptr);
    began_ = carrier_.around_.stopwatch().Read();
    return reply;
  }
  int64_t BeforeInner(const Inner& inner) override {
    return own_ ? carrier_.inner_.BeforeInner(inner) : 0;
  }
  void AfterInner(const Inner& inner, int64_t before, bool failed) override {
    if (own_) carrier_.inner_.AfterInner(inner, before, failed);
  }
  void End(uint32_t command) override {
    if (!own_) return;
    carrier_.inner_.Count();
    store::Machine& machine = carrier_.around_.machine();
    machine.reads().ForgetMisses();  // the leader has reported them
    Profile();
    std::string().swap(unread_bytes_);
    if (found_ == carrier_.pending_.end()) return;
    const Position position{machine.applied() + 1, command + 1};
    Session& session = *found_->second.session;
    const QueuePlace place = found_->second.place;
    if (!found_->second.answered) carrier_.stats_.count().forwards_from_log.Add();
    carrier_.pending_.erase(std::exchange(found_, carrier_.pending_.end()));
    NoteSeen(session, position);
    carrier_.replies_.Executed(session, place, position, /*logged=*/true);
  }

 private:
  // The client's own node shows its writes in SLOWLOG, too.
  void Profile() {
    const Micros took = carrier_.around_.stopwatch().Read() - began_;
    std::deque<Answered>& answered = carrier_.answered_;
    Answered write{};
    size_t reply_bytes = unread_bytes_.size();
    if (found_ != carrier_.pending_.end()) {
      const Session& session = *found_->second.session;
      write = {Index(), sequence_, session.id, session.queue[found_->second.place].row};
      reply_bytes = carrier_.replies_.written().size();
    } else {
      const Index index = carrier_.around_.machine().applied() + 1;
      while (!answered.empty() && answered.front().index < index) answered.pop_front();
      const auto same = std::ranges::find_if(answered, [&](const Answered& one) {
        return one.index > index || one.sequence == sequence_;
      });
      if (same == answered.end() || same->sequence != sequence_) return;
      write = *same;
      answered.erase(same);
    }
    carrier_.stats_.CountExecution(*write.row, took);
    if (took > 0) carrier_.Charge(write.client, took);
    const store::EnvelopeCommand& executed = carrier_.around_.machine().executed();
    size_t request_bytes = 0;
    for (const std::string_view argument : executed.args)
      request_bytes += argument.size() + kMostFramingBytes;
    Profiler& profiler = carrier_.stats_.profiler();
    if (!profiler.Wants(took, std::max(request_bytes, reply_bytes))) return;
    const auto session = carrier_.sessions_.all().find(write.client);
    if (session != carrier_.sessions_.all().end() && IsOwnClient(session->second->source))
      profiler.NoteLogged(*session->second, *write.row, executed, took, reply_bytes);
  }

  static constexpr size_t kMostFramingBytes = 32;  // of an argument in RESP

  Carrier& carrier_;
  uint64_t sequence_ = 0;
  Micros began_ = 0;
  bool own_ = false;  // the command that is being applied came from this node
  Iterator found_;
  std::string unread_bytes_;
  resp::Reply unread_ = resp::Reply::Discard();
};

Carrier::Carrier(Surroundings& around, Statistics& stats, Sessions& sessions, Replies& replies,
                 Reads& reads, InnerCounts& inner, uint64_t start)
    : around_(around),
      stats_(stats),
      sessions_(sessions),
      replies_(replies),
      reads_(reads),
      inner_(inner),
      start_(start),
      watcher_(std::make_unique<LogWatcher>(*this)) {}

Carrier::~Carrier() = default;

void Carrier::Charge(uint64_t client, Micros took) const {
  if (Session* const session = sessions_.FindClient(client))
    session->account.used += took * kNsPerUs;
}

ForwardedCommand Carrier::Encode(uint64_t sequence, const Pending& pending) const {
  const RequestQueue::Item& item = pending.session->queue[pending.place];
  return {.sequence = sequence,
          .client = pending.session->id,
          .database = item.request.database,
          .protocol = item.request.protocol,
          .form = item.request.form,
          .argv = pending.argv,
          .login = pending.login,
          .token = pending.session->remote.token,
          .caller = pending.session->Introduce(pending.session->forwarding.introduction_, link_),
          .refuses_partial = pending.session->across.refuses_partial};
}

void Carrier::Carry(Session& session, const Request& request, const store::CommandRow& row,
                    const Destination& to) {
  const NodeId leader = around_.member().core().leader();
  // Nothing of this client is under way now, so the leader may forget that it refuses the client.
  if (std::exchange(session.forwarding.reopens_, false)) {
    around_.wire().SendToPeer(leader, ForwardClose{session.id});
    session.forwarding.introduction_ = {};
  }
  session.forwarding.has_forwarded_ = true;
  const uint64_t sequence = ++last_sequence_;
  Pending& pending = pending_.try_emplace(pending_.end(), sequence)->second;
  pending.session = &session;
  pending.write = row.route == store::Route::kWrite;
  const auto kind = pending.write ? RequestQueue::Kind::kWrite : RequestQueue::Kind::kRemoteRead;
  pending.place = replies_.Add(session, kind, request, &row, to, request.bytes());
  pending.argv.assign(request.argv.begin(), request.argv.end());
  pending.login = session.login.Encode();
  pending.blocking = !pending.write && row.Has(store::kFlagBlocking);
  pending.leader = leader;
  pending.term = to.term;
  pending.at = around_.member().answer_clock().At(around_.now().boot_us);
  pending.share = sessions_.scheduler().WindowTo().Take(request.bytes());
  const Micros deadline = session.retries.Deadline(request.sequence).value_or(0);
  if (pending.blocking && deadline != 0) deadlines_[sequence] = deadline + kBlockingGraceUs;
  outgoing_[leader].sequences.push_back(sequence);
}

void Carrier::Send() {
  const raft::Core& core = around_.member().core();
  if (interrupted_.contains(core.leader()) || around_.member().unheard()) NoteInterruption();
  if (interrupted_.contains(core.leader()) && around_.wire().IsConnected(core.leader())) {
    interrupted_.erase(core.leader());
    outgoing_[core.leader()] = AllOpen(core.leader(), core.term());
  }
  for (auto& [leader, outgoing] : outgoing_) {
    if (!around_.wire().IsConnected(leader)) interrupted_.insert(leader);
    if (!interrupted_.contains(leader)) SendTo(leader, outgoing);
  }
  std::erase_if(outgoing_, [this](const auto& one) {
    return one.second.sequences.empty() || interrupted_.contains(one.first);
  });
  if (outgoing_.contains(core.leader()) || !around_.wire().IsConnected(core.leader())) return;
  for (const uint64_t client : std::exchange(gone_, {})) {
    around_.wire().SendToPeer(core.leader(), ForwardClose{client});
  }
}

// Sends messages of limited size, and no more than the link accepts. The rest waits here.
void Carrier::SendTo(NodeId leader, Outgoing& outgoing) {
  std::deque<uint64_t>& sequences = outgoing.sequences;
  while (!sequences.empty() && around_.wire().QueuedBytes(leader) < kCarriedBytes) {
    Forward forward{.start = start_, .has_logins = true};
    for (size_t bytes = 0; !sequences.empty() && bytes < kCarriedMessageBytes;
         sequences.pop_front()) {
      const Iterator it = pending_.find(sequences.front());
      if (it == pending_.end()) continue;
      const bool repeated = sequences.front() <= outgoing.repeated_to;
      if (forward.commands.empty()) {
        forward.term = it->second.term;
        forward.repeated = repeated;
      } else if (forward.term != it->second.term || forward.repeated != repeated) {
        break;
      }
      forward.commands.push_back(Encode(sequences.front(), it->second));
      for (const std::string& argument : it->second.argv) bytes += argument.size();
    }
    if (!forward.commands.empty()) around_.wire().SendToPeer(leader, std::move(forward));
  }
}

void Carrier::OnReply(NodeId from, ForwardReply reply) {
  if (reply.start != start_) return;
  raft::Proposed applied_there;
  for (ForwardedReply& one : reply.replies) {
    const Iterator it = pending_.find(one.sequence);
    if (it == pending_.end() || it->second.leader != from) continue;
    Pending& pending = it->second;
    const bool has_left = pending.term == kOtherGroup;
    if (has_left && (one.refused || one.position.index > left_at_)) one.position = {};
    if (one.refused) {
      OnRefusal(it, one.position);
      continue;
    }
    if (!has_left && one.position.index > applied_there.index)
      applied_there = {pending.term, one.position.index};
    pending.answered = true;
    pending.bytes = std::move(one.bytes);
    pending.position = one.position;
    if (!AwaitsApply(pending)) PassOnReply(it);
  }
  // The leader has applied these commands, so their entries are committed and can be applied here.
  if (applied_there.index != Index()) {
    answered_to_ = std::max(answered_to_, applied_there.index);
    around_.member().LearnCommit(from, applied_there.term, applied_there.index);
  }
}

bool Carrier::AwaitsApply(const Pending& answered) const {
  const Session& session = *answered.session;
  const bool tracks = session.tracking != nullptr && !around_.member().lag().delays_reads();
  return answered.write && answered.position.index > around_.member().core().applied() &&
         (tracks || session.queue.HasReadBefore(answered.place));
}

void Carrier::OnRefusal(Iterator it, Position position) {
  const Pending& pending = it->second;
  if (position.index != Index()) {
    slots_at_ = {pending.term, position.index};
    pending.session->forwarding.reopens_ = true;
    pending.session->remote.Recall();
  } else if (pending.term != kOtherGroup) {
    refused_term_ = std::max(refused_term_, pending.term);
  }
  GiveBack(it);
}

void Carrier::OnLinkReset(NodeId peer) {
  interrupted_.insert(peer);
  ++link_;
  Settle(Outcome::kNotExecuted,
         [&](const Pending& pending) { return pending.leader == peer && !pending.write; });
}

Carrier::Outgoing Carrier::AllOpen(NodeId leader, Term term) const {
  Outgoing all{.repeated_to = last_sequence_};
  for (const auto& [sequence, pending] : pending_) {
    if (pending.leader == leader && pending.term == term && !pending.answered) {
      all.sequences.push_back(sequence);
    }
  }
  return all;
}

void Carrier::OnLeadership(NodeId leader, Term term) {
  ++link_;
  if (term != Term()) ExtendTimeouts(term - 1);
  Settle(Outcome::kNotExecuted, [&](const Pending& pending) {
    return !pending.write && (pending.term != term || pending.leader != leader);
  });
}

store::ReplySink* Carrier::Watch() {
  const bool expects_own = !pending_.empty() || around_.machine().applied() < answered_to_;
  return expects_own ? watcher_.get() : nullptr;
}

void Carrier::TermApplied(Term term) {
  Settle(Outcome::kUnknown,
         [&](const Pending& pending) { return pending.term < term && pending.covered; });
  Settle(Outcome::kNotExecuted, [&](const Pending& pending) { return pending.term < term; });
}

void Carrier::StateReplaced() {
  const raft::Core& core = around_.member().core();
  for (auto& [sequence, pending] : pending_) {
    // A snapshot has no command that was sent to the leader of a later term.
    if (!pending.write || pending.term > core.snapshot().term) continue;
    pending.covered = true;
    pending.committed = false;
    while (pending.session->queue.HasReadBefore(pending.place))
      replies_.ReadInDoubt(*pending.session);
  }
  Settle(Outcome::kUnknown, [&](const Pending& pending) {
    return (pending.covered && pending.term != core.term()) || pending.term == kOtherGroup ||
           pending.answered;
  });
}

void Carrier::LeftGroup() {
  // A former leader does not answer after a lost link. Only the log could have told the outcome.
  Settle(Outcome::kUnknown, [this](const Pending& pending) {
    return !pending.answered && pending.at <= interrupted_at_ &&
           pending.term < around_.member().core().term();
  });
  NoteInterruption();
  outgoing_.clear();
  slots_at_ = {};
  left_at_ = around_.member().core().commit();
  for (auto& [sequence, pending] : pending_) {
    pending.term = kOtherGroup;
    pending.blocking = false;
    if (pending.position.index > left_at_) pending.position = {};
    pending.session->queue.Seal();
  }
  Settle(Outcome::kNotExecuted, [this](const Pending& pending) {
    return !pending.write || (pending.answered && !AwaitsApply(pending));
  });
}

void Carrier::ExpireWaits() {
  std::erase_if(deadlines_, [this](const auto& deadline) {
    const Iterator it = pending_.find(deadline.first);
    if (it == pending_.end()) return true;
    if (around_.now().boot_us < deadline.second) return false;
    // The leader may still be waiting, and the client's next command must not queue behind that.
    it->second.session->forwarding.reopens_ = true;
    GiveBack(it);
    return true;
  });
}

// While the link holds, a command is not lost, and its leader reports a timeout itself. But it may
// have dropped a large reply, which a node that lags cannot compute.
Micros Carrier::ExpiryOf(const Pending& pending, Micros timeout) const {
  constexpr Micros kQuietTimeouts = 12;
  constexpr Micros kMostTimeouts = 60;
  // The leader does not answer a client that has gone, and a snapshot hides the outcome.
  const bool is_untold =
      pending.covered && (pending.session->abandoned || pending.session->closed());
  if (pending.at <= interrupted_at_ || is_untold) return pending.at + timeout;
  const replica::Member& member = around_.member();
  const bool will_answer = member.core().leader() == pending.leader &&
                           member.core().term() == pending.term && !member.lag().is_severe();
  return std::min(std::max(pending.at, member.answer_clock().progressed_at()) +
                      (will_answer ? kQuietTimeouts : 1) * timeout,
                  pending.at + kMostTimeouts * timeout);
}

// Commands that have long waited in the leader's queue must not expire at the moment of a failover,
// which is about to tell their outcome. So half of the timeout is left to them.
void Carrier::ExtendTimeouts(Term since) {
  const Micros earliest = around_.member().answer_clock().Now() -
                          Micros{around_.config().indoubt_timeout_ms} * 1000 / 2;
  for (auto it = pending_.rbegin(); it != pending_.rend(); ++it) {
    if (it->second.at <= interrupted_at_ || it->second.term < since) break;
    it->second.at = std::max(it->second.at, earliest);
  }
}

void Carrier::NoteInterruption() {
  ExtendTimeouts(Term());
  interrupted_at_ = around_.member().answer_clock().Now();
}

void Carrier::Expire(Micros timeout) {
  ExpireWaits();
  const bool lags = around_.member().lag().delays_reads();
  if (!std::exchange(lags_, lags) && lags)
    Settle(Outcome::kUnknown,
           [this](const Pending& one) { return one.answered && !AwaitsApply(one); });
  const Micros now = around_.member().answer_clock().Now();
  const auto expires = [&](const Pending& pending) {
    return MayExpire(pending) && now >= ExpiryOf(pending, timeout);
  };
  // Sequences ascend with time, so the oldest command expires first.
  const auto oldest =
      std::ranges::find_if(pending_, [](const auto& one) { return MayExpire(one.second); });
  if (oldest == pending_.end()) return;
  const bool due = expires(oldest->second);
  if (due || around_.member().LogExceedsMemory()) FindCommitted();
  if (due) Settle(Outcome::kUnknown, expires);
}

// Looks for this node's commands in entries that are committed and not applied. Each entry is
// looked at once.
void Carrier::FindCommitted() {
  const raft::Core& core = around_.member().core();
  Index index = std::max({looked_to_, around_.machine().applied(), core.log().evicted_index()});
  for (; index < core.commit(); looked_to_ = index) {
    const raft::Entry& entry = core.log().At(++index);
    if (entry.type != raft::EntryType::kBatch) continue;
    store::EnvelopeReader reader(entry.payload.view());
    for (store::EnvelopeCommand command; reader.Next(command);) {
      if (!command.origin || command.origin->node != around_.config().node_id ||
          command.origin->start != start_) {
        continue;
      }
      const Iterator it = pending_.find(command.origin->sequence);
      if (it != pending_.end()) it->second.committed = true;
    }
  }
}

Micros Carrier::NextExpiry(Micros timeout) const {
  Micros next = std::numeric_limits<Micros>::max();
  for (const auto& [sequence, deadline] : deadlines_) next = std::min(next, deadline);
  for (const auto& [sequence, pending] : pending_) {
    if (MayExpire(pending)) {
      return std::min(next, around_.member().answer_clock().WakeFor(ExpiryOf(pending, timeout)));
    }
  }
  return next;
}

// Tells the leader that the client is gone. Without a link the leader forgets clients that have no
// open commands by itself.
void Carrier::Forget(const Session& session) {
  const bool linked = around_.wire().IsConnected(around_.member().core().leader());
  if (session.forwarding.has_forwarded_ && (linked || session.Owed())) gone_.push_back(session.id);
}

bool Carrier::LeaderHeedsClose(const Session& session) const {
  return !around_.member().core().IsLeader() && session.forwarding.has_forwarded_ &&
         session.queue.destination().kind == Destination::Kind::kThisShard;
}

void Carrier::Deprioritize(const Session& session) {
  const NodeId leader = around_.member().core().leader();
  if (session.Owed() && LeaderHeedsClose(session) && around_.wire().IsConnected(leader))
    around_.wire().SendToPeer(leader, ForwardClose{.client = session.id, .may_read = true});
}

void Carrier::Abandon(Session& session) {
  if (!LeaderHeedsClose(session)) return;
  session.abandoned = true;
  gone_.push_back(session.id);
}

// ---- outcomes ---------------------------------------------------------------------------------

template <class Predicate>
void Carrier::Settle(Outcome outcome, Predicate predicate) {
  for (auto next = pending_.begin(); next != pending_.end();) {
    const Iterator it = next++;
    if (!predicate(it->second)) continue;
    if (it->second.answered) {
      PassOnReply(it);
    } else if (it->second.write && outcome == Outcome::kUnknown) {
      GiveUp(it);
    } else {
      GiveBack(it);
    }
  }
}

void Carrier::PassOnReply(Iterator it) {
  const auto node = pending_.extract(it);
  Pending& pending = node.mapped();
  Session& session = *pending.session;
  const bool has_position = pending.position.index != Index();
  NoteSeen(session, pending.position);
  // Every reply from the log has a position, except for a leader's own doubt.
  if (pending.write && !has_position && pending.term != kOtherGroup &&
      pending.bytes.starts_with('-') && !pending.bytes.starts_with("-INDOUBT")) {
    return replies_.Rejected(session, pending.place, std::move(pending.bytes));
  }
  // Only the leader has executed it, so this node does not know which changes the client has seen.
  const bool untracked = has_position && (!pending.write || pending.position.index >
                                                                around_.member().core().applied());
  if (untracked && pending.write) {
    // A node that lags far leaves some of them out of its SLOWLOG.
    constexpr size_t kMostAnswered = 4096;
    if (answered_.size() == kMostAnswered) answered_.pop_front();
    answered_.push_back(
        {pending.position.index, node.key(), session.id, session.queue[pending.place].row});
  }
  replies_.ExecutedElsewhere(session, pending.place, std::move(pending.bytes), pending.position,
                             untracked);
}

void Carrier::GiveBack(Iterator it) {
  const auto node = pending_.extract(it);
  stats_.count().forwards_resent.Add();
  replies_.NotExecuted(*node.mapped().session, node.mapped().place, std::move(node.mapped().argv));
}

void Carrier::GiveUp(Iterator it) {
  const auto node = pending_.extract(it);
  replies_.Unknown(*node.mapped().session, node.mapped().place);
}

}  // namespace kvorum::server
