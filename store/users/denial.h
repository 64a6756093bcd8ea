// SPDX-License-Identifier: Apache-2.0
//
// Why a user may not run a command, and Redis's words for it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace kvorum::store {

struct Denial {
  // If several selectors refuse, the client hears of the one that came furthest.
  enum class Reason : uint8_t { kDatabase, kCommand, kKey, kChannel, kAuth };

  Reason reason;
  std::string object;   // the database, command, key or channel
  size_t position = 0;  // among the request's keys or channels

  [[nodiscard]] std::string_view ReasonName() const;
  // Without `verbose`, the text names no key or channel: clients write errors into their logs.
  [[nodiscard]] std::string Text(std::string_view user, bool verbose = false) const;
  // The error for a command that MULTI has queued.
  [[nodiscard]] std::string ErrorInExec() const;
};

}  // namespace kvorum::store
