// SPDX-License-Identifier: Apache-2.0
//
// kvorum-tool backup: fetches a new snapshot (server/commands/backup.cc), and loads it to verify
// it.
#include <iostream>
#include <thread>

#include "resp/format.h"
#include "server/config/cluster_nodes.h"
#include "server/tool/commands.h"
#include "server/tool/history.h"
#include "server/tool/new_file.h"
#include "server/tool/remote.h"

namespace kvorum::server {
namespace {

using std::chrono::steady_clock;

constexpr std::chrono::minutes kSnapshotPatience{30};
constexpr std::chrono::seconds kProgressEvery{2};

// Followers first. The given address comes last, because the others may not be in reach from here.
Result<std::vector<std::string>> NodesToAsk(const ToolArguments& arguments) {
  const auto client = Reach(arguments, arguments.words[0]);
  if (!client.ok()) return client.status();
  const auto fields = Demand(*client.value(), {"RAFT", "NODES"});
  if (!fields.ok()) return fields.status();
  std::vector<std::string> nodes;
  std::string address;
  for (size_t i = 0; i + 1 < fields.value().size(); i += 2) {
    const std::string& value = fields.value()[i + 1];
    if (fields.value()[i] == "address") address = value;
    // Such an address would lead to another server, on this machine.
    const bool elsewhere =
        IsLoopback(address.substr(0, address.rfind(':'))) && !IsLoopback(client.value()->there());
    if (fields.value()[i] == "role" && value == "follower" && !elsewhere) nodes.push_back(address);
  }
  nodes.push_back(arguments.words[0]);
  return nodes;
}

Status Download(BlockingClient& client, double rate, NewFile& file) {
  const auto snapshot = Demand(client, {"RAFT", "BACKUP"});
  if (!snapshot.ok()) return snapshot.status();
  if (snapshot.value().size() != 2) return {StatusCode::kCorrupt, "the reply names no snapshot"};
  const auto began = steady_clock::now();
  auto told = began;
  for (;;) {
    const auto part = Demand(client, {"RAFT", "BACKUP", snapshot.value()[0], snapshot.value()[1],
                                      std::to_string(file.size())});
    if (!part.ok() || part.value().size() != 2 || part.value()[1].empty()) return part.status();
    if (Status status = file.Append(part.value()[1]); !status.ok()) return status;
    if (steady_clock::now() - told >= kProgressEvery) {
      told = steady_clock::now();
      std::cerr << file.size() << " of " << part.value()[0] << " bytes\n";
    }
    std::this_thread::sleep_until(
        began + std::chrono::duration<double>(static_cast<double>(file.size()) / rate));
  }
}

Status BackupFrom(const ToolArguments& arguments, const std::string& address, double rate,
                  NewFile& file) {
  const auto client = Reach(arguments, address, kSnapshotPatience);
  if (!client.ok()) return client.status();
  if (Status status = Download(*client.value(), rate, file); !status.ok()) return status;
  const auto state = LoadState(file.draft());
  if (!state.ok()) return state.status();
  if (Status status = file.Keep(); !status.ok()) return status;
  size_t keys = 0;
  for (int database = 0; database < store::kDatabases; ++database)
    keys += state.value()->KeyCount(database);
  std::cout << arguments.words[1] << ": " << keys << " keys at index "
            << state.value()->applied().value() << ", " << file.size() << " bytes from " << address
            << ", verified\n";
  return Status::Ok();
}

}  // namespace

Status TakeBackup(const ToolArguments& arguments) {
  const int64_t rate = resp::ParseMemory(arguments.Option("--rate", "64mb")).value_or(0);
  if (rate <= 0) return {StatusCode::kInvalid, "--rate takes bytes per second, such as 64mb"};
  const Result<std::vector<std::string>> nodes = NodesToAsk(arguments);
  if (!nodes.ok()) return nodes.status();
  NewFile file(arguments.words[1]);
  Status status;
  for (const std::string& address : nodes.value()) {
    if (Status begun = file.Begin(); !begun.ok()) return begun;
    if (!status.ok()) std::cerr << status.message() << "; asking " << address << '\n';
    status = BackupFrom(arguments, address, static_cast<double>(rate), file);
    if (status.ok()) break;
  }
  return status;
}

}  // namespace kvorum::server
