// SPDX-License-Identifier: Apache-2.0
//
// Limits of JSON documents and paths. They are replicated behaviour (docs/limits.md).
#pragma once

#include <cstddef>
#include <cstdint>

namespace kvorum::store::json {

inline constexpr size_t kMaxDepth = 128;  // of arrays and objects
inline constexpr uint64_t kMaxTextBytes = uint64_t{512} << 20;
inline constexpr uint64_t kMaxReplyBytes = uint64_t{1} << 30;
// A larger array or object has an element of the tree for each of its children.
inline constexpr size_t kMaxPackedBytes = 480;
inline constexpr size_t kMaxExponentDigits = 4;

inline constexpr size_t kMaxPathBytes = size_t{64} << 10;
inline constexpr size_t kMaxPathNesting = 64;
// Instructions of one pattern with its repetitions multiplied out, and of all patterns in a path.
inline constexpr size_t kMaxPatternSize = 1000;
inline constexpr size_t kMaxPatternsSize = 10'000;

// For one command. A step is the look at one value, or at 16 bytes.
inline constexpr uint64_t kMaxSteps = uint64_t{1} << 26;
inline constexpr uint64_t kMaxMatches = uint64_t{1} << 22;
inline constexpr uint64_t kBytesPerStep = 16;
// A search in the trees of a document, and a change for each level above it.
inline constexpr uint64_t kStepsPerSearch = 32;

}  // namespace kvorum::store::json
