// SPDX-License-Identifier: Apache-2.0
#include "store/users/denial.h"

namespace kvorum::store {

std::string_view Denial::ReasonName() const {
  constexpr std::string_view kNames[] = {"database", "command", "key", "channel", "auth"};
  return kNames[static_cast<size_t>(reason)];
}

std::string Denial::Text(std::string_view user, bool verbose) const {
  const std::string lacks = "User " + std::string(user) + " has no permissions to ";
  if (reason == Reason::kCommand) return lacks + "run the '" + object + "' command";
  if (reason == Reason::kDatabase) {
    return verbose ? lacks + "access database " + object : "No permissions to access database";
  }
  const std::string kind(ReasonName());
  return verbose ? lacks + "access the '" + object + "' " + kind
                 : "No permissions to access a " + kind;
}

std::string Denial::ErrorInExec() const {
  std::string text =
      "NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC "
      "call. This command is no longer allowed for the following reason: no permission";
  if (reason == Reason::kCommand) text += " to execute the command or subcommand";
  if (reason == Reason::kKey) text += " to touch the specified keys";
  if (reason == Reason::kChannel) text += " to access one of the channels used as arguments";
  return text;
}

}  // namespace kvorum::store
