// SPDX-License-Identifier: Apache-2.0
//
// kvorum-tool restore --to: brings keys back into a running cluster. Each gets the time that it had
// left, so nothing dies at once because its deadline has passed since.
#include <algorithm>
#include <iostream>

#include "server/net/clocks.h"
#include "server/tool/commands.h"
#include "server/tool/history.h"
#include "server/tool/remote.h"
#include "server/tool/state.h"

namespace kvorum::server {
namespace {

// Sends RESTOREs in pipelines, to the leader.
class KeySender {
 public:
  explicit KeySender(const ToolArguments& arguments)
      : arguments_(arguments), address_(arguments.Option("--to")) {}

  Status Add(uint8_t database, std::string request) {
    if (database != database_ || requests_.size() == kMostRequests || bytes_ >= kMostBytes) {
      if (Status status = Flush(); !status.ok()) return status;
    }
    database_ = database;
    bytes_ += request.size();
    requests_.push_back(std::move(request));
    return Status::Ok();
  }

  Status Flush() {
    bytes_ = 0;
    for (int tries = 0; !requests_.empty(); ++tries) {
      if (tries == kMostRedirections) return {StatusCode::kBusy, "the leader changes too often"};
      if (Status status = SendAll(); !status.ok()) return status;
    }
    return Status::Ok();
  }

  void Report() const {
    std::cout << restored_ << " keys restored, " << kept_ << " exist and were left as they are\n";
  }

 private:
  static constexpr size_t kMostRequests = 500;
  static constexpr size_t kMostBytes = size_t{1} << 20;
  static constexpr int kMostRedirections = 10 + store::kMaxGroups;

  // Keeps the requests that were redirected.
  Status SendAll() {
    if (client_ == nullptr) {
      auto reached = Reach(arguments_, address_);
      if (!reached.ok()) return reached.status();
      client_ = std::move(reached).value();
    }
    Status status = Demand(*client_, {"SELECT", std::to_string(database_)}).status();
    std::string all;
    for (const std::string& request : requests_) all += request;
    if (status.ok()) status = client_->Send(all);
    for (std::string& request : std::exchange(requests_, {})) {
      while (status.ok() && client_->input().find('\n') == std::string::npos)
        status = client_->Receive();
      if (!status.ok()) return status;
      std::string reply = client_->Take(client_->input().find('\n') + 1).value();
      reply.erase(reply.find_first_of("\r\n"));
      if (reply == "+OK") {
        ++restored_;
      } else if (reply.starts_with("-BUSYKEY")) {
        ++kept_;
      } else if (reply.starts_with("-MOVED")) {
        address_ = reply.substr(reply.rfind(' ') + 1);
        requests_.push_back(std::move(request));
      } else {
        return {StatusCode::kInvalid, reply};
      }
    }
    if (!requests_.empty()) client_ = nullptr;
    return status;
  }

  const ToolArguments& arguments_;
  std::string address_;
  std::unique_ptr<BlockingClient> client_;
  std::vector<std::string> requests_;
  size_t bytes_ = 0;
  uint8_t database_ = 0;
  size_t restored_ = 0;
  size_t kept_ = 0;
};

}  // namespace

Status RestoreKeys(const ToolArguments& arguments) {
  const auto state = LoadState(arguments.words[0], arguments);
  if (!state.ok()) return state.status();
  const store::Machine& machine = *state.value();
  const bool held = machine.holds_expiry() && !machine.import().active();
  const UnixMs then = held ? machine.expiry_time() : machine.log_time();
  KeySender sender(arguments);
  Status status = VisitKeys(*state.value(), arguments.Option("--match", "*"), [&](DumpedKey& key) {
    const bool field_deadlines = key.type == store::RdbType::kHashWithDeadlines;
    if (field_deadlines) RewriteDeadlines(key, std::max<UnixMs>(ReadClocks().wall_ms - then, 0));
    std::string dump = static_cast<char>(key.type) + key.value;
    store::PutRdbFooter(dump, field_deadlines ? store::kRdbVersionOfValkey : store::kRdbVersion);
    const UnixMs left = key.deadline == 0 ? 0 : std::max<UnixMs>(key.deadline - then, 1);
    std::vector<std::string> argv{"RESTORE", key.name, std::to_string(left), std::move(dump)};
    if (arguments.options.contains("--replace")) argv.emplace_back("REPLACE");
    return sender.Add(key.database, RequestOf(argv));
  });
  if (status.ok()) status = sender.Flush();
  sender.Report();
  return status;
}

}  // namespace kvorum::server
