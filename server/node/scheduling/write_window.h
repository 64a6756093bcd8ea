// SPDX-License-Identifier: Apache-2.0
//
// Limits the expected execution time of the writes that are proposed and not applied. The window
// covers the latency of a commit, so that the node never runs out of work, and little more, because
// every later write waits for all of it.
#pragma once

#include <algorithm>
#include <array>

#include "base/time.h"
#include "server/node/scheduling/limits.h"

namespace kvorum::server {

class WriteWindow {
 public:
  // Without light clients, the window also covers the variation of the latency. And it is refilled
  // in larger steps, because each costs a sync on every node.
  void SetWide(bool is_wide) { is_wide_ = is_wide; }
  [[nodiscard]] bool IsFull() const {
    return Excess() >= (is_wide_ && was_filled_ ? -kRefillNs : 0) ||
           (!is_wide_ && bytes_ >= NarrowBytes());
  }
  // The time from which the pace allows the next write.
  [[nodiscard]] Micros PacedUntil() const {
    return open_ == 0 ? 0 : (paced_ - Paced(newest_) - Slack()) / kNsPerUs;
  }
  [[nodiscard]] bool empty() const { return open_ == 0 && bytes_ == 0; }
  [[nodiscard]] Nanos newest() const { return newest_; }

  void Add(Nanos cost, size_t bytes, Micros now) {
    bytes_ += bytes;
    paced_ = std::max(open_ == 0 ? 0 : paced_, now * kNsPerUs) + Paced(cost);
    open_ += cost;
    newest_ = cost;
    was_filled_ = Excess() >= 0;
  }
  // `took`: 0 if the write was lost.
  void Remove(Nanos cost, size_t bytes, Nanos took) {
    bytes_ -= bytes;
    open_ -= cost;
    paced_ += Paced(took - cost);
  }
  // `unread`: the part of the latency that this node's own work may have caused.
  void NoteCommit(Micros latency, Micros unread) {
    const Nanos whole = latency * kNsPerUs;
    // The least of the last thousand commits or more.
    if (commits_++ % kCommitsPerEpoch == 0) least_ = {commits_ == 1 ? whole : least_[1], whole};
    least_[1] = std::min(least_[1], whole);
    const Nanos sample = std::max<Nanos>(whole - unread * kNsPerUs, 1);
    latency_ = latency_ == 0 ? sample : latency_ + (sample - latency_) / 8;
  }

 private:
  // The usual latency would not do here, because large values raise it themselves.
  [[nodiscard]] size_t NarrowBytes() const {
    return static_cast<size_t>(
        std::max(kNarrowWindowBytes, std::ranges::min(least_) / kNsPerWindowByte));
  }
  [[nodiscard]] Nanos Slack() const { return is_wide_ ? kWideSlackNs + latency_ : kSlackNs; }
  [[nodiscard]] Nanos Excess() const { return open_ - newest_ - latency_ - Slack(); }
  // The pace is a little faster than the execution, so that the window fills.
  static Nanos Paced(Nanos cost) { return cost * 7 / 8; }

  Nanos open_ = 0;
  Nanos newest_ = 0;  // does not count, so that one long write is replicated while another runs
  Nanos latency_ = 0;
  Nanos paced_ = 0;
  size_t bytes_ = 0;
  uint64_t commits_ = 0;
  std::array<Nanos, 2> least_{};  // latencies, in the previous epoch and in this one
  bool is_wide_ = false;
  bool was_filled_ = false;  // by the newest write
};

}  // namespace kvorum::server
