// SPDX-License-Identifier: Apache-2.0
//
// The pieces of a run that its target has not applied yet. After a loss, all are sent again.
#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <utility>

#include "server/node/context/seams.h"

namespace kvorum::server {

class PieceWindow {
 public:
  explicit PieceWindow(uint64_t run) : run_(run) {}

  [[nodiscard]] uint64_t run() const { return run_; }
  [[nodiscard]] size_t size() const { return pieces_.size(); }
  [[nodiscard]] size_t bytes() const { return bytes_; }
  // See store::SlotExport::Steps.
  [[nodiscard]] size_t weight() const { return weight_; }
  [[nodiscard]] bool IsFull() const { return weight_ >= kWindowWeight; }
  [[nodiscard]] Micros LagUs(Micros now) const {
    return pieces_.empty() ? 0 : now - pieces_.front().added_at;
  }

  void Add(store::MigrationPiece::Kind kind, std::string body, size_t weight, Micros now) {
    bytes_ += body.size();
    weight_ += weight;
    pieces_.push_back({{run_, first_ + pieces_.size(), kind, std::move(body)}, weight, now});
  }

  // False: the target lacks pieces that it had acknowledged.
  bool Acknowledge(const SlotAck& ack) {
    for (; first_ < ack.pieces && !pieces_.empty(); ++first_) {
      bytes_ -= pieces_.front().piece.body.size();
      weight_ -= pieces_.front().weight;
      pieces_.pop_front();
      if (sent_ > 0) --sent_;
    }
    if (ack.broken_round == round_) Rewind();
    return ack.pieces == first_;
  }

  // True: some must wait, so that relayed commands and health reports do not queue behind them.
  bool Send(PeerWire& wire, NodeId to) {
    if (std::exchange(to_, to) != to) Rewind();
    if (!wire.IsConnected(to)) return false;
    for (; sent_ < pieces_.size() && wire.QueuedBytes(to) < kMostQueuedBytes; ++sent_)
      wire.SendToPeer(to, SlotPiece{round_, pieces_[sent_].piece});
    return sent_ < pieces_.size();
  }

  // Sends a piece that is not kept, to the receiver of the last Send.
  void Tell(PeerWire& wire, store::MigrationPiece::Kind kind, std::string body = {}) const {
    if (wire.IsConnected(to_))
      wire.SendToPeer(to_, SlotPiece{round_, {run_, first_ + sent_, kind, std::move(body)}});
  }

 private:
  struct Kept {
    store::MigrationPiece piece;
    size_t weight;
    Micros added_at;
  };

  static constexpr size_t kWindowWeight = size_t{2} << 20;
  static constexpr size_t kMostQueuedBytes = size_t{512} << 10;

  void Rewind() {
    sent_ = 0;
    ++round_;
  }

  uint64_t run_;
  std::deque<Kept> pieces_;
  uint64_t first_ = 1;  // the number of the first one; BEGIN has 0
  size_t sent_ = 0;
  size_t bytes_ = 0;
  size_t weight_ = 0;
  uint64_t round_ = 1;
  NodeId to_;
};

}  // namespace kvorum::server
