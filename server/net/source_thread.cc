// SPDX-License-Identifier: Apache-2.0
#include "server/net/source_thread.h"

#include "server/import/import_files.h"
#include "server/import/slot_filter.h"
#include "server/net/source_cluster.h"
#include "server/net/source_link.h"
#include "server/net/thread_name.h"

namespace kvorum::server {
namespace {

constexpr size_t kPiecesAhead = 4;

}  // namespace

SourceThread::~SourceThread() {
  Stop();
  if (thread_.joinable()) thread_.join();
}

bool SourceThread::Start(const store::ImportState& from, const SlotSet& slots) {
  if (runs_) return false;
  if (thread_.joinable()) thread_.join();
  applied_ = 0;
  wanted_ = true;
  runs_ = true;
  thread_ = std::thread([this, config = config_, from, slots] {
    NameThread("kvorum-source");
    if (from.from_cluster) {
      FollowCluster(config, from, slots, *this);
    } else {
      FilteredSink own(slots, *this);
      from.from_server() ? FollowSource(config, from, own) : ImportFiles(from.source, own);
    }
    runs_ = false;
  });
  return true;
}

void SourceThread::Stop() {
  const std::lock_guard lock(mutex_);
  wanted_ = false;
  pieces_.clear();
  room_.notify_one();
}

void SourceThread::Put(store::ImportPiece piece) {
  std::unique_lock lock(mutex_);
  room_.wait(lock, [this] { return !wanted_ || pieces_.size() < kPiecesAhead; });
  if (!wanted_) return;
  pieces_.push_back(std::move(piece));
  wake_();
}

std::optional<store::ImportPiece> SourceThread::Take() {
  const std::lock_guard lock(mutex_);
  if (pieces_.empty()) return std::nullopt;
  store::ImportPiece piece = std::move(pieces_.front());
  pieces_.pop_front();
  room_.notify_one();
  return piece;
}

}  // namespace kvorum::server
