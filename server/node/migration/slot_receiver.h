// SPDX-License-Identifier: Apache-2.0
//
// The target's leader in a slot migration (server/node/migration/slot_sender.h). It proposes the
// pieces, and acknowledges those that are applied. So its successor goes on with the same run.
//
// After the last piece it never gives up. The shard map tells it whether to adopt the range or to
// drop the keys.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string_view>

#include "server/node/context/own_entries.h"
#include "server/node/context/surroundings.h"
#include "store/keyspace/migration_state.h"

namespace kvorum::server {

class Room;
class ShardMapCache;

// The node's thread.
class SlotReceiver {
 public:
  SlotReceiver(Surroundings& around, const ShardMapCache& map, OwnEntries& entries,
               const Room& room)
      : around_(around), map_(map), entries_(entries), room_(room) {}

  void OnPiece(NodeId from, SlotPiece message);
  // Call them once a turn: before and after entries are applied.
  void Propose();
  void Acknowledge();
  [[nodiscard]] bool WantsTurn() const { return intake_ && intake_->may_go_on; }

 private:
  // This shard's own writes wait in the log behind the pieces.
  static constexpr Micros kMostQueuedUs = 10'000;

  struct Intake {
    uint64_t run = 0;
    uint64_t next = 0;  // the number after those that are proposed or in `inbox`
    Micros heard_at = 0;
    std::deque<store::MigrationPiece> inbox{};
    uint64_t broken_round = 0;
    uint64_t acknowledged = 0;
    bool is_asked = false;
    bool may_go_on = false;           // applied pieces have made room for those in `inbox`
    Micros piece_us = kMostQueuedUs;  // how long a recent piece took to apply
  };

  // False: this node does not lead, or may lack entries of earlier leaders.
  bool FollowState();
  [[nodiscard]] const std::optional<store::Arrival>& arrival() const {
    return around_.machine().migration().arrival;
  }
  void OnBegin(NodeId from, store::MigrationPiece piece);
  void NoticeFlush();
  [[nodiscard]] bool WasJustFlushed() const { return around_.now().boot_us < flush_lasts_until_; }
  [[nodiscard]] bool LogTakesPiece() const;
  void ProposeInbox();
  void AwaitDecision();
  // Ends the present run.
  void End(store::MigrationPiece::Kind how, std::string_view failure = {});
  // One piece that begins or ends a run is under way at a time. False: it is another one.
  bool ProposeAlone(const store::MigrationPiece& piece);
  std::optional<replica::ProposalId> Append(const store::MigrationPiece& piece);
  void Answer(NodeId to, SlotAck ack);

  Surroundings& around_;
  const ShardMapCache& map_;
  OwnEntries& entries_;
  const Room& room_;
  Term term_;
  std::optional<Intake> intake_;
  NodeId sender_;
  uint64_t aborted_ = 0;  // a run that its source has given up, perhaps before it began here
  replica::ProposalId alone_ = 0;
  uint64_t apply_us_ = 0;  // the sum of the member, before this turn's entries
  Index flushed_at_;
  Micros flush_lasts_until_ = 0;
};

}  // namespace kvorum::server
