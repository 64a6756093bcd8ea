// SPDX-License-Identifier: Apache-2.0
//
// How many bytes of a snapshot may be unacknowledged. A fixed window either leaves a long link
// idle, or queues seconds of data in front of the heartbeats on a thin one. So it follows what the
// link delivers in two of its shortest round trips.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <limits>

#include "base/time.h"
#include "replica/limits.h"

namespace kvorum::replica {

// Positions are byte offsets in the file. Begin with a new object when pieces are sent again.
class TransferWindow {
 public:
  [[nodiscard]] uint64_t bytes() const {
    return kSnapshotPiecesInFlight * kSnapshotPieceBytes + delivered_;
  }
  void Sent(uint64_t acked, uint64_t end, Micros now) { pieces_.push_back({acked, end, now}); }
  void Acked(uint64_t acked, Micros now) {
    for (; !pieces_.empty() && pieces_.front().end <= acked; pieces_.pop_front()) {
      const Piece& piece = pieces_.front();
      const auto took = static_cast<uint64_t>(std::max<Micros>(now - piece.sent_at, 1));
      round_trip_us_ = std::min(round_trip_us_, took);
      delivered_ = (acked - piece.acked_then) * 2 * round_trip_us_ / took;
    }
  }

 private:
  struct Piece {
    uint64_t acked_then;
    uint64_t end;
    Micros sent_at;
  };

  std::deque<Piece> pieces_;
  uint64_t round_trip_us_ = std::numeric_limits<uint64_t>::max();
  uint64_t delivered_ = 0;
};

}  // namespace kvorum::replica
