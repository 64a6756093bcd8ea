// SPDX-License-Identifier: Apache-2.0
#include "server/node/push/far_messages.h"

#include <algorithm>
#include <utility>

#include "server/config/limits.h"
#include "store/keyspace/migration_state.h"

namespace kvorum::server {

namespace {

using Scope = MessageOutbox::Scope;
using Use = EntryMessage::Use;

constexpr UnixMs kRepeatedForMs = 5'000;
constexpr Micros kHeldUs = 500'000;  // after the last message of a former leader

size_t BytesOf(const EntryMessage& one) {
  return sizeof(one) + one.message.channel.size() + one.message.text.size();
}

}  // namespace

void FarMessages::FollowLeadership() {
  constexpr size_t kMostTerms = 8;
  const raft::Core& core = around_.member().core();
  if (!core.IsLeader() || (!led_.empty() && led_.back() == core.term())) return;
  led_.push_back(core.term());
  if (led_.size() > kMostTerms) led_.pop_front();
}

bool FarMessages::HasProposed(Index index) const {
  return std::ranges::count(led_, around_.member().core().log().TermAt(index)) > 0;
}

EntryMessage FarMessages::OfEntry(Published message, Term term) {
  const store::GroupRecord& own = ownership_.own_shard();
  message.seen = store::GroupRecord::VersionOf(own.generation(), message.seen);
  message.at = around_.now();
  Place& logged = passed_[{own.branch, message.far_event}].logged;
  logged = {message.seen, message.seen == logged.first ? logged.second + 1 : 1};
  return {own.branch, term, Use::kFirst, std::move(message), logged.second};
}

void FarMessages::SendToOtherShards(const EntryMessage& message) {
  FollowSplit();
  outbox_.Send(message, ownership_.RemoteNodes(), Scope::kOtherShards);
  const std::optional<store::GroupRecord>& new_shard = ownership_.new_shard();
  if (!new_shard || message.use != Use::kFirst || withheld_bytes_ >= kPublishedBytes) return;
  founders_.clear();
  for (const auto& [id, address] : new_shard->members) founders_.insert(id);
  withheld_.push_back(message);
  withheld_bytes_ += BytesOf(message);
}

void FarMessages::SendMessage(const Published& message) {
  EntryMessage one = OfEntry(message, around_.member().core().log().TermAt(message.seen));
  if (!ownership_.HasShardRecord()) return;
  if (ownership_.IsShardedForExecution() && HasProposed(message.seen)) {
    RepeatAfterAdoption();
    RepeatOnce(one.term);
    SendToOtherShards(one);
  }
  recent_.Add(around_.machine().log_time(), std::move(one));
}

void FarMessages::LoseMessages() {
  if (!HasProposed(around_.machine().applied())) return;
  for (const NodeId id : ownership_.RemoteNodes()) outbox_.Lose(id);
}

void FarMessages::Recent::Add(UnixMs time, EntryMessage message) {
  constexpr size_t kMostBytes = size_t{1} << 20;
  message.use = BytesOf(message) > kMostBytes ? Use::kExpired : Use::kRepeated;
  if (message.use == Use::kExpired)
    message = {message.shard, message.term, message.use, {message.message.seen}, message.ordinal};
  bytes += BytesOf(message);
  messages.emplace_back(time, std::move(message));
  for (; bytes > kMostBytes; messages.pop_front()) bytes -= BytesOf(messages.front().second);
}

// The newest message always goes, so that no older one of the shard before a split is delivered
// later.
void FarMessages::RepeatOnce(Term term) {
  if (term <= repeated_in_) return;
  repeated_in_ = term;
  for (auto& [time, message] : recent_.messages) {
    message.term = term;
    if (around_.member().log_time() - time > kRepeatedForMs) message.use = Use::kExpired;
    if (message.use == Use::kRepeated || &message == &recent_.messages.back().second)
      SendToOtherShards(message);
  }
}

// A follower keeps this duty, because its leader may die before the repeats arrive.
void FarMessages::RepeatAfterAdoption() {
  const store::GroupRecord& own = ownership_.own_shard();
  if (const auto& arrival = around_.machine().migration().arrival; arrival && arrival->IsReady())
    cut_ = {arrival->header.source, arrival->cut_version};
  if (std::exchange(epoch_, own.epoch) != own.epoch)
    has_adopted_ |= std::exchange(slots_, own.slots.size()) < own.slots.size();
  const raft::Core& core = around_.member().core();
  if (!core.IsLeader() || !std::exchange(has_adopted_, false)) return;
  std::set<NodeId> nodes = ownership_.RemoteNodes();
  for (const auto& [id, address] : own.members) nodes.insert(id);
  nodes.erase(core.id());
  const Recent received = std::exchange(received_, {});
  Index& of_source = passed_[{cut_.first, false}].entry;
  of_source = std::max(of_source, cut_.second);
  for (const auto& [time, one] : received.messages) {
    if (around_.member().log_time() - time <= kRepeatedForMs)
      outbox_.Send(one, nodes, Scope::kNamed);
  }
  for (const auto& [origin, passed] : passed_) {
    if (origin.second || passed.entry == Index()) continue;
    outbox_.Send({origin.first, core.term(), Use::kExpired, {passed.entry}}, nodes, Scope::kNamed);
  }
}

void FarMessages::Tend() {
  if (ownership_.KnowsRemoteNodes()) RepeatAfterAdoption();
  FollowSplit();
  const replica::Member& member = around_.member();
  if (member.core().IsLeader() && member.KnowsFeatureLevel()) RepeatOnce(member.core().term());
}

std::optional<Published> FarMessages::Receive(NodeId from, Branch sender_shard,
                                              EntryMessage arrived) {
  const Index entry = arrived.message.seen;
  if (arrived.shard == groups_.branch() && arrived.use != Use::kFirst) {
    // This node gets it from its own log. Messages of the new shard must not pass it.
    const store::GroupRecord named{.version = entry};
    if (sender_shard != arrived.shard && named.generation() == ownership_.own_shard().generation())
      inherited_ = std::max(inherited_, named.index());
    return std::nullopt;
  }
  Passed& passed = passed_[{arrived.shard, arrived.message.far_event}];
  if (arrived.ordinal != 0 && sender_shard == arrived.shard && Holds(passed, arrived))
    return std::nullopt;
  if (!(arrived.ordinal == 0 ? TakePlain(passed, from, arrived) : TakeNumbered(passed, arrived)))
    return std::nullopt;
  return Accept(std::move(arrived));
}

Published FarMessages::Accept(EntryMessage arrived) {
  if (!arrived.message.far_event && !arrived.message.is_overtaken)
    received_.Add(around_.member().log_time(), arrived);
  arrived.message.seen = inherited_;
  return std::move(arrived.message);
}

bool FarMessages::Holds(Passed& passed, EntryMessage& arrived) {
  const Micros until = around_.now().boot_us + kHeldUs;
  if (passed.held.empty()) {
    // A node that has just asked for events gets none from a former leader.
    const bool is_new_leader =
        arrived.term > passed.term && (passed.term != Term() || !arrived.message.far_event);
    passed.term = std::max(passed.term, arrived.term);
    if (!is_new_leader || arrived.use == Use::kFirst || arrived.use == Use::kProgress ||
        arrived.message.seen <= passed.logged.first ||
        Place(arrived.message.seen, arrived.ordinal) <= passed.delivered)
      return false;
    passed.held_until = until;
    release_at_ = std::min(release_at_, until);
  } else if (arrived.term < passed.held.front().term) {
    passed.held_until = until;
    return false;
  }
  passed.term = std::max(passed.term, arrived.term);
  passed.held_bytes += BytesOf(arrived);
  passed.held.push_back(std::move(arrived));
  return true;
}

std::vector<Published> FarMessages::TakeReleased() {
  constexpr Micros kNever = std::numeric_limits<Micros>::max();
  std::vector<Published> released;
  if (std::exchange(release_at_, kNever) == kNever) return released;
  for (auto& [origin, passed] : passed_) {
    if (passed.held.empty()) continue;
    const EntryMessage& first = passed.held.front();
    if (passed.delivered < Place(first.message.seen, first.ordinal) &&
        around_.now().boot_us < passed.held_until && passed.held_bytes < kPublishedBytes) {
      release_at_ = std::min(release_at_, passed.held_until);
      continue;
    }
    passed.held_bytes = 0;
    for (EntryMessage& message : std::exchange(passed.held, {})) {
      if (TakeNumbered(passed, message)) released.push_back(Accept(std::move(message)));
    }
  }
  return released;
}

bool FarMessages::TakePlain(Passed& passed, NodeId from, const EntryMessage& arrived) {
  const Index entry = arrived.message.seen;
  const std::pair sender(from, arrived.term);
  if (entry < passed.entry || (entry == passed.entry && sender != passed.sender)) return false;
  passed.entry = entry;
  passed.sender = sender;
  // Before that, this node may have had the message from a log, or in an earlier process.
  passed.takes_repeats |= arrived.use == Use::kFirst;
  if (arrived.use == Use::kExpired || !passed.takes_repeats) return false;
  passed.delivered = std::max(passed.delivered, Place(entry, UINT32_MAX));
  if (arrived.use == Use::kRepeated) passed.Repeated({entry, 0});
  return true;
}

// The proposer's copy comes exactly once. So unless it was repeated, it is new, however late it is.
bool FarMessages::TakeNumbered(Passed& passed, EntryMessage& arrived) {
  const Place place(arrived.message.seen, arrived.ordinal);
  const bool is_first = arrived.use == Use::kFirst;
  // A node of a new shard may have yet to apply the entries before the split.
  const bool may_be_logged = !is_first && arrived.shard == ownership_.own_shard().branch;
  if (may_be_logged || place.first <= passed.logged.first) return false;
  if (arrived.use == Use::kExpired || arrived.use == Use::kProgress) {
    if (!arrived.message.far_event || place <= passed.delivered) return false;
    passed.delivered = place;
    const Now at = arrived.message.at;
    if (arrived.use == Use::kExpired && (!event_gap_ || event_gap_->boot_us < at.boot_us))
      event_gap_ = at;
    return false;
  }
  if (place <= passed.delivered) {
    arrived.message.is_overtaken = true;
    return is_first && passed.repeated.erase(place) == 0 &&
           !passed.repeated.contains({place.first, 0});
  }
  passed.delivered = place;
  if (passed.entry < place.first) passed.sender = {};
  passed.entry = std::max(passed.entry, place.first);
  if (!is_first) passed.Repeated(place);
  return true;
}

void FarMessages::Passed::Repeated(Place place) {
  constexpr size_t kMost = 16'384;  // more than a leader repeats
  repeated.insert(place);
  if (repeated.size() > kMost) repeated.erase(repeated.begin());
}

void FarMessages::FollowSplit() {
  if (withheld_.empty() || ownership_.new_shard()) return;
  // When a first split has failed, the shard has no record.
  std::erase_if(founders_, [this](NodeId id) {
    return !ownership_.IsShardedForExecution() || ownership_.own_shard().members.contains(id);
  });
  for (const EntryMessage& message : std::exchange(withheld_, {}))
    outbox_.Send(message, founders_, Scope::kNamed);
  if (std::exchange(withheld_bytes_, 0) < kPublishedBytes) return;
  for (const NodeId id : founders_) outbox_.Lose(id);
}

}  // namespace kvorum::server
