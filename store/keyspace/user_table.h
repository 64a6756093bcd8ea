// SPDX-License-Identifier: Apache-2.0
//
// The users of the group, as part of the replicated state. A user is a line of rules in the form of
// ACL LIST. store/users/ gives the rules their meaning.
//
// The text is kept and not its meaning, because "+@all" includes the commands of later releases.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>

namespace kvorum::store {

class User;  // store/users/user.h

struct UserTable {
  struct Entry {
    uint64_t serial = 0;  // a user that is deleted and created again gets another one
    std::string rules;
    mutable std::shared_ptr<const User> parsed{};  // a cache, and no part of the state
  };
  // The hash of each user's line in a node's files, by name. The name "" stands for requirepass.
  using FileHashes = std::map<std::string, uint64_t>;

  uint64_t version = 0;  // counts the changes
  std::map<std::string, Entry, std::less<>> users;
  std::map<uint64_t, FileHashes> files;  // by node

  // False: nobody has used ACL yet. Then each node has the user `default` with its requirepass.
  [[nodiscard]] bool exists() const { return version != 0; }
  void Save(std::string& out) const;
  [[nodiscard]] bool Load(std::string_view bytes);
};

}  // namespace kvorum::store
