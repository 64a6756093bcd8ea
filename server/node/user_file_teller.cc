// SPDX-License-Identifier: Apache-2.0
#include "server/node/user_file_teller.h"

#include <utility>

#include "store/command/opcode.h"
#include "store/users/user.h"

namespace kvorum::server {
namespace {

constexpr Micros kTellAgainUs = 1'000'000;

}  // namespace

UserFileTeller::UserFileTeller(Surroundings& around, Sessions& sessions)
    : around_(around),
      sessions_(sessions),
      file_(around.config().users),
      due_(store::Opcode::kAclStart) {
  FileHasPassword(around.config().requirepass);
  client_.kind = PortKind::kProxy;
  client_.authenticated = true;
  client_.has_output = true;  // it has no socket, so it never enters the list to be flushed
}

const store::UserFile& UserFileTeller::FileHasUsers(store::UserFile users) {
  users.insert(file_.extract(""));
  file_ = std::move(users);
  return file_;
}

void UserFileTeller::FileHasPassword(const std::string& password) {
  file_.erase("");
  if (!password.empty()) file_[""] = store::HashPassword(password);
  if (!due_) due_ = store::Opcode::kAclSave;
}

void UserFileTeller::TellIfDue() {
  if (!due_) return;
  const store::UserTable& table = around_.machine().users();
  if (!table.exists() && around_.config().users.empty()) return;
  const replica::Member& member = around_.member();
  if (around_.machine().feature_level() < store::kUsersLevel || member.core().leader() == NodeId())
    return;
  if (client_.Owed() || client_.HasWork() || around_.machine().applied() < client_.last_write)
    return;
  // Only a reply shows that the log has it: this node's table may be outdated.
  if (std::exchange(client_.output, {}).starts_with('+')) {
    if (due_ == store::Opcode::kAclStart) NameDifferences();
    if (told_ == file_) due_.reset();
    tell_at_ = 0;
    return;
  }
  if (around_.now().boot_us < tell_at_) return;
  tell_at_ = around_.now().boot_us + kTellAgainUs;
  told_ = file_;
  client_.parked_at = 0;
  sessions_.PutBack(client_,
                    {.argv = store::FileCommand(*due_, around_.config().node_id.value(), file_),
                     .sequence = ++client_.last_sequence,
                     .form = *due_});
}

void UserFileTeller::NameDifferences() const {
  around_.host().Log(Host::Level::kNotice, "the log knows the users of this node's configuration");
  const store::UserTable& table = around_.machine().users();
  for (const auto& [name, rules] : file_) {
    const auto user = store::FindUser(table, name.empty() ? store::kDefaultUser : name);
    const bool same = user != nullptr && (name.empty() ? user->HasPassword(rules) ||
                                                             user->HasPassword(store::kNodePassword)
                                                       : user->Text() == rules);
    if (same) continue;
    around_.host().Log(
        Host::Level::kWarning,
        (name.empty() ? "requirepass" : "user " + name) +
            " is not in this group as in this node's configuration; ACL LIST shows what counts");
  }
}

}  // namespace kvorum::server
