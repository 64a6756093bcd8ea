// SPDX-License-Identifier: Apache-2.0
//
// kvorum-tool migrate: runs and checks the steps of docs/migration.md. It is safe to repeat until
// the cutover.
#include <algorithm>
#include <csignal>
#include <functional>
#include <iostream>
#include <sstream>
#include <thread>

#include "resp/format.h"
#include "server/config/cluster_nodes.h"
#include "server/import/redis_cluster.h"
#include "server/tool/commands.h"
#include "server/tool/compare.h"
#include "server/tool/index_commands.h"
#include "server/tool/migration_ends.h"
#include "server/tool/source_check.h"
#include "store/keyspace/limits.h"

namespace kvorum::server {
namespace {

using std::chrono::steady_clock;

constexpr const char* kPauseMs = "86400000";
constexpr std::chrono::hours kSyncPatience{24};
constexpr std::chrono::seconds kPausedPatience{10};
constexpr std::chrono::seconds kFailoverPatience{60};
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

// An unknown version passes.
Status CheckVersion(const std::string& text) {
  std::pair<int, int> version;
  char dot = 0;
  std::istringstream in(text);
  if (!(in >> version.first >> dot >> version.second) || version >= std::pair(6, 2))
    return Status::Ok();
  return {StatusCode::kInvalid,
          "Redis " + text +
              " cannot pause only its writes, which needs 6.2: follow the "
              "manual steps of docs/migration.md, and stop the writers yourself"};
}

class Migration {
 public:
  Migration(const ToolArguments& arguments, NodeAddress from, uint64_t keys_to_compare)
      : source_(Credentials::From(arguments, "--from-", "FROM_PASSWORD"), arguments.words[0]),
        target_(Credentials::From(arguments), arguments.words[1]),
        from_(std::move(from)),
        keys_to_compare_(keys_to_compare),
        confirmed_(arguments.options.contains("--yes")),
        forced_(arguments.Has("--force")) {}

  Status Run() {
    std::cout << "1. Checking " << from_.host << ':' << from_.port << std::endl;
    auto info = InfoOf(source_.any());
    if (!info.ok()) return info.status();
    from_cluster_ = info.value()["cluster_enabled"] == "1";
    if (Status status = CheckVersion(info.value()["redis_version"]); !status.ok()) return status;
    if (Status status = CheckBothEnds(); !status.ok()) return status;
    if (Status status = PermissionFrom(source_.Tell(PermissionProbe({"CLIENT", "PAUSE"})));
        !status.ok())
      return status;
    if (Status status = PermissionFrom(target_.Infos().status()); !status.ok()) return status;
    WarnOfMissingFeatures(AtSource(), target_.any());
    if (Status status = indexes_.Read(AtSource()); !status.ok()) return status;

    std::cout << "2. Replicating; clients keep using Redis" << std::endl;
    Status status = Replicate();
    if (status.ok()) status = InSync([this] { return CompareValues(); });
    if (status.ok()) status = InSync([this] { return DefineIndexes(); });
    if (status.ok() && indexes_.size() > 0) {
      std::cout << "Search indexes defined and built: " << indexes_.size()
                << ". Redis does not list their aliases, so add those with FT.ALIASADD."
                << std::endl;
    }
    if (status.ok()) status = CheckMemory();
    if (status.ok()) status = Confirm();
    if (status.ok()) status = InSync([this] { return DefineIndexes(); });
    return status.ok() ? CutOver() : status;
  }

 private:
  RoutedClient& AtSource() { return source_.At(source_.servers().front()); }

  // A resync drops the definitions.
  Status DefineIndexes() {
    const Status status = indexes_.Read(AtSource());
    return status.ok() ? indexes_.Define(target_.any()) : status;
  }

  Status CheckMasters() {
    FunctionComparison functions;
    for (const MigrationEnd::Server& master : source_.servers()) {
      if (Status status = CheckSource(source_.At(master), forced_); !status.ok()) return status;
      if (from_cluster_) functions.Add(source_.At(master));
    }
    if (functions.AreEqual()) return Status::Ok();
    return {StatusCode::kInvalid,
            "the source's masters have different functions: load each library on all of them"};
  }

  Status CheckBothEnds() {
    Status status = from_cluster_ ? source_.FindRedisMasters() : Status::Ok();
    if (status.ok()) status = CheckMasters();
    return status.ok() ? target_.FindKvorumLeaders() : status;
  }

  [[nodiscard]] bool HasShards() const { return from_cluster_ || target_.servers().size() > 1; }

  Status CheckMemory() {
    auto shards = target_.Infos("memory");
    bool is_full = false;
    for (size_t i = 0; shards.ok() && i < shards.value().size(); ++i) {
      InfoFields& shard = shards.value()[i];
      const uint64_t most = resp::ParseUnsigned(shard["maxmemory"]).value_or(0);
      if (most == 0 || resp::ParseUnsigned(shard["used_memory"]) <= most) continue;
      is_full = true;
      std::cerr << "warning: " << target_.servers()[i].address << " has " << shard["used_memory"]
                << " bytes, and its maxmemory is " << most
                << ". After the cutover it evicts keys or refuses writes\n";
    }
    if (!is_full || forced_) return Status::Ok();
    return {StatusCode::kInvalid,
            "no cutover; Kvorum keeps replicating from Redis. Raise maxmemory, or add --force"};
  }

  Status Replicate() {
    Command command{"REPLICAOF", from_.host, std::to_string(from_.port)};
    if (from_cluster_) command.emplace_back("CLUSTER");
    Status status = target_.any().Demand(0, {command}).status();
    if (!status.message().starts_with("ERR this cluster has keys")) return status;
    return {StatusCode::kInvalid,
            "Kvorum has keys or functions, perhaps from a migration that has finished: the target "
            "must be empty"};
  }

  // Runs `step` when Kvorum has caught up. With several servers, it outlasts the failover of one.
  Status InSync(const std::function<Status()>& step) {
    std::string shown;
    for (worked_at_ = steady_clock::now();; std::this_thread::sleep_for(std::chrono::seconds(1))) {
      Status status = CheckBothEnds();
      if (status.ok()) status = CatchUp(kSyncPatience);
      if (status.ok()) status = step();
      const bool may_pass = HasShards() && status.code() != StatusCode::kCorrupt;
      if (status.ok() || !may_pass || steady_clock::now() - worked_at_ > kFailoverPatience)
        return status;
      if (std::exchange(shown, status.message()) != status.message())
        std::cerr << shown << "; trying again for a minute\n";
    }
  }

  // Keeps the offsets in `wanted`, unless their streams have ended.
  Status LookAtSource(ClusterPosition& wanted) {
    auto masters = source_.Infos("replication");
    if (!masters.ok()) return masters.status();
    for (size_t i = 0; i < masters.value().size(); ++i) {
      InfoFields& info = masters.value()[i];
      if (info["role"] != "master") return {StatusCode::kBusy, "the source has failed over"};
      ClusterPosition::Stream& stream = wanted.streams[source_.servers()[i].name];
      if (std::exchange(stream.id, info["master_replid"]) != info["master_replid"])
        stream.offset = resp::ParseUnsigned(info["master_repl_offset"]).value_or(0);
    }
    return Status::Ok();
  }

  [[nodiscard]] bool HasReached(InfoFields& shard, const ClusterPosition& wanted) const {
    ClusterPosition own = ClusterPosition::Parse(shard["import_masters"]);
    if (!from_cluster_) {
      own.streams[0] = {shard["master_replid"],
                        resp::ParseUnsigned(shard["slave_repl_offset"]).value_or(0)};
    }
    return shard["import_stage"] == "following" && shard["master_link_status"] == "up" &&
           std::ranges::all_of(own.streams, [&wanted](const auto& stream) {
             const auto goal = wanted.streams.find(stream.first);
             return goal != wanted.streams.end() && stream.second.id == goal->second.id &&
                    stream.second.offset >= goal->second.offset;
           });
  }

  // Waits until each shard has all that the source has now.
  Status CatchUp(steady_clock::duration patience) {
    ClusterPosition wanted;
    const auto began = steady_clock::now();
    for (auto told = began; steady_clock::now() - began < patience && !IsInterrupted();) {
      if (Status status = LookAtSource(wanted); !status.ok()) return status;
      auto shards = target_.Infos();
      if (!shards.ok()) return shards.status();
      std::string behind;
      for (InfoFields& shard : shards.value()) {
        if (HasReached(shard, wanted)) continue;
        if (!shard["import_error"].empty()) {
          return {shard["import_stage"] == "failed" ? StatusCode::kCorrupt : StatusCode::kIo,
                  shard["import_error"]};
        }
        // A follower may not have applied REPLICAOF yet.
        if (shard["import_stage"].empty() && steady_clock::now() - began >= kProgressEvery)
          return {StatusCode::kCorrupt, "Kvorum does not replicate any more: run this again"};
        behind += shard["import_stage"] + ", at byte " + shard["import_offset"] + "\n";
      }
      if (behind.empty()) return Status::Ok();
      if (steady_clock::now() - told >= kProgressEvery) {
        worked_at_ = told = steady_clock::now();
        std::cerr << behind;
      }
      std::this_thread::sleep_for(kLookEvery);
    }
    return {StatusCode::kBusy, IsInterrupted() ? "interrupted" : "Kvorum has not caught up"};
  }

  Status CompareValues() {
    comparison_.emplace(source_.any(), target_.any());
    const auto counts = source_.CountKeys();
    if (!counts.ok() || keys_to_compare_ == 0) return counts.status();
    Status status;
    for (uint8_t database = 0; database < store::kDatabases; ++database) {
      if (!counts.value().contains("db" + std::to_string(database))) continue;
      for (const MigrationEnd::Server& master : source_.servers()) {
        if (status.ok())
          status = comparison_->FirstPass(source_.At(master), database,
                                          keys_to_compare_ / source_.servers().size());
      }
    }
    if (!status.message().starts_with("NOPERM")) return status;
    const std::string text = "cannot compare the values: " + status.message();
    if (!forced_) {
      return {
          StatusCode::kInvalid,
          text + ". Kvorum keeps replicating from Redis. Grant that permission, or add --force"};
    }
    std::cerr << "warning: " << text << '\n';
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

  Status CompareCounts() {
    const std::string differ = "the key counts differ: see INFO keyspace";
    auto old = source_.CountKeys();
    auto own = target_.CountKeys();
    if (!old.ok() || !own.ok()) return old.ok() ? own.status() : old.status();
    for (uint8_t database = 0; database < store::kDatabases; ++database) {
      const std::string name = "db" + std::to_string(database);
      if (old.value()[name] == own.value()[name]) continue;
      const Result<uint64_t> orphans = source_.CountOrphans(database);
      if (!orphans.ok()) {
        return {StatusCode::kCorrupt,
                differ + ". Cannot count the source's orphan keys: " + orphans.status().message()};
      }
      const auto [old_keys, old_ttls] = old.value()[name];
      const auto [own_keys, own_ttls] = own.value()[name];
      if (old_keys != own_keys + orphans.value() || old_ttls < own_ttls ||
          old_ttls > own_ttls + orphans.value())
        return {StatusCode::kCorrupt, differ};
      std::cerr << "warning: orphan keys outside of their master's slots, which no client sees, "
                << "stay behind in " << name << ": " << orphans.value() << '\n';
    }
    return Status::Ok();
  }

  Status PauseAndCheck() {
    Status status = source_.Tell({"CLIENT", "PAUSE", kPauseMs, "WRITE"});
    if (status.ok()) status = CatchUp(kPausedPatience);
    if (status.ok()) status = CompareCounts();
    if (status.ok()) status = comparison_->Finish();
    if (status.ok()) status = indexes_.Verify(AtSource(), target_.any());
    if (status.ok() && from_cluster_) status = CheckMasters();
    // A replica that has taken over is not paused.
    if (status.ok()) status = CatchUp(kPausedPatience);
    return IsInterrupted() ? Status(StatusCode::kBusy, "interrupted") : status;
  }

  Status CutOver() {
    HoldInterrupts();
    std::cout << "3. Pausing writes on Redis" << std::endl;
    if (Status status = PauseAndCheck(); !status.ok()) {
      const bool resumed = source_.Tell({"CLIENT", "UNPAUSE"}).ok();
      std::cerr << (resumed ? "Redis accepts writes again\n"
                            : "Redis may still be paused: send it CLIENT UNPAUSE\n");
      return status;
    }
    std::cout << "4. Cutting over; the key counts and " << comparison_->compared()
              << " compared values are equal" << std::endl;
    // Without a reply, Kvorum may have switched. Then Redis must not take writes.
    if (const auto done = target_.any().Demand(0, {{"REPLICAOF", "NO", "ONE"}}); !done.ok()) {
      return {done.status().code(),
              done.status().message() +
                  ". Redis is still paused: send REPLICAOF NO ONE to Kvorum again"};
    }
    std::cout << "Done. Point your clients to Kvorum. Writes on Redis stay paused for 24 hours.\n";
    return Status::Ok();
  }

  MigrationEnd source_;
  MigrationEnd target_;
  bool from_cluster_ = false;
  steady_clock::time_point worked_at_;
  std::optional<ValueComparison> comparison_;
  NodeAddress from_;
  uint64_t keys_to_compare_;
  bool confirmed_;
  bool forced_;
  IndexMigration indexes_{forced_};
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
