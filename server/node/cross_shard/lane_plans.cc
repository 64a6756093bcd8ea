// SPDX-License-Identifier: Apache-2.0
#include "server/node/cross_shard/lane_plans.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/rng.h"
#include "resp/format.h"
#include "resp/reply_reader.h"
#include "store/command/cursor.h"
#include "store/command/families.h"
#include "store/command/index.h"
#include "store/entry/exec.h"
#include "store/entry/slot_use.h"
#include "store/keyspace/limits.h"
#include "store/keyspace/slot.h"

namespace kvorum::server {
namespace {

using resp::ReplyView;
using store::Merge;
using PartReplies = std::span<const std::string>;
using PartArgv = std::vector<std::string>;

// ---- replies of parts ---------------------------------------------------------------------------

bool IsError(std::string_view reply) { return reply.starts_with('-'); }

// A write that has run in part must not get an error that invites a retry. True: a part has failed,
// and the error was written.
bool ReplyFailure(PartReplies replies, bool writes, resp::Reply& reply) {
  const auto failed = std::ranges::find_if(replies, IsError);
  if (failed == replies.end()) return false;
  const auto may_have_run = [](std::string_view one) {
    return !IsError(one) || one.starts_with("-INDOUBT");
  };
  if (writes && replies.size() > 1 && std::ranges::any_of(replies, may_have_run)) {
    reply.Error("INDOUBT this command may have changed only some of its keys: " +
                failed->substr(1, failed->size() - 3));
  } else {
    reply.Raw(*failed);
  }
  return true;
}

void ReplyMerged(Merge merge, PartReplies replies, resp::Reply& reply) {
  if (merge == Merge::kOk) return reply.Ok();
  int64_t sum = 0;
  for (const std::string& one : replies) sum += ReplyView(one).Number();
  if (merge == Merge::kSum) return reply.Integer(sum);
  reply.Array(static_cast<size_t>(sum));
  for (const std::string& one : replies) reply.Raw(ReplyView(one).Body());
}

// `part_of`: for each key, the part that has it.
void ReplyByPosition(const std::vector<size_t>& part_of, PartReplies replies, resp::Reply& reply) {
  std::vector<std::string_view> rests;
  for (const std::string& one : replies) rests.push_back(ReplyView(one).Body());
  reply.Array(part_of.size());
  for (const size_t part : part_of) {
    const size_t length = resp::ReplyLength(rests[part]);
    reply.Raw(rests[part].substr(0, length));
    rests[part].remove_prefix(length);
  }
}

// The replies are a key and a size for each shard.
void ReplyRandom(uint64_t seed, PartReplies replies, resp::Reply& reply) {
  Rng rng(seed);
  std::string_view chosen = replies.front();
  uint64_t keys = 0;
  for (size_t i = 0; i < replies.size(); i += 2) {
    const bool has_key = replies[i].starts_with('$') && ReplyView(replies[i]).Number() >= 0;
    if (!has_key) continue;
    const auto size =
        static_cast<uint64_t>(std::max<int64_t>(ReplyView(replies[i + 1]).Number(), 1));
    keys += size;
    if (rng.Below(keys) < size) chosen = replies[i];
  }
  reply.Raw(chosen);
}

// The first reply is from the client's own shard. A shard that fails has no say.
void ReplyAllHave(PartReplies replies, resp::Reply& reply) {
  if (IsError(replies.front())) return reply.Raw(replies.front());
  std::vector<bool> known(ReplyView(replies.front()).Elements().size(), true);
  for (const std::string& one : replies) {
    const std::vector<ReplyView> flags = ReplyView(one).Elements();
    for (size_t i = 0; i < std::min(flags.size(), known.size()); ++i)
      known[i] = known[i] && flags[i].Number() != 0;
  }
  reply.Array(known.size());
  for (const bool is_known : known) reply.Integer(is_known ? 1 : 0);
}

// ---- plans --------------------------------------------------------------------------------------

Branch ShardOf(const ShardMapCache& groups, uint16_t slot) {
  const store::GroupRecord* const owner = groups.OwnerOf(slot);
  return owner == nullptr ? groups.branch() : owner->branch;
}

// A cursor is a slot and a hash, and all shards have the same hash seed. The shard of that slot
// answers, and its reply is cut off at the end of the slot's range.
LanePlan PlanScan(const ShardMapCache& groups, store::Argv argv) {
  const store::CursorFormat format(store::kMinimumLevel);
  const auto slot_at = [format](std::string_view cursor) {
    return format.Parse(cursor).value_or(0) >> store::kCursorHashBits;
  };
  const auto slot = static_cast<uint16_t>(std::min<uint64_t>(slot_at(argv[1]), kLastHashSlot));
  const store::GroupRecord& owner = *groups.OwnerOf(slot);
  uint64_t end = slot;
  while (end <= kLastHashSlot && groups.OwnerOf(static_cast<uint16_t>(end)) == &owner) ++end;
  const auto combine = [format, slot_at, end](PartReplies replies, resp::Reply& reply) {
    if (ReplyFailure(replies, /*writes=*/false, reply)) return;
    const std::vector<ReplyView> answer = ReplyView(replies.front()).Elements();
    const std::string_view cursor = answer.front().Text();
    if (end > kLastHashSlot || (cursor != "0" && slot_at(cursor) < end))
      return reply.Raw(replies.front());
    std::vector<ReplyView> keys = answer.back().Elements();
    std::erase_if(keys, [end](ReplyView key) { return store::SlotOf(key.Text()) >= end; });
    format.Reply(reply, end << store::kCursorHashBits);
    reply.Array(keys.size());
    for (const ReplyView key : keys) reply.Raw(key.bytes());
  };
  return {{{owner.branch, PartArgv(argv.begin(), argv.end())}}, combine, /*by_shard=*/true};
}

// A command with a key too many gets its error from the shard, as a whole.
bool SplitsStep(const store::CommandRow& row, store::Argv argv) {
  return SplitsBySlot(row) && (argv.size() - 1) % static_cast<size_t>(row.keys.step) == 0;
}

// A command of a transaction, or the reply of one that the client's node has executed.
struct Step {
  std::string reply{};
  decltype(LanePlan::combine) combine{};
  std::vector<std::pair<size_t, size_t>> places{};  // of its parts: transaction, and rank in it
};

void ReplySteps(const std::vector<Step>& steps, PartReplies replies, resp::Reply& reply) {
  std::vector<std::vector<ReplyView>> elements;
  for (const std::string& one : replies) elements.push_back(ReplyView(one).Elements());
  reply.Array(steps.size());
  for (const Step& step : steps) {
    PartArgv own;
    for (const auto& [part, rank] : step.places)
      own.emplace_back(elements.at(part).at(rank).bytes());
    step.combine ? step.combine(own, reply) : reply.Raw(own.empty() ? step.reply : own.front());
  }
}

LanePlan PlanTransaction(const ShardMapCache& groups, store::Argv exec) {
  LanePlan plan;
  std::map<uint16_t, size_t> by_slot;
  std::vector<Step> steps;
  bool writes = false;
  std::vector<std::string_view> argv;
  for (const std::string_view bytes : exec.subspan(store::kExecWatchesAt + 1)) {
    uint8_t database = 0;
    if (!store::DecodeStep(bytes, database, argv)) {
      steps.push_back({std::string(bytes.substr(1))});
      continue;
    }
    const store::CommandRow& row = *store::StoreIndex().FindFor(argv);
    writes |= row.route == store::Route::kWrite;
    LanePlan parts =
        SplitsStep(row, argv) ? PlanBySlot(groups, row, argv) : PlanInSlot(groups, 0, argv);
    Step& step = steps.emplace_back(Step{.combine = std::move(parts.combine)});
    for (const LanePart& part : parts.parts) {
      const BorrowedArgv words(part.argv.begin(), part.argv.end());
      store::KeyList keys;
      store::KeysOf(row, words, keys);
      const uint16_t slot = store::SlotOf(keys.front());
      const auto [at, is_new] = by_slot.try_emplace(slot, plan.parts.size());
      if (is_new) {
        plan.parts.push_back({.shard = ShardOf(groups, slot),
                              .argv = {std::string(exec[0]), std::string(keys.front()),
                                       store::EncodeWatches(Index(), {})},
                              .form = store::ExecRow().opcode});
      }
      PartArgv& transaction = plan.parts[at->second].argv;
      step.places.emplace_back(at->second, transaction.size() - store::kExecWatchesAt - 1);
      transaction.push_back(
          store::WithStepUser(store::StepUser(bytes), store::EncodeStep(database, words)));
    }
  }
  plan.combine = [writes, steps = std::move(steps)](PartReplies replies, resp::Reply& reply) {
    if (!ReplyFailure(replies, writes, reply)) ReplySteps(steps, replies, reply);
  };
  return plan;
}

}  // namespace

bool IsSplittableTransaction(store::Argv argv) {
  bool splits = !store::HasConditions(argv);
  store::ForEachWatch(argv[store::kExecWatchesAt],
                      [&](Index, uint8_t, std::string_view) { splits = false; });
  std::vector<std::string_view> step;
  for (const std::string_view bytes : argv.subspan(store::kExecWatchesAt + 1)) {
    uint8_t database = 0;
    if (!store::DecodeStep(bytes, database, step)) continue;
    const store::CommandRow* const row = store::StoreIndex().FindFor(step);
    if (row == nullptr || !store::CheckArity(*row, step.size())) return false;
    store::SlotUse use;
    use.Add(*row, step);
    splits &= use.slot && (!use.several || SplitsStep(*row, step));
  }
  return splits;
}

bool SplitsBySlot(const store::CommandRow& row) {
  return row.TakesKeys() && row.merge != Merge::kNone;
}

bool AsksAllShards(const store::CommandRow& row) {
  if (row.route != store::Route::kRead) return false;
  const Merge merge = row.merge;
  return merge == Merge::kAllHave || merge == Merge::kRules;
}

LanePlan PlanInSlot(const ShardMapCache& groups, uint16_t slot, store::Argv argv) {
  LanePlan plan;
  plan.parts.push_back({ShardOf(groups, slot), PartArgv(argv.begin(), argv.end())});
  return plan;
}

LanePlan PlanBySlot(const ShardMapCache& groups, const store::CommandRow& row, store::Argv argv) {
  if (&row == &store::ExecRow()) return PlanTransaction(groups, argv);
  LanePlan plan;
  std::map<uint16_t, size_t> by_slot;
  std::vector<size_t> part_of;
  const auto step = static_cast<size_t>(row.keys.step);
  // Each part repeats the arguments behind the last key, such as the path of JSON.MGET.
  const store::Argv shared = argv.last(static_cast<size_t>(-row.keys.last - 1));
  for (size_t i = 1; i + step <= argv.size() - shared.size(); i += step) {
    const uint16_t slot = store::SlotOf(argv[i]);
    const auto [part, is_new] = by_slot.try_emplace(slot, plan.parts.size());
    if (is_new) plan.parts.push_back({ShardOf(groups, slot), {std::string(argv[0])}});
    for (const std::string_view word : argv.subspan(i, step))
      plan.parts[part->second].argv.emplace_back(word);
    part_of.push_back(part->second);
  }
  for (LanePart& part : plan.parts) part.argv.insert(part.argv.end(), shared.begin(), shared.end());
  plan.combine = [&row, part_of = std::move(part_of)](PartReplies replies, resp::Reply& reply) {
    if (ReplyFailure(replies, row.route == store::Route::kWrite, reply)) return;
    const Merge merge = row.merge;
    merge == Merge::kByPosition ? ReplyByPosition(part_of, replies, reply)
                                : ReplyMerged(merge, replies, reply);
  };
  return plan;
}

LanePlan PlanByShard(const ShardMapCache& groups, const store::CommandRow& row, store::Argv argv,
                     uint64_t seed) {
  const Merge merge = row.merge;
  if (merge == Merge::kCursor) return PlanScan(groups, argv);
  LanePlan plan{.by_shard = true};
  const auto add = [&](Branch shard) {
    plan.parts.push_back({shard, PartArgv(argv.begin(), argv.end())});
    if (merge == Merge::kRandom) plan.parts.push_back({shard, {"dbsize"}, /*as_node=*/true});
  };
  add(groups.branch());
  for (const auto& [branch, record] : groups.records()) {
    const bool has_say = merge == Merge::kAllHave ? groups.IsUp(record) : !record.slots.empty();
    // A shard below the command's level has nothing to list.
    const bool is_too_old = groups.LeadershipOf(branch).level.value_or(row.level) < row.level;
    if (branch != groups.branch() && has_say && !(merge == Merge::kRules && is_too_old))
      add(branch);
  }
  plan.combine = [&row, merge, seed](PartReplies replies, resp::Reply& reply) {
    if (merge == Merge::kAllHave) return ReplyAllHave(replies, reply);
    if (ReplyFailure(replies, row.route == store::Route::kWrite, reply)) return;
    merge == Merge::kRandom ? ReplyRandom(seed, replies, reply)
                            : ReplyMerged(merge, replies, reply);
  };
  return plan;
}

}  // namespace kvorum::server
