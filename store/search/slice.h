// SPDX-License-Identifier: Apache-2.0
//
// One slice of a query. The keys do not change during it.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "base/check.h"
#include "store/keyspace/database.h"
#include "store/search/limits.h"
#include "store/search/source.h"

namespace kvorum::store::search {

inline constexpr std::string_view kErrQueryMemory =
    "OOM the query needs more memory than this node has free";

struct Slice {
  const Database* database = nullptr;
  UnixMs now = 0;
  UnixMs began_at = 0;           // of the query, by the clock
  size_t most_bytes = SIZE_MAX;  // for the whole query
  Work most_work = kSliceWork;
  Work work = 0;
  std::string error{};       // with its code
  size_t refused_bytes = 0;  // not 0: the error is that there was no room for so many

  [[nodiscard]] bool IsOver() const { return work >= most_work; }
  void Fail(std::string_view text) {
    if (error.empty()) error = text;
    most_work = 0;
  }
  // For work that cannot be sliced. False: it is too much.
  bool Allows(Work unsliced) {
    if (unsliced > kMaxUnslicedWork) Fail("ERR the query takes too much work for one document");
    return error.empty();
  }
  // For loading the results of one moment. As in MGET, a large reply may take long, but a small one
  // may not.
  bool AllowsResultsOf(size_t bytes) {
    constexpr Work kWorkPerByte = 32;
    if (work > kMaxUnslicedWork + kWorkPerByte * static_cast<Work>(bytes))
      Fail("ERR loading the results takes too much work: ask for fewer results or properties");
    return error.empty();
  }
  bool HasRoomFor(size_t bytes) {
    if (bytes > most_bytes && error.empty()) {
      refused_bytes = bytes;
      Fail(kErrQueryMemory);
    }
    return error.empty();
  }
  // The key must have a row in an index with this schema.
  [[nodiscard]] Source SourceOf(const Schema& schema, std::string_view key) {
    work += kLookupWork;
    std::optional<Source> source = Source::Of(schema, database->Find(key), now);
    KV_CHECK_MSG(source.has_value(), "an index has a row without a document");
    return *std::move(source);
  }
};

}  // namespace kvorum::store::search
