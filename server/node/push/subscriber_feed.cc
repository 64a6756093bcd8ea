// SPDX-License-Identifier: Apache-2.0
#include "server/node/push/subscriber_feed.h"

#include <algorithm>

#include "server/config/limits.h"

namespace kvorum::server {

bool SubscriberFeed::OnQuery(NodeId from, const SubscriberQuery& query) {
  Stream& stream = streams_[from];
  const bool is_new = stream.id != query.stream;
  if (is_new) stream = {.id = query.stream};
  stream.unanswered = std::max(stream.unanswered, query.round);
  return is_new;
}

void SubscriberFeed::OnLinkReset(NodeId peer) {
  if (const auto it = streams_.find(peer); it != streams_.end())
    it->second = {it->second.id, it->second.unanswered};
}

std::vector<NodeId> SubscriberFeed::Readers() const {
  std::vector<NodeId> readers;
  for (const auto& [id, stream] : streams_) {
    if (stream.sequence != 0 && around_.wire().IsConnected(id)) readers.push_back(id);
  }
  return readers;
}

// Whether the stream owes more than changes, and its link takes that now.
bool SubscriberFeed::MayGoOn(NodeId to, const Stream& stream) const {
  if (!stream.unlisted && stream.unanswered == 0) return false;
  return around_.wire().IsConnected(to) &&
         around_.wire().QueuedBytes(to) < (stream.unlisted ? kCarriedBytes : kPublishedBytes);
}

// Changes go first: they may cancel out only while no stream has listed a count in between.
void SubscriberFeed::Send() {
  constexpr Micros kQuietUs = 10'000;
  constexpr int kPartsPerTurn = 8;
  const Micros now = around_.now().boot_us;
  const auto may_go_on = [this](const auto& one) { return MayGoOn(one.first, one.second); };
  if (now < NextWakeup() && std::ranges::none_of(streams_, may_go_on)) return;
  unsent_.Drain(pubsub_, [&](const std::string& counts) {
    quiet_until_ = now + kQuietUs;
    SendChanges(counts);
    return true;
  });
  for (auto& [to, stream] : streams_) {
    for (int part = 0; part < kPartsPerTurn && MayGoOn(to, stream); ++part) SendPart(to, stream);
  }
}

void SubscriberFeed::SendChanges(const std::string& counts) {
  PeerWire& wire = around_.wire();
  for (auto& [to, stream] : streams_) {
    if (!wire.IsConnected(to) || wire.QueuedBytes(to) >= kPublishedBytes) OnLinkReset(to);
    if (stream.sequence != 0)
      wire.SendToPeer(to, SubscriberReport{stream.id, stream.sequence++, counts});
  }
}

void SubscriberFeed::SendPart(NodeId to, Stream& stream) {
  SubscriberReport report{stream.id, stream.sequence++};
  if (stream.unlisted)
    stream.unlisted =
        pubsub_.ListCounts(*stream.unlisted, ChangedCounts::kListBytes, report.counts);
  if (!stream.unlisted) {
    report.round = std::exchange(stream.unanswered, 0);
    report.leads = around_.member().Serves();
    report.absent = liveness_.Absent();
  }
  around_.wire().SendToPeer(to, std::move(report));
}

}  // namespace kvorum::server
