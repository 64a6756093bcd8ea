// SPDX-License-Identifier: Apache-2.0
//
// How a command and a request are shown: by COMMAND, MONITOR and SLOWLOG.
#pragma once

#include <string_view>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "store/command/command.h"

namespace kvorum::store {

// Appends the flag names of COMMAND and the ACL categories of a row, in Redis's order and spelling
// ("readonly"; "@read").
using NameList = absl::InlinedVector<std::string_view, 8>;
void FlagNames(const CommandRow& row, NameList& out);
void AclCategories(const CommandRow& row, NameList& out);
// Redis's words for the bits: "RW", "access", "update".
void KeyFlagNames(KeyFlags flags, NameList& out);

// The arguments, with "(redacted)" in place of secrets.
[[nodiscard]] std::vector<std::string_view> WithoutSecrets(const CommandRow& row, Argv argv);

}  // namespace kvorum::store
