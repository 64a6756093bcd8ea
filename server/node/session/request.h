// SPDX-License-Identifier: Apache-2.0
//
// A client's request, on its way from the parser to its reply.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "resp/reply.h"
#include "store/command/command.h"
#include "store/command/opcode_type.h"

namespace kvorum::server {

// A request and the settings under which it was sent. `argv` is borrowed.
struct Request {
  store::Argv argv;
  uint8_t database = 0;
  resp::Protocol protocol = resp::Protocol::kResp2;
  bool mute = false;      // CLIENT REPLY OFF or SKIP
  uint64_t sequence = 0;  // ascends in a session; for a carried command, the sequence at its origin
  // For requests that a node writes itself, such as EXEC: the command, whatever argv[0] says.
  store::Opcode form = store::kNoOpcode;
  bool tried = false;  // a write that was tried as a read, and now needs the log

  [[nodiscard]] size_t bytes() const {
    size_t all = 0;
    for (const std::string_view argument : argv) all += argument.size();
    return all;
  }
};

using BorrowedArgv = absl::InlinedVector<std::string_view, 8>;

// A request that outlives the bytes it came in. Without argv: the bytes of a reply that must wait
// for earlier ones.
struct OwnedRequest {
  std::vector<std::string> argv;
  std::string reply;
  uint8_t database = 0;
  resp::Protocol protocol = resp::Protocol::kResp2;
  bool mute = false;
  uint64_t sequence = 0;
  store::Opcode form = store::kNoOpcode;
  bool tried = false;

  [[nodiscard]] BorrowedArgv arguments() const { return {argv.begin(), argv.end()}; }
  // This request, with these arguments.
  [[nodiscard]] Request With(store::Argv borrowed) const {
    return {borrowed, database, protocol, mute, sequence, form, tried};
  }
  [[nodiscard]] size_t bytes() const {
    size_t all = reply.size();
    for (const std::string& argument : argv) all += argument.size();
    return all;
  }
};

inline OwnedRequest WithoutArguments(const Request& request) {
  return {.database = request.database,
          .protocol = request.protocol,
          .mute = request.mute,
          .sequence = request.sequence,
          .form = request.form,
          .tried = request.tried};
}

inline OwnedRequest Own(const Request& request) {
  OwnedRequest owned = WithoutArguments(request);
  owned.argv.assign(request.argv.begin(), request.argv.end());
  return owned;
}

}  // namespace kvorum::server
