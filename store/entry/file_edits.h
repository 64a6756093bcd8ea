// SPDX-License-Identifier: Apache-2.0
//
// The log command that applies the edited lines of a node's configuration. Only nodes send it.
//
//   file-edits node (key seen value)...      value: "=" and its text, or "" for a removed line
//
// An edit is skipped if the history (store/keyspace/edit_history.h) has the same value later than
// `seen`. So the command is idempotent, and of two nodes with the same edit only the first counts.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "store/command/command.h"
#include "store/keyspace/edit_history.h"
#include "store/keyspace/user_table.h"

namespace kvorum::store {

struct FileEdit {
  std::string key;
  uint64_t seen = 0;  // the time of the latest edit of this line that the node's files have had
  LineValue value;
  std::string revoked{};  // " #hash" for each password in `value` that is not to be set

  [[nodiscard]] LineValue WithoutRevoked() const;
};

[[nodiscard]] std::vector<std::string> FileEditsCommand(NodeId node,
                                                        const std::vector<FileEdit>& edits);
// The command's effect on users, for ForeseeUsers (store/entry/as_user.h).
void ForeseeFileEdits(Argv argv, UserTable& table, SharedChanges& shared, EditHistory& history,
                      UnixMs log_time, Branch branch);

}  // namespace kvorum::store
