// SPDX-License-Identifier: Apache-2.0
//
// Slow commands, for SLOWLOG and LATENCY. Both count only the time that the node's thread spent on
// a command. The metrics also have the time that clients waited for disks, other nodes and their
// turn.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "store/command/command.h"

namespace kvorum::server {

// The newest slow commands, or those with a large request or reply. Newest first.
class SlowLog {
 public:
  struct Entry {
    uint64_t id = 0;
    int64_t at_s = 0;               // since 1970
    int64_t amount = 0;             // microseconds or bytes
    std::vector<std::string> argv;  // cut as Redis cuts them
    std::string client;             // its address
    std::string client_name;
  };

  void Add(Entry entry, size_t most);
  void Trim(size_t most);
  void Clear() { entries_.clear(); }
  [[nodiscard]] const std::deque<Entry>& entries() const { return entries_; }

  // Cuts to 32 arguments of 128 bytes, and says how much is missing.
  static std::vector<std::string> Cut(store::Argv argv);

 private:
  std::deque<Entry> entries_;
  uint64_t next_id_ = 0;
};

// For each kind of event the newest samples. A second has one sample, the longest.
class LatencyMonitor {
 public:
  static constexpr size_t kSamples = 160;
  struct Sample {
    int64_t at_s = 0;
    int64_t ms = 0;
  };
  struct Series {
    std::deque<Sample> samples;  // oldest first, not empty
    int64_t most_ms = 0;         // ever
  };

  void Add(std::string_view event, int64_t at_s, int64_t ms);
  // Whether there was one.
  bool Reset(std::string_view event) { return series_.erase(std::string(event)) > 0; }
  [[nodiscard]] const std::map<std::string, Series, std::less<>>& series() const { return series_; }

 private:
  std::map<std::string, Series, std::less<>> series_;
};

}  // namespace kvorum::server
