// SPDX-License-Identifier: Apache-2.0
//
// Limits of the request parser and the reply writer. Operators may change those that are defaults
// of ParserLimits. The others are fixed.
#pragma once

#include <cstddef>
#include <cstdint>

namespace kvorum::resp {

inline constexpr size_t kKiB = 1024;
inline constexpr size_t kMiB = 1024 * kKiB;

// A longer line is an error: an inline request, or the count behind '*' and '$'.
inline constexpr size_t kMaxInlineBytes = 64 * kKiB;

// The largest value that proto-max-bulk-len may have, and the parser's limit until it is
// configured.
inline constexpr size_t kMaxBulkBytes = 512 * kMiB;
inline constexpr size_t kDefaultBulkBytes = 64 * kMiB;

// Arguments of one request. Redis allows 2^31-1, which only helps attackers. A small budget for the
// request (below) allows fewer.
inline constexpr size_t kMaxArgs = 8 * 1024 * 1024;

// Before authentication, as in Redis.
inline constexpr size_t kUnauthenticatedArgs = 10;
inline constexpr size_t kUnauthenticatedBulkBytes = 16 * kKiB;

// Each parsed argument also costs this much of the budget. So a million one-byte arguments are not
// cheap.
inline constexpr size_t kArgumentOverheadBytes = 64;

// The default budget of one request: the bytes of its arguments and their overhead.
inline constexpr size_t kDefaultRequestBytes = 128 * kMiB;

// The smallest read while a large argument arrives; see Parser::WantedBytes.
inline constexpr size_t kReadStepBytes = 64 * kKiB;

// The most bytes that a reader buffers for one reply of another server.
inline constexpr size_t kMaxReplyBytes = 2048 * kMiB;

static_assert(kDefaultBulkBytes <= kMaxBulkBytes);
static_assert(kUnauthenticatedBulkBytes <= kMaxInlineBytes);
static_assert(kDefaultRequestBytes > kDefaultBulkBytes);
static_assert(kMaxArgs * kArgumentOverheadBytes <= kMaxBulkBytes);
static_assert(kMaxBulkBytes <= INT32_MAX);

}  // namespace kvorum::resp
