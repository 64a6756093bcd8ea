// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/sim_process.h"

#include <algorithm>
#include <utility>

#include "raft/limits.h"
#include "tests/sim/sim_node.h"
#include "tests/sim/world.h"

namespace kvorum::sim {
namespace {

constexpr std::string_view kUnreadable = "cannot read the Raft log";

}  // namespace

SimProcess::SimProcess(SimNode& owner, server::Booted found)
    : booted(std::move(found)),
      audit([&owner](const std::string& why) {
        owner.world().Fail("the audit log of " + owner.Name() + " " + why);
      }),
      owner_(owner),
      life_(owner.life()),
      seen_(booted.machine->applied()) {}

SimProcess::~SimProcess() = default;

void SimProcess::Later(Micros delay, std::function<void()> run) {
  owner_.world().events().After(delay, [&node = owner_, life = life_, run = std::move(run)] {
    if (node.life() != life || !node.alive()) return;
    node.WhenAwake(run);
  });
}

void SimProcess::AfterDisk(Micros latency, std::function<void()> run) {
  constexpr Micros kLookUs = 500'000;
  if (latency <= kLookUs) return Later(latency, std::move(run));
  Later(kLookUs, [this, latency, mends = owner_.mends(), run = std::move(run)] {
    AfterDisk(owner_.mends() == mends ? latency - kLookUs : 0, run);
  });
}

// ---- the log's disk ---------------------------------------------------------------------------

void SimProcess::Save(raft::Save save) { Queue({DiskItem::Kind::kSave, std::move(save), {}}); }
void SimProcess::Compact(raft::SnapshotMeta base) {
  Queue({DiskItem::Kind::kCompact, {}, std::move(base)});
}
void SimProcess::Owes(Index index) { Queue({DiskItem::Kind::kDebt, {}, {}, index}); }
void SimProcess::CaughtUp() { Owes(Index()); }
void SimProcess::LimitSpares(uint64_t bytes) {
  Queue({DiskItem::Kind::kSpares, {}, {}, {}, bytes});
}

bool SimProcess::IsFreeingSpace() const {
  return std::ranges::any_of(disk_queue_, [](const DiskItem& item) {
    return item.kind == DiskItem::Kind::kCompact || item.kind == DiskItem::Kind::kSpares;
  });
}

void SimProcess::Queue(DiskItem item) {
  disk_queue_.push_back(std::move(item));
  if (!std::exchange(disk_busy_, true)) Later(5, [this] { WriteDisk(); });
}

void SimProcess::WriteDisk() {
  std::vector<DiskItem> items;
  size_t bytes = 0;
  for (DiskItem& item : disk_queue_) {
    size_t more = 0;
    for (const raft::Entry& entry : item.save.entries) more += entry.payload.size();
    if (!items.empty() && bytes + more > raft::kMaxInflightBytes) break;
    bytes += more;
    items.push_back(std::move(item));
  }
  disk_queue_.erase(disk_queue_.begin(), disk_queue_.begin() + std::ssize(items));
  if (const Status status = Write(std::move(items)); !status.ok()) return DiskFailed(status);
  const Micros latency = owner_.DiskLatency(bytes);
  owner_.Wrote(latency);
  AfterDisk(latency, [this] { SyncDisk(); });
}

// Queued saves become one batch, as in server/net/wal_thread.cc.
Status SimProcess::Write(std::vector<DiskItem> items) {
  std::vector<raft::Save> saves;
  const auto append = [&] {
    if (saves.empty()) return Status::Ok();
    Status status = booted.wal->Append(saves);
    std::move(saves.begin(), saves.end(), std::back_inserter(unsynced_));
    saves.clear();
    return status;
  };
  for (DiskItem& item : items) {
    if (item.kind == DiskItem::Kind::kSave) {
      written_ = item.save.number;
      saves.push_back(std::move(item.save));
      continue;
    }
    if (Status status = append(); !status.ok()) return status;
    if (Status status = Carry(item); !status.ok()) return status;
  }
  return append();
}

Status SimProcess::Carry(const DiskItem& item) {
  if (item.kind == DiskItem::Kind::kCompact) return booted.wal->Compact(item.base);
  if (item.kind == DiskItem::Kind::kSpares) return booted.wal->LimitSpares(item.limit);
  return item.owes != Index() ? booted.wal->Owes(item.owes) : booted.wal->CaughtUp();
}

void SimProcess::SyncDisk() {
  if (const Status status = booted.wal->Sync(); !status.ok()) return DiskFailed(status);
  owner_.world().WatcherOf(owner_.id()).Synced(owner_.id(), std::exchange(unsynced_, {}));
  if (const BatchNumber newest = std::exchange(written_, BatchNumber()); newest != BatchNumber()) {
    owner_.Input([this, newest] { node->Persisted(newest); });
  }
  disk_busy_ = !disk_queue_.empty();
  if (disk_busy_) Later(5, [this] { WriteDisk(); });
}

void SimProcess::DiskFailed(const Status& status) {
  owner_.world().Trace(owner_.Name() + " disk failed: " + status.message());
  owner_.world().watcher().Hit(Mark::kProcessEndedByDisk);
  // The page cache cannot be trusted now, so the next life sees only the platter.
  Later(0, [&node = owner_] { node.Die(disk::CrashMode::kRandomSectors, false); });
}

// ---- the slow thread --------------------------------------------------------------------------

void SimProcess::Run(std::function<void()> work, std::function<void()> done) {
  jobs_.push_back({std::move(work), std::move(done)});
  if (jobs_.size() == 1) StartJob();
}

void SimProcess::StartJob() {
  AfterDisk(owner_.DiskLatency(), [this] {
    jobs_.front().work();
    owner_.Input(std::move(jobs_.front().done));
    jobs_.pop_front();
    if (!jobs_.empty()) StartJob();
  });
}

void SimProcess::LogReader::Run(std::function<void()> work, std::function<void()> done) {
  jobs_.push_back({std::move(work), std::move(done)});
  if (jobs_.size() == 1) Start();
}

void SimProcess::LogReader::Start() {
  SimNode& owner = process_.owner_;
  process_.AfterDisk(owner.ReadLatency(), [this, &owner] {
    const disk::ReadFault fault = owner.NextReadFault();
    process_.read_failed_ |= fault != disk::ReadFault::kNone;
    owner.files().SetReadFault(fault);
    jobs_.front().work();
    owner.files().SetReadFault(disk::ReadFault::kNone);
    process_.AfterDisk(owner.ReadLatency(), [this, &owner] {
      std::function<void()> done = std::move(jobs_.front().done);
      jobs_.pop_front();
      if (!jobs_.empty()) Start();
      owner.Input(std::move(done));
    });
  });
}

// ---- long commands ----------------------------------------------------------------------------

// The node asks before and after each entry that it applies. A command takes as long as one of its
// values says (WorkOf).
Micros SimProcess::Read() {
  if (node == nullptr || !owner_.world().commands_take_time()) return commands_took_;
  const raft::Log& log = node->member().core().log();
  const Index applied = node->machine().applied();
  for (seen_ = std::max(seen_, log.evicted_index()); seen_ < applied;) {
    ++seen_;
    if (seen_ > log.last_index()) break;
    const Micros works = WorkOf(log.At(seen_).payload.view());
    commands_took_ += works;
    turn_works_ += works;
  }
  return commands_took_;
}

void SimProcess::SendLate() {
  for (auto& [to, message] : std::exchange(late_, {})) SendToPeer(to, std::move(message));
}

// ---- peers and host ---------------------------------------------------------------------------

void SimProcess::SendToPeer(NodeId to, server::PeerMessage message) {
  if (turn_works_ > 0) {
    late_.emplace_back(to, std::move(message));
    return;
  }
  owner_.world().network().Send(owner_.id(), to, std::move(message));
}

bool SimProcess::IsConnected(NodeId to) const {
  return owner_.world().network().IsConnected(owner_.id(), to);
}

size_t SimProcess::QueuedBytes(NodeId to) const {
  return owner_.world().network().QueuedBytes(owner_.id(), to);
}

uint64_t SimProcess::ResidentBytes() const { return owner_.ResidentBytes(); }
uint64_t SimProcess::MemoryLimit() const { return owner_.memory_limit(); }

void SimProcess::Halt(const Status& why) {
  if (read_failed_ && why.message().starts_with(kUnreadable)) {
    owner_.world().events().After(10'000, [&node = owner_] { node.Start(); });
    return DiskFailed(why);
  }
  Later(0, [&node = owner_, text = why.message()] { node.Halted(text); });
}

void SimProcess::Record(std::string_view line) { owner_.world().Trace(std::string(line)); }

void SimProcess::Log(Level /*level*/, std::string_view line) {
  owner_.world().Trace(owner_.Name() + ": " + std::string(line));
  if (!line.starts_with(kUnreadable)) return;
  owner_.world().watcher().Hit(Mark::kLogUnreadable);
  if (!read_failed_ && !owner_.files().stopped() &&
      !owner_.world().watcher().IsDamaged(owner_.id()))
    owner_.world().Fail(owner_.Name() + " has a good disk, but " + std::string(line));
}

}  // namespace kvorum::sim
