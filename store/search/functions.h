// SPDX-License-Identifier: Apache-2.0
//
// The functions of expressions. Each is a row of a table.
#pragma once

#include <cstddef>
#include <span>
#include <string_view>

#include "store/search/slice.h"
#include "store/search/value.h"

namespace kvorum::store::search {

using Operands = std::span<const Value>;

struct Function {
  std::string_view name;
  size_t least;  // arguments
  size_t most;
  // A letter for each argument. 't' needs a text and 'n' a number, or else the query fails. 'v' is
  // any value. With a missing or null argument for one of these, the result is that argument.
  // Further arguments are passed as they are.
  std::string_view takes;
  Value (*compute)(Operands arguments, Slice& slice);
};

// Its last argument is added by the parser.
inline constexpr std::string_view kMatchedTerms = "matched_terms";

// In any case. Null: there is none.
[[nodiscard]] const Function* FindFunction(std::string_view name);
[[nodiscard]] Value CallFunction(const Function& function, Operands arguments, Slice& slice);

// Of a change of its case.
[[nodiscard]] Work WorkOfCase(std::string_view text);

[[nodiscard]] std::span<const Function> TimeFunctions();  // time_functions.cc

}  // namespace kvorum::store::search
