// SPDX-License-Identifier: Apache-2.0
//
// The conditions of SET and DELEX on the present value: IFEQ, IFNE, IFDEQ and IFDNE.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "store/command/call.h"

namespace kvorum::store {

// The reply to DIGEST: XXH3 in 16 hexadecimal digits.
[[nodiscard]] std::string DigestOf(const Call& call, const Record& string);

struct Comparison {
  bool by_digest = false;
  bool wants_equal = true;
  std::string_view text;

  // Nothing: the word names no comparison at this level.
  [[nodiscard]] static std::optional<Comparison> Named(std::string_view word, FeatureLevel level);
  // `string` is null for a missing key, which equals nothing. Nothing: the error was written.
  [[nodiscard]] std::optional<bool> Holds(Call& call, const Record* string) const;
};

}  // namespace kvorum::store
