// SPDX-License-Identifier: Apache-2.0
#include "server/node/push/far_events.h"

#include <utility>

namespace kvorum::server {
namespace {

constexpr size_t kRecentEventBytes = size_t{2} << 20;
constexpr UnixMs kRecentEventMs = 10'000;
constexpr Micros kEventProgressUs = 50'000;

size_t SizeOfEvent(const EntryMessage& event) {
  return sizeof(event) + event.message.channel.size() + event.message.text.size();
}

}  // namespace

void FarEvents::Add(const Published& event) {
  if (!ownership_.IsSharded()) return;
  EntryMessage one = far_.OfEntry(
      {.seen = event.seen, .channel = event.channel, .text = event.text, .far_event = true},
      around_.member().core().log().TermAt(event.seen));
  if (far_.HasProposed(event.seen)) {
    RepeatOnce(one.term);
    if (!repeated_in_.empty())
      outbox_.Send(one, groups_.event_listeners(), MessageOutbox::Scope::kNamed);
  }
  one.use = EntryMessage::Use::kRepeated;
  recent_bytes_ += SizeOfEvent(one);
  recent_.push_back({around_.machine().log_time(), std::move(one)});
  while (recent_bytes_ > kRecentEventBytes) DropOldest();
}

void FarEvents::DropOldest() {
  const EntryMessage& oldest = recent_.front().event;
  dropped_ = {oldest.shard,
              oldest.term,
              EntryMessage::Use::kExpired,
              {.seen = oldest.message.seen, .far_event = true, .at = oldest.message.at},
              oldest.ordinal};
  recent_bytes_ -= SizeOfEvent(oldest);
  recent_.pop_front();
}

EntryMessage FarEvents::EndOfApplied(EntryMessage::Use use, Term term) {
  EntryMessage end = far_.OfEntry({.seen = around_.machine().applied(), .far_event = true}, term);
  end.use = use;
  end.ordinal = UINT32_MAX;
  return end;
}

void FarEvents::Lose() {
  if (!ownership_.IsShardedForExecution() || !HasEvents()) return;
  while (!recent_.empty()) DropOldest();
  dropped_ = EndOfApplied(EntryMessage::Use::kExpired, Term());
  repeated_in_.clear();
}

// After a restart, the recent events may be from long ago.
void FarEvents::RepeatOnce(Term term) {
  const std::set<NodeId>& listeners = groups_.event_listeners();
  std::erase_if(repeated_in_, [&](const auto& one) { return !listeners.contains(one.first); });
  std::set<NodeId> owed;
  for (const NodeId id : listeners) {
    if (Term& last = repeated_in_[id]; last < term) {
      last = term;
      owed.insert(id);
    }
  }
  if (owed.empty()) return;
  reported_ = Index();
  while (!recent_.empty() &&
         around_.member().log_time() - recent_.front().log_time > kRecentEventMs)
    DropOldest();
  const auto repeat = [&](EntryMessage& event) {
    event.term = term;
    outbox_.Send(event, owed, MessageOutbox::Scope::kNamed);
  };
  if (dropped_) repeat(*dropped_);
  for (Kept& kept : recent_) repeat(kept.event);
}

void FarEvents::ReportProgress(Term term) {
  const Index applied = around_.machine().applied();
  if (repeated_in_.empty() || applied == reported_ || around_.now().boot_us < report_at_) return;
  reported_ = applied;
  report_at_ = around_.now().boot_us + kEventProgressUs;
  std::set<NodeId> listeners = groups_.event_listeners();
  std::erase_if(listeners,
                [this](NodeId id) { return groups_.LevelAt(id) < store::kWholeClusterLevel; });
  outbox_.Send(EndOfApplied(EntryMessage::Use::kProgress, term), listeners,
               MessageOutbox::Scope::kNamed);
}

void FarEvents::Tend() {
  const replica::Member& member = around_.member();
  if (!member.core().IsLeader() || !member.KnowsFeatureLevel()) return;
  RepeatOnce(member.core().term());
  ReportProgress(member.core().term());
}

void FarEvents::SendUnlogged(Published event) {
  if (groups_.event_listeners().empty()) return;
  event.far_event = true;
  outbox_.Send(std::move(event), around_.now(), groups_.event_listeners(),
               MessageOutbox::Scope::kNamed);
}

}  // namespace kvorum::server
