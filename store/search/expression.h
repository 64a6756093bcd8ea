// SPDX-License-Identifier: Apache-2.0
//
// The expressions of APPLY and FILTER, compiled to steps for a stack. A missing or null operand
// makes a calculation missing and a comparison false.
#pragma once

#include <absl/functional/function_ref.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "store/search/functions.h"
#include "store/search/query.h"
#include "store/search/slice.h"
#include "store/search/value.h"

namespace kvorum::store::search {

// The column from which matched_terms() reads.
inline constexpr std::string_view kWordsColumn{"\0words", 6};

class Expression {
 public:
  enum class Op : uint8_t {
    kConstant,
    kColumn,
    kCall,
    kSkip,
    kSkipUnless,  // it takes a value, and skips if that is false
    // These have one operand.
    kTruth,
    kNot,
    kNegate,
    // These have two. The first two become skips.
    kOr,
    kAnd,
    kEqual,
    kUnequal,
    kLess,
    kLessOrEqual,
    kGreater,
    kGreaterOrEqual,
    kAdd,
    kSubtract,
    kMultiply,
    kDivide,
    kModulo,
    kPower,
  };
  struct Step {
    Op op;
    size_t number = 0;  // the column, the arguments of a call, or the steps to skip
    Value constant{};
    const Function* function = nullptr;
  };
  using ColumnFinder = absl::FunctionRef<std::optional<size_t>(std::string_view name)>;

  // An error has no code. `parts` counts those of all expressions of a request.
  [[nodiscard]] static Parsed<Expression> Parse(std::string_view text, const Parameters& parameters,
                                                ColumnFinder find, size_t& parts);
  [[nodiscard]] Value Evaluate(std::span<const Value> columns, Slice& slice) const;

 private:
  std::vector<Step> steps_;
};

}  // namespace kvorum::store::search
