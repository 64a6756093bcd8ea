// SPDX-License-Identifier: Apache-2.0
//
// Takes the numbered messages of other nodes once and in their order, finds gaps, and sends the
// receipts (server/node/push/message_outbox.h).
#pragma once

#include <limits>
#include <map>
#include <optional>
#include <utility>

#include "server/node/context/surroundings.h"

namespace kvorum::server {

// The node's thread.
class MessageInbox {
 public:
  struct Arrival {
    // Messages are lost. None of them was published after this time.
    std::optional<Now> gap_until;
    // The message is the next one. It was not published after this time.
    std::optional<Now> published_at;
  };

  explicit MessageInbox(Surroundings& around) : around_(around) {}

  // `from` is the sender, or a third node.
  [[nodiscard]] Arrival Receive(NodeId from, const NumberedMessage& message);
  // Call it once a turn.
  void Tend();
  [[nodiscard]] Micros NextWakeup() const { return receipts_at_; }

 private:
  static constexpr Micros kNever = std::numeric_limits<Micros>::max();

  using Source = std::pair<NodeId, uint64_t>;  // a sender and its start
  struct Stream {
    uint64_t next = 0;
    NodeId owed_via;  // none: no receipt is owed
    Micros heard_at = 0;
  };

  Stream& StreamOf(const Source& source);
  [[nodiscard]] Now Before(uint64_t age_us) const;
  void SendReceipt(const Source& source, Stream& stream);

  Surroundings& around_;
  std::map<Source, Stream> streams_;
  Micros receipts_at_ = kNever;
};

}  // namespace kvorum::server
