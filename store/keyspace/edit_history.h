// SPDX-License-Identifier: Apache-2.0
//
// The edits of configuration files that the cluster has applied, so that no other node applies them
// again (docs/decisions/0030-file-edits.md). Replicated state, from kFileEditsLevel on.
//
// A shard that keeps stamps also puts each edit among its stamped settings, under a name that is no
// setting. So the history spreads with the changes themselves, even through shards at level 9.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "store/keyspace/stamped_items.h"

namespace kvorum::store {

// A line's key is the name of a setting, "requirepass", or this prefix and the name of a user.
inline constexpr std::string_view kUserKeyPrefix = "user ";
// The text of a setting, the hash of a password, or a user's rules. Nothing: the line is absent.
using LineValue = std::optional<std::string>;

[[nodiscard]] std::string UserKey(std::string_view name);
[[nodiscard]] std::optional<std::string> UserOfKey(std::string_view key);

class EditHistory {
 public:
  struct Applied {
    uint64_t time = 0;  // of its stamp; 0: never
    NodeId node{};
  };

  // The latest edit that gave the line this value.
  [[nodiscard]] Applied Find(const SharedChanges& shared, std::string_view key,
                             const LineValue& value) const;
  // Whether the line's latest edit gave it this value.
  [[nodiscard]] bool IsLatest(const SharedChanges& shared, std::string_view key,
                              const LineValue& value) const;
  // The lines that have edits.
  [[nodiscard]] std::set<std::string> Keys(const SharedChanges& shared) const;
  // Changes whenever an edit is added or merged.
  [[nodiscard]] uint64_t Fingerprint(const SharedChanges& shared) const;

  // The edit gets `stamp`, or a later one if that is needed to make it the latest.
  void Add(SharedChanges& shared, Stamp stamp, std::string_view key, const LineValue& value,
           NodeId node);
  // For a shard that begins to keep stamps.
  void CopyTo(SharedChanges& shared) const;

  [[nodiscard]] bool exists() const { return items_.latest() != 0; }
  void Save(std::string& out) const { items_.Save(out); }
  [[nodiscard]] bool Load(std::string_view bytes);

 private:
  StampedItems items_;
};

}  // namespace kvorum::store
