// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/message_level.h"

#include <variant>

namespace kvorum::sim {
namespace {

// A new kind of message needs its level here.
static_assert(std::variant_size_v<server::PeerMessage> == 44);

struct MessageLevel {
  store::FeatureLevel operator()(const raft::Message& message) const {
    const auto* const query = std::get_if<raft::SpaceQuery>(&message);
    const auto* const report = std::get_if<raft::SpaceReport>(&message);
    const bool is_new =
        (query != nullptr && query->wanted_bytes) || (report != nullptr && report->cuttable_bytes);
    return is_new ? store::kWantedSpaceLevel : store::kMinimumLevel;
  }
  store::FeatureLevel operator()(const server::SubscriberSync& /*sync*/) const {
    return store::kWholeClusterLevel;
  }
  store::FeatureLevel operator()(const server::KeyCounts& /*counts*/) const {
    return store::kWholeClusterLevel;
  }
  store::FeatureLevel operator()(const server::NumberedMessage& numbered) const {
    const auto* const of_entry = std::get_if<server::EntryMessage>(&numbered.body);
    const bool is_new =
        of_entry != nullptr && of_entry->use == server::EntryMessage::Use::kProgress;
    return is_new ? store::kWholeClusterLevel : store::kMinimumLevel;
  }
  store::FeatureLevel operator()(const auto& /*message*/) const { return store::kMinimumLevel; }
};

}  // namespace

store::FeatureLevel LowestLevelToDecode(const server::PeerMessage& message) {
  return std::visit(MessageLevel(), message);
}

}  // namespace kvorum::sim
