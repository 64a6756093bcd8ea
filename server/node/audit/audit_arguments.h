// SPDX-License-Identifier: Apache-2.0
//
// The parts of a request and of its reply that the audit log may show. They never include a
// password, a password hash, a data value or the text of a script.
//
// The rules of MONITOR (store::WithoutSecrets) do not suffice. They show values, hide all of ACL
// SETUSER, and show the password after a misspelled `requirepass`.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "store/command/index.h"
#include "store/users/user.h"

namespace kvorum::server {

// The arguments after the command's name, except for keys. `argv` has the row's arity. `sender` is
// null for a user without restrictions.
[[nodiscard]] std::vector<std::string> AuditedArguments(const store::CommandRow& row,
                                                        store::Argv argv,
                                                        const store::CommandIndex& commands,
                                                        const store::User* sender);

// OK, ABORTED, UNKNOWN or an error's code. `row` is null for a command that MULTI has queued.
[[nodiscard]] std::string_view AuditedResult(const store::CommandRow* row, std::string_view reply);

}  // namespace kvorum::server
