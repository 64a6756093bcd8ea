// SPDX-License-Identifier: Apache-2.0
//
// CLUSTER MIGRATESLOTS, GETSLOTMIGRATIONS and CANCELSLOTMIGRATIONS, and RAFT SLOTSIZES. The state
// machine checks the jobs (store/migration/commands.h).
#include "server/commands/slot_migration.h"

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "disk/files.h"
#include "server/commands/fields.h"
#include "server/commands/local_call.h"
#include "server/commands/shards.h"
#include "server/commands/subcommands.h"
#include "server/config/cluster_id.h"
#include "server/node/migration/slot_sender.h"
#include "server/node/topology/shard_map_cache.h"
#include "store/command/families.h"
#include "store/command/opcode.h"

namespace kvorum::server {
namespace {

using store::MigrationJob;

// Takes two words. Nothing: the error was written.
std::optional<SlotRange> TakeSlotRange(LocalCall& call, store::Argv& words) {
  const int64_t first = resp::ParseInteger(words[0]).value_or(-1);
  const int64_t last = words.size() < 2 ? -1 : resp::ParseInteger(words[1]).value_or(-1);
  if (std::min(first, last) < 0 || std::max(first, last) > kLastHashSlot) {
    call.reply.Error(kErrSlotRange);
  } else if (first > last) {
    call.reply.Error("ERR the first slot of a range is greater than its last");
  } else {
    words = words.subspan(2);
    return SlotRange{static_cast<uint16_t>(first), static_cast<uint16_t>(last)};
  }
  return std::nullopt;
}

// Returns the error, or "".
std::string FindTarget(const LocalCall& call, std::string_view name, MigrationJob& job) {
  for (const Shard& shard : ShardsOf(call)) {
    const auto member = std::ranges::find(shard.members, name, &Shard::Member::name);
    if (member == shard.members.end()) continue;
    job.target = shard.branch;
    job.target_node = member->id;
    return shard.own ? "ERR the target node belongs to this shard" : "";
  }
  return "ERR Unknown node name: " + store::PlainLine(name);
}

// Takes "SLOTSRANGE first last [first last ...] NODE name". Nothing: the error was written.
std::optional<MigrationJob> TakeJob(LocalCall& call, store::Argv& words) {
  const auto fail = [&call](std::string_view error) {
    call.reply.Error(error);
    return std::nullopt;
  };
  // valkey-cli sends the word with its terminating zero byte.
  const std::string_view keyword =
      words[0].substr(0, words[0].size() - (words[0].ends_with('\0') ? 1 : 0));
  if (!resp::EqualsIgnoreCase(keyword, "slotsrange")) return fail(store::kErrSyntax);
  words = words.subspan(1);
  MigrationJob job{.source_node = call.node.config().node_id, .slots = SlotSet::Of(kNoSlots)};
  while (!words.empty() && !resp::EqualsIgnoreCase(words[0], "node")) {
    const std::optional<SlotRange> range = TakeSlotRange(call, words);
    if (!range) return std::nullopt;
    if (job.slots.Overlaps(*range)) return fail("ERR the slot ranges overlap");
    job.slots = job.slots.With(*range);
    if (!job.slots.IsValid()) return fail("ERR a job can have 16 slot ranges");
  }
  if (job.slots.empty() || words.size() < 2) return fail(store::kErrSyntax);
  if (const std::string error = FindTarget(call, words[1], job); !error.empty()) return fail(error);
  words = words.subspan(2);
  return job;
}

void ReplyJob(LocalCall& call, const MigrationJob& job, std::string_view operation,
              const SlotSender::Progress& progress) {
  const uint64_t cluster = ClusterIdOf(call.node.config());
  std::string ranges;
  for (const SlotRange range : job.slots.ranges) {
    ranges += (ranges.empty() ? "" : " ") + std::to_string(range.first) + "-" +
              std::to_string(range.last);
  }
  Fields fields(call.reply.protocol());
  fields.Add("name", ClusterNodeName(job.id, NodeId()));
  fields.Add("operation", operation);
  fields.Add("slot_ranges", ranges);
  fields.Add("target_node", ClusterNodeName(cluster, job.target_node));
  fields.Add("source_node", ClusterNodeName(cluster, job.source_node));
  fields.Add("create_time", job.created_at / 1000);
  fields.Add("last_update_time", job.updated_at / 1000);
  fields.Add("last_ack_time", (progress.acked_at != 0 ? progress.acked_at : job.updated_at) / 1000);
  fields.Add("state", job.StateName());
  fields.Add("message", job.message);
  fields.Add("cow_size", 0);
  fields.Add("remaining_repl_size", progress.backlog_bytes);
  fields.WriteTo(call.reply);
}

std::string TextOfJob(const MigrationJob& job, const std::string& direction, Branch shard) {
  return "slots " + job.Remaining().Text() + " " + direction + " shard " +
         disk::Hex16(shard.value()) + ": " + std::string(job.StateName()) +
         (job.message.empty() ? "" : ", because " + job.message);
}

}  // namespace

void ClusterMigrateSlots(LocalCall& call) {
  std::vector<std::string> logged{"cluster", "migrateslots"};
  for (store::Argv words = call.argv.subspan(2); !words.empty();) {
    const std::optional<MigrationJob> job = TakeJob(call, words);
    if (!job) return;
    job->Save(logged.emplace_back());
  }
  call.next =
      next::AtLeader{std::move(logged), store::StoreIndex().Find(store::Opcode::kMigrateSlots)};
}

void ClusterCancelSlotMigrations(LocalCall& call) {
  call.next = next::AtLeader{{"cluster", "cancelslotmigrations"},
                             store::StoreIndex().Find(store::Opcode::kCancelSlotMigrations)};
}

// The leader knows best. Without one, this node's own state still helps an operator.
void ClusterGetSlotMigrations(LocalCall& call) {
  const Node& node = call.node;
  const raft::Core& core = node.member().core();
  if (!core.IsLeader() && core.leader() != NodeId() && !call.in_transaction) {
    call.next = next::AtLeader{{call.argv.begin(), call.argv.end()}};
    return;
  }
  const store::MigrationState& state = node.machine().migration();
  const size_t shown =
      std::min<size_t>(state.jobs.size(), std::ranges::count_if(state.jobs, &MigrationJob::IsOpen) +
                                              store::kMaxMigrationJobs);
  call.reply.Array(shown + (state.arrival ? 1 : 0));
  if (state.arrival) ReplyJob(call, state.arrival->header.job, "IMPORT", {});
  for (size_t age = 1; age <= shown; ++age) {
    const MigrationJob& job = state.jobs[state.jobs.size() - age];
    ReplyJob(call, job, "EXPORT",
             &job == state.Current() ? node.slot_sender().progress() : SlotSender::Progress());
  }
}

void RaftSlotSizes(LocalCall& call) {
  store::Argv words = call.argv.subspan(2);
  if (!words.empty() && words.size() != 2) return store::ReplyWrongArity(call.row, call.reply);
  const std::optional<SlotRange> range = words.empty() ? SlotRange() : TakeSlotRange(call, words);
  if (!range || !HasItsKeys(call)) return;
  const store::Machine& machine = call.node.machine();
  std::vector<std::pair<uint16_t, store::Machine::SlotSize>> sizes;
  for (uint16_t slot = range->first; slot <= range->last; ++slot) {
    if (!machine.group().own.slots.Has(slot)) continue;
    if (const auto size = machine.SizeOfSlot(slot); size.keys > 0) sizes.emplace_back(slot, size);
  }
  call.reply.Array(sizes.size());
  for (const auto& [slot, size] : sizes) {
    call.reply.Array(3);
    call.reply.Integer(slot);
    call.reply.Integer(Signed(size.keys));
    call.reply.Integer(Signed(size.bytes));
  }
}

MigrationStatus MigrationStatusOf(const Node& node) {
  constexpr UnixMs kFailureShownMs = 3'600'000;
  const store::MigrationState& state = node.machine().migration();
  MigrationStatus status;
  for (const MigrationJob& job : state.jobs) {
    status.open_jobs += job.IsOpen() ? 1 : 0;
    if (job.state != MigrationJob::State::kFailed ||
        job.created_at != state.jobs.back().created_at ||
        node.member().log_time() - job.updated_at >= kFailureShownMs)
      continue;
    status.has_failed = true;
    status.text = TextOfJob(job, "to", job.target);
  }
  if (const MigrationJob* const job = state.Current()) {
    status.waits = job->state != MigrationJob::State::kCopying;
    status.text = TextOfJob(*job, "to", job->target);
    if (!status.waits && node.member().core().IsLeader()) {
      const SlotSender::Progress progress = node.slot_sender().progress();
      status.text += ", " + std::to_string(progress.percent) + " % of the keys, " +
                     std::to_string(progress.sent_bytes >> 20) + " MiB sent";
    }
  } else if (state.arrival) {
    status.waits = state.arrival->IsReady();
    status.text = TextOfJob(state.arrival->header.job, "from", state.arrival->header.source);
  }
  return status;
}

}  // namespace kvorum::server
