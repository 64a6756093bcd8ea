// SPDX-License-Identifier: Apache-2.0
//
// The replies of local commands in a transaction, if they may hold a secret. Other such replies
// travel through the log inside EXEC. These stay at the client's node, and the log, the archive and
// SLOWLOG get placeholders.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "resp/skip.h"

namespace kvorum::server {

struct WithheldReplies {
  static constexpr std::string_view kPlaceholder = "+withheld\r\n";

  uint64_t sequence = 0;  // of the EXEC
  std::map<size_t, std::string> by_step;

  // Replaces the placeholders in the reply of EXEC, if the transaction was executed.
  void InsertInto(std::string& reply) const {
    std::string_view rest = reply;
    if (!rest.starts_with('*')) return;
    std::string whole(rest.substr(0, rest.find('\n') + 1));
    rest.remove_prefix(whole.size());
    for (size_t step = 0; !rest.empty(); ++step) {
      const size_t length = resp::ReplyLength(rest);
      const auto own = by_step.find(step);
      whole += own == by_step.end() ? rest.substr(0, length) : own->second;
      rest.remove_prefix(length);
    }
    reply.swap(whole);
  }
};

}  // namespace kvorum::server
