// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string_view>

#include "store/search/limits.h"
#include "store/search/query.h"

namespace kvorum::store::search {

// For all kinds but kStem, which needs the index's stemmer.
[[nodiscard]] bool HasPattern(std::string_view term, const TermPattern& pattern);
// The most that this takes.
[[nodiscard]] Work WorkOfPattern(std::string_view term, const TermPattern& pattern);
// Every term with the pattern begins with these bytes.
[[nodiscard]] std::string_view FixedPrefixOf(const TermPattern& pattern);

}  // namespace kvorum::store::search
