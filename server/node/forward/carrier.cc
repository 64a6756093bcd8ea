// SPDX-License-Identifier: Apache-2.0
#include "server/node/forward/carrier.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "server/config/limits.h"
#include "store/entry/envelope.h"
#include "store/users/user.h"

namespace kvorum::server {

// Sees all commands that other members proposed, and finds those of this node's clients.
class Carrier::LogWatcher final : public store::ReplySink {
 public:
  explicit LogWatcher(Carrier& carrier) : carrier_(carrier) {}

  resp::Reply* Begin(uint32_t /*command*/, const store::Origin* origin) override {
    found_ = carrier_.pending_.end();
    if (origin == nullptr || origin->node != carrier_.around_.config().node_id ||
        origin->start != carrier_.start_) {
      return nullptr;
    }
    found_ = carrier_.FindOpen(origin->sequence);
    if (found_ == carrier_.pending_.end()) return nullptr;  // the leader's reply was faster
    carrier_.clients_.BeforeCarried(*found_->second.session, found_->second.request.sequence);
    bytes_.clear();
    reply_ = resp::Reply(&bytes_, found_->second.request.protocol);
    return &reply_;
  }
  void End(uint32_t command) override {
    if (found_ == carrier_.pending_.end()) return;
    const Index index = carrier_.around_.machine().applied() + 1;
    Pending& pending = std::exchange(found_, carrier_.pending_.end())->second;
    if (!pending.answered) carrier_.clients_.FoundInLog();
    Session& session = *pending.session;
    Carrier::Reply(pending, std::move(bytes_), {index, command + 1});
    carrier_.Deliver(session);
    carrier_.clients_.AfterCarried(session);
  }

 private:
  Carrier& carrier_;
  Iterator found_;
  std::string bytes_;
  resp::Reply reply_ = resp::Reply::Discard();
};

Carrier::Carrier(Surroundings& around, Clients& clients, uint64_t start)
    : around_(around),
      clients_(clients),
      start_(start),
      watcher_(std::make_unique<LogWatcher>(*this)) {}

Carrier::~Carrier() = default;

ForwardedCommand Carrier::Encode(uint64_t sequence, const Pending& pending) const {
  return {.sequence = sequence,
          .client = pending.session->id,
          .database = pending.request.database,
          .protocol = pending.request.protocol,
          .form = pending.request.form,
          .argv = pending.request.argv,
          .login = pending.login};
}

void Carrier::Carry(Session& session, const Request& request, bool write, bool blocking,
                    NodeId leader, Term term, Micros now) {
  const uint64_t sequence = ++last_sequence_;
  Pending& pending = pending_[sequence];
  pending.session = &session;
  pending.request.argv.assign(request.argv.begin(), request.argv.end());
  pending.request.database = request.database;
  pending.request.protocol = request.protocol;
  pending.request.mute = request.mute;
  pending.request.sequence = request.sequence;
  pending.request.form = request.form;
  pending.login = session.login.Encode();
  pending.write = write;
  pending.blocking = blocking;
  pending.leader = leader;
  pending.term = term;
  pending.at = around_.member().answer_clock().At(now);
  ++session.open.forwards;
  session.open.carried.push_back(sequence);
  session.open.forwards_write = write;
  session.open.forwards_term = term;
  outgoing_[leader].sequences.push_back(sequence);
}

void Carrier::Send() {
  const raft::Core& core = around_.member().core();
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
    Forward forward{.start = start_,
                    .has_logins = around_.machine().feature_level() >= store::kUsersLevel};
    for (size_t bytes = 0; !sequences.empty() && bytes < kCarriedMessageBytes;
         sequences.pop_front()) {
      const Iterator it = FindOpen(sequences.front());
      if (it == pending_.end()) continue;
      const bool repeated = sequences.front() <= outgoing.repeated_to;
      if (forward.commands.empty()) {
        forward.term = it->second.term;
        forward.repeated = repeated;
      } else if (forward.term != it->second.term || forward.repeated != repeated) {
        break;
      }
      // Another user than `default` gets here only if the log has users, applied or not.
      if (it->second.session->login.name != store::kDefaultUser) forward.has_logins = true;
      forward.commands.push_back(Encode(sequences.front(), it->second));
      for (const std::string& argument : it->second.request.argv) bytes += argument.size();
    }
    if (!forward.commands.empty()) around_.wire().SendToPeer(leader, std::move(forward));
  }
}

void Carrier::OnReply(NodeId from, ForwardReply reply) {
  if (reply.start != start_) return;
  Sessions settled;
  for (ForwardedReply& one : reply.replies) {
    const Iterator it = FindOpen(one.sequence);
    if (it == pending_.end() || it->second.leader != from) continue;
    const bool other_group = it->second.term == kOtherGroup;
    if (other_group) one.position = {};
    if (one.refused) {
      it->second.sent_back = one.position.index != Index();
      if (it->second.sent_back) {
        slots_at_ = {it->second.term, one.position.index};
      } else if (!other_group) {
        refused_term_ = std::max(refused_term_, it->second.term);
      }
      it->second.outcome = Outcome::kNotExecuted;
    } else if (it->second.write && it->second.session->tracking != nullptr &&
               one.position.index > around_.machine().applied()) {
      it->second.answered = true;
      it->second.bytes = std::move(one.bytes);
      it->second.position = one.position;
      // The leader has applied this command, so its entry is committed and can be applied here.
      around_.member().LearnCommit(from, it->second.term, one.position.index);
      continue;
    } else {
      Reply(it->second, std::move(one.bytes), one.position);
    }
    Note(settled, it->second.session);
  }
  Deliver(settled);
}

void Carrier::OnLinkReset(NodeId peer) {
  interrupted_.insert(peer);
  Settle(Outcome::kNotExecuted,
         [&](const Pending& pending) { return pending.leader == peer && !pending.write; });
}

Carrier::Outgoing Carrier::AllOpen(NodeId leader, Term term) const {
  Outgoing all{.repeated_to = last_sequence_};
  for (const auto& [sequence, pending] : pending_) {
    if (pending.leader == leader && pending.term == term && pending.outcome == Outcome::kNone &&
        !pending.answered) {
      all.sequences.push_back(sequence);
    }
  }
  return all;
}

void Carrier::OnLeadership(NodeId leader, Term term) {
  Settle(Outcome::kNotExecuted, [&](const Pending& pending) {
    const bool stale = pending.term != term || (leader != NodeId() && pending.leader != leader);
    return stale && !pending.write;
  });
}

store::ReplySink* Carrier::Watch() { return pending_.empty() ? nullptr : watcher_.get(); }

void Carrier::TermApplied(Term term) {
  Settle(Outcome::kNotExecuted, [&](const Pending& pending) { return pending.term < term; });
}

void Carrier::StateReplaced() {
  Settle(Outcome::kUnknown, [](const Pending&) { return true; });
}

void Carrier::LeftGroup() {
  outgoing_.clear();
  slots_at_ = {};
  for (auto& [sequence, pending] : pending_) {
    pending.term = kOtherGroup;
    pending.blocking = false;
    pending.position = {};
    pending.session->open.forwards_term = kOtherGroup;
  }
  Settle(Outcome::kNotExecuted,
         [](const Pending& pending) { return !pending.write || pending.answered; });
}

void Carrier::Expire(Micros timeout) {
  const Micros now = around_.member().answer_clock().Now();
  const auto expires = [&](const Pending& pending) {
    return MayExpire(pending) && now - pending.at >= timeout;
  };
  // Sequences ascend with time, so the oldest command expires first.
  const auto oldest =
      std::ranges::find_if(pending_, [](const auto& one) { return MayExpire(one.second); });
  if (oldest == pending_.end() || !expires(oldest->second)) return;
  FindCommitted();
  Settle(Outcome::kUnknown, expires);
}

// Looks for this node's commands in entries that are committed and not applied. Each entry is
// looked at once.
void Carrier::FindCommitted() {
  const raft::Core& core = around_.member().core();
  Index index = std::max({looked_to_, around_.machine().applied(), core.log().base_index()});
  for (; index < core.commit(); looked_to_ = index) {
    const raft::Entry& entry = core.log().At(++index);
    if (entry.type != raft::EntryType::kBatch) continue;
    store::EnvelopeReader reader(entry.payload.view());
    for (store::EnvelopeCommand command; reader.Next(command);) {
      if (!command.origin || command.origin->node != around_.config().node_id ||
          command.origin->start != start_) {
        continue;
      }
      const Iterator it = FindOpen(command.origin->sequence);
      if (it != pending_.end()) it->second.committed = true;
    }
  }
}

Micros Carrier::NextExpiry(Micros timeout) const {
  for (const auto& [sequence, pending] : pending_) {
    if (MayExpire(pending)) {
      return around_.member().answer_clock().WakeFor(pending.at + timeout);
    }
  }
  return std::numeric_limits<Micros>::max();
}

// Tells the leader that the client is gone. Without a link the leader forgets clients that have no
// open commands by itself.
void Carrier::Forget(const Session& session) {
  const bool linked = around_.wire().IsConnected(around_.member().core().leader());
  if (linked || session.open.forwards > 0) gone_.push_back(session.id);
}

// ---- outcomes ---------------------------------------------------------------------------------

Carrier::Iterator Carrier::FindOpen(uint64_t sequence) {
  const Iterator it = pending_.find(sequence);
  return it != pending_.end() && it->second.outcome == Outcome::kNone ? it : pending_.end();
}

void Carrier::Reply(Pending& pending, std::string bytes, Position position) {
  pending.outcome = Outcome::kReply;
  pending.bytes = std::move(bytes);
  pending.position = position;
}

// Commands of one session mostly come together. A session that is noted twice does no harm.
void Carrier::Note(Sessions& sessions, Session* session) {
  if (sessions.empty() || sessions.back() != session) sessions.push_back(session);
}

template <class Predicate>
void Carrier::Settle(Outcome outcome, Predicate predicate) {
  Sessions settled;
  for (auto& [sequence, pending] : pending_) {
    if (pending.outcome != Outcome::kNone || !predicate(pending)) continue;
    pending.outcome = pending.answered ? Outcome::kReply
                      : pending.write  ? outcome
                                       : Outcome::kNotExecuted;
    Note(settled, pending.session);
  }
  Deliver(settled);
}

void Carrier::Deliver(const Sessions& sessions) {
  for (Session* session : sessions) Deliver(*session);
}

// Delivers outcomes in the order of the session's requests, up to the first unknown one.
void Carrier::Deliver(Session& session) {
  size_t done = 0;
  while (done < session.open.carried.size()) {
    const Iterator it = pending_.find(session.open.carried[done]);
    if (it->second.outcome == Outcome::kNone) break;
    if (it->second.outcome == Outcome::kNotExecuted) {
      const Outcome behind = OutcomeBehind(session, done);
      if (behind == Outcome::kNone) break;
      if (behind == Outcome::kNotExecuted) {
        done = GiveBack(session, done);
        break;
      }
    }
    const Pending pending = std::move(it->second);
    pending_.erase(it);
    ++done;
    const resp::Protocol protocol = pending.request.protocol;
    const bool mute = pending.request.mute;
    if (pending.outcome == Outcome::kReply) {
      // The leader executed this read, so this node does not know which changes the client has
      // seen.
      const bool foreign = !pending.write && pending.position.index != Index();
      if (foreign) clients_.ReadElsewhere(session);
      clients_.CarriedReply(session, pending.bytes, mute, pending.position);
      if (foreign) clients_.ReadElsewhere(session);
    } else if (pending.outcome == Outcome::kUnknown) {
      clients_.CarriedUnknown(session, protocol, mute);
    } else {
      clients_.CarriedRefused(session, protocol, mute);
    }
  }
  session.open.carried.erase(session.open.carried.begin(),
                             session.open.carried.begin() + static_cast<ptrdiff_t>(done));
}

// The outcome of all later commands of the session: kNone if one is still open, kReply if one was
// or may have been executed, else kNotExecuted.
Carrier::Outcome Carrier::OutcomeBehind(const Session& session, size_t at) const {
  Outcome all = Outcome::kNotExecuted;
  for (size_t i = at + 1; i < session.open.carried.size(); ++i) {
    const Outcome one = pending_.at(session.open.carried[i]).outcome;
    if (one == Outcome::kNone) return one;
    if (one != Outcome::kNotExecuted) all = Outcome::kReply;
  }
  return all;
}

size_t Carrier::GiveBack(Session& session, size_t from) {
  // Nothing of this client is under way now, so the leader may forget that it refuses the client.
  const Pending& last = pending_.at(session.open.carried.back());
  if (last.sent_back) around_.wire().SendToPeer(last.leader, ForwardClose{session.id});
  for (size_t i = from; i < session.open.carried.size(); ++i) {
    const Iterator it = pending_.find(session.open.carried[i]);
    Pending pending = std::move(it->second);
    pending_.erase(it);
    clients_.CarriedBack(session, std::move(pending.request));
  }
  return session.open.carried.size();
}

}  // namespace kvorum::server
