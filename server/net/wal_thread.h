// SPDX-License-Identifier: Apache-2.0
//
// The thread that owns the write-ahead log. It takes everything in the queue, writes it at once,
// syncs once, and reports the newest batch. During the sync the next batch collects. That is group
// commit without a timer. Holding a batch back while the disk is busy makes batches no larger.
//
// Two other ways are no better:
//
// - A follower that syncs on its main thread needs a tenth less processor time, because it wakes no
//   other thread. But it receives nothing meanwhile, so the throughput is the same.
// - Linux's asynchronous writes (io_submit) need less than half of this process's time for a batch.
//   But on a busy machine, the kernel's threads finish one batch in ten 4 ms late.
#pragma once

#include <semaphore.h>

#include <atomic>
#include <functional>
#include <mutex>
#include <variant>
#include <vector>

#include "base/stats.h"
#include "base/thread.h"
#include "disk/wal.h"
#include "replica/seams.h"

namespace kvorum::server {

class WalThread final : public replica::LogDisk {
 public:
  struct Events {
    std::function<void(BatchNumber)> persisted;  // on the WAL's thread
    std::function<void(const Status&)> failed;   // on the WAL's thread; must end the process
  };
  // Nobody else may use `wal` before Stop.
  WalThread(disk::Wal& wal, replica::Background& reader, Events events);
  ~WalThread() override;
  Status Start();

  void Save(raft::Save save) override;
  void Compact(raft::SnapshotMeta base) override;
  void Owes(Index index) override;
  void CaughtUp() override;
  void LimitSpares(uint64_t bytes) override;
  [[nodiscard]] bool IsFreeingSpace() const override { return freeing_items_ > 0; }
  [[nodiscard]] uint64_t FileBytes() const override { return wal_.FileBytes(); }
  [[nodiscard]] uint64_t AllocatedRoom() const override { return wal_.AllocatedRoom(); }
  [[nodiscard]] const disk::StoredLog& stored() const override { return wal_.stored(); }
  [[nodiscard]] replica::Background& reader() override { return reader_; }
  // Finishes the queue and joins the thread.
  void Stop();
  [[nodiscard]] const Histogram& sync_us() const { return sync_us_; }

 private:
  struct Debt {
    Index index;  // none: caught up
  };
  struct Spares {
    uint64_t limit;
  };
  using Item = std::variant<raft::Save, raft::SnapshotMeta, Debt, Spares>;

  void Push(Item item);
  void Run();
  bool TakeQueue(std::vector<Item>& items);
  Status Carry(std::vector<Item>& items);
  Status WriteSaves(std::vector<raft::Save>& saves);

  disk::Wal& wal_;
  replica::Background& reader_;
  Events events_;
  Histogram sync_us_;
  std::atomic<int> freeing_items_ = 0;
  std::mutex mutex_;  // guards queue_ and stop_ only
  // A condition variable would cost one more system call for each batch.
  sem_t wake_{};
  std::vector<Item> queue_;
  bool stop_ = false;
  Thread thread_;
};

}  // namespace kvorum::server
