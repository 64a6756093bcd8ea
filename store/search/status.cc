// SPDX-License-Identifier: Apache-2.0
#include "store/search/status.h"

#include <algorithm>

#include "resp/format.h"
#include "store/search/engine.h"

namespace kvorum::store::search {

Summary SummaryOf(const Engine& engine) {
  Summary all{.indexes = engine.all().size(),
              .bytes = engine.bytes(),
              .is_starting = engine.is_starting(),
              .queries = engine.running_queries(),
              .cursors = engine.cursors().size(),
              .query_bytes = engine.query_memory()->used};
  for (const auto& [name, local] : engine.all()) {
    if (local.index == nullptr) {
      ++all.without_memory;
      continue;
    }
    all.documents += local.index->documents();
    all.failures += local.index->failures();
    if (local.backfill) ++all.backfills;
    all.progress = std::min(all.progress, local.Progress());
  }
  return all;
}

std::string FaultOfDefinition(std::span<const std::string> words) {
  return ParseSchema(words).error_or("");
}

bool NeedsLeader(const Engine& engine, const IndexDefinitions& definitions, const CommandRow& row,
                 Argv argv) {
  if (!row.Has(kFlagSliced)) return false;
  const auto asks_for_cursor = [](std::string_view word) {
    return resp::EqualsIgnoreCase(word, "WITHCURSOR");
  };
  // FT.CURSOR is the only container.
  if (row.name != row.ShortName() || std::ranges::any_of(argv, asks_for_cursor)) return true;
  const auto* const definition = definitions.Find(argv[1]);
  const auto local =
      definition == nullptr ? engine.all().end() : engine.all().find(definition->first);
  return local != engine.all().end() && !local->second.is_complete();
}

}  // namespace kvorum::store::search
