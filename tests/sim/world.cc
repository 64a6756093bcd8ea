// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/world.h"

#include <xxhash.h>

#include <algorithm>
#include <cstdio>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "replica/limits.h"
#include "server/node/topology/shard_map_cache.h"
#include "store/keyspace/migration_state.h"
#include "store/keyspace/slot.h"
#include "tests/check/linearizability.h"
#include "tests/check/witness.h"
#include "tests/model/model.h"
#include "tests/sim/listener.h"
#include "tests/sim/sim_client.h"
#include "tests/sim/sim_node.h"

namespace kvorum::sim {
namespace {

constexpr Micros kStepUs = 20'000;
constexpr Micros kPatienceUs = 10'000'000;  // for all nodes to become equal
constexpr Micros kCalmUs = 5'000;           // the longest delay or sync once the faults are over
constexpr uint64_t kSearchBudget = 400'000;

// One run in so many also has its history searched.
constexpr uint64_t kSearchEvery = 3;

// The operations that can be judged without the time. It leaves out commands that depend on the
// time, all others on their keys, and those on keys that they have touched.
check::History WithoutTime(const check::History& history) {
  std::set<std::string> timed;
  const auto is_timed = [&](const check::Op& op) {
    const std::vector<std::string> keys = model::Model::KeysOf(op.argv).keys;
    const bool shared = std::any_of(keys.begin(), keys.end(),
                                    [&](const std::string& key) { return timed.contains(key); });
    if (!shared && !model::Model::DependsOnTime(op.argv)) return false;
    timed.insert(keys.begin(), keys.end());
    return true;
  };
  size_t before = 0;
  do {
    before = timed.size();
    for (const check::Op& op : history) (void)is_timed(op);
  } while (timed.size() != before);
  check::History plain;
  for (const check::Op& op : history) {
    if (!is_timed(op)) plain.push_back(op);
  }
  return plain;
}

}  // namespace

World::World(const Plan& plan)
    : plan_(plan), rng_(plan.seed ^ 0x776f726c), nemesis_(*this), growth_(*this) {
  for (int i = 1; i <= plan.nodes; ++i) ids_.emplace_back(static_cast<uint64_t>(i));
  groups_.push_back({Branch(), ids_, std::make_unique<Watcher>(*this)});
  network_ = std::make_unique<Network>(*this);
  for (const NodeId id : ids_) {
    nodes_.push_back(std::make_unique<SimNode>(*this, id, plan.seed * 1000 + id.value()));
  }
}

World::~World() = default;

void World::Trace(const std::string& line) {
  report_.trace_hash = XXH3_64bits_withSeed(
      line.data(), line.size(), report_.trace_hash ^ static_cast<uint64_t>(events_.now()));
  if (plan_.trace) {
    std::printf("%10.3f ms  %s\n", static_cast<double>(events_.now()) / 1e3, line.c_str());
  }
}

void World::Fail(const std::string& what) {
  if (report_.ok) report_.failure = what;
  report_.ok = false;
  Trace("FAILED: " + what);
}

NodeId World::Leader(Branch branch) const {
  NodeId leader;
  Term term;
  for (const NodeId id : ids_) {
    if (!node(id).alive()) continue;
    const replica::Member& member = node(id).node().member();
    if (member.core().configuration().group.branch != branch) continue;
    if (member.Serves() && member.core().term() >= term) {
      leader = id;
      term = member.core().term();
    }
  }
  return leader;
}

// ---- groups -----------------------------------------------------------------------------------

const World::Group& World::GroupOf(Branch branch) const {
  const auto found = std::ranges::find(groups_, branch, &Group::branch);
  KV_CHECK_MSG(found != groups_.end(), "a group was founded whose slots were never given");
  return *found;
}

void World::AddGroup(const Watcher& parent, const raft::Division& division) {
  Trace("a new group has the slots " + division.range.Text());
  slots_.Split(division.range, division.branch);
  groups_.push_back(
      {division.branch, division.founders, std::make_unique<Watcher>(parent, division.cut)});
}

Watcher& World::WatcherOf(NodeId id) {
  Branch& home = homes_[id];
  const raft::Configuration& members = node(id).node().member().core().configuration();
  if (members.group.branch != home && members.Contains(id)) {
    if (members.group.IsFounder(id)) watcher().Hit(Mark::kFoundLost);
    watcher(members.group.branch).TakeOver(id, watcher(home));
    home = members.group.branch;
  }
  return watcher(home);
}

Tenures World::TenuresOf(const std::vector<std::string>& argv) const {
  if (groups_.size() == 1) return Tenures(1);
  return slots_.TenuresOf(store::SlotOf(model::Model::KeysOf(argv).keys.at(0)));
}

Branch World::OwnerOf(const std::vector<std::string>& argv) const {
  return TenuresOf(argv).back().shard;
}

raft::Configuration::Ids World::MembersOfAllGroups() const {
  raft::Configuration::Ids all;
  for (const Group& group : groups_)
    std::ranges::copy(Members(group.branch).Members(), std::back_inserter(all));
  return all;
}

// Whether the node would send clients to the leader of each other group, also after a restart.
bool World::KnowsAllGroups(const SimNode& one) const {
  const server::ShardMapCache& map = one.node().groups();
  const store::GroupRecords& noted = one.node().machine().group().others;
  return std::ranges::all_of(groups_, [&](const Group& group) {
    if (group.branch == map.branch() || map.IsRetired()) return true;
    const NodeId leader = Leader(group.branch);
    if (leader == NodeId()) return false;
    const store::GroupRecord& truth = node(leader).node().machine().group().own;
    if (truth.retired) return noted.contains(group.branch) && noted.at(group.branch).retired;
    if (!map.records().contains(group.branch)) return false;
    const store::GroupRecord* const known = truth.slots.empty()
                                                ? &map.records().at(group.branch)
                                                : map.OwnerOf(truth.slots.ranges.front().first);
    return known != nullptr && *known == truth && map.MasterOf(truth) == leader &&
           !store::IsNews(noted, truth);
  });
}

// ---- pieces -----------------------------------------------------------------------------------

void World::StartNodes() {
  for (const NodeId id : ids_) node(id).Start();
}

NodeId World::AddNode(Branch branch) {
  const NodeId id(ids_.size() + 1);
  ids_.push_back(id);
  homes_[id] = branch;
  network_->Added(id);
  nodes_.push_back(std::make_unique<SimNode>(*this, id, plan_.seed * 1000 + id.value()));
  return id;
}

raft::Configuration World::Members(Branch branch) const {
  raft::Configuration newest(GroupOf(branch).voters);
  Index index;
  for (const NodeId id : ids_) {
    if (!node(id).alive()) continue;
    const raft::Core& core = node(id).node().member().core();
    if (core.configuration_index() <= index || core.configuration_index() > core.commit()) continue;
    if (core.configuration().group.branch != branch) continue;
    index = core.configuration_index();
    newest = core.configuration();
  }
  return newest;
}

SimClient& World::AddClient(Mix mix) {
  const int number = static_cast<int>(clients_.size());
  clients_.push_back(std::make_unique<SimClient>(
      *this, number, plan_.seed * 1000 + 500 + static_cast<uint64_t>(number), mix));
  return *clients_.back();
}

void World::RunFor(Micros length) {
  const Micros end = events_.now() + length;
  while (events_.now() < end && report_.ok) {
    events_.RunUntil(std::min(end, events_.now() + kStepUs));
  }
}

bool World::RunUntil(const std::function<bool()>& condition, Micros patience) {
  const Micros end = events_.now() + patience;
  while (!condition()) {
    if (events_.now() >= end || !report_.ok) return false;
    events_.RunUntil(std::min(end, events_.now() + 1'000));
  }
  return true;
}

void World::HealAll() {
  Trace("everything is mended");
  commands_take_time_ = false;
  network_->Heal();
  plan_.loss_percent = 0;
  plan_.duplicate_percent = 0;
  plan_.delay_most_us = std::min(plan_.delay_most_us, kCalmUs);
  plan_.sync_most_us = std::min(plan_.sync_most_us, kCalmUs);
  for (const NodeId id : ids_) {
    node(id).Mend();
    node(id).Start();
  }
  FinishUpgrade();
  healed_at_ = events_.now();
}

bool World::WellFor(Micros length) const {
  return healed_at_.has_value() && events_.now() - *healed_at_ >= length;
}

// Finishes a rolling upgrade that was begun.
void World::FinishUpgrade() {
  if (!plan_.upgrades) return;
  plan_.upgrades = false;
  for (const NodeId id : ids_) {
    if (node(id).release() == Release::kNew) continue;
    if (node(id).alive()) node(id).Die(disk::CrashMode::kProcess, false);
    node(id).SetRelease(Release::kNew);
    node(id).Start();
  }
}

// Whether all members can do the newest level. Then it must be raised.
bool World::MayBeRaised(Branch branch) const {
  const raft::Configuration::Ids members = Members(branch).Members();
  return std::all_of(members.begin(), members.end(), [this](NodeId id) {
    return node(id).alive() && node(id).FeatureCan() == store::kFeatureLevel;
  });
}

bool World::Converged(Branch branch) const {
  std::optional<Index> applied;
  bool leader = false;
  const raft::Configuration members = Members(branch);
  if (members.IsJoint() || members.group.division) return false;
  const bool raised = MayBeRaised(branch);
  for (const NodeId id : ids_) {
    if (node(id).halted() || !members.Contains(id)) continue;
    if (!node(id).alive()) return false;
    const replica::Member& member = node(id).node().member();
    leader |= member.Serves();
    if (node(id).node().machine().group().sweeps() || !KnowsAllGroups(node(id))) return false;
    if (node(id).node().machine().migration().active()) return false;
    // The last command of a client that has left may still wait for a shard that was down.
    if ((plan_.migrates || node(id).ClientHasJustLeft()) && !node(id).Ghosts().empty())
      return false;
    if (raised && node(id).node().machine().feature_level() != store::kFeatureLevel) return false;
    if (!applied) applied = member.applied();
    if (member.applied() != *applied || member.core().commit() != *applied ||
        member.core().log().last_index() != *applied) {
      return false;
    }
  }
  return leader;
}

bool World::Converged() const {
  for (const auto& client : clients_) {
    if (!client->idle()) return false;
  }
  for (const auto& listener : listeners_) {
    if (!listener->idle()) return false;
  }
  return std::ranges::all_of(groups_, [this](const Group& one) { return Converged(one.branch); });
}

std::string World::States() const {
  std::string text;
  constexpr const char* kRoles[] = {"follower", "candidate", "leader"};
  for (const NodeId id : ids_) {
    const SimNode& one = node(id);
    text += "; " + one.Name();
    if (!one.alive()) {
      text += one.halted() ? " halted" : " down";
      continue;
    }
    const raft::Core& core = one.node().member().core();
    text += std::string(" ") + kRoles[static_cast<size_t>(core.role())] + " term " +
            std::to_string(core.term().value()) + " last " +
            std::to_string(core.log().last_index().value()) + " commit " +
            std::to_string(core.commit().value()) + " applied " +
            std::to_string(one.node().member().applied().value()) +
            (core.MayVote() ? "" : " barred");
    const store::MigrationState& migration = one.node().machine().migration();
    if (migration.arrival) text += migration.arrival->IsReady() ? " ready" : " receives";
    if (const store::MigrationJob* const job = migration.Current())
      text += " job " + std::string(job->StateName()) + " " + job->message;
    for (const NodeId peer : ids_) {
      const raft::Progress* progress = core.ProgressOf(peer);
      if (progress == nullptr || peer == id) continue;
      constexpr const char* kStates[] = {"probe", "replicate", "snapshot"};
      text += " (" + node(peer).Name() + " " + kStates[static_cast<size_t>(progress->state())] +
              " match " + std::to_string(progress->match().value()) + " next " +
              std::to_string(progress->next().value()) + " snapshot " +
              std::to_string(progress->snapshot_index().value()) + ")";
    }
  }
  for (const auto& client : clients_) {
    if (!client->idle()) text += "; client " + std::to_string(client->number()) + " waits";
  }
  return text;
}

void World::Converge(Micros patience) {
  for (const auto& client : clients_) client->Stop();
  for (const auto& listener : listeners_) listener->Stop();
  if (!RunUntil([this] { return Converged(); }, patience) && report_.ok) {
    Fail("no convergence after the faults" + States());
  }
  if (report_.ok) HearLastMessages(patience);
}

void World::HearLastMessages(Micros patience) {
  for (const auto& listener : listeners_) listener->TakeLeave();
  std::string missing;
  const auto heard = [&] {
    for (size_t i = 0; i < listeners_.size(); ++i) {
      missing = listeners_[i]->Missing();
      if (missing.empty()) continue;
      missing = "listener " + std::to_string(i) + " misses " + missing;
      return false;
    }
    missing = "no convergence after the last messages";
    return Converged();  // keys may have expired meanwhile
  };
  if (!RunUntil(heard, patience) && report_.ok) Fail(missing);
}

// ---- judgement --------------------------------------------------------------------------------

void World::CheckHistory(const check::CommittedLog& log, const check::History& history) {
  std::string fault = check::CheckOnce(log, history_);
  if (!fault.empty()) return Fail(fault);
  fault = check::CheckWitness(log, history);
  if (!fault.empty()) return Fail("not linearizable in the order of the log: " + fault);
  for (const check::Op& op : history) {
    if (op.Known() && op.position != Index()) ++figures().witnessed;
  }
  // The search knows no evictions: they stand in the log alone.
  if (plan_.seed % kSearchEvery != 0 || plan_.full_cache) return;
  const bool everything = std::any_of(history.begin(), history.end(), [](const check::Op& op) {
    return model::Model::KeysOf(op.argv).everything;
  });
  check::History plain = WithoutTime(history);
  check::FindPositions(log, plain);
  // A write that is not in the log did not happen. So leave it out: that is one of the possible
  // orders.
  std::erase_if(plain, [](const check::Op& op) {
    const bool unique = std::any_of(op.argv.begin(), op.argv.end(), check::IsUnique);
    return !op.Known() && unique && op.position == Index();
  });
  // If time, or a command on all keys, ties everything together, the log is the better judge.
  if (everything || plain.size() * 2 < history.size()) return;
  const check::Finding finding = check::CheckLinearizable(plain, kSearchBudget);
  if (finding.verdict == check::Verdict::kNot) return Fail("not linearizable: " + finding.why);
  // Many pipelined writes without an outcome have more orders than can be tried. The witness has
  // judged them already. The figures show how often it was the only judge.
  auto& figure =
      finding.verdict == check::Verdict::kTooHard ? figures().too_hard : figures().searched;
  figure += plain.size();
}

void World::CheckStates(Branch branch) {
  std::optional<uint64_t> digest;
  const raft::Configuration members = Members(branch);
  for (const NodeId id : ids_) {
    if (!node(id).alive() || !members.Contains(id)) continue;
    const uint64_t mine = node(id).Digest();
    if (digest && *digest != mine) return Fail("replicas differ at the same applied index");
    digest = mine;
    if (const std::string ghosts = node(id).Ghosts(); !ghosts.empty()) {
      return Fail("clients have gone, and a node still serves them:" + ghosts);
    }
  }
}

// A group's log has all commands on its keys, also those from before it began.
void World::CheckEverything() {
  std::map<Tenures, check::History> histories;
  for (const Group& group : groups_) {
    if (report_.ok) CheckStates(group.branch);
    histories[{{group.branch}}];
    const NodeId leader = Leader(group.branch);
    if (leader != NodeId() && node(leader).node().groups().IsRetired())
      watcher().Hit(Mark::kShardRetired);
  }
  for (const check::Op& op : history_) histories[TenuresOf(op.argv)].push_back(op);
  const auto watcher_of = [this](Branch branch) -> const Watcher& { return watcher(branch); };
  for (auto& [tenures, history] : histories) {
    if (!report_.ok) return;
    if (tenures.size() == 1 && !plan_.migrates) {
      CheckHistory(watcher(tenures[0].shard).log(), history);
      continue;
    }
    check::CommittedLog log;
    const std::string fault = JoinLogs(tenures, watcher_of, log, history);
    fault.empty() ? CheckHistory(log, history) : Fail(fault);
  }
}

Report World::Finish() {
  for (const NodeId id : ids_) node(id).CollectFigures();
  report_.figures.seeds = 1;
  report_.figures.simulated_us = events_.now();
  report_.figures.events = events_.executed();
  Trace("end");
  return report_;
}

// ---- a run ------------------------------------------------------------------------------------

void World::Chaos() {
  for (const Fault& fault : plan_.faults) {
    events_.After(fault.at, [this, fault] { nemesis_.Do(fault); });
  }
  for (const Micros at : plan_.divisions) events_.After(at, [this] { growth_.Begin(); });
  if (plan_.migrates) growth_.KeepMigrating();
  RunFor(plan_.chaos_us);
  growth_.Stop();
  nemesis_.Stop();
}

// All other nodes stay cut off, dead or asleep: a healthy majority must be enough.
void World::MajorityServes() {
  std::vector<NodeId> healthy;
  for (const NodeId id : ids_) {
    if (!watcher().IsDamaged(id)) healthy.push_back(id);
  }
  for (size_t i = healthy.size(); i > 1; --i) {
    std::swap(healthy[i - 1], healthy[rng_.Below(i)]);
  }
  // If members come and go, it is not clear which majority counts, so heal all.
  if (!watcher().membership_changed()) {
    const auto voters = static_cast<size_t>(plan_.nodes);
    std::erase_if(healthy, [voters](NodeId id) { return id.value() > voters; });
    healthy.resize(std::min(healthy.size(), voters / 2 + 1));
  }
  network_->Heal();
  commands_take_time_ = false;
  plan_.loss_percent = 0;
  plan_.duplicate_percent = 0;
  plan_.delay_most_us = std::min(plan_.delay_most_us, kCalmUs);
  plan_.sync_most_us = std::min(plan_.sync_most_us, kCalmUs);
  std::string names;
  for (const NodeId id : healthy) {
    names += " " + std::to_string(id.value());
    node(id).Mend();
    node(id).Start();
  }
  for (const NodeId id : ids_) {
    if (std::find(healthy.begin(), healthy.end(), id) != healthy.end()) continue;
    for (const NodeId other : ids_) {
      if (other == id) continue;
      network_->Cut(id, other);
      network_->Cut(other, id);
    }
  }
  Trace("a majority is mended:" + names);
  const auto serves = [&] {
    return std::ranges::all_of(groups_, [&](const Group& group) {
      return std::ranges::count(healthy, Leader(group.branch)) > 0;
    });
  };
  // Ten election timeouts, the time of long turns, and a second in which a leader whose clock
  // differs from others waits for those that are missing (docs/decisions/0012-the-logs-time.md).
  const Micros patience = Micros{10'000} * plan_.election_ms * plan_.election_most +
                          20 * plan_.long_turn_most_us + replica::kWallToldHoldsUs;
  if (!RunUntil(serves, patience) && report_.ok) {
    Fail("a healthy majority does not serve:" + names + States());
  }
}

Report World::Run() {
  StartNodes();
  constexpr Mix kMixes[] = {Mix::kPlain, Mix::kPlain, Mix::kExpiry, Mix::kWild};
  const Mix mix = !plan_.divisions.empty() ? Mix::kSlots : kMixes[rng_.Below(std::size(kMixes))];
  for (int i = 0; i < plan_.clients; ++i) {
    AddClient(plan_.full_cache ? Mix::kCache : mix).Start();
  }
  for (int i = 0; i < plan_.listeners; ++i) {
    listeners_.push_back(
        std::make_unique<Listener>(*this, i, plan_.seed * 1000 + 700 + static_cast<uint64_t>(i),
                                   !plan_.full_cache && mix == Mix::kWild));
    listeners_.back()->Start();
  }
  Chaos();
  if (report_.ok) MajorityServes();
  RunFor(plan_.majority_us);
  if (report_.ok) {
    HealAll();
    RunFor(plan_.quiet_us);
    // A target keeps the run of a silent source for ten seconds.
    Converge(plan_.migrates ? 3 * kPatienceUs : kPatienceUs);
    CheckEverything();
  }
  return Finish();
}

}  // namespace kvorum::sim
