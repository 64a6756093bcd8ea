// SPDX-License-Identifier: Apache-2.0
//
// Tells the log which users this node's files name (store/users/user_changes.h). The first file
// founds the table. Later, a line counts if it was edited since this node last told its files. A
// file that only differs from the table changes nothing, so a restart brings no deleted user back.
#pragma once

#include <optional>

#include "server/node/own_client.h"
#include "store/users/user_changes.h"

namespace kvorum::server {

// The node's thread.
class UserFileTeller {
 public:
  UserFileTeller(Surroundings& around, Sessions& sessions);

  // Once a turn.
  void TellIfDue();
  // The files say this now, and the table knows it already. Returns all that they say.
  const store::UserFile& FileHasUsers(store::UserFile users);
  void FileHasPassword(const std::string& password);

 private:
  void NameDifferences() const;

  Surroundings& around_;
  OwnClient client_;
  store::UserFile file_;
  store::UserFile told_;              // in the last command
  std::optional<store::Opcode> due_;  // nothing: the log has it
};

}  // namespace kvorum::server
