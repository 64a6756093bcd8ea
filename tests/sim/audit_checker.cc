// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/audit_checker.h"

#include "resp/format.h"
#include "resp/reply_reader.h"
#include "server/commands/families.h"
#include "server/node/node.h"

namespace kvorum::sim {
namespace {

std::string_view AuditField(std::string_view fields, const std::string& name) {
  const size_t at = fields.find('"' + name + "\":");
  if (at == std::string_view::npos) return {};
  fields.remove_prefix(fields.find_first_not_of('"', at + name.size() + 3));
  return fields.substr(0, fields.find_first_of("\","));
}

bool BeginsPushes(std::string_view command) {
  return command.ends_with("subscribe") || command.ends_with("sync") || command == "monitor" ||
         command == "client|tracking" || command == "client|reply";
}

}  // namespace

void AuditChecker::OnRequests(uint64_t client, std::string_view bytes) {
  static const store::CommandIndex commands = server::AllCommands(server::LocalFamilies());
  Connection& connection = connections_[std::to_string(client)];
  std::string_view rest = connection.input.append(bytes);
  while (!rest.empty()) {
    const resp::ParseResult parsed = connection.parser.Next(rest);
    rest.remove_prefix(parsed.consumed);
    if (parsed.kind != resp::ParseResult::Kind::kCommand) break;
    resp::Reply ignored = resp::Reply::Discard();
    Request& request = connection.requests.emplace_back();
    request.row = commands.Resolve(parsed.argv, ignored);
    if (request.row != nullptr && request.row->name == "auth")
      request.logs_in_as = parsed.argv.size() == 3 ? parsed.argv[1] : "default";
  }
  connection.input.erase(0, connection.input.size() - rest.size());
}

void AuditChecker::Append(UnixMs /*at*/, std::string_view fields) {
  const auto fail = [&](const char* why) { fail_(why + std::string(fields)); };
  if (fields.find(';') != std::string_view::npos) return fail("shows a value or password: ");
  if (AuditField(fields, "in") == "lua") script_users_.emplace_back(AuditField(fields, "user"));
  const uint64_t number = resp::ParseUnsigned(AuditField(fields, "request")).value_or(0);
  if (number == 0 || !AuditField(fields, "part").empty()) return;
  const auto found = connections_.find(AuditField(fields, "client"));
  if (found == connections_.end() || number > found->second.requests.size())
    return fail("has a request that none of its clients has sent: ");
  Request& request = found->second.requests[number - 1];
  if (AuditField(fields, "event") == "result") {
    if (request.recorded_user.empty() || !request.recorded_result.empty())
      return fail("has a result without an open command: ");
    request.recorded_result = AuditField(fields, "result");
    return;
  }
  if (is_congested_) return fail("is congested, but gets a command: ");
  if (number <= std::exchange(found->second.recorded, number))
    return fail("has a request twice or out of order: ");
  if (request.row == nullptr || request.row->name != AuditField(fields, "command"))
    return fail("names the wrong command: ");
  request.recorded_user = AuditField(fields, "user");
}

void AuditChecker::OnReplies(uint64_t client, std::string_view bytes) {
  Connection& connection = connections_[std::to_string(client)];
  while (!bytes.empty() && !connection.has_pushes &&
         connection.answered < connection.requests.size()) {
    const size_t length = resp::ReplyLength(bytes);
    CheckReply(connection, bytes.substr(0, length));
    bytes.remove_prefix(length);
  }
}

void AuditChecker::CheckReply(Connection& connection, std::string_view reply) {
  const Request& request = connection.requests[connection.answered++];
  if (request.row == nullptr) return;
  connection.has_pushes = BeginsPushes(request.row->name);
  if (connection.has_pushes) return;
  const std::string user = connection.user;
  if (!request.logs_in_as.empty() && reply == "+OK\r\n") connection.user = request.logs_in_as;
  std::string_view result = "OK";
  if (reply.starts_with('-')) result = reply.substr(1, reply.find_first_of(" \r") - 1);
  if (request.row->name == "exec" && (reply == "*-1\r\n" || reply == "_\r\n")) result = "ABORTED";
  const bool may_be_logged_out = result == "NOAUTH" || request.row->Has(store::kFlagNoAuth);
  if (request.recorded_user.empty() && may_be_logged_out) return;
  const std::string recorded = request.recorded_result.empty() ? "OK" : request.recorded_result;
  if (request.recorded_user == user && recorded == result) return;
  fail_("has user '" + request.recorded_user + "' and result " + recorded + " for " +
        std::string(request.row->name) + " of " + user + ", whose reply was " +
        std::string(result));
}

}  // namespace kvorum::sim
