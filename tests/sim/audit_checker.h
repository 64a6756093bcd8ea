// SPDX-License-Identifier: Apache-2.0
//
// Compares the audit events of one process, at the level `all`, with the bytes of its connections:
//
//   - Each answered request of a logged-in client has one `command`, in order and with its user.
//   - Each error has its `result`, and no `result` contradicts a reply.
//   - No event has a semicolon, which marks the values and passwords of the workloads.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "resp/parser.h"
#include "server/node/context/seams.h"

namespace kvorum::sim {

class AuditChecker final : public server::AuditSink {
 public:
  explicit AuditChecker(std::function<void(const std::string&)> fail) : fail_(std::move(fail)) {}

  void OnRequests(uint64_t client, std::string_view bytes);
  void OnReplies(uint64_t client, std::string_view bytes);
  void Append(UnixMs at, std::string_view fields) override;
  [[nodiscard]] bool IsCongested() const override { return is_congested_; }
  void SetCongested(bool is_congested) { is_congested_ = is_congested; }
  // The users of the commands that were recorded inside scripts since the last call.
  std::vector<std::string> TakeScriptUsers() { return std::exchange(script_users_, {}); }

 private:
  struct Request {
    const store::CommandRow* row = nullptr;
    std::string logs_in_as;
    std::string recorded_user;  // empty: it has no `command` event
    std::string recorded_result;
  };
  struct Connection {
    resp::Parser parser{resp::ParserLimits{.authenticated = true}};
    std::string input;
    std::vector<Request> requests;
    size_t recorded = 0;  // the number of the newest request with a `command` event
    size_t answered = 0;
    std::string user = "default";
    bool has_pushes = false;  // its output no longer has one reply for each request
  };

  void CheckReply(Connection& connection, std::string_view reply);

  std::function<void(const std::string&)> fail_;
  std::map<std::string, Connection, std::less<>> connections_;  // by client id
  std::vector<std::string> script_users_;
  bool is_congested_ = false;
};

}  // namespace kvorum::sim
