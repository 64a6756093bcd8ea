// SPDX-License-Identifier: Apache-2.0
//
// Tells the log which users this node's files name (store/users/user_changes.h). The first file
// founds the table. Later, a line counts if it was edited since this node last told its files. A
// file that only differs from the table changes nothing, so a restart brings no deleted user back.
#pragma once

#include <optional>

#include "server/node/session/own_client.h"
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
  // The same after CONFIG REWRITE. The log is told, so that the next start sees no edit.
  void FileHasPassword(const std::string& password);
  void FileHasLines(store::UserFile users);
  // The users that the files name, without requirepass.
  [[nodiscard]] store::UserFile Lines() const;
  // The group has users, and the log does not know yet what the files say.
  [[nodiscard]] bool IsPending() const { return due_ && around_.machine().users().exists(); }
  // It is pending, there is a leader, and indoubt-timeout has not passed.
  [[nodiscard]] bool MayFinishSoon() const;

 private:
  void FileWasRewritten();
  void NameDifferences() const;

  Surroundings& around_;
  OwnClient client_;
  store::UserFile file_;
  store::UserFile told_;              // in the last command
  std::optional<store::Opcode> due_;  // nothing: the log has it
  std::optional<Micros> due_since_;   // nothing: no turn has ended since it became due
};

}  // namespace kvorum::server
