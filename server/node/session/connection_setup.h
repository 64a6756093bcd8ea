// SPDX-License-Identifier: Apache-2.0
//
// Libraries send some commands once per connection, and never repeat one that got LOADING. A node
// that has refused such a command closes the connection, so that the library sets up a new one.
#pragma once

#include <algorithm>
#include <span>
#include <string_view>

#include "resp/format.h"

namespace kvorum::server {

// Whether the command changes what the connection's later commands do, or what it receives. Goes by
// the name, because a node that is starting has no command table yet.
inline bool SetsUpConnection(std::span<const std::string_view> argv) {
  constexpr std::string_view kNames[] = {"auth",       "client",     "hello",    "monitor",
                                         "multi",      "psubscribe", "readonly", "select",
                                         "ssubscribe", "subscribe",  "watch"};
  const auto is_named = [&](std::string_view name) {
    return resp::EqualsIgnoreCase(argv[0], name);
  };
  // Libraries expect that CLIENT SETINFO may fail.
  if (is_named("client") && argv.size() > 1 && resp::EqualsIgnoreCase(argv[1], "setinfo"))
    return false;
  return std::ranges::any_of(kNames, is_named);
}

}  // namespace kvorum::server
