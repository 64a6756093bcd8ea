// SPDX-License-Identifier: Apache-2.0
//
// Writes the replies of a batch to the waiting sessions while it is applied.
#pragma once

#include <cstdint>

#include "server/node/execute/batch.h"
#include "server/node/execute/reads.h"

namespace kvorum::server {

// The node's thread.
class BatchSink final : public store::ReplySink {
 public:
  BatchSink(Surroundings& around, Statistics& stats, Scheduler& scheduler, Replies& replies,
            Reads& reads, InnerCounts& inner)
      : around_(around),
        stats_(stats),
        scheduler_(scheduler),
        replies_(replies),
        reads_(reads),
        inner_(inner) {}

  // `index` is the entry's.
  void Begin(Batch& batch, Index index);
  // Other work since the last command does not count as the next command's time.
  void RestartTime() { last_end_ = around_.stopwatch().Read(); }
  [[nodiscard]] bool Done() const { return next_ == batch_->waiters.size(); }

  resp::Reply* Begin(uint32_t command, const store::Origin* origin) override;
  void End(uint32_t command) override;
  int64_t BeforeInner(const Inner& inner) override { return inner_.BeforeInner(inner); }
  void AfterInner(const Inner& inner, int64_t before, bool failed) override {
    inner_.AfterInner(inner, before, failed);
  }
  void StepRunsAs(std::string_view user) override { inner_.StepRunsAs(user); }
  void InnerDenied(const store::Denial& denial, bool by_script) override {
    inner_.InnerDenied(denial, by_script);
  }

 private:
  Surroundings& around_;
  Statistics& stats_;
  Scheduler& scheduler_;
  Replies& replies_;
  Reads& reads_;
  InnerCounts& inner_;
  Batch* batch_ = nullptr;
  Index index_;
  size_t next_ = 0;
  Micros last_end_ = 0;  // stopwatch time at which the command before ended
};

}  // namespace kvorum::server
