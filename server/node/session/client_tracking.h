// SPDX-License-Identifier: Apache-2.0
//
// A session's options of CLIENT TRACKING (server/node/push/tracking.h).
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <set>
#include <string>

namespace kvorum::server {

struct ClientTracking {
  enum class Mode : uint8_t { kAll, kOptIn, kOptOut, kBroadcast };

  Mode mode = Mode::kAll;
  bool no_loop = false;                         // is not told of its own changes
  uint64_t redirect = 0;                        // the client that is told instead; 0: this one
  bool broken = false;                          // the other client is gone
  std::set<std::string, std::less<>> prefixes;  // kBroadcast
  // The sequences of requests that came right after CLIENT CACHING.
  std::deque<uint64_t> excepted;
};

}  // namespace kvorum::server
