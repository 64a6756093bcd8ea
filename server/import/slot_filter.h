// SPDX-License-Identifier: Apache-2.0
//
// Cuts the steps of an import down to one shard's keys. Each shard imports by itself, so none waits
// for another.
#pragma once

#include <bitset>
#include <string>

#include "base/slots.h"
#include "server/import/piece_writer.h"

namespace kvorum::server {

class SlotFilter {
 public:
  // `of_source`: the slots that the source owns. All masters of a cluster have the same functions.
  SlotFilter(const SlotSet& own, const SlotSet& of_source, bool takes_functions);

  struct Findings {
    // The piece flushes the source, which has only some slots. It would delete the keys of other
    // masters.
    bool flushes = false;
    // Dropped writes to keys outside of the source's slots. Clients see such keys only while their
    // slot is on its way to the source. Otherwise they are orphans, which a resharding has left.
    uint64_t foreign_writes = 0;
    std::string foreign_key{};  // one of them
  };

  // A piece that cannot be cut down becomes a kFailure.
  Findings Apply(store::ImportPiece& piece) const;

 private:
  using Slots = std::bitset<store::kSlots>;

  // Empties `argv` if nothing is left. Returns why that is not possible, or "".
  std::string CutDown(const store::CommandRow* row, std::vector<std::string_view>& argv,
                      Findings& findings) const;

  Slots own_;
  Slots of_source_;
  bool takes_functions_;
};

// For a single server.
class FilteredSink final : public PieceSink {
 public:
  FilteredSink(const SlotSet& own, PieceSink& sink)
      : filter_(own, SlotSet(), /*takes_functions=*/true), sink_(sink) {}

  void Put(store::ImportPiece piece) override {
    filter_.Apply(piece);
    sink_.Put(std::move(piece));
  }
  [[nodiscard]] bool wanted() const override { return sink_.wanted(); }
  [[nodiscard]] bool has_modules() const override { return sink_.has_modules(); }
  [[nodiscard]] uint64_t applied() const override { return sink_.applied(); }

 private:
  SlotFilter filter_;
  PieceSink& sink_;
};

}  // namespace kvorum::server
