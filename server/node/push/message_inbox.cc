// SPDX-License-Identifier: Apache-2.0
#include "server/node/push/message_inbox.h"

#include <algorithm>

namespace kvorum::server {
namespace {

constexpr Micros kReceiptAfterUs = 20'000;
// A message of a sender's former process may still be on its way through a third node.
constexpr Micros kFormerStreamUs = 600'000'000;

}  // namespace

MessageInbox::Arrival MessageInbox::Receive(NodeId from, const NumberedMessage& message) {
  const Source source(message.stream.sender, message.stream.start);
  Stream& stream = StreamOf(source);
  Arrival arrival;
  // Without a loss, a former process of this node has confirmed the numbers in between.
  if (message.first > stream.next) {
    if (message.lost_age_us != 0) arrival.gap_until = Before(message.lost_age_us - 1);
    stream.next = message.first;
  }
  stream.owed_via = from;
  if (std::holds_alternative<std::monostate>(message.body)) {
    SendReceipt(source, stream);
    return arrival;
  }
  if (message.number == stream.next) {
    ++stream.next;
    arrival.published_at = Before(message.age_us);
  }
  receipts_at_ = std::min(receipts_at_, around_.now().boot_us + kReceiptAfterUs);
  return arrival;
}

MessageInbox::Stream& MessageInbox::StreamOf(const Source& source) {
  const Micros now = around_.now().boot_us;
  auto found = streams_.find(source);
  if (found == streams_.end()) {
    std::erase_if(streams_, [&](const auto& one) {
      return one.first.first == source.first && now - one.second.heard_at > kFormerStreamUs;
    });
    found = streams_.try_emplace(source).first;
  }
  found->second.heard_at = now;
  return found->second;
}

Now MessageInbox::Before(uint64_t age_us) const {
  const auto age = static_cast<Micros>(std::min<uint64_t>(age_us, kNever));
  return {around_.now().boot_us - age, around_.now().wall_ms - age / 1000};
}

void MessageInbox::SendReceipt(const Source& source, Stream& stream) {
  const NodeId via = std::exchange(stream.owed_via, NodeId());
  if (via == NodeId() || !around_.wire().IsConnected(via)) return;
  around_.wire().SendToPeer(
      via, MessageReceipt{{source.first, source.second, around_.config().node_id}, stream.next});
}

void MessageInbox::Tend() {
  if (around_.now().boot_us < receipts_at_) return;
  receipts_at_ = kNever;
  for (auto& [source, stream] : streams_) SendReceipt(source, stream);
}

}  // namespace kvorum::server
