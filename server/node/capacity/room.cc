// SPDX-License-Identifier: Apache-2.0
#include "server/node/capacity/room.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/config/limits.h"
#include "server/config/machine_memory.h"
#include "server/node/capacity/capture_budget.h"
#include "store/command/opcode.h"
#include "store/entry/exec.h"
#include "store/keyspace/evictor.h"

namespace kvorum::server {
namespace {

// A write waits so long for room that nothing is making, and the room is kept so long after it.
constexpr Micros kShortageUs = 1'000'000;

}  // namespace

const char* Room::Refusal(const store::CommandRow& row, store::Argv argv, uint8_t database) const {
  const uint64_t captured = RaisedCaptureBytes(around_.machine(), row, argv, database);
  if (captured != 0 && Limit() != 0 && captured > Limit() / 2)
    return "ERR the MAXBYTES of all capture rules would exceed half of maxmemory";
  if (OutOfMemory() && store::NeedsMemory(row, argv, around_.machine().feature_level())) {
    return store::kErrMaxmemory.data();
  }
  // Scripts and transactions may turn out to be reads.
  const bool may_only_read = row.opcode == store::Opcode::kExec || store::IsScript(row);
  return may_only_read ? nullptr : DiskRefusal(row, argv, 0);
}

// ---- memory -------------------------------------------------------------------------------------

uint64_t Room::Limit() const {
  const int64_t set = around_.machine().settings().Get(store::Setting::kMaxmemory);
  return BytesOrPercentOf(set,
                          set < 0 ? uses_.SmallestMemory() + around_.config().memory_of_files : 0);
}

uint64_t Room::ClientsLimit(uint64_t free) const {
  // Data may leave only a tenth of the memory, and a buffer can take twice its content.
  const uint64_t least = std::min(uint64_t{32} << 20, around_.config().machine_memory / 32);
  uint64_t bytes = ClientMemoryLimit(around_.config(), Limit());
  // The default must leave room for the log and for copies when the data has filled the machine.
  if (!around_.config().maxmemory_clients) {
    bytes = std::min(bytes, std::max(free / 3, least));
  }
  return bytes == 0 ? 0 : std::max<uint64_t>(bytes, kLeastClientMemoryBytes);
}

// So a node's file can lift a limit before all nodes know the setting.
uint64_t Room::SettingOrOwn(store::Setting setting) const {
  const store::Settings& settings = around_.machine().settings();
  const std::optional<int64_t> own = around_.config().settings[static_cast<size_t>(setting)];
  return static_cast<uint64_t>(own && !settings.IsSet(setting) ? *own : settings.Get(setting));
}

MemoryFacts Room::Facts(uint64_t machine_memory) const {
  const uint64_t used = AllocatedBytes();
  return {.used = used,
          .maxmemory = ConfiguredLimit(),
          .maxmemory_hard = SettingOrOwn(store::Setting::kMaxmemoryHard),
          .machine = machine_memory,
          .rounding = around_.machine().RoundingBytes(),
          .capacity = guard_.tightest().capacity,
          .safe_growth = guard_.SafeGrowth(used)};
}

NodeId Room::ShortNode() const {
  const MemoryGuard::Tightest& tightest = guard_.tightest();
  if (LimitInForce() < ConfiguredLimit()) return tightest.node;
  const uint64_t fitting =
      MemoryCeiling({.machine = tightest.limit, .capacity = tightest.capacity});
  return !OutOfMemory() && IsAtCeiling() && Ceiling() >= fitting ? tightest.node : NodeId();
}

// A cache gives up at most half of its keys for whatever else fills the process.
uint64_t Room::LeastCache() const {
  const uint64_t configured = ConfiguredLimit();
  if (configured == 0 ||
      store::PolicyOf(around_.machine().settings()) == store::EvictionPolicy::kNoeviction)
    return 0;
  return (std::min(configured, PlannedCeiling({.machine = guard_.tightest().limit})) + 1) / 2;
}

uint64_t Room::SpareCacheBytes() const {
  if (least_cache_ == 0 || sparing_policy_ != 0) return 0;
  return std::min(EvictableBytes(), UsedBytes() - std::min(UsedBytes(), least_cache_));
}

// The limit counts no rounding.
uint64_t Room::CacheLimit() const {
  if (least_cache_ == 0) return store::kNoLimit;
  uint64_t limit = shortage_.cache_limit;
  if (guard_.cache_capacity() / 2 < ConfiguredLimit()) {
    const double share = static_cast<double>(UsedBytes()) / static_cast<double>(AllocatedBytes());
    limit = std::min(limit,
                     static_cast<uint64_t>(static_cast<double>(guard_.cache_capacity()) * share));
  }
  return std::max(limit, least_cache_);
}

// Earlier writes and the buffers of clients go away by themselves, so the write only waits for
// those. If nothing moves for long, it is proposed, and its entry's limits decide.
bool Room::LacksRoomFor(const store::CommandRow& row, store::Argv argv, uint8_t database,
                        size_t bytes) {
  const uint64_t growth =
      bytes + (row.growth == nullptr ? 0 : around_.machine().ExpectedGrowth(row, argv, database));
  const uint64_t rounded = growth + growth / 4 + kSmallBufferBytes;
  const uint64_t in_flight = entries_.GrowthInFlight();
  const bool has_headroom = rounded + in_flight + in_flight / 4 <= headroom_;
  if (has_headroom && bytes <= kAlwaysFitsBytes) return false;
  const MemoryFacts facts = Facts(around_.config().machine_memory);
  const uint64_t copies = bytes <= kAlwaysFitsBytes || facts.maxmemory_hard != 0
                              ? 0
                              : bytes * CopiesOfRequest() + std::max(bytes, buffers_) +
                                    around_.member().core().log().bytes();
  const uint64_t free = MemoryBesideData(facts);
  const bool has_copies = copies == 0 || copies + in_flight * CopiesOfRequest() <= free;
  if (has_copies && (has_headroom || !store::MayAddData(row, argv))) return false;
  // The headroom is half of what is left below the ceiling.
  const uint64_t top = facts.used + 2 * rounded;
  const uint64_t excess = top - std::min(top, Ceiling());
  const uint64_t spare = SpareCacheBytes();
  // A measured ceiling may rise again in a moment, unless not even the smallest cache fits.
  if (facts.used - spare >= Ceiling() ||
      top - spare > PlannedCeiling(Facts(uses_.SmallestMemory())))
    return false;
  const Micros now = around_.now().boot_us;
  // After the timeout, the writes in flight are probably being refused.
  const bool is_waiting = now - shortage_.progressed_at < kShortageUs;
  if (shortage_.asked_at == 0 || (in_flight != 0 && is_waiting) || entries_.IsUnderWay(evicting_))
    shortage_.progressed_at = now;
  shortage_.asked_at = now;
  if (const uint64_t missing = std::max(excess, copies - std::min(copies, free));
      missing != 0 && excess <= spare) {
    const uint64_t limit = UsedBytes() - std::min(missing + rounded / 2, spare);
    // Other writes need not wait for these evictions.
    if (limit < LimitInForce()) tolerated_ += LimitInForce() - limit;
    shortage_.cache_limit = std::min(shortage_.cache_limit, limit);
    cache_limit_ = CacheLimit();
  }
  return now - shortage_.progressed_at < kShortageUs;
}

Micros Room::NextWakeup() const {
  constexpr Micros kAskAgainUs = 1'000;
  const Micros now = around_.now().boot_us;
  return shortage_.asked_at == now ? now + kAskAgainUs : std::numeric_limits<Micros>::max();
}

uint64_t Room::WorkLimit() const {
  constexpr uint64_t kNsPerMs = 1'000'000;
  const uint64_t ms = SettingOrOwn(store::Setting::kScriptWorkLimit);
  return ms == 0 ? store::kNoLimit : ms * kNsPerMs;
}

// A script may also grow the data by the headroom, and needs buffers outside of Lua.
uint64_t Room::LuaBytes(const MemoryFacts& facts) const {
  return std::clamp<uint64_t>(Headroom(facts) / 2, store::kLeastLuaBytes,
                              SettingOrOwn(store::Setting::kScriptMemoryLimit));
}

void Room::FollowLimit() {
  const uint64_t set = ConfiguredLimit();
  if (std::exchange(followed_limit_, set) != set) tolerated_ = set == 0 ? 0 : store::kNoLimit;
  if (tolerated_ == 0) return;
  const uint64_t most = LimitInForce();
  tolerated_ = std::min(tolerated_, std::max(UsedBytes(), most) - most);
}

void Room::WarnOfLargeSnapshot() {
  warned_of_snapshot_ &= around_.member().restoring();
  if (!around_.member().restoring() || warned_of_snapshot_) return;
  const std::string warning =
      LoadWarning({around_.machine().MemoryBytes(), around_.member().restored_share()},
                  around_.config().machine_memory);
  warned_of_snapshot_ = !warning.empty();
  if (warned_of_snapshot_) around_.host().Log(Host::Level::kWarning, warning);
}

void Room::BeginTurn(uint64_t buffers) {
  guard_.Look(AllocatedBytes(), buffers, SettingOrOwn(store::Setting::kMaxmemoryHard));
  WarnOfLargeSnapshot();
  if (around_.now().boot_us - shortage_.asked_at >= kShortageUs || sparing_policy_ != 0)
    shortage_ = {};
  buffers_ = buffers;
  least_cache_ = LeastCache();
  cache_limit_ = CacheLimit();
  FollowLimit();
  MemoryFacts facts = Facts(around_.config().machine_memory);
  const uint64_t free = MemoryBesideData(facts);
  around_.machine().SetLocalLimits({Headroom(facts), WorkLimit(), LuaBytes(facts), LimitInForce(),
                                    guard_.is_tight(), guard_.must_reclaim(), guard_.measure_at(),
                                    free});
  // Growth and its copies may use much of the free memory at the same time.
  const uint64_t share = free / 4;
  around_.member().SetMemoryForLog(share);
  clients_limit_ = ClientsLimit(std::min(free, std::min(free, facts.safe_growth) + buffers));
  available_ = free - std::min<uint64_t>(free, around_.member().core().log().bytes());
  // The limits of an entry do not foresee the entries before it. If those could use up the
  // headroom, a bulk load would be refused where it should wait for evictions.
  facts.machine = uses_.SmallestMemory();
  headroom_ = Headroom(facts);
  most_in_flight_ = std::min(headroom_ / 4, share / CopiesOfRequest());
}

store::EntryLimits Room::EntryLimits() const {
  const store::Machine& machine = around_.machine();
  const MemoryFacts facts = Facts(uses_.SmallestMemory());
  const uint64_t data = machine.DataBytes();
  store::EntryLimits limits{.work = WorkLimit(), .lua_bytes = LuaBytes(facts)};
  limits.hard = data + std::min(Headroom(facts), store::kNoLimit - data);
  if (machine.feature_level() >= store::kOwedRepliesLevel) limits.reply = MostOwedBytes(facts);
  const int64_t policy = machine.settings().Get(store::Setting::kMaxmemoryPolicy);
  if (facts.maxmemory != 0 && (policy == 0 || policy == sparing_policy_)) {
    limits.soft = data + facts.maxmemory - std::min(data + facts.maxmemory, UsedBytes());
  }
  return limits;
}

// Before a request is applied, the leader holds it as input, in the entry, for the disk, and in a
// frame for each other member.
size_t Room::CopiesOfRequest() const {
  const raft::Configuration& members = around_.member().core().configuration();
  return 2 + members.voters.size() + members.learners.size();
}

// An entry's limits come too late for the request itself. The buffers of clients include this
// request, and take three times their size while they grow or are forwarded.
bool Room::IsTooLarge(uint64_t bytes, uint64_t buffered) const {
  constexpr uint64_t kCopiesOfBuffer = 3;
  const MemoryFacts facts = Facts(around_.config().machine_memory);
  const uint64_t needed = (bytes + entries_.GrowthInFlight()) * CopiesOfRequest() +
                          std::max(bytes, buffered) * kCopiesOfBuffer +
                          around_.member().core().log().bytes();
  if (facts.maxmemory_hard != 0 || needed <= MemoryBesideData(facts)) return false;
  // In a cache, the write waits for the other requests and for evictions.
  return least_cache_ == 0 || bytes * (CopiesOfRequest() + kCopiesOfBuffer) >
                                  MemoryBesideData(facts) + SpareCacheBytes();
}

size_t Room::UsedBytes() const {
  // As in Redis, a node without data uses memory, too. People set maxmemory to 1 to see how a
  // client copes with a full server.
  constexpr size_t kWithoutData = 1024;
  return around_.machine().MemoryBytes() + kWithoutData;
}

bool Room::IsAboveMaxmemory() const {
  const uint64_t most = LimitInForce();
  return most != 0 && UsedBytes() > most;
}

bool Room::MustWait(const store::CommandRow& row, store::Argv argv) {
  const bool evicts = IsCrowded() && store::MayAddData(row, argv);
  const bool tells = MustTell() && store::RunsScript(row, argv);
  waited_for_ |= evicts || tells;
  return evicts || tells || around_.member().space().is_undecided();
}

// While the log writes entries, or one of these is under way, its end begins a turn.
bool Room::WantsTurn() const {
  if (searches_victims_) return true;
  if (!waited_for_ || log_is_full_) return false;
  if (entries_.IsUnderWay(evicting_) || entries_.IsUnderWay(telling_)) return false;
  if (MustSlowDown()) return false;
  return IsAboveMaxmemory() || !IsCrowded();
}

// Until entries are applied, or are on the disk, or the log is cut.
bool Room::MustSlowDown() const {
  return entries_.GrowthInFlight() > most_in_flight_ || around_.member().LogFillsMemory() ||
         around_.member().space().is_undecided() || MustWaitForDisks(0) ||
         around_.member().disk_room().HoldsWrites(entries_.GrowthInFlight());
}

// Entries under way count, too.
bool Room::IsCrowded() const {
  if (MustSlowDown()) return true;
  const uint64_t most = LimitInForce();
  if (most == 0) return false;
  const size_t under_way = around_.member().core().uncommitted_bytes();
  // Each write asks, and the size changes only with an entry or between turns.
  const std::pair moment(around_.machine().applied(), around_.now().boot_us);
  if (std::exchange(measured_at_, moment) != moment) measured_ = around_.machine().MemoryBytes();
  if (measured_ + under_way <= most + most / kMostOvershoot + tolerated_) return false;
  return !OutOfMemory() && around_.member().Serves();
}

bool Room::OutOfMemory() const {
  const int64_t policy = around_.machine().settings().Get(store::Setting::kMaxmemoryPolicy);
  return IsAboveMaxmemory() && (policy == 0 || policy == sparing_policy_);
}

bool Room::CanEvict() const {
  const store::EvictionPolicy policy = store::PolicyOf(around_.machine().settings());
  if (!store::NeedsDeadline(policy)) return policy != store::EvictionPolicy::kNoeviction;
  for (int database = 0; database < store::kDatabases; ++database) {
    if (around_.machine().ExpiryCount(database) > 0) return true;
  }
  return false;
}

// An estimate for the volatile policies. Staged keys are never evicted.
uint64_t Room::EvictableBytes() const {
  const store::Machine& machine = around_.machine();
  if (!CanEvict()) return 0;
  const uint64_t bytes = machine.MemoryBytes() - machine.StagedBytes();
  if (!store::NeedsDeadline(store::PolicyOf(machine.settings()))) return bytes;
  uint64_t keys = 0;
  uint64_t with_ttl = 0;
  for (int database = 0; database < store::kDatabases; ++database) {
    keys += machine.KeyCount(database);
    with_ttl += machine.ExpiryCount(database);
  }
  return bytes / std::max<uint64_t>(keys, 1) * with_ttl;
}

// The disk gets the keys twice: in the log, and in the next snapshot.
std::string_view Room::ArrivalRefusal(uint64_t bytes) const {
  const replica::DiskRoom& disk = around_.member().disk_room();
  if (RefusesData() || disk.free().value_or(store::kNoLimit) < disk.reserved() + 2 * bytes ||
      around_.member().majority_room().hoped_bytes() < disk.EntryBytesOfReserve() + 2 * bytes) {
    return "has too little free disk space";
  }
  const uint64_t most = Limit();
  if (most != 0 && (OutOfMemory() || UsedBytes() + bytes > most + EvictableBytes()))
    return "would exceed its maxmemory";
  const uint64_t after = std::min(AllocatedBytes() + bytes, most == 0 ? store::kNoLimit : most);
  return after > Ceiling() / 10 * 9 ? "has too little memory (maxmemory-hard)" : "";
}

// A write may use only half of what is left, so large values are refused well below the ceiling.
// A single huge command on a node with much free memory is its client's mistake.
bool Room::IsAtCeiling() const {
  const uint64_t hundredth = Ceiling() / 100;
  const bool refuses =
      hard_refusal_at_ != 0 && around_.now().boot_us - hard_refusal_at_ < kRefusalShownUs;
  return AllocatedBytes() >= hundredth * (refuses ? 75 : 99);
}

void Room::EvictIfFull() {
  searches_victims_ = false;
  store::Machine& machine = around_.machine();
  const int64_t policy = machine.settings().Get(store::Setting::kMaxmemoryPolicy);
  if (policy == 0 || !IsAboveMaxmemory()) {
    sparing_policy_ = 0;
    return;
  }
  const Micros now = around_.now().boot_us;
  const bool looked = policy == sparing_policy_ && now < evict_at_;
  if (looked || !around_.member().Serves() || entries_.IsUnderWay(evicting_)) return;
  const size_t most = LimitInForce();
  std::vector<store::Victim> victims;
  const size_t wanted = UsedBytes() - most + most / kEvictionReserve;
  sparing_policy_ = machine.ChooseVictims(wanted, kMostVictims, victims) ? 0 : policy;
  // Arriving keys must not stop this shard's writes. Their next piece ends the run.
  if (sparing_policy_ != 0 && UsedBytes() - machine.StagedBytes() <= most) {
    sparing_policy_ = 0;
    tolerated_ = UsedBytes() - most;
  }
  evict_at_ = now + kEvictAgainUs;
  searches_victims_ = machine.searches_victims();
  if (victims.empty()) return;
  const std::string chosen_at = std::to_string(machine.applied().value());
  store::EnvelopeWriter writer;
  for (size_t i = 0; i < victims.size();) {
    const uint8_t database = victims[i].database;
    std::vector<std::string_view> argv{"evict", chosen_at};
    for (; i < victims.size() && victims[i].database == database; ++i) {
      argv.push_back(victims[i].key);
      tolerated_ -= std::min(tolerated_, victims[i].bytes / 2);
    }
    writer.Add(store::Opcode::kEvict, database, nullptr, argv);
  }
  const std::optional<replica::ProposalId> proposed = entries_.ProposeOwn(writer);
  log_is_full_ = !proposed.has_value();
  evicting_ = proposed.value_or(evicting_);
}

bool Room::MustTell() const {
  return OutOfMemory() != around_.machine().short_of_memory() && around_.member().Serves();
}

void Room::TellShortOfMemory() {
  const Micros now = around_.now().boot_us;
  const bool soon = now < tell_at_ && !waited_for_;
  if (soon || !MustTell() || entries_.IsUnderWay(telling_)) return;
  tell_at_ = now + kEvictAgainUs;
  const std::string_view argv[] = {"short-of-memory", OutOfMemory() ? "1" : "0"};
  store::EnvelopeWriter writer;
  writer.Add(store::Opcode::kShortOfMemory, 0, nullptr, argv);
  telling_ = entries_.ProposeOwn(writer).value_or(telling_);
}

// ---- disk ---------------------------------------------------------------------------------------

// The voters have the same data, so their snapshots need about as much as this node's.
uint64_t Room::DiskBytes(const store::CommandRow& row, store::Argv argv, uint64_t bytes) const {
  const replica::DiskRoom& disk = around_.member().disk_room();
  return disk.IsLargeWrite(bytes) && store::MayAddData(row, argv) ? bytes + disk.snapshot_need()
                                                                  : bytes;
}

bool Room::ExceedsDisks(uint64_t bytes) const {
  const replica::Member& member = around_.member();
  return member.disk_room().IsLargeWrite(bytes) &&
         (member.disk_room().IsTooSmallFor(bytes) ||
          bytes > member.majority_room().bytes_after_cut());
}

const char* Room::DiskRefusal(const store::CommandRow& row, store::Argv argv,
                              uint64_t bytes) const {
  const replica::Space space = DiskSpace();
  const bool refuses = space == replica::Space::kNone || ExceedsDisks(bytes) ||
                       (space == replica::Space::kForDeletions && store::MayAddData(row, argv));
  return refuses ? "MISCONF Errors writing to the AOF file: No space left on device" : nullptr;
}

// A small write that is alone always passes, because a voter that is not full has space for it.
bool Room::MustWaitForDisks(uint64_t bytes) const {
  replica::Member& member = around_.member();
  const uint64_t in_flight = entries_.GrowthInFlight();
  if (member.disk_room().IsLargeWrite(bytes)) {
    const bool waits = member.disk_room().LacksRoomFor(bytes) ||
                       bytes + in_flight > member.majority_room().certain_bytes();
    if (waits) member.WantDiskRoom(bytes);
    // A burst must not use the room of the next snapshot before that has been measured.
    const replica::DiskRoom& disk = member.disk_room();
    return waits || disk.MayRise() ||
           disk.MustAwaitSnapshot(bytes - std::min(bytes, disk.snapshot_need()));
  }
  return in_flight != 0 && bytes + in_flight > member.majority_room().bytes();
}

replica::Space Room::DiskSpace() const {
  const replica::Member& member = around_.member();
  const replica::Space shard = member.space().shard();
  if (!disk_full_) return shard;
  return member.disk_room().TakesNoEntry() ? replica::Space::kNone
                                           : std::min(shard, replica::Space::kForDeletions);
}

void Room::LookAtMachine() {
  const uint64_t refusals = around_.machine().stats().refused_for_memory.Get();
  if (std::exchange(hard_refusals_, refusals) != refusals) hard_refusal_at_ = around_.now().boot_us;
  // Besides the data, the log, buffers and a snapshot that is being loaded need memory: a quarter
  // of the data's size.
  const uint64_t memory = around_.config().machine_memory;
  const size_t data = around_.machine().MemoryBytes();
  const bool lacks = memory != 0 && data > memory / 5 * 4;
  around_.member().SetLacksMemory(lacks);
  if (std::exchange(lacks_memory_, lacks) != lacks && lacks) {
    around_.host().Log(Host::Level::kWarning,
                       "this machine has " + std::to_string(memory >> 20) +
                           " MiB of memory, which "
                           "is little for " +
                           std::to_string(data >> 20) +
                           " MiB of data: as a learner, this node does not become a voter");
  }
  around_.member().LookAtDisk(around_.config().min_free_disk_bytes,
                              [this] { SetDiskFull(around_.member().disk_room().full()); });
}

void Room::SetDiskFull(bool full) {
  if (std::exchange(disk_full_, full) == full) return;
  around_.host().Log(full ? Host::Level::kWarning : Host::Level::kNotice,
                     full ? "less than min-free-disk is free: writes are refused while this node "
                            "leads, or a majority needs it"
                          : "free disk space is above min-free-disk again");
  around_.Happened({full ? "disk-full" : "disk-has-room", around_.member().core().term(), {}});
}

}  // namespace kvorum::server
