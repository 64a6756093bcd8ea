// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/sim_node.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "disk/log_reader.h"
#include "server/commands/families.h"
#include "server/config/cluster_id.h"
#include "server/node/capacity/room.h"
#include "server/node/cluster/neighbours.h"
#include "server/node/session/sessions.h"
#include "server/node/session/statistics.h"
#include "server/node/topology/slot_ownership.h"
#include "store/keyspace/evictor.h"
#include "tests/sim/message_level.h"
#include "tests/sim/world.h"

namespace kvorum::sim {
namespace {

constexpr Micros kFarewellUs = 200'000;

constexpr UnixMs kWallEpochMs = 1'700'000'000'000;
constexpr Micros kShortestTurnUs = 5;
constexpr Micros kCronUs = 250'000;
// The table of a database, and some sixty short keys of plan.keys.
constexpr int64_t kFullCacheBytes = (128 << 10) + 2'000;
constexpr Micros kBootMostUs = 3'000;
constexpr Micros kDoomMostUs = 100'000;
constexpr Micros kLongPauseUs = 600'000;  // a node must notice it

}  // namespace

SimNode::SimNode(World& world, NodeId id, uint64_t seed)
    : world_(world),
      id_(id),
      disk_rng_(seed),
      clock_rng_(seed ^ 0x5bd1e995),
      turn_rng_(seed ^ 0x7475726e),
      release_rng_(seed ^ 0x72656c),
      boot_offset_(clock_rng_.Between(0, 1'000'000'000)),
      rate_millionths_(1'000'000 + 10'000 * clock_rng_.Between(-world.plan().skew_percent,
                                                               world.plan().skew_percent)) {
  const Plan& plan = world.plan();
  config_.node_id = id;
  const auto place = [](int i) {
    return server::NodeAddress{NodeId(static_cast<uint64_t>(i)), "node" + std::to_string(i),
                               static_cast<uint16_t>(7000 + i), static_cast<uint16_t>(17000 + i)};
  };
  for (int i = 1; i <= plan.nodes; ++i) config_.cluster_nodes.push_back(place(i));
  config_.cluster_id = server::ClusterIdOf(config_);
  // A node that was not there at the beginning knows only itself.
  if (id.value() > static_cast<uint64_t>(plan.nodes)) {
    config_.cluster_nodes = {place(static_cast<int>(id.value()))};
    config_.join = "node1:7001";
  }
  config_.audit_level = server::AuditLevel::kAll;
  config_.lease_reads = plan.lease_reads;
  if (plan.full_cache) {
    config_.settings[static_cast<size_t>(store::Setting::kMaxmemory)] = kFullCacheBytes;
    config_.settings[static_cast<size_t>(store::Setting::kMaxmemoryPolicy)] =
        static_cast<int64_t>(plan.seed % 2 == 0 ? store::EvictionPolicy::kAllkeysLru
                                                : store::EvictionPolicy::kAllkeysLfu);
  }
  for (const auto& [setting, value] : plan.settings)
    config_.settings[static_cast<size_t>(setting)] = value;
  if (plan.listeners > 0) {
    int64_t classes = 0;
    for (const char letter : {'E', '$', 'x', 'e'}) classes |= store::EventClass(letter);
    config_.settings[static_cast<size_t>(store::Setting::kNotifyKeyspaceEvents)] = classes;
  }
  config_.lease_duration_ms = plan.lease_ms;
  config_.lease_most_ms = plan.lease_most_ms;
  files_.SetSectorBytes(plan.sector_bytes);
  config_.clock_drift_percent = plan.drift_percent;
  config_.snapshot_log_bytes = plan.snapshot_log_bytes;
  // In the other runs the log is small even beside an empty keyspace.
  config_.snapshot_log_percentage = plan.log_follows_data ? 100 : 0;
  config_.keep_log_is_default = plan.log_follows_data;
  config_.keep_log_bytes = plan.keep_log_bytes;
  config_.log_memory_bytes = plan.log_memory_bytes;
  config_.snapshot_rate = plan.snapshot_rate;
  if (plan.wishes) config_.leader_priority = 50 + 20 * static_cast<uint32_t>(id.value() % 5);
  config_.wal_segment_bytes = plan.segment_bytes;
  config_.cluster_secrets = {"of the simulation, long enough"};
  config_.election_timeout_ms = plan.election_ms;
  config_.election_timeout_max_ms = plan.election_ms * plan.election_most;
  config_.heartbeat_interval_ms = plan.heartbeat_ms;
  config_.election_park_timeout_ms = 800;
  config_.division_timeout_ms = plan.division_ms;
  config_.indoubt_timeout_ms = 2'000;
  config_.min_free_disk_bytes = 64 << 10;
  // Later nodes are new releases: an older one would not be added once the level is raised.
  const bool first = id.value() <= static_cast<uint64_t>(plan.nodes);
  SetRelease(first ? plan.release : Release::kNew);
}

SimNode::~SimNode() = default;

// ---- clocks -----------------------------------------------------------------------------------

Micros SimNode::ClocksHaveRun() const {
  const Micros true_us = world_.events().now();
  return run_offset_ + true_us / 1000 * rate_millionths_ / 1000 + true_us % 1000;
}

Now SimNode::Clocks() {
  const Micros true_us = world_.events().now();
  const Micros run = ClocksHaveRun();
  // Like a real one, the boot clock never goes back.
  const Micros boot = std::max(boot_offset_ + run, process_->last_boot);
  if (process_->last_boot != 0 && boot - process_->last_boot >= kLongPauseUs) woke_at_ = true_us;
  process_->last_boot = boot;
  return {boot, kWallEpochMs + run / 1000 + wall_offset_ms_};
}

Micros SimNode::TrueTimeOf(Micros boot) const {
  return (boot - boot_offset_ - run_offset_) * 1000 / rate_millionths_ * 1000 + 1'000;
}

void SimNode::SetClockRate(int64_t millionths) {
  if (millionths == rate_millionths_) return;
  const Micros before = ClocksHaveRun();
  rate_millionths_ = millionths;
  run_offset_ += before - ClocksHaveRun();
  if (alive()) Kick(0);  // its timers are due at other times now
}

// ---- releases ---------------------------------------------------------------------------------

void SimNode::SetRelease(Release release) {
  release_ = release;
  config_.feature_level_known = release == Release::kOld ? kOldLevel : store::kFeatureLevel;
  config_.feature_level_max = release == Release::kHeld ? kOldLevel : 0;
}

// Goes back only from a release that was held back, because a member must keep what it has
// promised.
void SimNode::MaybeUpgrade() {
  if (!world_.plan().upgrades) return;
  if (release_ == Release::kOld && release_rng_.OneIn(1, 2)) {
    SetRelease(release_rng_.OneIn(1, 2) ? Release::kHeld : Release::kNew);
  } else if (release_ == Release::kHeld && release_rng_.OneIn(2, 3)) {
    const bool back = release_rng_.OneIn(1, 2);
    SetRelease(back ? Release::kOld : Release::kNew);
    if (back) world_.watcher().Hit(Mark::kReleaseTakenBack);
  }
}

// An older release has met a raise of the level. Only a node that is no longer a member should: a
// raise waits for all members, but removed ones may still hear of it.
bool SimNode::Refuses(const std::string& why) {
  if (release_ != Release::kOld || why.find("needs feature level") == std::string::npos) {
    return false;
  }
  bool member = world_.Members().Contains(id_);
  if (process_ != nullptr &&
      process_->node != nullptr) {  // its own log knows better who was a member at the raise
    const raft::Core& core = node().member().core();
    const Index raise = std::max(node().member().applied() + 1, core.snapshot().index);
    member = member && core.ConfigurationAt(raise).Contains(id_);
  }
  if (!may_refuse_ && member) return false;
  world_.Trace(Name() + " refuses: " + why);
  refused_ = why;
  halted_ = true;
  return true;
}

// ---- life -------------------------------------------------------------------------------------

void SimNode::Start() {
  if (alive() || halted_) return;
  MaybeUpgrade();
  ++life_;
  paused_until_ = machine_until_ = 0;
  asleep_.clear();
  files_.Resume();
  Result<server::Booted> booted = server::Boot(files_, config_, disk_rng_.Next() | 1);
  if (!booted.ok()) {
    world_.Trace(Name() + " does not start: " + booted.status().message());
    if (Refuses(booted.status().message())) return;
    if (world_.watcher().IsDamaged(id_)) return Halted(booted.status().message());
    if (booted.status().code() != StatusCode::kNoSpace &&
        booted.status().code() != StatusCode::kIo) {
      return world_.Fail(Name() + " does not start: " + booted.status().message());
    }
    world_.events().After(100'000, [this] { Start(); });
    return;
  }
  world_.Trace(Name() + " starts, term " +
               std::to_string(booted.value().restart.hard_state.term.value()) + " " +
               booted.value().note);
  if (booted.value().note.find("cut an unsynced batch") != std::string::npos) {
    world_.watcher().Hit(Mark::kTornTail);
  }
  process_ = std::make_unique<SimProcess>(*this, std::move(booted).value());
  SimProcess& process = *process_;
  const raft::Restart restart = process.booted.restart;
  server::NodeSeams seams{process, process, process, process, process, server::LocalFamilies()};
  if (world_.plan().audits) seams.audit = &process.audit;
  process.node = std::make_unique<server::Node>(
      config_, std::move(process.booted.restart), *process.booted.machine,
      *process.booted.snapshots, seams, life_, world_.plan().equal_timeouts ? 1 : disk_rng_.Next(),
      Clocks());
  process.node->sessions().ObserveReplies(
      [this](const server::Session& session, uint64_t sequence) { Replied(session, sequence); });
  world_.WatcherOf(id_).Booted(*this, restart);
  world_.network().Started(id_);
  Kick(turn_rng_.Between(0, kBootMostUs));
  process.Later(0, [this, life = life_] { Cron(life); });
}

void SimNode::Die(disk::CrashMode mode, bool silent) {
  if (!alive()) return;
  CollectFigures();
  world_.WatcherOf(id_).Crashed(id_);
  files_.StopAtChange(1);  // destructors must not reach the disk
  std::vector<std::function<void()>> closed;
  closed.reserve(process_->clients.size());
  for (auto& [number, client] : process_->clients) closed.push_back(client.closed);
  process_.reset();
  doom_ = nullptr;
  ++life_;
  paused_until_ = machine_until_ = 0;
  asleep_.clear();
  files_.Crash(disk_rng_, mode);
  files_.Resume();
  world_.network().Died(id_, silent);
  for (const auto& call : closed) call();
}

void SimNode::DieInAWrite(disk::CrashMode mode, bool silent, std::function<void()> afterwards) {
  if (!alive() || doom_) return;
  doom_ = [this, mode, silent, life = life_, afterwards = std::move(afterwards)] {
    if (life != life_ || !alive()) return;
    Die(mode, silent);
    afterwards();
  };
  world_.events().After(kDoomMostUs, [this, life = life_] {
    if (life == life_ && doom_) Doom();
  });
}

// The call may set a new one.
void SimNode::Doom() {
  const std::function<void()> doom = std::exchange(doom_, nullptr);
  doom();
}

void SimNode::Wrote(Micros sync_in) {
  if (!doom_) return;
  world_.events().After(disk_rng_.Between(0, sync_in), [this, life = life_] {
    if (life == life_ && doom_) Doom();
  });
}

void SimNode::Halted(const std::string& why) {
  if (files_.stopped())
    return;  // the process has already ended at a write, and will be destroyed soon
  if (Refuses(why)) return Die(disk::CrashMode::kProcess, false);
  if (!world_.watcher().IsDamaged(id_)) return world_.Fail(Name() + " halted: " + why);
  world_.Trace(Name() + " halts: " + why);
  world_.watcher().Hit(Mark::kHalted);
  Die(disk::CrashMode::kProcess, false);
  halted_ = true;
}

void SimNode::Pause(Micros length) {
  paused_until_ = std::max(paused_until_, world_.events().now() + length);
  world_.events().At(paused_until_, [this] { Wake(); });
}

// Like the server's watch (server/net/reactor_watch.h).
void SimNode::Work(Micros length) {
  if (!alive() || paused_until_ > world_.events().now()) return;
  Pause(length);
  process_->worked += length;
  SayBusy(life_, paused_until_);
}

void SimNode::SayBusy(uint64_t life, Micros until) {
  world_.events().After(Micros{config_.heartbeat_interval_ms} * 1000 / 2, [this, life, until] {
    if (life != life_ || !alive() || world_.events().now() >= std::min(until, paused_until_))
      return;
    for (const NodeId id : world_.Ids()) {
      if (id != id_) process_->SendToPeer(id, process_->node->WhenBusy());
    }
    SayBusy(life, until);
  });
}

void SimNode::WhenAwake(std::function<void()> run) {
  if (world_.events().now() >= paused_until_) return run();
  asleep_.push_back([this, life = life_, run = std::move(run)] {
    if (life == life_ && alive()) run();
  });
}

void SimNode::Wake() {
  if (world_.events().now() < paused_until_) return;
  for (const auto& run : std::exchange(asleep_, {})) run();
  if (alive()) Kick(0);
}

void SimNode::PauseMachine(Micros length) {
  if (!alive() || paused_until_ > world_.events().now()) return;
  Pause(length);
  // Nobody reads its clocks before it wakes, so it may lose the time now.
  boot_offset_ -= length * rate_millionths_ / 1'000'000;
  machine_until_ = world_.events().now() + length;
}

void SimNode::Freeze(Micros length) {
  if (!alive() || paused_until_ > world_.events().now()) return;
  PauseMachine(length);
  JumpWallClock(-length * rate_millionths_ / 1'000'000'000);
}

// ---- the disk ---------------------------------------------------------------------------------

Micros SimNode::DiskLatency(size_t bytes) {
  const Micros now = world_.events().now();
  Micros latency = disk_rng_.Between(10, world_.plan().sync_most_us);
  if (now < disk_slow_until_)
    latency += disk_extra_us_ +
               (disk_rate_ == 0 ? 0 : static_cast<Micros>(bytes * 1'000'000 / disk_rate_));
  if (now < disk_stuck_until_) latency += disk_stuck_until_ - now;
  return latency;
}

void SimNode::SlowDisk(Micros extra, Micros length, uint64_t bytes_per_s) {
  disk_rate_ = bytes_per_s;
  disk_extra_us_ = extra;
  disk_slow_until_ = world_.events().now() + length;
}

void SimNode::SlowReads(Micros most, Micros length) {
  read_most_us_ = most;
  reads_slow_until_ = world_.events().now() + length;
}

void SimNode::BreakReads(Micros length) { reads_fail_until_ = world_.events().now() + length; }

Micros SimNode::ReadLatency() {
  const Micros latency = DiskLatency() / 4;
  return latency +
         (world_.events().now() < reads_slow_until_ ? disk_rng_.Between(0, read_most_us_) : 0);
}

disk::ReadFault SimNode::NextReadFault() {
  if (world_.events().now() >= reads_fail_until_ || disk_rng_.OneIn(1, 2))
    return disk::ReadFault::kNone;
  return disk_rng_.OneIn(1, 3) ? disk::ReadFault::kFlippedBit : disk::ReadFault::kIoError;
}

void SimNode::StickDisk(Micros length) { disk_stuck_until_ = world_.events().now() + length; }

void SimNode::LimitDisk(uint64_t more_bytes) {
  files_.SetCapacity(more_bytes == 0 ? UINT64_MAX : files_.UsedBytes() + more_bytes);
}

bool SimNode::Rot(uint64_t dice) {
  KV_CHECK(!alive());
  Rng rng(dice);
  std::vector<std::string> paths;
  for (const char* dir : {"wal", "snapshots", ""}) {
    const auto names = files_.List(dir);
    if (!names.ok()) continue;
    for (const std::string& name : names.value()) {
      const std::string path = disk::JoinPath(dir, name);
      if (!files_.Contents(path).empty()) paths.push_back(path);
    }
  }
  if (paths.empty()) return false;
  std::string path = paths[rng.Below(paths.size())];
  const std::string bytes = files_.Contents(path);
  uint64_t offset = rng.Below(bytes.size());
  // Damage at the very end of the data looks like a torn write.
  const size_t last = bytes.find_last_not_of('\0');
  if (last != std::string::npos && rng.OneIn(1, 2))
    offset = last - rng.Below(std::min<uint64_t>(last + 1, 700));
  // Chance rarely hits the log's last batch, where only the witness tells damage from a torn write.
  disk::LogContents log;
  if (rng.OneIn(1, 4) && disk::ReadLog(files_, "wal", {}, &log).ok() && !log.segments.empty()) {
    const disk::LogContents::Segment& newest = log.segments.back();
    path = disk::JoinPath("wal", disk::SegmentName(newest.header.sequence));
    offset = files_.Contents(path).find_last_not_of('\0', newest.used_bytes - 1);
  }
  files_.Corrupt(path, offset, static_cast<uint8_t>(1U << rng.Below(8)));
  world_.Trace(Name() + ": " + path + " rots at byte " + std::to_string(offset));
  return true;
}

void SimNode::Mend() {
  doom_ = nullptr;  // otherwise it would die after it was mended
  ++mends_;
  disk_slow_until_ = disk_stuck_until_ = reads_slow_until_ = reads_fail_until_ = 0;
  files_.ClearFaults();
  files_.SetCapacity(UINT64_MAX);
  const Micros now = world_.events().now();
  if (machine_until_ > now) {  // woken early: it has not lost so much time
    boot_offset_ += (machine_until_ - now) * rate_millionths_ / 1'000'000;
    machine_until_ = 0;
  }
  RestoreClockRate();
  paused_until_ = std::min(paused_until_, now);
  Wake();
}

// Like the server, looks at the room on the disk from time to time.
void SimNode::Cron(uint64_t life) {
  if (life != life_ || !alive()) return;
  Input([this] { process_->node->room().LookAtMachine(); });
  process_->Later(kCronUs, [this, life] { Cron(life); });
}

// ---- turns ------------------------------------------------------------------------------------

void SimNode::Input(std::function<void()> input) {
  // After a pause in the middle of a turn, earlier inputs go first.
  const bool awake = world_.events().now() >= paused_until_ && process_->inputs.empty();
  if (process_->in_turn && awake) return input();
  process_->inputs.push_back(std::move(input));
  Kick(kShortestTurnUs);
}

void SimNode::Kick(Micros delay) {
  if (process_->in_turn) return;  // the end of the turn looks for work
  const Micros at = std::max(world_.events().now() + delay, paused_until_);
  if (at >= process_->turn_at) return;
  process_->turn_at = at;
  world_.events().At(at, [this, life = life_] { BeginTurn(life); });
}

void SimNode::BeginTurn(uint64_t life) {
  if (life != life_ || !alive()) return;
  SimProcess& process = *process_;
  const Micros now = world_.events().now();
  if (process.in_turn || now < process.turn_at) return;
  process.turn_at = INT64_MAX;
  if (now < paused_until_) return Kick(0);
  process.in_turn = true;
  process.node->BeginTurn(Clocks());
  std::vector<std::function<void()>> inputs;
  inputs.swap(process.inputs);
  for (const auto& input : inputs) input();
  process.node->SocketsDrained();
  const Plan& plan = world_.plan();
  if (plan.defragments && turn_rng_.OneIn(1, 200)) process.node->machine().MoveEverything();
  const bool interrupted = turn_rng_.OneIn(static_cast<uint64_t>(plan.long_turns_per_mille), 1000);
  const Micros most = interrupted ? plan.long_turn_most_us : plan.turn_most_us;
  world_.events().After(turn_rng_.Between(kShortestTurnUs, std::max(most, kShortestTurnUs)),
                        [this, life] { EndTurn(life); });
}

void SimNode::EndTurn(uint64_t life) {
  if (life != life_ || !alive()) return;
  if (world_.events().now() < paused_until_) return WhenAwake([this, life] { EndTurn(life); });
  SimProcess& process = *process_;
  process.node->EndTurn(Clocks());
  process.invariants.Check(process.node->member().core());
  const std::string_view broken = process.node->BrokenInvariant();
  KV_CHECK_MSG(broken.empty(), broken);
  world_.WatcherOf(id_).TurnEnded(*this);
  CheckReplies();
  CheckClients();
  // The commands have done their work at once, but it ends now for nobody else.
  if (const Micros works = process.TakeWork(); works > 0) {
    Work(works);
    return WhenAwake([this, life] { TurnEnded(life); });
  }
  TurnEnded(life);
}

// Replies of a connection leave in the order of its requests, without gaps.
void SimNode::Replied(const server::Session& session, uint64_t sequence) {
  const auto it = process_->clients.find(reinterpret_cast<uintptr_t>(session.owner));
  if (it == process_->clients.end() || session.replica.follows_by != nullptr) return;
  if (sequence != session.commands) {
    world_.Fail("reply " + std::to_string(session.commands) + " of a client of " + Name() +
                " is that of request " + std::to_string(sequence));
  }
  if (it->second.position) it->second.position(session.position);
}

// A client's timeout would hide a reply that is lost.
void SimNode::CheckReplies() {
  for (const auto& [id, session] : process_->node->sessions().all()) {
    const bool idle = !session->Owed() && session->backlog.empty() && session->blocked == nullptr &&
                      session->stall == server::Stall::kNone;
    const bool ends = session->closing();
    // A replica's requests get a stream instead. Other nodes number their clients' requests, and
    // the node's messages to other shards have no numbers.
    const bool counts = session->replica.follows_by == nullptr && session->link == nullptr &&
                        session->last_sequence != 0;
    if (!idle || ends || !counts) continue;
    if (session->commands == session->last_sequence) continue;
    world_.Fail("a client of node " + std::to_string(id_.value()) + " has " +
                std::to_string(session->commands) + " replies for " +
                std::to_string(session->last_sequence) + " requests");
  }
}

void SimNode::CheckClients() {
  // After a long turn, a node may lose its leader and hear it again before it reads any request.
  const NodeId leader = node().member().core().leader();
  const bool stayed = std::exchange(process_->leader, leader) == leader && leader != NodeId();
  for (auto& [number, client] : process_->clients) {
    client.gave_up |= std::exchange(client.closed_without_leader, false) && !stayed;
    const server::Session* const session = client.session;
    if (session == nullptr) continue;
    if (client.gave_up && session->queue.had_write()) {
      world_.Fail(Name() + " executes a delayed write of a client that has closed");
    }
    // These clients read everything at once, and get nothing but replies.
    if (client.position && session->killed() && !session->input_ended && !session->closed()) {
      world_.Fail(Name() + " disconnects a client that reads its replies");
    }
  }
}

// The overhead varies by up to a 64th of the limit.
uint64_t SimNode::ResidentBytes() const {
  if (memory_limit_ == 0) return 0;
  const store::Machine& machine = node().machine();
  Rng noise(static_cast<uint64_t>(world_.events().now() / 20'000) * 8 + id_.value());
  return overhead_ + noise.Below(memory_limit_ / 64) + machine.MemoryBytes() +
         machine.RoundingBytes() + machine.ReclaimableBytes() +
         node().member().core().log().bytes();
}

void SimNode::TurnEnded(uint64_t life) {
  if (life != life_ || !alive()) return;
  if (ResidentBytes() > memory_limit_) {
    world_.Trace(Name() + " exceeds its memory limit");
    ++oom_kills_;
    return Die(disk::CrashMode::kProcess, /*silent=*/false);
  }
  SimProcess& process = *process_;
  process.in_turn = false;
  process.SendLate();
  Flush();
  if (process.node->WantsTurn() || !process.inputs.empty()) return Kick(kShortestTurnUs);
  const Micros wake = TrueTimeOf(process.node->NextWakeup());
  Kick(std::clamp<Micros>(wake - world_.events().now(), kShortestTurnUs, 1'000'000));
}

void SimNode::Flush() {
  SimProcess& process = *process_;
  process.node->sessions().Flush([this, &process](server::Session& session) {
    if (session.closed()) return;
    const auto it = process.clients.find(reinterpret_cast<uintptr_t>(session.owner));
    if (it == process.clients.end()) return;
    if (session.killed() || (session.closing() && !session.Owed() && session.backlog.empty())) {
      HangUp(it->first);
    }
    if (session.output.empty()) return;
    if (world_.plan().audits) process.audit.OnReplies(session.id, session.output);
    // A connection keeps the order of its bytes.
    Micros& due = it->second.reply_due;
    due = std::max(due, world_.events().now() + world_.network().ClientDelay());
    world_.events().At(due, [reply = it->second.reply, bytes = std::exchange(session.output, {})] {
      reply(bytes);
    });
    process.node->Touch(&session);
  });
}

// Closes the connection after the last bytes.
void SimNode::HangUp(uint64_t connection) {
  SimProcess::Client& client = process_->clients.at(connection);
  client.is_closing = true;
  client.reply_due = std::max(client.reply_due, world_.events().now() + 5'000);
  world_.events().At(client.reply_due + 1, [this, life = life_, connection] {
    if (life != life_ || !alive()) return;
    const auto it = process_->clients.find(connection);
    if (it == process_->clients.end()) return;
    const std::function<void()> closed = it->second.closed;
    Close(connection);
    closed();
  });
}

void SimNode::CollectFigures() {
  if (!alive()) return;
  const server::Node& node = *process_->node;
  const replica::MemberStats& member = node.member().stats();
  Watcher& watcher = world_.watcher();
  world_.figures().carried += node.stats().count().forwarded.Get();
  world_.figures().indoubt += node.stats().count().indoubt.Get();
  if (node.stats().count().forwards_from_log.Get() > 0) watcher.Hit(Mark::kCarriedByLog);
  if (node.stats().count().forwards_resent.Get() > 0) watcher.Hit(Mark::kCarriedAgain);
  if (node.stats().count().parked_total.Get() > 0) watcher.Hit(Mark::kParked);
  if (node.stats().count().relayed.Get() > 0) watcher.Hit(Mark::kRelayed);
  if (member.pulses_proposed.Get() > 0) watcher.Hit(Mark::kExpiredByPulse);
  if (member.leases_dropped.Get() > 0) watcher.Hit(Mark::kLeaseDropped);
  if (node.member().taker().stats().taken.Get() > 0) watcher.Hit(Mark::kSnapshotTaken);
  if (node.machine().stats().evicted_keys.Get() > 0) watcher.Hit(Mark::kEvicted);
  if (process_->booted.wal->segment_count() > 1) watcher.Hit(Mark::kWalRotated);
  if (process_->booted.wal->base().index > Index()) watcher.Hit(Mark::kWalCompacted);
}

// ---- inputs -----------------------------------------------------------------------------------

// A raise of the level waits only for members, so a removed node may receive newer messages.
void SimNode::ExpectDecodable(NodeId from, const server::PeerMessage& message) {
  const store::FeatureLevel supported = node().machine().options().level_known;
  if (supported == store::kFeatureLevel || may_refuse_) return;
  const store::FeatureLevel needed = LowestLevelToDecode(message);
  if (needed <= supported || std::ranges::count(world_.MembersOfAllGroups(), id_) == 0) return;
  // The world knows only the newest configurations, and those may be uncommitted.
  const SimNode& sender = world_.node(from);
  if (sender.alive() && !sender.node().ownership().HasShardRecord() &&
      !sender.node().member().core().configuration().Contains(id_))
    return;
  world_.Fail(Name() + " supports feature level " + std::to_string(supported) +
              " and cannot decode PeerMessage alternative " + std::to_string(message.index()) +
              " from node " + std::to_string(from.value()) + ", which needs level " +
              std::to_string(needed));
}

void SimNode::Deliver(NodeId from, Branch branch, server::PeerMessage message) {
  if (!alive()) return;
  ExpectDecodable(from, message);
  world_.watcher(branch).Delivered(from, id_, message);
  Input([this, from, branch, message = std::move(message)]() mutable {
    process_->node->OnPeer(from, std::move(message), Clocks(), branch);
  });
}

bool SimNode::Meet(NodeId peer, uint64_t incarnation, uint64_t knows_this_as) {
  const Result<std::string> why = process_->node->neighbours().Meet(
      *process_->booted.acquaintances, peer, incarnation, knows_this_as, true);
  if (why.ok()) return why.value().empty();
  if (why.status().code() != StatusCode::kNoSpace) process_->DiskFailed(why.status());
  return false;
}

void SimNode::LinkReset(NodeId peer) {
  if (alive()) Input([this, peer] { process_->node->OnLinkReset(peer); });
}

void SimNode::LinkUp() {
  if (alive()) Input([] {});
}

void SimNode::PeerUnreachable(NodeId peer) {
  if (alive()) Input([this, peer] { process_->node->PeerRefuses(peer); });
}

// ---- clients ----------------------------------------------------------------------------------

uint64_t SimNode::Connect(server::PortKind kind, std::function<void(std::string)> reply,
                          std::function<void()> closed,
                          std::function<void(server::Position)> position) {
  if (!alive()) return 0;
  const uint64_t number = ++process_->last_client;
  SimProcess::Client& client = process_->clients[number];
  client.reply = std::move(reply);
  client.closed = std::move(closed);
  client.position = std::move(position);
  Input([this, number, kind] {
    const auto it = process_->clients.find(number);
    if (it == process_->clients.end()) return;
    it->second.session = process_->node->Open(kind);
    it->second.session->owner = reinterpret_cast<void*>(static_cast<uintptr_t>(number));
  });
  return number;
}

void SimNode::SendBytes(uint64_t connection, std::string bytes) {
  if (!alive()) return;
  const auto client = process_->clients.find(connection);
  if (client == process_->clients.end()) return;
  Micros& due = client->second.send_due;
  due = std::max(due, world_.events().now() + world_.network().ClientDelay());
  world_.events().At(due, [this, life = life_, connection, bytes = std::move(bytes)] {
    if (life != life_ || !alive()) return;
    Input([this, connection, bytes] {
      const auto it = process_->clients.find(connection);
      if (it == process_->clients.end() || it->second.session == nullptr) return;
      if (world_.plan().audits) process_->audit.OnRequests(it->second.session->id, bytes);
      it->second.session->input += bytes;
      it->second.session->input_at = process_->node->now().boot_us;
      process_->node->Touch(it->second.session);
    });
  });
}

void SimNode::Disconnect(uint64_t connection) {
  if (!alive()) return;
  const bool breaks = connection % 2 == 0;
  if (breaks) return Close(connection);
  const auto client = process_->clients.find(connection);
  if (client == process_->clients.end()) return;
  client->second.reply = [](const std::string&) {};
  client->second.closed = [] {};
  // Behind the bytes that are still on their way.
  world_.events().At(std::max(client->second.send_due, world_.events().now()),
                     [this, life = life_, connection] {
                       if (life == life_ && alive()) Input([this, connection] { End(connection); });
                     });
}

void SimNode::End(uint64_t connection) {
  const auto it = process_->clients.find(connection);
  if (it == process_->clients.end()) return;
  if (it->second.session == nullptr) return Close(connection);
  const server::Session& session = *it->second.session;
  it->second.gave_up = woke_at_ == world_.events().now() && !session.Owed();
  it->second.closed_without_leader = node().member().core().leader() == NodeId() && !session.Owed();
  client_left_at_ = world_.events().now();
  process_->node->InputEnded(it->second.session);
}

bool SimNode::ClientHasJustLeft() const {
  return world_.events().now() - client_left_at_ < kFarewellUs;
}

std::string SimNode::Ghosts() const {
  std::string ghosts;
  for (const auto& [id, session] : node().sessions().all()) {
    // The end of a connection takes some milliseconds. After a split or a snapshot, no log may tell
    // the outcome of a write.
    const Micros in_doubt_us =
        session->queue.in_flight() > 0 && (node().ownership().HasShardRecord() ||
                                           node().member().core().snapshot().index != Index())
            ? Micros{config_.indoubt_timeout_ms} * 1000
            : 0;
    const bool lately = node().now().boot_us - session->last_active < kFarewellUs + in_doubt_us;
    if (!session->hung_up || session->closed() || lately) continue;
    const auto client = process_->clients.find(reinterpret_cast<uintptr_t>(session->owner));
    if (client != process_->clients.end() && client->second.is_closing) continue;
    ghosts += " " + Name() + " client " + std::to_string(id);
    if (session->last_command != nullptr) {
      ghosts += " (" + std::string(session->last_command->name) + ")";
    }
  }
  return ghosts;
}

void SimNode::Close(uint64_t connection) {
  if (!alive()) return;
  Input([this, connection] {
    const auto it = process_->clients.find(connection);
    if (it == process_->clients.end()) return;
    if (it->second.session != nullptr) {
      it->second.session->owner = nullptr;
      process_->node->Closed(it->second.session);
    }
    process_->clients.erase(it);
  });
}

}  // namespace kvorum::sim
