// SPDX-License-Identifier: Apache-2.0
//
// A client's user, and the client's proof for it (server/node/acl/access.h).
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "store/keyspace/user_table.h"

namespace kvorum::server {

struct Login {
  static constexpr std::string_view kByCertificate = "certificate";

  std::string name;  // empty: the node itself
  uint64_t serial = 0;
  std::string proof;  // the hash of the password, kByCertificate, or empty: the client sent nothing
  // The proof was accepted by a table that was not outdated. From then on it is not needed.
  bool confirmed = false;

  // With several shards (store::UserPast): the stamp time of the login, and the last two versions
  // of the user for which the client's node has accepted it.
  uint64_t time = 0;
  uint64_t version = 0;
  uint64_t former_version = 0;
  bool far = false;  // the client's node is in another shard, so `serial` means nothing here

  // The user, if it has limits. Not sent to other nodes.
  std::shared_ptr<const store::User> limits;

  // Has no effect for a user that only this node's files know so far: it has no serial yet.
  void Confirm();
  // For carried commands. The most common login, a confirmed `default`, takes no bytes.
  [[nodiscard]] std::string Encode() const;
  [[nodiscard]] static Login Decode(std::string_view bytes);
};

}  // namespace kvorum::server
