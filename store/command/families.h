// SPDX-License-Identifier: Apache-2.0
//
// The command tables that the state machine executes. A type's row lists those of its folder.
#pragma once

#include <span>

#include "store/command/command.h"
#include "store/command/index.h"
#include "store/command/opcode.h"

namespace kvorum::store {

// Tables are constexpr and live for ever.
std::span<const std::span<const CommandRow>> StoreFamilies();

std::span<const CommandRow> ReplicaOfCommands();  // import.cc
std::span<const CommandRow> CaptureCommands();    // capture_commands.cc: XCAPTURE ...

// Commands that only entries hold. Clients cannot name them: they are found by opcode alone.
std::span<const std::span<const CommandRow>> LogOnlyFamilies();
std::span<const CommandRow> ImportCommands();       // import.cc
std::span<const CommandRow> UserCommands();         // user_changes.cc
std::span<const CommandRow> AsUserCommands();       // as_user.cc
std::span<const CommandRow> FeatureCommands();      // feature.cc
std::span<const CommandRow> TransactionCommands();  // exec.cc
std::span<const CommandRow> EvictionCommands();     // evict.cc
std::span<const CommandRow> KeyHoldCommands();      // hold_keys.cc
std::span<const CommandRow> ReplicationCommands();  // replication.cc
std::span<const CommandRow> GroupNoteCommands();    // note_group.cc

std::span<const CommandRow> MergeSharedCommands();     // store/merge_shared.cc
std::span<const CommandRow> FileEditCommands();        // store/entry/file_edits.cc
std::span<const CommandRow> SubscriberNoteCommands();  // store/entry/note_subscribers.cc
std::span<const CommandRow> MigrationCommands();       // store/migration/commands.cc
std::span<const CommandRow> SharedFunctionCommands();  // store/lua/functions.cc

// An index of all commands, built on first use.
const CommandIndex& StoreIndex();

}  // namespace kvorum::store
