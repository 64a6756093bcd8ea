// SPDX-License-Identifier: Apache-2.0
//
// The numbers in FT.INFO: those of this node, or the sums of the shards' parts.
#pragma once

#include <cstdint>
#include <optional>

#include "store/search/engine.h"
#include "store/search/parts.h"

namespace kvorum::store::search {

struct Figures {
  static Figures Of(const LocalIndex& local, const Cursors& cursors);
  // The result points into the parts.
  static Figures OfParts(Argv parts);
  void ReplyPart(Call& call) const;

  uint64_t documents = 0;
  uint64_t rows = 0;
  uint64_t terms = 0;
  uint64_t postings = 0;
  uint64_t bytes = 0;
  uint64_t vector_bytes = 0;
  uint64_t failures = 0;
  uint64_t uses = 0;
  uint64_t cursors = 0;
  uint64_t all_cursors = 0;  // of any index
  double progress = 1;       // of the slowest shard
  std::optional<Index::Failure> last_failure{};
};

}  // namespace kvorum::store::search
