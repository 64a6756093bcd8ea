// SPDX-License-Identifier: Apache-2.0
//
// Sends the messages of scripts to the nodes of other shards, which do not apply their entries. It
// receives such messages, and the keyspace notifications of server/node/push/far_events.h.
//
// The node that has proposed the entry sends them, even if it no longer leads. A later leader could
// overtake it. So each leader first repeats the recent messages of scripts, and a receiver drops
// the entries that it has passed. If the repeats begin beyond what it has, it holds them for as
// long as the former leader's messages keep coming.
//
// A shard that has adopted slots could overtake their former owner. So its leader first repeats the
// recent messages of the other shards in the same way. A node can miss the repeats. It then drops
// the messages that have been overtaken, and disconnects their subscribers.
#pragma once

#include <deque>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "server/node/push/message_outbox.h"
#include "server/node/topology/shard_map_cache.h"
#include "server/node/topology/slot_ownership.h"

namespace kvorum::server {

// The node's thread.
class FarMessages {
 public:
  FarMessages(Surroundings& around, const SlotOwnership& ownership, const ShardMapCache& groups,
              MessageOutbox& outbox)
      : around_(around), ownership_(ownership), groups_(groups), outbox_(outbox) {}

  // Call it when the leader changes.
  void FollowLeadership();
  // Call it while the entry `message.seen` is applied.
  void SendMessage(const Published& message);
  // The entry that was just applied has published more than the change feed holds.
  void LoseMessages();
  [[nodiscard]] bool HasProposed(Index index) const;
  // Gives a message or an event its place. This node has it from the entry that it is applying.
  [[nodiscard]] EntryMessage OfEntry(Published message, Term term);
  // Call it once a turn.
  void Tend();
  // `sender_shard` is that of `from`. Returns what this node's subscribers get.
  [[nodiscard]] std::optional<Published> Receive(NodeId from, Branch sender_shard,
                                                 EntryMessage arrived);
  // The same for messages that were held. Call it once a turn.
  [[nodiscard]] std::vector<Published> TakeReleased();
  [[nodiscard]] Micros NextWakeup() const { return release_at_; }
  // Events of another shard are lost. None of them happened after this time.
  [[nodiscard]] std::optional<Now> TakeEventGap() { return std::exchange(event_gap_, {}); }

 private:
  // A bounded queue of messages to be repeated, with the log's time.
  struct Recent {
    std::deque<std::pair<UnixMs, EntryMessage>> messages;
    size_t bytes = 0;

    void Add(UnixMs time, EntryMessage message);
  };

  // An entry, and EntryMessage::ordinal.
  using Place = std::pair<Index, uint32_t>;
  struct Passed {
    // For the older form: the newest entry that has arrived, and who may send its other messages.
    Index entry;
    std::pair<NodeId, Term> sender;
    bool takes_repeats = false;

    Place delivered;           // the newest
    Place logged;              // this node has had the messages up to there from its own log
    std::set<Place> repeated;  // delivered, but the proposer's copy may still come

    Term term;  // of the newest leader whose messages have come
    std::vector<EntryMessage> held;
    size_t held_bytes = 0;
    Micros held_until = 0;

    void Repeated(Place place);
  };

  void SendToOtherShards(const EntryMessage& message);
  void RepeatAfterAdoption();
  void RepeatOnce(Term term);
  void FollowSplit();
  bool Holds(Passed& passed, EntryMessage& arrived);
  Published Accept(EntryMessage arrived);
  static bool TakePlain(Passed& passed, NodeId from, const EntryMessage& arrived);
  bool TakeNumbered(Passed& passed, EntryMessage& arrived);

  Surroundings& around_;
  const SlotOwnership& ownership_;
  const ShardMapCache& groups_;
  MessageOutbox& outbox_;
  Micros release_at_ = std::numeric_limits<Micros>::max();
  std::deque<Term> led_;  // the last terms in which this process has led
  // During a split, the nodes of the new shard get no entries. If it fails, they get them all. So
  // their messages wait for its outcome.
  std::set<NodeId> founders_;
  std::vector<EntryMessage> withheld_;
  size_t withheld_bytes_ = 0;

  Recent recent_;
  Recent received_;
  // The source of the last arrival, and its entry that has closed the range.
  std::pair<Branch, Index> cut_;
  bool has_adopted_ = false;  // since this node has last repeated received_
  uint64_t epoch_ = 0;
  size_t slots_ = store::kSlots;
  Term repeated_in_;

  std::map<std::pair<Branch, bool>, Passed> passed_;  // by shard and Published::far_event
  std::optional<Now> event_gap_;
  Index inherited_;  // a shard that was split from this one has seen the messages up to this entry
};

}  // namespace kvorum::server
