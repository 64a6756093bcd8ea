// SPDX-License-Identifier: Apache-2.0
//
// Compares the values at a Redis with those of the cluster that follows it. Clients still write
// during the first pass, so a difference counts only if it remains while writes are paused.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "server/tool/routed_client.h"

namespace kvorum::server {

class ValueComparison {
 public:
  ValueComparison(RoutedClient& source, RoutedClient& target) : source_(source), target_(target) {}

  // Reads about `most` keys of that master's database, or all if it has fewer.
  Status FirstPass(RoutedClient& master, uint8_t database, uint64_t most);
  // The error names a key that still differs.
  Status Finish();
  [[nodiscard]] uint64_t compared() const { return compared_; }

 private:
  using Keys = std::vector<std::string>;

  Result<Keys> Differing(uint8_t database, const Keys& keys);

  RoutedClient& source_;
  RoutedClient& target_;
  std::map<uint8_t, Keys> suspects_;
  uint64_t compared_ = 0;
};

}  // namespace kvorum::server
