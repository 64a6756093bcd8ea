// SPDX-License-Identifier: Apache-2.0
//
// The effects of a write on keys that clients may wait for, as far as its arguments tell
// (server/node/execute/waiter_queues.h). These are estimates for the leader, and decide no result.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "store/command/command.h"

namespace kvorum::server {

// Whether the command can wait for elements that it takes away from other clients.
inline bool IsConsumer(const store::CommandRow& row) {
  return row.timeout != store::Timeout::kNone && row.route == store::Route::kWrite;
}

// The elements that such a command asks for. The views point into its arguments.
struct Demand {
  store::Type type = store::Type::kList;
  store::KeyList keys{};
  std::string_view group{};                       // of streams
  size_t most = 1;                                // elements of a key
  std::optional<std::string_view> destination{};  // of a move
};

// Nothing: the request cannot wait, or its arguments are wrong.
[[nodiscard]] std::optional<Demand> DemandOf(const store::CommandRow& row, store::Argv argv);

struct KeyEffect {
  enum class Kind : uint8_t {
    kAdds,     // `count` elements
    kFills,    // `count` elements, of which some may be equal or there already
    kMayAdd,   // any number, and it takes none
    kTrims,    // to at most `count` elements
    kTakes,    // up to `count` elements
    kMayTake,  // any number
    kUnknown,  // it may add and take
  };
  Kind kind = Kind::kUnknown;
  size_t count = 0;
  store::Type type = store::Type::kString;  // of added elements
  std::optional<std::string_view> group{};  // it takes only from this group of a stream

  [[nodiscard]] bool IsPush() const {
    return kind == Kind::kAdds || kind == Kind::kFills || kind == Kind::kMayAdd;
  }
};

// Visits each key that the write names, unless its elements stay as they are.
void ForEachEffect(
    const store::CommandRow& row, store::Argv argv, uint8_t database,
    absl::FunctionRef<void(uint8_t database, std::string_view key, KeyEffect)> visit);

// Whether the write, or a step of it, changes whole databases.
[[nodiscard]] bool ChangesAllKeys(const store::CommandRow& row, store::Argv argv);

}  // namespace kvorum::server
