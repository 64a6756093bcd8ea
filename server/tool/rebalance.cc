// SPDX-License-Identifier: Apache-2.0
//
// kvorum-tool rebalance: evens out the shards, or drains and retires one. It runs one migration at
// a time, so a run that is interrupted leaves at most that one, which ends by itself.
#include "server/tool/rebalance.h"

#include <algorithm>
#include <iostream>

#include "resp/format.h"
#include "server/config/first_groups.h"
#include "server/tool/address_files.h"
#include "server/tool/commands.h"
#include "server/tool/rebalance_plan.h"
#include "server/tool/source_check.h"
#include "store/keyspace/feature.h"
#include "store/keyspace/limits.h"
#include "store/migration/commands.h"
#include "store/users/user.h"

namespace kvorum::server {
namespace {

// A failover repeats only the running job.
constexpr uint64_t kMostJobBytes = uint64_t{1} << 30;

// A shard's memory, in bytes.
struct Memory {
  uint64_t most;  // 0: no limit
  uint64_t used;
  uint64_t gained = 0;
  uint64_t unknown = 0;
  std::string limit = "maxmemory";  // the name of `most` in an error
};

// The leader knows a change before the map does.
SlotSet OwnSlotsOf(const NodeStatus& leader) {
  SlotSet slots = SlotSet::Of(kNoSlots);
  for (const std::string_view word : store::WordsOf(leader.raft.at("slots")))
    slots.ranges.push_back(ParseSlotRange(word).value_or(kNoSlots));
  return slots;
}

class Rebalancing {
 public:
  Rebalancing(ClusterJob& job, const ToolArguments& arguments, bool is_unattended)
      : arguments_(arguments), job_(job), is_unattended_(is_unattended) {}

  Status Run() {
    const std::string by = arguments_.Option("--by", "bytes");
    Status status = FindDrained();
    if (status.ok()) status = job_.Await([this] { return Measure(); });
    if (status.ok() && arguments_.Has("--retire") && !arguments_.Has("--dry-run"))
      status = job_.DemandPermission(job_.shards().front(), "RETIRE");
    if (status.ok())
      status = Plan(by == "bytes" ? bytes_ : by == "keys" ? keys_ : SlotWeights(store::kSlots, 1));
    if (!status.ok() || arguments_.Has("--dry-run")) return status;
    if (status = MoveAll(); !status.ok()) return status;
    if (arguments_.Has("--retire")) return Retire();
    if (is_unattended_) return Status::Ok();
    std::cout << (drained_.empty()
                      ? "Done.\n"
                      : "Done. Shard " + drained_ + " has no slots; --retire removes it.\n");
    return Status::Ok();
  }

 private:
  Status FindDrained() {
    if (!arguments_.Has("--drain")) return Status::Ok();
    const Result<ShardStatus> shard = job_.FindShard(arguments_.Option("--drain"));
    if (arguments_.Option("--drain").empty()) return job_.AskForShard("--drain");
    if (!shard.ok())
      return Refusal("there is no such shard; it may be retired already. See kvorum-tool status");
    drained_ = shard.value().id;
    return job_.shards().size() > 1 ? Status::Ok() : Refusal("the only shard cannot be drained");
  }

  Status Measure() {
    ids_.clear();
    slots_.clear();
    size_t slots = 0;
    for (const ShardStatus& shard : job_.shards()) {
      const NodeStatus* const leader = shard.Leader();
      if (leader == nullptr) return NoLeaderYet(shard);
      if (leader->Number("slot_migration_jobs") > 0 && !arguments_.Has("--dry-run"))
        return NotYet(leader->raft.at("slot_migration"));
      ids_.push_back(shard.id);
      slots += slots_.emplace_back(OwnSlotsOf(*leader)).size();
    }
    if (slots != store::kSlots) return NotYet("an owner for each slot");
    keys_ = bytes_ = SlotWeights(store::kSlots);
    for (const ShardStatus& shard : job_.shards()) {
      if (Status status = ReadSizes(shard); !status.ok()) return status;
    }
    return Status::Ok();
  }

  // In parts, which the leader's clients do not notice.
  Status ReadSizes(const ShardStatus& shard) {
    constexpr uint32_t kSlotsAtOnce = 512;
    for (uint32_t first = 0; first < store::kSlots; first += kSlotsAtOnce) {
      const auto sizes = job_.TellLeader(shard, {"RAFT", "SLOTSIZES", std::to_string(first),
                                                 std::to_string(first + kSlotsAtOnce - 1)});
      if (!sizes.ok()) return sizes.status();
      const auto number = [&sizes](size_t i) {
        return resp::ParseUnsigned(sizes.value()[i]).value_or(0);
      };
      for (size_t i = 0; i + 2 < sizes.value().size(); i += 3) {
        keys_[number(i) % store::kSlots] = number(i + 1);
        bytes_[number(i) % store::kSlots] = number(i + 2);
      }
    }
    return Status::Ok();
  }

  [[nodiscard]] std::string Describe(const SlotSet& slots) const {
    if (slots.empty()) return "no slots";
    return "slots " + slots.Text() + " (" + std::to_string(WeightOf(keys_, slots)) + " keys, " +
           std::to_string(WeightOf(bytes_, slots)) + " bytes)";
  }

  Status Plan(const SlotWeights& weights) {
    std::optional<size_t> drained;
    if (!drained_.empty()) drained = std::ranges::find(ids_, drained_) - ids_.begin();
    if (drained == ids_.size()) return job_.AskForShard("--drain");
    std::vector<SlotSet> after = slots_;
    moves_ = PlanMoves(after, weights, drained);
    WarnOfRunningJobs();
    std::cout << (moves_.empty() ? "Plan: nothing to move.\n" : "Plan:\n");
    for (const SlotMove& move : moves_) {
      std::cout << "  move " << Describe(SlotSet::Of(move.range)) << " from shard "
                << ids_[move.from] << " to " << ids_[move.to] << '\n';
    }
    std::cout << "Result:\n";
    for (size_t i = 0; i < after.size(); ++i)
      std::cout << "  shard " << ids_[i] << ": " << Describe(after[i]) << std::endl;
    if (drained && !after[*drained].empty())
      return Refusal("the other shards have too many slot ranges");
    if (drained && arguments_.Has("--retire")) WarnOfUndoData(job_.shards()[*drained]);
    if (arguments_.Has("--force") || (moves_.empty() && !drained)) return Status::Ok();
    const Status status = CheckSharedState();
    return status.ok() ? CheckMemory() : status;
  }

  // Only a dry run meets them.
  void WarnOfRunningJobs() const {
    for (const ShardStatus& shard : job_.shards()) {
      if (shard.Leader()->Number("slot_migration_jobs") == 0) continue;
      std::cerr << "warning: the plan does not include the migration of "
                << shard.Leader()->raft.at("slot_migration") << '\n';
    }
  }

  void WarnOfUndoData(const ShardStatus& shard) {
    const auto flushes = job_.TellLeader(shard, {"RAFT", "BACKUP", "FLUSHES"});
    if (flushes.ok() && !flushes.value().empty())
      std::cerr << "warning: undo-flush cannot undo this shard's flushes once it is retired\n";
  }

  // Users, functions and settings do not move with the slots. The nodes report a difference only
  // when it lasts, so the functions, which any client can load in one shard, are also read here.
  Status CheckSharedState() {
    const auto refusal = [](const std::string& what) {
      return Refusal("the shards differ in " + what +
                     ". Nothing has moved. Set them through a proxy port, or add --force");
    };
    const auto rows = job_.TellLeader(job_.shards().front(), {"RAFT", "SHARDS"});
    if (!rows.ok()) return rows.status();
    for (size_t i = 1; i < rows.value().size(); ++i) {
      if (rows.value()[i - 1] == "differs_in" && rows.value()[i] != "nothing")
        return refusal(rows.value()[i]);
    }
    FunctionComparison functions;
    for (const ShardStatus& shard : job_.shards()) {
      RoutedClient leader(job_.cluster(), *shard.Leader());
      functions.Add(leader);
    }
    return functions.AreEqual() ? Status::Ok() : refusal("functions");
  }

  // A shard with an eviction policy would make room by itself, and lose keys. Without maxmemory,
  // the keys may fit where their indexes do not, and the shard would drop those.
  Result<Memory> MemoryOf(const ShardStatus& shard) {
    const NodeStatus& leader = *shard.Leader();
    const auto number = [&leader](const char* field) {
      return resp::ParseUnsigned(leader.Info(field)).value_or(0);
    };
    Memory memory{number("maxmemory"), number("used_memory")};
    if (memory.most != 0) return memory;
    RoutedClient client(job_.cluster(), leader);
    auto search = InfoOf(client, "search");
    if (!search.ok()) return NotYet(leader.Name() + ": " + search.status().message());
    if (resp::ParseUnsigned(search.value()["search_number_of_indexes"]).value_or(0) != 0) {
      memory.limit = "memory for keys and search indexes";
      memory.most = number("maxmemory_hard");
    }
    return memory;
  }

  // The bytes that the sample has missed in a source may be one huge key among those that move.
  [[nodiscard]] Status CheckMemory() {
    std::vector<Memory> shards;
    for (const ShardStatus& shard : job_.shards()) {
      const Result<Memory> memory = MemoryOf(shard);
      if (!memory.ok()) return memory.status();
      shards.push_back(memory.value());
    }
    for (const SlotMove& move : moves_) {
      const uint64_t used = shards[move.from].used;
      Memory& target = shards[move.to];
      target.gained += WeightOf(bytes_, SlotSet::Of(move.range));
      target.unknown =
          std::max(target.unknown, used - std::min(used, WeightOf(bytes_, slots_[move.from])));
      const uint64_t needed = target.used + target.gained + target.unknown;
      if (target.most == 0 || target.gained == 0 || needed <= target.most) continue;
      return Refusal(
          job_.shards()[move.to].Name() + " may need " + std::to_string(needed) +
          " bytes, and its " + target.limit + " is " + std::to_string(target.most) +
          ". Nothing has moved. Raise that, or add --force to let its policy evict keys");
    }
    return Status::Ok();
  }

  // The result of a step whose shard is not on the map. Another run may have finished the drain.
  [[nodiscard]] Status Missing(const std::string& id) const {
    if (Status status = ConfirmShards(job_.shards()); !status.ok() || id == drained_) return status;
    return Refusal("shard " + id + " has been retired meanwhile");
  }

  // Clients may have filled the target since the plan was made.
  Status CheckRoomFor(const SlotMove& move) {
    const Result<ShardStatus> target = job_.FindShard(ids_[move.to]);
    if (!target.ok()) return Missing(ids_[move.to]);
    if (target.value().Leader() == nullptr) return NoLeaderYet(target.value());
    const Result<Memory> found = MemoryOf(target.value());
    if (!found.ok()) return found.status();
    const Memory& memory = found.value();
    const uint64_t gained = WeightOf(bytes_, SlotSet::Of(move.range));
    const uint64_t needed = memory.used + gained;
    if (memory.most == 0 || gained == 0 || needed <= memory.most) return Status::Ok();
    return Refusal(target.value().Name() + " would need " + std::to_string(needed) +
                   " bytes with the slots " + move.range.Text() + ", and its " + memory.limit +
                   " is " + std::to_string(memory.most) +
                   ". Raise that, or add --force to let its policy evict keys");
  }

  Status MoveAll() {
    std::vector<SlotMove> jobs;
    for (const SlotMove& move : moves_) {
      for (const SlotRange part : PartsOf(move, bytes_, kMostJobBytes))
        jobs.push_back({move.from, move.to, part});
    }
    for (size_t done = 0; const SlotMove& job : jobs) {
      newest_job_.reset();
      Status status = is_unattended_ && !arguments_.Has("--force")
                          ? job_.Await([&] { return CheckRoomFor(job); })
                          : Status::Ok();
      if (status.ok()) status = job_.Await([&] { return Advance(job); });
      if (!status.ok()) return status;
      slots_[job.from] = slots_[job.from].Without(job.range);
      std::cout << ++done << " of " << jobs.size() << ": moved slots " << job.range.Text()
                << " to shard " << ids_[job.to] << std::endl;
    }
    return Status::Ok();
  }

  Status Advance(const SlotMove& move) {
    const Result<ShardStatus> source = job_.FindShard(ids_[move.from]);
    const Result<ShardStatus> target = job_.FindShard(ids_[move.to]);
    if (!source.ok() || !target.ok()) return Missing(ids_[target.ok() ? move.from : move.to]);
    const auto jobs = job_.TellLeader(source.value(), {"CLUSTER", "GETSLOTMIGRATIONS"});
    const auto node = job_.TellLeader(target.value(), {"CLUSTER", "MYID"});
    if (!jobs.ok() || !node.ok()) return jobs.ok() ? node.status() : jobs.status();
    ReplyFields newest = FieldsOf(jobs.value());
    const bool is_new = newest_job_.value_or(newest["name"]) != newest["name"];
    const std::string& state = newest["state"];
    const std::string name = "the migration of slots " + move.range.Text();
    const NodeStatus& leader = *source.value().Leader();
    if (state == "waiting" || state == "copying" || state == "handing-over")
      return NotYet(leader.Number("slot_migration_jobs") > 0 ? leader.raft.at("slot_migration")
                                                             : name);
    const std::string first = std::to_string(move.range.first);
    const std::string last = std::to_string(move.range.last);
    if (OwnSlotsOf(*target.value().Leader()).Contains(move.range) ||
        (is_new && state == "success" && newest["slot_ranges"] == first + "-" + last))
      return Status::Ok();
    if (is_new && state == "cancelled") return Refusal(name + " was cancelled");
    if (is_new && state == "failed") return Refusal(name + " has failed: " + newest["message"]);
    if (!drained_.empty() && !OwnSlotsOf(leader).Minus(slots_[move.from]).empty()) {
      // During a failover, a leader may still show slots that have moved away.
      if (Status status = ConfirmShards(job_.shards()); !status.ok()) return status;
      return Refusal("another run has moved slots to shard " + drained_ + ", so this drain ends");
    }
    newest_job_ = newest["name"];
    const auto sent = job_.TellLeader(source.value(), {"CLUSTER", "MIGRATESLOTS", "SLOTSRANGE",
                                                       first, last, "NODE", node.value().at(0)});
    // A new leader may not have applied the job of an earlier attempt when it was asked.
    return sent.ok() || sent.status().message().starts_with(store::kErrAnotherJob) ? NotYet(name)
                                                                                   : sent.status();
  }

  // The shard vanishes from the survey before all others have recorded that, so its nodes are kept.
  Status Retire() {
    Status status = job_.Await(
        [this] { return job_.FindShard(drained_).ok() ? Status::Ok() : Missing(drained_); });
    if (!status.ok()) return status;
    const Result<ShardStatus> found = job_.FindShard(drained_);
    if (!found.ok()) {
      std::cout << "Another run has retired shard " << drained_ << ".\n";
      return Status::Ok();
    }
    const ShardStatus& shard = found.value();
    std::vector<NodeStatus> nodes = shard.nodes;
    status = job_.Await([&] {
      if (const auto now = job_.FindShard(drained_); now.ok()) nodes = now.value().nodes;
      // A frozen node would hold up the others for the time of a reply.
      std::erase_if(nodes, [](const NodeStatus& node) { return !node.Answers(); });
      std::ranges::stable_partition(nodes, [](const auto& node) { return node.role == "leader"; });
      if (nodes.empty()) return NoLeaderYet(shard);
      Status last;
      for (const NodeStatus& node : nodes) {
        const auto reply = job_.cluster().Ask(node, {"RAFT", "RETIRE"});
        if (reply.ok() || reply.status().message().starts_with("ERR") ||
            reply.status().message().starts_with("NOPERM"))
          return reply.status();
        if (last.ok() || !reply.status().message().starts_with("MOVED")) last = reply.status();
      }
      return NotYet(shard.Name() + ": " + last.message());
    });
    if (!status.ok()) return status;
    UpdateAddressFiles(job_, drained_);
    std::cout
        << "Shard " << drained_
        << " is retired. Take its nodes out of the load balancer and Prometheus, and stop them:\n";
    for (const NodeStatus& node : shard.nodes) std::cout << "  " << node.address << '\n';
    return Status::Ok();
  }

  const ToolArguments& arguments_;
  ClusterJob& job_;
  bool is_unattended_;
  std::string drained_;  // an id
  std::vector<std::string> ids_;
  std::vector<SlotSet> slots_;  // at the time of the plan, without those that have moved away
  SlotWeights keys_;
  SlotWeights bytes_;
  std::vector<SlotMove> moves_;
  std::optional<std::string> newest_job_;  // at the source, before this run's
};

}  // namespace

Status Rebalance(const ToolArguments& arguments) {
  const std::string by = arguments.Option("--by", "bytes");
  if (by != "bytes" && by != "keys" && by != "slots")
    return Refusal("--by takes bytes, keys or slots");
  if (arguments.Has("--retire") && !arguments.Has("--drain"))
    return Refusal("--retire needs --drain SHARD");
  ClusterJob job(arguments);
  const Status status = job.Begin();
  return status.ok() ? Rebalancing(job, arguments, /*is_unattended=*/false).Run() : status;
}

Status RebalanceUnattended(ClusterJob& job, const std::string& retiring) {
  ToolArguments arguments = job.arguments();
  arguments.options["--by"] = "slots";
  if (!retiring.empty()) arguments.options.insert({{"--drain", retiring}, {"--retire", ""}});
  return Rebalancing(job, arguments, /*is_unattended=*/true).Run();
}

}  // namespace kvorum::server
