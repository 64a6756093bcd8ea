// SPDX-License-Identifier: Apache-2.0
//
// kvorum-tool undo-flush: finds the last flush in all shards, and writes back the keys that it has
// deleted. It writes nothing until it has reconstructed the state of every flushed shard.
#include <algorithm>
#include <bit>
#include <filesystem>
#include <iostream>
#include <set>
#include <thread>

#include "base/time_text.h"
#include "resp/format.h"
#include "server/tool/backup.h"
#include "server/tool/cluster_job.h"
#include "server/tool/commands.h"
#include "server/tool/history.h"
#include "server/tool/restore_keys.h"
#include "server/tool/scratch_folder.h"
#include "server/tool/undo_data.h"

namespace kvorum::server {
namespace {

// A client that flushes the shards one after another needs less than this.
constexpr UnixMs kSameFlushMs = 60'000;

struct PastFlush {
  UnixMs time;
  uint64_t entry;
  uint64_t command;
  uint64_t databases;
  uint64_t keys;
  std::string slots;

  friend auto operator<=>(const PastFlush&, const PastFlush&) = default;

  [[nodiscard]] std::string Text() const {
    std::string name = "FLUSHDB";
    for (int i = 0; i < store::kDatabases; ++i) {
      if ((databases >> i & 1) != 0) name += " db" + std::to_string(i);
    }
    if (std::popcount(databases) == store::kDatabases) name = "FLUSHALL";
    return TimeText(time) + " " + name + " of " + std::to_string(keys) +
           " keys in the shard with slots " + slots;
  }
};

class FlushUndo {
 public:
  explicit FlushUndo(const ToolArguments& arguments)
      : arguments_(arguments), cluster_(Credentials::From(arguments), arguments.words[0]) {}

  Status Run() {
    const std::optional<UnixMs> since = ParseTime(arguments_.Option("--since"));
    if (arguments_.Has("--since") && !since)
      return Refusal("--since takes a time such as '2026-12-23 10:41:07Z'");
    const auto shards = cluster_.ListShards(kBackupPatience);
    if (!shards.ok()) return shards.status();
    for (ShardRow shard : shards.value()) {
      if (shard.slots.empty()) shard.slots = "none, at " + shard.master.address;
      if (Status status = FindFlushes(shard); !status.ok()) return status;
    }
    Status status = Choose(since);
    if (status.ok() && !arguments_.Has("--dry-run")) status = arguments_.Confirm();
    if (status.ok()) status = scratch_.Create();
    for (size_t i = chosen_.size(); status.ok() && i-- > 0;) status = Fetch(i);
    // The newest first, because a key that exists is kept.
    for (size_t i = 0; status.ok() && i < chosen_.size(); ++i) status = Restore(i);
    return status;
  }

 private:
  // A member that has received a snapshot has missed the flushes in it, so one answer is not
  // enough.
  Status FindFlushes(const ShardRow& shard) {
    constexpr size_t kColumns = 5;
    size_t answers = 0;
    std::string errors;
    for (const NamedNode& node : shard.nodes) {
      const auto client = cluster_.Connect(node, kBackupPatience);
      const auto values =
          client.ok() ? Demand(*client.value(), {"RAFT", "BACKUP", "FLUSHES"}) : client.status();
      if (!values.ok()) {
        errors += "\n  " + WithAddress(cluster_.AddressFor(node), values.status()).message();
        continue;
      }
      ++answers;
      running_.push_back(node);
      for (std::span row(values.value()); row.size() >= kColumns; row = row.subspan(kColumns)) {
        const auto at = [row](size_t column) {
          return resp::ParseUnsigned(row[column]).value_or(0);
        };
        witnesses_[{static_cast<UnixMs>(at(2)), at(0), at(1), at(3), at(4), shard.slots}].push_back(
            node);
      }
    }
    if (2 * answers >= shard.nodes.size()) return Status::Ok();
    return Refusal("too few nodes can tell whether the shard with slots " + shard.slots +
                   " was flushed:" + errors);
  }

  [[nodiscard]] const PastFlush& Last() const { return witnesses_.begin()->first; }

  // A shard that was empty has no record of the last flush. Its part of the one before must stay.
  [[nodiscard]] UnixMs BeginOfLastFlush() const {
    const PastFlush& last = Last();
    for (const auto& [flush, nodes] : witnesses_) {
      if (flush != last && flush.slots == last.slots && flush.databases == last.databases)
        return last.time - std::min(kSameFlushMs, (last.time - flush.time) / 2);
    }
    return last.time - kSameFlushMs;
  }

  Status Choose(std::optional<UnixMs> since) {
    constexpr size_t kMostOthersShown = 5;
    if (witnesses_.empty() || (since && Last().time < *since))
      return Refusal("the nodes know of no such flush that has deleted keys");
    const UnixMs begin = since ? *since : BeginOfLastFlush();
    std::set<std::string> shards;
    std::vector<PastFlush> others;
    for (const auto& [flush, nodes] : witnesses_) {
      const bool is_chosen =
          flush.time >= begin &&
          (since || (flush.databases == Last().databases && shards.insert(flush.slots).second));
      if (is_chosen || others.size() < kMostOthersShown)
        (is_chosen ? chosen_ : others).push_back(flush);
    }
    std::cout << "Plan: undo\n";
    for (const PastFlush& flush : chosen_) std::cout << "  " << flush.Text() << '\n';
    if (!others.empty()) std::cout << "Not undone, unless --since TIME covers them:\n";
    for (const PastFlush& flush : others) std::cout << "  " << flush.Text() << '\n';
    std::cout << "Keys that exist now are kept. Keys that clients have deleted since the flush\n"
                 "return too, such as released locks and finished jobs.\n";
    return Status::Ok();
  }

  [[nodiscard]] std::filesystem::path FolderOf(size_t number) const {
    return scratch_.path() / std::to_string(number);
  }

  // One state at a time, so that the tool needs no more memory than a node.
  Status Load(size_t number) {
    const PastFlush& flush = chosen_[number];
    state_.reset();
    auto loaded = LoadState(FolderOf(number),
                            {.moment = {.entry = Index(flush.entry), .command = flush.command}});
    if (!loaded.ok()) return loaded.status();
    state_ = std::move(loaded).value();
    return Status::Ok();
  }

  // A state inside a transaction or script cannot be reconstructed.
  Status CheckEarlierSteps(size_t number) const {
    const PastFlush& flush = chosen_[number];
    const auto steps = StepsAt(FolderOf(number), Index(flush.entry), flush.command);
    if (!steps.ok()) return steps.status();
    bool has_others = false;
    for (const std::string_view step : steps.value()) {
      const std::string_view command = step.substr(step.find(' ') + 1);
      if (command.starts_with("swapdb"))
        return Refusal(
            "nothing is restored, because the flush's transaction has a SWAPDB. Use restore with "
            "--index " +
            std::to_string(flush.entry) + "." + std::to_string(flush.command) +
            " and the node's undo directory");
      has_others |= !command.starts_with("flush");
    }
    if (has_others)
      std::cout << "The keys return as they were before the flush's transaction or script.\n";
    return Status::Ok();
  }

  Status Fetch(size_t number) {
    constexpr double kBytesPerSecond = 256 << 20;
    const PastFlush& flush = chosen_[number];
    const std::vector<NamedNode>& nodes = witnesses_.at(flush);
    std::string errors;
    for (auto node = nodes.rbegin(); node != nodes.rend(); ++node) {  // followers first
      const std::string address = cluster_.AddressFor(*node);
      std::cerr << "fetching the undo data of slots " << flush.slots << " from " << address << '\n';
      Status status =
          FetchUndoData(cluster_, *node, flush.entry, FolderOf(number), kBytesPerSecond);
      if (status.ok()) status = Load(number);
      if (status.ok()) return CheckEarlierSteps(number);
      errors += "\n  " + WithAddress(address, status).message();
      std::error_code ignored;
      std::filesystem::remove_all(FolderOf(number), ignored);
    }
    return Refusal("nothing is restored, because no node has undo data for " + flush.Text() +
                   ". Use the archive or a backup" + errors);
  }

  // After a failover it begins again, and skips the keys that it has restored.
  Status Restore(size_t number) {
    constexpr size_t kRestoreTries = 10;
    if (Status status = number == 0 ? Status::Ok() : Load(number); !status.ok()) return status;
    const KeyChoice choice{.databases = chosen_[number].databases,
                           .is_dry_run = arguments_.Has("--dry-run"),
                           .restarts_ttls = arguments_.Has("--restart-ttls")};
    for (size_t tries = 1;; ++tries) {
      RoutedClient target(cluster_, running_[tries % running_.size()]);
      Status status = RestoreKeysOf(*state_, choice, target);
      if (!MayPass(status) || tries == kRestoreTries) return status;
      std::cerr << status.message() << "; trying again\n";
      std::this_thread::sleep_for(std::chrono::seconds(1));
    }
  }

  const ToolArguments& arguments_;
  ClusterClient cluster_;
  std::map<PastFlush, std::vector<NamedNode>, std::greater<>>
      witnesses_;                  // the nodes that know each flush
  std::vector<PastFlush> chosen_;  // the newest first
  std::vector<NamedNode> running_;
  ScratchFolder scratch_;
  std::unique_ptr<store::Machine> state_;
};

}  // namespace

Status UndoFlush(const ToolArguments& arguments) { return FlushUndo(arguments).Run(); }

}  // namespace kvorum::server
