// SPDX-License-Identifier: Apache-2.0
//
// Common parts of the local command families. A handler runs at once, on the node's thread, and
// writes exactly one reply. Its changes of the session count from the next command on.
#pragma once

#include <algorithm>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "resp/format.h"
#include "server/node/cluster/neighbours.h"
#include "server/node/execute/reads.h"
#include "server/node/node.h"
#include "server/node/session/local_call.h"
#include "server/node/session/sessions.h"
#include "store/command/errors.h"
#include "store/command/help.h"
#include "store/command/index.h"

namespace kvorum::server {

using store::CommandRow;
using store::LocalCall;
using store::Scope;

// Most of these commands may be sent at any time, but not from a script.
inline constexpr uint32_t kFlagsLocal =
    store::kFlagNoScript | store::kFlagLoading | store::kFlagStale;

// The handler of every container's HELP.
inline void LocalHelp(LocalCall& call) {
  store::ReplyHelp(*call.node.commands().Find(call.argv[0]), call.reply);
}

// argv[at] as an integer. Nothing: the error was written.
inline std::optional<int64_t> IntegerArgument(LocalCall& call, size_t at,
                                              std::string_view error = store::kErrNotInteger) {
  const std::optional<int64_t> value = resp::ParseInteger(call.argv[at]);
  if (!value) call.reply.Error(error);
  return value;
}

// The optional count behind a subcommand's name, at most `most`. Nothing: the error was written.
inline std::optional<size_t> CountArgument(LocalCall& call, size_t by_default, size_t most) {
  if (call.argv.size() > 3) {
    store::ReplyWrongArity(call.row, call.reply);
    return std::nullopt;
  }
  if (call.argv.size() < 3) return by_default;
  const std::optional<int64_t> asked = IntegerArgument(call, 2);
  if (!asked) return std::nullopt;
  if (*asked < 0) {
    call.reply.Error("ERR value is out of range, must be positive");
    return std::nullopt;
  }
  return std::min(static_cast<size_t>(*asked), most);
}

// A client that has changed a setting must read the new value. So this waits for the session's
// writes, until this node has applied them.
inline bool SeesItsWrites(LocalCall& call) {
  if (call.session.Owed()) {
    call.next = next::Again{Stall::kOrder};
  } else if (call.node.machine().applied() < call.session.last_write) {
    if (call.node.member().lag().is_severe()) {
      call.reply.Error(kLagging);
      return false;
    }
    call.next = next::Again{Stall::kSoon};
  }
  return !std::holds_alternative<next::Again>(call.next);
}

// Whether this node has applied all that was acknowledged before the command. It asks if it does
// not know, and then the command runs again.
inline bool IsAtReadPoint(LocalCall& call) {
  Session& session = call.session;
  if (session.retries.HasReadPoint(call.sequence)) return true;
  session.retries.AskReadPoint(call.sequence);
  switch (call.node.reads().AskReadPoint(session)) {
    case Reads::Answer::kNow:
      return true;
    case Reads::Answer::kLater:
      call.next = next::Again{Stall::kOrder};
      return false;
    case Reads::Answer::kUnknown: {
      // A node that has just joined may know its leader, but no read point yet.
      const bool soon = call.node.member().core().leader() != NodeId() &&
                        !call.node.member().unheard() && !call.node.member().lag().is_severe() &&
                        call.node.neighbours().Retired().empty();
      call.next = next::Again{soon ? Stall::kSoon : Stall::kParked};
      return false;
    }
  }
  return false;
}

// Whether a client may use this as its name, its library's or the like. CLIENT LIST shows it, and
// separates fields by blanks and lines.
inline bool IsPlainName(std::string_view text) {
  return std::all_of(text.begin(), text.end(), [](char c) { return c >= '!' && c <= '~'; });
}

inline constexpr std::string_view kErrSlotRange = "ERR Invalid or out of range slot";
inline constexpr std::string_view kErrClientName =
    "ERR Client names cannot contain spaces, newlines or special characters.";

}  // namespace kvorum::server
