// SPDX-License-Identifier: Apache-2.0
//
// How long a command may wait when it finds nothing, and for what.
#pragma once

#include <cstdint>
#include <optional>

#include "resp/reply.h"
#include "store/command/command.h"

namespace kvorum::store {

// The elements that a pop or a read of streams asks for. The views point into its arguments.
struct Demand {
  Type type = Type::kList;
  KeyList keys{};
  std::optional<std::string_view> group{};        // of streams
  size_t most = 1;                                // elements of a key
  std::optional<std::string_view> destination{};  // of a move
  size_t timeout_at = 0;                          // in argv; 0: the request does not wait
};

// The arity must be right.
[[nodiscard]] Demand DemandOf(const CommandRow& row, Argv argv);

// Whether the command can wait for elements that it takes away from other clients.
inline bool IsConsumer(const CommandRow& row) {
  return row.timeout != Timeout::kNone && row.route == Route::kWrite;
}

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
