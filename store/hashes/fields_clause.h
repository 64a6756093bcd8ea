// SPDX-License-Identifier: Apache-2.0
//
// "FIELDS numfields field ...": the last arguments of commands about deadlines of fields. Options
// stand before it and are checked first, as in Valkey. Redis 8 also takes them behind it.
#pragma once

#include <cstddef>
#include <string_view>

#include "resp/reply.h"
#include "store/command/command.h"

namespace kvorum::store {

// The position of the word, from argv[from] on. 0: it is missing.
size_t FindFields(Argv argv, size_t from);

// A request, split into its options and the clause.
struct OptionsAndFields {
  // Options may begin at argv[from]. A field has `each` words.
  OptionsAndFields(Argv argv, size_t from, size_t each, FeatureLevel level);

  absl::InlinedVector<std::string_view, 4> options;
  Argv head;  // the request up to its last field
  size_t at;  // see FindFields
};

inline constexpr std::string_view kErrNumfields =
    "ERR numfields should be greater than 0 and match the provided number of fields";

// Takes the names behind the word at argv[at]; with `each` 2, names and values in turn. False: the
// error was written, `mismatch` if numfields is wrong.
bool TakeFields(Argv argv, size_t at, size_t each, resp::Reply& reply, Argv& fields,
                std::string_view mismatch = kErrNumfields);

// For a command without options: "key FIELDS numfields field ...".
bool TakeOnlyFields(Argv argv, resp::Reply& reply, Argv& fields,
                    std::string_view mismatch = kErrNumfields);
bool CheckOnlyFields(Argv argv, FeatureLevel level, resp::Reply& error);

class Call;

// A change of a field's deadline copies its value. Call this before such changes to the hash in
// argument 1. False: the error was written.
[[nodiscard]] bool ReserveFieldCopies(Call& call, Argv names);

}  // namespace kvorum::store
