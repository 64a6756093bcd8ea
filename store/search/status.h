// SPDX-License-Identifier: Apache-2.0
//
// All that a server asks about its search indexes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>

#include "store/command/command.h"

namespace kvorum::store {
class IndexDefinitions;
}

namespace kvorum::store::search {

class Engine;

// Over all indexes of this node.
struct Summary {
  size_t indexes = 0;
  size_t documents = 0;
  size_t failures = 0;
  size_t bytes = 0;
  size_t backfills = 0;
  double progress = 1;        // of the slowest backfill, from 0 to 1
  size_t without_memory = 0;  // indexes that this node has dropped
  bool is_starting = false;   // see Engine
  size_t queries = 0;
  size_t cursors = 0;
  size_t query_bytes = 0;  // with those of cursors
};
[[nodiscard]] Summary SummaryOf(const Engine& engine);

// Why FT.CREATE would refuse these arguments after the name, or "".
[[nodiscard]] std::string FaultOfDefinition(std::span<const std::string> words);

// Whether a follower should forward this read: it has a cursor, or its index is not complete here.
[[nodiscard]] bool NeedsLeader(const Engine& engine, const IndexDefinitions& definitions,
                               const CommandRow& row, Argv argv);

}  // namespace kvorum::store::search
