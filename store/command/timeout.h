// SPDX-License-Identifier: Apache-2.0
//
// How long a command may wait when it finds nothing.
#pragma once

#include <cstdint>
#include <optional>

#include "resp/reply.h"
#include "store/command/command.h"

namespace kvorum::store {

struct Patience {
  bool waits = false;
  int64_t ms = 0;  // 0: for ever
};

// Nothing: the timeout is invalid, and the error was written.
std::optional<Patience> PatienceOf(const CommandRow& row, Argv argv, resp::Reply& error);

// Replaces the timeout of a request that waits. `ms` must be positive.
void SetPatience(const CommandRow& row, std::vector<std::string>& argv, int64_t ms);

// The `check` for a row whose only option is its timeout.
template <Timeout kTimeout>
bool CheckTimeout(Argv argv, FeatureLevel /*level*/, resp::Reply& error) {
  return PatienceOf({.timeout = kTimeout}, argv, error).has_value();
}

}  // namespace kvorum::store
