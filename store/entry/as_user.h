// SPDX-License-Identifier: Apache-2.0
//
// A script's calls are known only where it runs: on every replica. So the script or transaction
// of a user with limits enters the log inside a command that names the user:
//
//   as  user opcode argument...
//
// All other commands are checked before they are proposed, and so are those of users without
// limits.
#pragma once

#include <string_view>

#include "store/command/command.h"
#include "store/entry/envelope.h"
#include "store/keyspace/edit_history.h"
#include "store/keyspace/stamped_items.h"
#include "store/keyspace/user_table.h"

namespace kvorum::store {

// As EnvelopeWriter::Add, inside `as`.
void AddAsUser(EnvelopeWriter& writer, std::string_view user, Opcode opcode, uint8_t database,
               const Origin* origin, Argv argv, bool refuses_partial = false);
// Replaces an `as` by the command inside it. Leaves other commands as they are.
void LookThroughAs(EnvelopeCommand& command);

// Does to `table` what the entry will do to the users of this shard, and executes nothing else.
void ForeseeUsers(std::string_view envelope, UserTable& table, SharedChanges& shared,
                  EditHistory& history, Branch branch);
// False: ForeseeUsers would do nothing. The envelope may be of a newer release.
[[nodiscard]] bool ChangesUsers(std::string_view envelope);

}  // namespace kvorum::store
