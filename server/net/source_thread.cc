// SPDX-License-Identifier: Apache-2.0
#include "server/net/source_thread.h"

#include "server/import/import_files.h"
#include "server/import/slot_filter.h"
#include "server/net/source_cluster.h"
#include "server/net/source_link.h"

namespace kvorum::server {
namespace {

constexpr size_t kPiecesAhead = 4;

}  // namespace

SourceThread::~SourceThread() {
  Stop();
  thread_.Join();
}

bool SourceThread::Start(const store::ImportState& from, const SlotSet& slots) {
  if (runs_) return false;
  thread_.Join();
  applied_ = 0;
  has_modules_ = from.source_kind != store::SourceKind::kNotAsked;
  wanted_ = true;
  runs_ = true;
  const Status started = thread_.Start("kvorum-source", [this, config = config_, from, slots] {
    if (from.from_cluster) {
      FollowCluster(config, from, slots, *this);
    } else {
      FilteredSink own(slots, *this);
      from.from_server() ? FollowSource(config, from, own) : ImportFiles(from.source, own);
    }
    runs_ = false;
  });
  if (!started.ok()) {
    runs_ = false;
    // The importer reports the cause, and tries again.
    Put({store::ImportPiece::Kind::kLinkLost, started.message()});
  }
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
