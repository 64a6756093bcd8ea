// SPDX-License-Identifier: Apache-2.0
//
// RAFT DIVIDE: makes a new group of some learners, and gives it a range of slots
// (raft/division.cc).
#include <algorithm>
#include <string>

#include "server/commands/fields.h"
#include "server/commands/local_call.h"
#include "server/commands/numbered_shards.h"
#include "server/commands/subcommands.h"
#include "server/config/error_prefixes.h"
#include "server/node/execute/wait_list.h"
#include "server/node/session/sessions.h"
#include "server/node/session/split_risks.h"
#include "server/node/session/statistics.h"
#include "server/node/topology/shard_map_cache.h"
#include "store/command/options.h"
#include "store/entry/import.h"
#include "store/keyspace/capture_rules.h"
#include "store/keyspace/migration_state.h"

namespace kvorum::server {
namespace {

struct DivisionPlan {
  raft::Configuration::Ids founders;
  std::optional<SlotRange> range;
  int64_t percent = 0;
  std::optional<int64_t> shard;  // the new shard's number, with node-id auto
  bool dry_run = false;
  bool force = false;
};

bool ParseDivision(LocalCall& call, DivisionPlan& plan) {
  size_t at = 2;
  for (; at < call.argv.size() && resp::ParseInteger(call.argv[at]) > 0; ++at)
    plan.founders.emplace_back(*resp::ParseUnsigned(call.argv[at]));
  std::ranges::sort(plan.founders);
  store::Options options(call.argv, at);
  while (options.Next()) {
    if (options.Is("empty") && !plan.range) {
      plan.range = kNoSlots;
    } else if (options.Is("slots") && plan.range != kNoSlots) {
      const int64_t first = options.Integer();
      const int64_t last = options.Integer();
      if (first < 0 || first > last || last > kLastHashSlot)
        options.Fail("ERR SLOTS takes a first and a last slot within 0-16383");
      plan.range = {static_cast<uint16_t>(first), static_cast<uint16_t>(last)};
    } else if (options.Is("keys")) {
      const std::string_view share = options.Argument();
      if (share.ends_with('%'))
        plan.percent = resp::ParseInteger(share.substr(0, share.size() - 1)).value_or(0);
      if (plan.percent < 1 || plan.percent > 99)
        options.Fail("ERR KEYS takes a share from 1% to 99%");
    } else if (options.Is("shard")) {
      plan.shard = options.Integer();
    } else if (options.Is("dryrun")) {
      plan.dry_run = true;
    } else if (options.Is("force")) {
      plan.force = true;
    } else {
      options.Syntax();
    }
  }
  if (plan.founders.empty() || plan.range.has_value() == (plan.percent != 0)) options.Syntax();
  return options.Finish(call.reply);
}

// By slot. Slots of other groups are empty.
using SlotSizes = std::vector<store::Machine::SlotSize>;

SlotSizes SizesOf(const store::Machine& machine) {
  SlotSizes sizes(store::kSlots);
  for (uint16_t slot = 0; slot <= kLastHashSlot; ++slot) {
    if (machine.group().own.slots.Has(slot)) sizes[slot] = machine.SizeOfSlot(slot);
  }
  return sizes;
}

store::Machine::SlotSize SumOf(const SlotSizes& sizes, SlotRange range) {
  store::Machine::SlotSize sum;
  for (const auto& one : std::span(sizes).subspan(range.first, range.size()))
    sum = {sum.keys + one.keys, sum.bytes + one.bytes};
  return sum;
}

// The upper end of one of the group's ranges whose bytes come nearest to the share. Among equal
// ones, the number of slots decides.
SlotRange RangeWithShare(const SlotSizes& sizes, const SlotSet& own, int64_t percent) {
  const auto miss = [percent](size_t part, size_t whole) {
    return std::abs(100 * Signed(part) - percent * Signed(whole));
  };
  const size_t all_bytes = SumOf(sizes, {}).bytes;
  const size_t all_slots = own.size();
  SlotRange best = own.ranges.back();
  std::pair least(INT64_MAX, INT64_MAX);
  for (const SlotRange range : own.ranges) {
    size_t bytes = 0;
    for (size_t slots = 1; slots <= range.size() && slots < all_slots; ++slots) {
      const auto first = static_cast<uint16_t>(range.last + 1 - slots);
      bytes += sizes[first].bytes;
      const std::pair misses(miss(bytes, all_bytes), miss(slots, all_slots));
      if (misses < least) best = {first, range.last};
      least = std::min(least, misses);
    }
  }
  return best;
}

// Why the division must not be tried, or "".
std::string ObstacleOf(const Node& node, const DivisionPlan& plan) {
  if (!node.machine().meets_minimum()) return "ERR this shard does not serve yet: see RAFT INFO";
  if (node.machine().import().active()) return "ERR a group cannot divide during an import";
  if (node.groups().records().size() >= store::kMaxGroups)
    return "ERR there are as many groups as are possible";
  if (node.machine().migration().active())
    return "ERR a shard cannot split during a slot migration";
  if (node.groups().IsRetired()) return "ERR this shard is retired";
  for (const store::CaptureRule& rule : node.machine().captures().all()) {
    if (!rule.IsInOneSlot()) {
      return "ERR the capture rule '" + store::PlainLine(rule.stream) + "' of database " +
             std::to_string(rule.database) +
             " covers several slots: give its prefix and its stream one hash tag, or remove it";
    }
  }
  if (plan.shard) return SplitRefusal(node, *plan.shard, plan.founders);
  if (plan.range == kNoSlots) return {};
  return node.member().core().configuration().group.slots.empty() ? "ERR this shard has no slots"
                                                                  : "";
}

std::string TextOf(const SplitRisk& risk) {
  return risk.effect + ": " + risk.request + ", " + std::to_string(risk.age_s) + " s ago";
}

// A reason against the division that FORCE overrules, or "".
std::string WarningOf(Node& node, const DivisionPlan& plan) {
  const raft::Core& core = node.member().core();
  if (plan.founders.size() < std::min<size_t>(core.voters().size(), 3))
    return "ERR a group of fewer than three nodes stops when one of them fails";
  // A cluster that grows by several shards must not stop halfway for requests of the new nodes.
  const std::vector<SplitRisk> risks = node.split_risks().Recent();
  if (!risks.empty() && plan.shard.value_or(0) <= 2) return "ERR " + TextOf(risks.front());
  for (const NodeId id : plan.founders) {
    const bool ready = core.KeepsUp(id) && node.wire().IsConnected(id);
    if (!ready)
      return "TRYAGAIN node " + std::to_string(id.value()) + " " + std::string(kDoesNotKeepUp) +
             " with the log yet: retry in a few seconds";
  }
  return {};
}

// CUT, GIVE, two votes and the first entry each wait for a disk and a round trip.
Micros PauseOf(const raft::Core& core, const DivisionPlan& plan) {
  constexpr Micros kSteps = 5;
  Micros step = 0;
  for (const NodeId id : plan.founders)
    step = std::max(step, core.ProgressOf(id)->append().bound());
  return kSteps * step;
}

void ReplyDryRun(LocalCall& call, const DivisionPlan& plan, const SlotSizes& sizes) {
  Node& node = call.node;
  const store::Machine::SlotSize all = SumOf(sizes, {});
  const store::Machine::SlotSize moving = SumOf(sizes, *plan.range);
  Fields fields(call.reply.protocol());
  const std::string warning = WarningOf(node, plan);
  fields.Add("verdict", warning.empty() ? "ready" : warning.substr(warning.find(' ') + 1));
  fields.Add("moving_slots", SlotSet::Of(*plan.range).Text());
  fields.Add("moving_keys", moving.keys);
  fields.Add("moving_bytes", moving.bytes);
  fields.Add("staying_slots",
             node.member().core().configuration().group.slots.Without(*plan.range).Text());
  fields.Add("staying_keys", all.keys - moving.keys);
  fields.Add("staying_bytes", all.bytes - moving.bytes);
  fields.Add("pause_ms", PauseOf(node.member().core(), plan) / 1000 + 1);
  fields.Add("plain_clients", std::ranges::count_if(node.sessions().all(), [&](const auto& one) {
               const Session& session = *one.second;
               return &session != &call.session && !session.closed() &&
                      (session.kind == PortKind::kProxy || !WaitsHere(session.source));
             }));
  fields.Add("cross_slot_commands", node.stats().count().several_slots.Get());
  fields.Add("cross_slot_scripts", node.machine().stats().undeclared_slots.Get());
  std::string would_break;
  for (const SplitRisk& risk : node.split_risks().Recent())
    would_break += (would_break.empty() ? "" : "; ") + TextOf(risk);
  fields.Add(
      "backups",
      "each group needs backups of its own afterwards; Redis replicas then follow only one group");
  fields.Add("would_break", would_break.empty() ? "nothing" : would_break);
  fields.WriteTo(call.reply);
}

// OK when the new group has a leader. If that takes long, OK says only that the slots are given.
void AwaitDivision(LocalCall& call, const raft::Division& division) {
  const Node& node = call.node;
  const Micros patience =
      (Micros{node.config().division_timeout_ms} + node.config().indoubt_timeout_ms) * 1000;
  call.node.waits().Begin(
      call, node.now().boot_us + patience, [&node, division](resp::Reply& reply, bool last) {
        const auto founded = node.groups().records().find(division.branch);
        const std::optional<store::GroupRecord>& child = node.machine().group().child;
        const bool open =
            node.machine().applied() < division.cut || (child && child->branch == division.branch);
        const bool given = founded != node.groups().records().end();
        if (!last && (given ? !node.groups().IsUp(founded->second) : open))
          return Wait::Answer::kNotYet;
        if (given) {
          reply.Ok();
        } else {
          reply.Error(
              open ? "INDOUBT it is not known yet whether the group divides: ask RAFT GROUPS"
                   : std::string(kErrNotDivided) + ", and keeps its slots: RAFT EVENTS says why");
        }
        return Wait::Answer::kReplied;
      });
}

// An operator who got no reply sends the command again. True: it has been answered, or waits.
bool JoinEarlierTry(LocalCall& call, const DivisionPlan& plan) {
  const std::optional<raft::Division>& open =
      call.node.member().core().configuration().group.division;
  if (open && open->founders == plan.founders && plan.range.value_or(open->range) == open->range) {
    AwaitDivision(call, *open);
    return true;
  }
  for (const auto& [branch, group] : call.node.groups().records()) {
    const bool same_nodes = std::ranges::equal(group.members, plan.founders, {},
                                               [](const auto& one) { return one.first; });
    if (branch == call.node.groups().branch() || !same_nodes ||
        (plan.range && group.slots != SlotSet::Of(*plan.range)))
      continue;
    call.reply.Ok();
    return true;
  }
  return false;
}

}  // namespace

void RaftDivide(LocalCall& call) {
  DivisionPlan plan;
  if (!ParseDivision(call, plan)) return;
  if (call.node.config().auto_id && (!plan.shard || plan.range != kNoSlots))
    return call.reply.Error(
        "ERR with node-id auto, a split needs EMPTY SHARD: use kvorum-tool scale");
  if (!call.node.config().auto_id && plan.shard)
    return call.reply.Error("ERR SHARD needs node-id auto");
  const raft::Core& core = call.node.member().core();
  if (!core.IsLeader()) return RefuseChange(call, raft::ChangeError::kNotLeader);
  if (!call.node.member().KnowsFeatureLevel())
    return RefuseChange(call, raft::ChangeError::kNotReady);
  if (!plan.dry_run && JoinEarlierTry(call, plan)) return;
  if (const std::string obstacle = ObstacleOf(call.node, plan); !obstacle.empty())
    return call.reply.Error(obstacle);
  const SlotSizes sizes = plan.dry_run || !plan.range ? SizesOf(call.node.machine()) : SlotSizes();
  if (!plan.range)
    plan.range = RangeWithShare(sizes, core.configuration().group.slots, plan.percent);
  if (const auto error = core.CutRefusal(plan.founders, *plan.range)) {
    // An earlier try may have ended in the log. JoinEarlierTry sees that once it is applied.
    const bool settled = call.node.machine().applied() >= core.configuration_index();
    std::string hint;
    for (const NodeId id : plan.founders) {
      if (hint.empty()) hint = HintOfOtherShard(call, id);
    }
    return RefuseChange(call, settled ? *error : raft::ChangeError::kInProgress, hint);
  }
  if (plan.dry_run) return ReplyDryRun(call, plan, sizes);
  if (const std::string warning = WarningOf(call.node, plan); !warning.empty() && !plan.force) {
    return call.reply.Error(warning + "; FORCE divides nevertheless");
  }
  call.node.ProposeCut(plan.founders, *plan.range);
  AwaitDivision(call, *core.configuration().group.division);
}

}  // namespace kvorum::server
