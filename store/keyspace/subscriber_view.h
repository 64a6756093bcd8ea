// SPDX-License-Identifier: Apache-2.0
//
// The subscribers of one node or of the cluster, as PUBSUB and PUBLISH see them.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>
#include <vector>

namespace kvorum::store {

// The kinds of subscriptions. The numbers are stored.
enum class Subject : uint8_t { kChannel, kPattern, kShardChannel };
inline constexpr std::array kSubjects = {Subject::kChannel, Subject::kPattern,
                                         Subject::kShardChannel};

class SubscriberView {
 public:
  [[nodiscard]] virtual uint64_t Subscribers(Subject subject, std::string_view name) const = 0;
  // Names with subscribers, once each. Their order differs between processes.
  [[nodiscard]] virtual std::vector<std::string_view> Names(Subject subject) const = 0;
  // The reply of PUBLISH, or of SPUBLISH.
  [[nodiscard]] virtual uint64_t Receivers(std::string_view channel, bool shard) const = 0;

 protected:
  ~SubscriberView() = default;
};

}  // namespace kvorum::store
