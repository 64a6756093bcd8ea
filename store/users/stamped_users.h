// SPDX-License-Identifier: Apache-2.0
//
// The users of a cluster with several shards, as the replay of their stamped changes
// (store/keyspace/stamped_items.h).
//
// A change of a user is a whole line of rules, or the rules of one ACL SETUSER behind its
// RuleOptions::Word. Keeping only the last value would not do: any change at a shard
// that has missed a revocation would bring the password back everywhere.
#pragma once

#include "resp/reply.h"
#include "store/command/command.h"
#include "store/keyspace/stamped_items.h"
#include "store/keyspace/user_table.h"

namespace kvorum::store {

// As ChangeUsers (store/users/user_changes.h), and records the change with this stamp.
void ChangeStampedUsers(UserTable& table, SharedChanges& shared, Stamp stamp, Opcode opcode,
                        Argv argv, resp::Reply& reply);
// Takes over the changes that are new here.
void MergeUsers(UserTable& table, SharedChanges& shared, const StampedItems& changes);
// The changes that replace all users by those of the table.
[[nodiscard]] StampedItems AllUsersAt(const UserTable& table, Stamp stamp);

}  // namespace kvorum::store
