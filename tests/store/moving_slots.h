// SPDX-License-Identifier: Apache-2.0
//
// Two state machines, and a slot migration between them that the test drives piece by piece.
#pragma once

#include <map>
#include <string>

#include "store/keyspace/migration_state.h"
#include "store/migration/piece.h"
#include "store/migration/slot_export.h"
#include "tests/store/fixture.h"

namespace kvorum::store {

// The keys of a range, each with its database, encoding, TTL and value.
std::map<std::string, std::string> ContentIn(const Machine& machine, SlotRange range);

class MovingSlots {
 public:
  using Kind = MigrationPiece::Kind;
  static constexpr uint64_t kRun = 7;

  // The source has all slots but `of_target`.
  explicit MovingSlots(SlotRange range, SlotRange of_target = kNoSlots);

  [[nodiscard]] SlotExport& keys() { return *source.machine().slot_export(); }
  [[nodiscard]] const MigrationState& arriving() { return target.machine().migration(); }
  [[nodiscard]] std::string Header(uint64_t target_epoch = 1) const;

  void Begin(size_t most_backlog_bytes = SIZE_MAX);
  // The next piece, if the source has one.
  void Send();
  void Deliver(const MigrationPiece& piece);
  void Cut();
  // Copies the rest, cuts, and sends the last piece.
  void Close();
  void Keep();
  void Give();
  void Adopt();

  Store source;
  Store target;

 private:
  MigrationJob job_;
  GroupRecord from_;
  GroupRecord to_;
  uint64_t pieces_ = 1;
};

}  // namespace kvorum::store
