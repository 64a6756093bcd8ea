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
  kJson,
  kBloom,
  kSearch,
};

struct GroupRow {
  Topic topic;
  std::string_view name;
  std::string_view category = {};  // of ACL rules
  // The name of Redis's module with these commands. They exist once builtin-modules is on.
  std::string_view module = {};
  // Libraries choose their commands by it. The default is that of Redis 8.0.
  int module_version = 80'000;
};

inline constexpr GroupRow kCommandGroups[] = {
    {Topic::kUnknown, ""},
    {Topic::kBitmap, "bitmap", "@bitmap"},
    {Topic::kCluster, "cluster"},
    {Topic::kConnection, "connection", "@connection"},
    {Topic::kGeneric, "generic", "@keyspace"},
    {Topic::kGeo, "geo", "@geo"},
    {Topic::kHash, "hash", "@hash"},
    {Topic::kHyperloglog, "hyperloglog", "@hyperloglog"},
    {Topic::kList, "list", "@list"},
    {Topic::kPubsub, "pubsub", "@pubsub"},
    {Topic::kRaft, "raft"},
    {Topic::kScripting, "scripting", "@scripting"},
    {Topic::kSentinel, "sentinel"},
    {Topic::kServer, "server"},
    {Topic::kSet, "set", "@set"},
    {Topic::kSortedSet, "sorted-set", "@sortedset"},
    {Topic::kStream, "stream", "@stream"},
    {Topic::kString, "string", "@string"},
    {Topic::kTransactions, "transactions", "@transaction"},
    {Topic::kJson, "json", "@json", "ReJSON"},
    {Topic::kBloom, "bf", "@bloom", "bf"},
    {Topic::kSearch, "search", "@search", "search", 21'000},
};

consteval bool GroupsAreInOrder() {
  for (size_t i = 0; i < std::size(kCommandGroups); ++i) {
    if (static_cast<size_t>(kCommandGroups[i].topic) != i) return false;
  }
  return true;
}
static_assert(GroupsAreInOrder());

class CommandGroup {
 public:
  constexpr CommandGroup() = default;
  constexpr CommandGroup(const char* name) {  // NOLINT(google-explicit-constructor)
    for (const GroupRow& group : kCommandGroups) {
      if (group.name == name) topic_ = group.topic;
    }
  }

  [[nodiscard]] constexpr Topic topic() const { return topic_; }
  [[nodiscard]] constexpr const GroupRow& row() const {
    return kCommandGroups[static_cast<size_t>(topic_)];
  }
  [[nodiscard]] constexpr std::string_view name() const { return row().name; }

 private:
  Topic topic_ = Topic::kUnknown;
};

}  // namespace kvorum::store
