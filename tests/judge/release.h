// SPDX-License-Identifier: Apache-2.0
//
// Which Redis or Valkey the judge compares with.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace kvorum::judge {

struct Release {
  std::string program;          // a path, or a name in PATH
  std::string product;          // "redis" or "valkey"
  std::pair<int, int> version;  // major, minor

  // Asks the program for its version. Nothing: it does not run, or is older than Redis 7.0.
  static std::optional<Release> Of(const std::string& program);
  // redis-server, or else valkey-server.
  static std::optional<Release> Installed();

  // "valkey 9.1"
  [[nodiscard]] std::string Name() const;
  // Whether this release is in a list like "redis >= 7.4, valkey < 9.0, valkey = 9.1". Nothing: the
  // list is malformed.
  [[nodiscard]] std::optional<bool> IsIn(std::string_view list) const;
};

}  // namespace kvorum::judge
