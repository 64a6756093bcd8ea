// SPDX-License-Identifier: Apache-2.0
#include "server/net/wal_thread.h"

#include <cerrno>
#include <ctime>
#include <utility>

#include "base/check.h"
#include "raft/limits.h"
#include "server/net/clocks.h"

namespace kvorum::server {
namespace {

// Work that arrives while a piece of a spare segment is written has to wait. So pieces are rare.
constexpr Micros kBetweenPiecesUs = 5'000;

// False: the time has passed, and nobody has posted.
bool WaitFor(sem_t& semaphore, Micros us) {
  timespec until{};
  ::clock_gettime(CLOCK_MONOTONIC, &until);
  const int64_t ns = until.tv_nsec + us * 1000;
  until = {until.tv_sec + ns / 1'000'000'000, ns % 1'000'000'000};
  return ::sem_clockwait(&semaphore, CLOCK_MONOTONIC, &until) == 0 || errno != ETIMEDOUT;
}

}  // namespace

WalThread::WalThread(disk::Wal& wal, replica::Background& reader, Events events)
    : wal_(wal), reader_(reader), events_(std::move(events)) {
  KV_CHECK(::sem_init(&wake_, /*pshared=*/0, 0) == 0);
}

Status WalThread::Start() {
  return thread_.Start("kvorum-log", [this] { Run(); });
}

WalThread::~WalThread() {
  Stop();
  ::sem_destroy(&wake_);
}

void WalThread::Save(raft::Save save) { Push(std::move(save)); }
void WalThread::Owes(Index index) { Push(Debt{index}); }
void WalThread::CaughtUp() { Push(Debt{}); }

void WalThread::Compact(raft::SnapshotMeta base) {
  ++freeing_items_;
  Push(std::move(base));
}

void WalThread::LimitSpares(uint64_t bytes) {
  ++freeing_items_;
  Push(Spares{bytes});
}

void WalThread::Push(Item item) {
  {
    const std::lock_guard lock(mutex_);
    queue_.push_back(std::move(item));
    if (queue_.size() > 1) return;
  }
  ::sem_post(&wake_);
}

void WalThread::Stop() {
  {
    const std::lock_guard lock(mutex_);
    stop_ = true;
  }
  ::sem_post(&wake_);
  thread_.Join();
}

// False: the thread must end.
bool WalThread::TakeQueue(std::vector<Item>& items) {
  items.clear();
  const std::lock_guard lock(mutex_);
  items.swap(queue_);
  return !items.empty() || !stop_;
}

void WalThread::Run() {
  std::vector<Item> items;
  bool spares_tended = false;
  Micros next_piece = 0;
  while (TakeQueue(items)) {
    if (!items.empty()) {
      if (const Status status = Carry(items); !status.ok()) return events_.failed(status);
      spares_tended = false;
    } else if (spares_tended) {
      ::sem_wait(&wake_);
    } else if (const Micros wait = next_piece - BootMicros(); wait <= 0 || !WaitFor(wake_, wait)) {
      // Nothing to do: write a part of the next spare segment, or remove one that is not needed.
      const Result<bool> worked = wal_.TendSpares();
      if (!worked.ok()) return events_.failed(worked.status());
      spares_tended = !worked.value();
      if (worked.value()) next_piece = BootMicros() + kBetweenPiecesUs;
    }
  }
}

Status WalThread::Carry(std::vector<Item>& items) {
  std::vector<raft::Save> saves;
  size_t bytes = 0;
  for (Item& item : items) {
    if (auto* save = std::get_if<raft::Save>(&item)) {
      // On a slow disk, one batch of everything would look like a disk that hangs.
      size_t more = 0;
      for (const raft::Entry& entry : save->entries) more += entry.payload.size();
      if (bytes + more > raft::kMaxInflightBytes) {
        if (Status status = WriteSaves(saves); !status.ok()) return status;
        bytes = 0;
      }
      bytes += more;
      saves.push_back(std::move(*save));
      continue;
    }
    if (Status status = WriteSaves(saves); !status.ok()) return status;
    Status status = Status::Ok();
    if (const auto* debt = std::get_if<Debt>(&item)) {
      status = debt->index == Index() ? wal_.CaughtUp() : wal_.Owes(debt->index);
    } else if (const auto* spares = std::get_if<Spares>(&item)) {
      status = wal_.LimitSpares(spares->limit);
      --freeing_items_;
    } else {
      status = wal_.Compact(std::get<raft::SnapshotMeta>(item));
      --freeing_items_;
    }
    if (!status.ok()) return status;
  }
  return WriteSaves(saves);
}

Status WalThread::WriteSaves(std::vector<raft::Save>& saves) {
  if (saves.empty()) return Status::Ok();
  const Micros started = BootMicros();
  if (Status status = wal_.Append(saves); !status.ok()) return status;
  if (Status status = wal_.Sync(); !status.ok()) return status;
  sync_us_.Observe(BootMicros() - started);
  events_.persisted(saves.back().number);
  saves.clear();
  return Status::Ok();
}

}  // namespace kvorum::server
