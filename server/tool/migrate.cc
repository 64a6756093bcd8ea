// SPDX-License-Identifier: Apache-2.0
//
// kvorum-tool migrate: runs and checks the steps of docs/migration.md. It is safe to repeat until
// the cutover.
#include <algorithm>
#include <csignal>
#include <iostream>
#include <thread>

#include "resp/format.h"
#include "server/config/cluster_nodes.h"
#include "server/tool/commands.h"
#include "server/tool/compare.h"
#include "server/tool/source_check.h"
#include "store/keyspace/limits.h"

namespace kvorum::server {
namespace {

using std::chrono::steady_clock;

constexpr const char* kPauseMs = "86400000";
constexpr std::chrono::hours kSyncPatience{24};
constexpr std::chrono::seconds kPausedPatience{10};
constexpr std::chrono::seconds kProgressEvery{5};
constexpr std::chrono::milliseconds kLookEvery{20};
constexpr int kInterrupts[] = {SIGINT, SIGTERM, SIGHUP, SIGPIPE};

// From here on, an interrupt must not leave the source paused.
void HoldInterrupts() {
  sigset_t signals;
  sigemptyset(&signals);
  for (const int signal : kInterrupts) sigaddset(&signals, signal);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
}

bool IsInterrupted() {
  sigset_t pending;
  sigpending(&pending);
  return std::ranges::any_of(kInterrupts, [&](int one) { return sigismember(&pending, one) == 1; });
}

// By database: "keys=2,expires=1".
InfoFields KeyCountsIn(const InfoFields& info) {
  InfoFields counts;
  for (const auto& [name, text] : info) {
    if (name.starts_with("db") && text.starts_with("keys="))
      counts[name] = text.substr(0, text.find(',', text.find("expires=")));
  }
  return counts;
}

class Migration {
 public:
  Migration(const ToolArguments& arguments, NodeAddress from, uint64_t keys_to_compare)
      : source_(Credentials::From(arguments, "--from-", "FROM_PASSWORD"), arguments.words[0]),
        target_(Credentials::From(arguments), arguments.words[1]),
        from_(std::move(from)),
        keys_to_compare_(keys_to_compare),
        confirmed_(arguments.options.contains("--yes")) {}

  Status Run() {
    std::cout << "1. Checking " << from_.host << ':' << from_.port << std::endl;
    if (Status status = CheckSource(source_); !status.ok()) return status;
    WarnOfMissingFeatures(source_, target_);
    std::cout << "2. Replicating; clients keep using Redis" << std::endl;
    Status status =
        target_.Demand(0, {{"REPLICAOF", from_.host, std::to_string(from_.port)}}).status();
    if (status.message().starts_with("ERR this cluster has keys")) {
      return {StatusCode::kInvalid,
              "Kvorum has keys or functions, perhaps from a migration that has finished: the "
              "target must be empty"};
    }
    if (status.ok()) status = CatchUp(kSyncPatience);
    if (status.ok()) status = CompareValues();
    if (status.ok()) status = Confirm();
    if (status.ok()) status = CheckSource(source_);
    if (status.ok()) status = CatchUp(kSyncPatience);
    return status.ok() ? CutOver() : status;
  }

 private:
  // Waits until Kvorum has all that the source has now.
  Status CatchUp(steady_clock::duration patience) {
    auto old = InfoOf(source_, "replication");
    if (!old.ok()) return old.status();
    const int64_t wanted = resp::ParseInteger(old.value()["master_repl_offset"]).value_or(0);
    const auto began = steady_clock::now();
    for (auto told = began; steady_clock::now() - began < patience && !IsInterrupted();) {
      auto info = InfoOf(target_);
      old = InfoOf(source_, "replication");
      if (!info.ok() || !old.ok()) return info.ok() ? old.status() : info.status();
      InfoFields& own = info.value();
      if (own["master_link_status"] == "up" &&
          own["master_replid"] == old.value()["master_replid"] &&
          resp::ParseInteger(own["slave_repl_offset"]).value_or(-1) >= wanted)
        return Status::Ok();
      if (!own["import_error"].empty()) return {StatusCode::kIo, own["import_error"]};
      if (steady_clock::now() - told >= kProgressEvery) {
        told = steady_clock::now();
        std::cerr << own["import_stage"] << ", at byte " << own["import_offset"] << '\n';
      }
      std::this_thread::sleep_for(kLookEvery);
    }
    return {StatusCode::kBusy, IsInterrupted() ? "interrupted" : "Kvorum has not caught up"};
  }

  Status CompareValues() {
    const auto info = InfoOf(source_, "keyspace");
    if (!info.ok() || keys_to_compare_ == 0) return info.status();
    for (uint8_t database = 0; database < store::kDatabases; ++database) {
      if (!info.value().contains("db" + std::to_string(database))) continue;
      Status status = comparison_.FirstPass(database, keys_to_compare_);
      if (status.ok()) continue;
      if (!status.message().starts_with("NOPERM")) return status;
      std::cerr << "warning: cannot compare the values: " << status.message() << '\n';
      break;
    }
    return Status::Ok();
  }

  [[nodiscard]] Status Confirm() const {
    if (confirmed_) return Status::Ok();
    std::cerr << "Kvorum is in sync with Redis. Pause writes on Redis and cut over now? (yes/no) ";
    std::string answer;
    std::cin >> answer;
    if (answer == "yes") return Status::Ok();
    return {StatusCode::kInvalid, "no cutover; Kvorum keeps replicating from Redis"};
  }

  Status PauseAndCheck() {
    Status status = source_.Demand(0, {{"CLIENT", "PAUSE", kPauseMs, "WRITE"}}).status();
    if (status.ok()) status = CatchUp(kPausedPatience);
    if (!status.ok()) return status;
    const auto old = InfoOf(source_, "keyspace");
    const auto own = InfoOf(target_, "keyspace");
    if (!old.ok() || !own.ok()) return old.ok() ? own.status() : old.status();
    if (KeyCountsIn(old.value()) != KeyCountsIn(own.value()))
      return {StatusCode::kCorrupt, "the key counts differ: see INFO keyspace"};
    status = comparison_.Finish();
    return IsInterrupted() ? Status(StatusCode::kBusy, "interrupted") : status;
  }

  Status CutOver() {
    HoldInterrupts();
    std::cout << "3. Pausing writes on Redis" << std::endl;
    if (Status status = PauseAndCheck(); !status.ok()) {
      const bool resumed = source_.Demand(0, {{"CLIENT", "UNPAUSE"}}).ok();
      std::cerr << (resumed ? "Redis accepts writes again\n"
                            : "Redis may still be paused: send it CLIENT UNPAUSE\n");
      return status;
    }
    std::cout << "4. Cutting over; the key counts and " << comparison_.compared()
              << " compared values are equal" << std::endl;
    // Without a reply, Kvorum may have switched. Then Redis must not take writes.
    if (const auto done = target_.Demand(0, {{"REPLICAOF", "NO", "ONE"}}); !done.ok()) {
      return {done.status().code(),
              done.status().message() +
                  ". Redis is still paused: send REPLICAOF NO ONE to Kvorum again"};
    }
    std::cout << "Done. Point your clients to Kvorum. Writes on Redis stay paused for 24 hours.\n";
    return Status::Ok();
  }

  RoutedClient source_;
  RoutedClient target_;
  ValueComparison comparison_{source_, target_};
  NodeAddress from_;
  uint64_t keys_to_compare_;
  bool confirmed_;
};

}  // namespace

Status Migrate(const ToolArguments& arguments) {
  const std::string compare = arguments.Option("--compare", "100000");
  const std::optional<uint64_t> keys = compare == "all" ? UINT64_MAX : resp::ParseUnsigned(compare);
  if (!keys) return {StatusCode::kInvalid, "--compare takes a number of keys, or all"};
  const std::optional<NodeAddress> from = ParseAddress(NodeId(), arguments.words[0]);
  if (!from) return {StatusCode::kInvalid, "the source is not of the form host:port"};
  return Migration(arguments, *from, *keys).Run();
}

}  // namespace kvorum::server
