// SPDX-License-Identifier: Apache-2.0
//
// The group of a command, as in COMMAND DOCS. Rows spell its name, and code compares the topic. A
// row with an unknown name does not compile (RowFault).
#pragma once

#include <cstddef>
#include <cstdint>
#include <iterator>
#include <string_view>

namespace kvorum::store {

enum class Topic : uint8_t {
  kUnknown,
  kBitmap,
  kCluster,
  kConnection,
  kGeneric,
  kGeo,
  kHash,
  kHyperloglog,
  kList,
  kPubsub,
  kRaft,
  kScripting,
  kSentinel,
  kServer,
  kSet,
  kSortedSet,
  kStream,
  kString,
  kTransactions,
};

class CommandGroup {
 public:
  constexpr CommandGroup() = default;
  constexpr CommandGroup(const char* name) {  // NOLINT(google-explicit-constructor)
    for (size_t i = 0; i < std::size(kNames); ++i) {
      if (kNames[i] == name) topic_ = static_cast<Topic>(i);
    }
  }

  [[nodiscard]] constexpr Topic topic() const { return topic_; }
  [[nodiscard]] constexpr std::string_view name() const {
    return kNames[static_cast<size_t>(topic_)];
  }

 private:
  // In the order of Topic.
  static constexpr std::string_view kNames[] = {
      "",       "bitmap", "cluster",     "connection", "generic",  "geo",    "hash", "hyperloglog",
      "list",   "pubsub", "raft",        "scripting",  "sentinel", "server", "set",  "sorted-set",
      "stream", "string", "transactions"};
  static_assert(std::size(kNames) == static_cast<size_t>(Topic::kTransactions) + 1);

  Topic topic_ = Topic::kUnknown;
};

}  // namespace kvorum::store
