// SPDX-License-Identifier: Apache-2.0
//
// The members of an intersection, a difference or a union. Sets with the same order are walked side
// by side (store/sets/set_walk.h). Scripts can store the order of a result, so it must never
// change.
#pragma once

#include <span>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "store/sets/set_value.h"

namespace kvorum::store {

using SetSpan = std::span<const SetValue* const>;  // none is null
// Gets each member of a result once. False: no more are wanted.
using TakeMember = absl::FunctionRef<bool(std::string_view)>;

// The members of `first` that are in all of the others, in the order of `first`.
void Intersect(const SetValue& first, SetSpan others, TakeMember take);
// The members of `first` that are in none of the others, in the order of `first`.
void Subtract(const SetValue& first, SetSpan others, TakeMember take);
// Set by set, each member where it comes first.
void Unite(SetSpan sets, TakeMember take);
// Fills the empty `result` as if the members of Unite were added to it.
void UniteInto(SetSpan sets, SetValue& result);

}  // namespace kvorum::store
