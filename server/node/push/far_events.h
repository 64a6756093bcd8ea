// SPDX-License-Identifier: Apache-2.0
//
// Sends keyspace notifications to the *listeners*: the nodes of other shards whose proxy ports have
// subscribers for them (docs/decisions/0051-numbered-messages.md).
//
// The node that has proposed an entry sends its events. It may die first, and a listener's wish
// takes a moment to arrive. So every node keeps the recent events, and a leader repeats them to
// each listener once. It first names the newest event that it no longer has. A listener that lacks
// that one has a gap (server/node/push/far_messages.h). After a snapshot, a node can only name the
// snapshot's entry. So a leader also reports its progress while entries have no events.
#pragma once

#include <deque>
#include <map>
#include <optional>

#include "server/node/push/far_messages.h"

namespace kvorum::server {

// The node's thread.
class FarEvents {
 public:
  FarEvents(Surroundings& around, const SlotOwnership& ownership, const ShardMapCache& groups,
            FarMessages& far, MessageOutbox& outbox)
      : around_(around), ownership_(ownership), groups_(groups), far_(far), outbox_(outbox) {}

  // Whether the feed of changes is needed.
  [[nodiscard]] bool NeedsChanges() const {
    return ownership_.IsSharded() && (HasEvents() || !groups_.event_listeners().empty());
  }
  // Call it while the entry `event.seen` is applied.
  void Add(const Published& event);
  // The applied entries may have had events that this node does not know.
  void Lose();
  // For an event that no entry has caused.
  void SendUnlogged(Published event);
  // Call it once a turn.
  void Tend();

 private:
  struct Kept {
    UnixMs log_time = 0;
    EntryMessage event;
  };

  [[nodiscard]] bool HasEvents() const {
    return around_.machine().settings().Get(store::Setting::kNotifyKeyspaceEvents) != 0;
  }
  void RepeatOnce(Term term);
  void DropOldest();
  void ReportProgress(Term term);
  [[nodiscard]] EntryMessage EndOfApplied(EntryMessage::Use use, Term term);

  Surroundings& around_;
  const SlotOwnership& ownership_;
  const ShardMapCache& groups_;
  FarMessages& far_;
  MessageOutbox& outbox_;
  std::deque<Kept> recent_;
  size_t recent_bytes_ = 0;
  std::optional<EntryMessage> dropped_;  // the newest before recent_, without its text
  Index reported_;
  Micros report_at_ = 0;
  std::map<NodeId, Term> repeated_in_;  // by listener
};

}  // namespace kvorum::server
