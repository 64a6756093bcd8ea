// SPDX-License-Identifier: Apache-2.0
//
// The command line of kvorum-bench.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "benchmark/load/credentials.h"

namespace kvorum::load {

struct Address {
  std::string host;
  uint16_t port = 0;
  bool operator==(const Address&) const = default;
};

struct Options {
  std::vector<Address> nodes;  // at least one
  bool cluster = false;
  std::optional<Credentials> credentials;
  uint64_t clients = 50;
  uint64_t threads = 1;
  uint64_t pipeline = 1;
  double rate_per_s = 0;  // 0: closed loop
  double duration_s = 10;
  uint64_t requests = 0;  // 0: by duration
  double warmup_s = 0;
  double patience_s = 5;  // for the last replies
  bool fill = false;      // write each key once, in order; `requests` is the number of keys
  uint64_t keys = 100000;
  uint64_t first_slot = 0;
  uint64_t slots = 0;  // 0: keys of any slot
  double theta = 0;    // 0: uniform
  double reads = 0;    // share, 0..1
  uint64_t value_bytes = 64;
  std::vector<std::string> after;  // the words of a command to send behind each write; may be empty
  uint64_t seed = 1;
  bool json = false;
  bool help = false;
};

// `argv` has no program name. A value follows its option, or an '='.
Result<Options> ParseOptions(std::span<const std::string_view> argv);
std::string_view Help();

// Reads "host:port". False: the text has another form.
bool ParseAddress(std::string_view text, Address& address);

}  // namespace kvorum::load
