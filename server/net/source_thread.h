// SPDX-License-Identifier: Apache-2.0
//
// The thread `kvorum-source`: reads files or a master for the importer, a few pieces ahead of the
// log. It exists only during an import, and only on the leader.
#pragma once

#include <atomic>
#include <condition_variable>
#include <deque>
#include <functional>
#include <mutex>
#include <utility>

#include "base/thread.h"
#include "server/import/piece_writer.h"
#include "server/node/context/seams.h"

namespace kvorum::server {

class SourceThread final : public ImportSource, private PieceSink {
 public:
  // `wake` begins a turn of the node. The source's thread calls it.
  SourceThread(const Config& config, std::function<void()> wake)
      : config_(config), wake_(std::move(wake)) {}
  ~SourceThread() override;

  bool Start(const store::ImportState& from, const SlotSet& slots) override;
  void Stop() override;
  std::optional<store::ImportPiece> Take() override;
  void Applied(uint64_t offset) override { applied_ = offset; }

 private:
  void Put(store::ImportPiece piece) override;
  [[nodiscard]] bool wanted() const override { return wanted_; }
  [[nodiscard]] bool has_modules() const override { return has_modules_; }
  [[nodiscard]] uint64_t applied() const override { return applied_; }

  const Config& config_;
  std::function<void()> wake_;
  std::mutex mutex_;  // guards pieces_, and changes of wanted_
  std::condition_variable room_;
  std::deque<store::ImportPiece> pieces_;
  std::atomic<bool> wanted_ = false;
  std::atomic<bool> runs_ = false;
  std::atomic<uint64_t> applied_ = 0;
  bool has_modules_ = false;  // changes only while no thread runs
  Thread thread_;
};

}  // namespace kvorum::server
