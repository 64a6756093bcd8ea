// SPDX-License-Identifier: Apache-2.0
//
// Which arguments of a request are keys, and how the request uses them.
#pragma once

#include "absl/container/inlined_vector.h"
#include "absl/functional/function_ref.h"
#include "store/command/command.h"

namespace kvorum::store {

// The keys of a request that passed CheckArity. Malformed positions or numbers give none.
void KeysOf(const CommandRow& row, Argv argv, KeyList& out);
// How the request uses each of these keys, in the same order.
using KeyFlagsList = absl::InlinedVector<KeyFlags, 4>;
void KeyFlagsOf(const CommandRow& row, Argv argv, KeyFlagsList& out);
void ForEachKeyUse(const CommandRow& row, Argv argv,
                   absl::FunctionRef<void(std::string_view key, KeyFlags flags)> visit);
// How a command uses its first key, and the others.
[[nodiscard]] KeyUse KeyUseOfRow(const CommandRow& row);

}  // namespace kvorum::store
