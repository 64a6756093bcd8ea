// SPDX-License-Identifier: Apache-2.0
#include "server/node/acl/user_file_teller.h"

#include <utility>

#include "store/command/opcode.h"
#include "store/users/user.h"

namespace kvorum::server {

UserFileTeller::UserFileTeller(Surroundings& around, Sessions& sessions)
    : around_(around),
      client_(around, sessions),
      file_(around.config().users),
      due_(store::Opcode::kAclStart) {
  FileHasPassword(around.config().requirepass);
}

const store::UserFile& UserFileTeller::FileHasUsers(store::UserFile users) {
  users.insert(file_.extract(""));
  file_ = std::move(users);
  return file_;
}

void UserFileTeller::FileHasPassword(const std::string& password) {
  const store::UserFile before = file_;
  file_.erase("");
  if (!password.empty()) file_[""] = store::HashPassword(password);
  if (file_ != before) FileWasRewritten();
}

void UserFileTeller::FileHasLines(store::UserFile users) {
  if (users != Lines()) FileWasRewritten();
  FileHasUsers(std::move(users));
}

void UserFileTeller::FileWasRewritten() {
  if (!due_) due_ = store::Opcode::kAclSave;
  due_since_.reset();
}

bool UserFileTeller::MayFinishSoon() const {
  const Micros patience = Micros{around_.config().indoubt_timeout_ms} * 1000;
  return IsPending() && around_.member().core().leader() != NodeId() &&
         (!due_since_ || around_.now().boot_us - *due_since_ < patience);
}

store::UserFile UserFileTeller::Lines() const {
  store::UserFile users = file_;
  users.erase("");
  return users;
}

void UserFileTeller::TellIfDue() {
  if (!due_) return;
  if (!due_since_) due_since_ = around_.now().boot_us;
  const store::UserTable& table = around_.machine().users();
  if (!table.exists() && around_.config().users.empty()) return;
  if (around_.machine().feature_level() < store::kUsersLevel || !client_.IsReady()) return;
  // Only a reply shows that the log has it: this node's table may be outdated.
  if (client_.TakeReply().starts_with('+')) {
    if (due_ == store::Opcode::kAclStart) NameDifferences();
    if (told_ == file_) due_.reset();
    return;
  }
  told_ = file_;
  client_.SendIfDue(store::FileCommand(*due_, around_.config().node_id.value(), file_), *due_);
}

void UserFileTeller::NameDifferences() const {
  around_.host().Log(Host::Level::kNotice,
                     "the users in this node's configuration are now replicated");
  const store::UserTable& table = around_.machine().users();
  for (const auto& [name, rules] : file_) {
    const auto user = store::FindUser(table, name.empty() ? store::kDefaultUser : name);
    const bool same = user != nullptr && (name.empty() ? user->HasPassword(rules) ||
                                                             user->HasPassword(store::kNodePassword)
                                                       : user->Text() == rules);
    if (same) continue;
    around_.host().Log(Host::Level::kWarning,
                       (name.empty() ? "requirepass" : "user " + name) +
                           " differs between this shard and this node's configuration; ACL LIST "
                           "shows the active definition");
  }
}

}  // namespace kvorum::server
