// SPDX-License-Identifier: Apache-2.0
//
// Limits of indexes and queries (docs/limits.md), and the nominal costs by which work is sliced.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace kvorum::store::search {

// --- These are replicated behaviour.
inline constexpr size_t kMaxIndexes = 1024;
inline constexpr size_t kMaxAliases = 1024;
inline constexpr size_t kMaxNameBytes = 1024;
inline constexpr size_t kMaxFields = 1024;
inline constexpr size_t kMaxPrefixes = 1024;
inline constexpr size_t kMaxDefinitionBytes = size_t{64} << 10;
inline constexpr size_t kMaxSynonymBytes = size_t{128} << 10;  // of one index
inline constexpr size_t kMaxDimensions = 32'768;
// Of the indexed values of one document. A number counts 8 bytes, also in a vector.
inline constexpr size_t kMaxIndexedBytes = size_t{16} << 20;
// For all paths of an index in one document (store/json/limits.h).
inline constexpr uint64_t kMaxPathSteps = uint64_t{1} << 21;

// The most memory that a word of a definition or of a query takes after parsing. A path takes most,
// and a filter in it may have regular expressions.
inline size_t WeightOf(std::string_view word) {
  constexpr size_t kPerByte = 128;
  constexpr size_t kOfPatterns = size_t{256} << 10;
  const bool has_filter = word.find('?', word.find('[')) != std::string_view::npos;
  return (word.size() + 1) * kPerByte + (has_filter ? kOfPatterns : 0);
}
inline constexpr size_t kMaxDefinitionWeight = size_t{16} << 20;

// --- Queries.
inline constexpr size_t kMaxQueryBytes = size_t{4} << 20;
inline constexpr size_t kMaxQueryTerms = 65'536;
inline constexpr size_t kMaxQueryDepth = 64;
inline constexpr size_t kMaxVectorClauses = 64;
inline constexpr size_t kMaxPatternBytes = 256;  // of a wildcard or a fuzzy word
inline constexpr size_t kMaxResults = 1'000'000;
inline constexpr size_t kMaxColumns = 1024;
inline constexpr size_t kMaxStages = 256;
inline constexpr size_t kMaxExpressionSteps = 4096;  // of all in an aggregation
inline constexpr size_t kMaxCursors = 4096;
inline constexpr int64_t kMaxCursorIdleMs = 300'000;

// --- Work, in nominal nanoseconds. No clock is read, so a simulation repeats.
using Work = int64_t;
inline constexpr Work kSliceWork = 400'000;
// The test of one document or term, and a whole query in a transaction, cannot be sliced.
inline constexpr Work kMaxUnslicedWork = 100'000'000;
inline constexpr Work kMissWork = 100;    // of a cache miss
inline constexpr Work kLookupWork = 400;  // in a large tree or table

}  // namespace kvorum::store::search
