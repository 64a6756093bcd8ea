// SPDX-License-Identifier: Apache-2.0
//
// What a client's node keeps of a transaction until EXEC has its reply, through retries too.
//
// The transaction's messages are published, and its logins stay, only if it was executed.
//
// Replies of its local commands travel through the log inside EXEC. If they may hold a secret, they
// stay here instead, and the log, the archive and SLOWLOG get placeholders.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "resp/reply_reader.h"
#include "server/node/context/peer_message.h"
#include "server/node/session/login.h"

namespace kvorum::server {

struct ExecEpilogue {
  static constexpr std::string_view kPlaceholder = "+withheld\r\n";

  std::vector<Published> messages;
  std::map<size_t, std::string> withheld;  // by step
  std::optional<Login> sender;             // the login before EXEC, if the transaction has AUTH

  [[nodiscard]] static bool WasExecuted(std::string_view reply) {
    return reply.starts_with('*') && !reply.starts_with("*-1");
  }

  [[nodiscard]] size_t bytes() const {
    size_t all = 0;
    for (const Published& message : messages) all += message.channel.size() + message.text.size();
    for (const auto& [step, reply] : withheld) all += reply.size();
    return all;
  }

  // Replaces the placeholders in the reply of an executed transaction.
  void InsertWithheld(std::string& reply) const {
    if (withheld.empty()) return;
    std::string_view rest = reply;
    std::string whole(rest.substr(0, rest.find('\n') + 1));
    rest.remove_prefix(whole.size());
    for (size_t step = 0; !rest.empty(); ++step) {
      const size_t length = resp::ReplyLength(rest);
      const auto own = withheld.find(step);
      whole += own == withheld.end() ? rest.substr(0, length) : own->second;
      rest.remove_prefix(length);
    }
    reply.swap(whole);
  }
};

}  // namespace kvorum::server
