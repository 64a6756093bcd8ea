// SPDX-License-Identifier: Apache-2.0
//
// The changes of users, function libraries and settings, in a form that shards can merge
// (docs/decisions/0028-state-across-shards.md). Only a cluster with several shards keeps them.
//
// An item is a list of stamped changes, and its value is their replay in stamp order. Merging is
// the union of the lists, so shards that have seen the same changes have the same values.
#pragma once

#include <array>
#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/coding.h"
#include "base/ids.h"
#include "base/time.h"

namespace kvorum::store {

// A hybrid logical clock: the log's time in microseconds, or more than every stamp seen before.
struct Stamp {
  uint64_t time = 0;  // 0: none
  uint64_t branch = 0;
  friend auto operator<=>(const Stamp&, const Stamp&) = default;
};

constexpr uint64_t StampTimeOf(UnixMs log_time) { return static_cast<uint64_t>(log_time) * 1000; }

struct StampedChange {
  Stamp stamp;
  bool whole = false;  // `words` is the new value, so older changes no longer matter
  std::vector<std::string> words;
  friend auto operator<=>(const StampedChange&, const StampedChange&) = default;
};

struct StampedItem {
  Stamp deleted{};                       // discards the changes up to this stamp
  std::vector<StampedChange> changes{};  // in stamp order; empty: the item does not exist

  [[nodiscard]] Stamp last() const { return changes.empty() ? deleted : changes.back().stamp; }
};

// The items of one kind, or some of them on their way to another shard.
class StampedItems {
 public:
  using ByName = std::map<std::string, StampedItem, std::less<>>;
  // What a merge has done to an item.
  struct Effect {
    uint64_t oldest = UINT64_MAX;  // the time of the oldest change that was new
    bool deleted = false;          // even if a later change has created it again
    bool newer = false;            // its last stamp has risen
  };
  using Effects = std::map<std::string, Effect>;

  [[nodiscard]] const ByName& all() const { return items_; }
  [[nodiscard]] const StampedItem* Find(std::string_view name) const;
  // All items were replaced at this stamp: older changes and values without a stamp are void.
  [[nodiscard]] Stamp cleared() const { return cleared_; }
  // No change has a later time, and the next one will.
  [[nodiscard]] uint64_t latest() const { return latest_; }
  // Of the items and cleared(). 0: there are none.
  [[nodiscard]] uint64_t hash() const;

  [[nodiscard]] Stamp Next(UnixMs log_time, Branch branch) const;
  void RaiseLatest(uint64_t time);
  void Clear(Stamp stamp);
  void Add(const std::string& name, StampedChange change);
  void Delete(const std::string& name, Stamp stamp);
  // Items that only a newer cleared() has removed get an effect, too.
  Effects Merge(const StampedItems& other);
  // The items whose last stamp is later than `time`.
  [[nodiscard]] StampedItems Since(uint64_t time) const;

  void Save(std::string& out) const;
  // Fails the reader if the bytes are malformed.
  static StampedItems Load(Reader& in);

 private:
  void Put(const std::string& name, StampedItem item);

  ByName items_;
  Stamp cleared_;
  uint64_t latest_ = 0;
  uint64_t sum_ = 0;  // of the items' hashes
};

// The part of a stamped user that stays in this shard.
struct UserPast {
  // A login that was valid for `version` stays valid if it was made before the time `until`.
  struct Former {
    uint64_t version = 0;  // 0: the user before its first stamp
    uint64_t until = 0;
  };
  std::optional<std::string> unstamped;  // its rules before the first stamp
  uint64_t version = 0;                  // equal in shards that have the same user
  std::vector<Former> former;            // the newest is last

  [[nodiscard]] bool Keeps(uint64_t login_version, uint64_t login_time) const;
};

enum class SharedKind : uint8_t { kUsers, kFunctions, kSettings };
inline constexpr size_t kSharedKinds = 3;
using SharedHashes = std::array<uint64_t, kSharedKinds>;

// Replicated state. Without `pasts`, it is also the form in which shards exchange changes.
struct SharedChanges {
  std::array<StampedItems, kSharedKinds> kinds{};
  // All shards have all changes of users up to this time, so those may be replaced by their result.
  uint64_t agreed = 0;
  std::map<std::string, UserPast, std::less<>> pasts{};

  [[nodiscard]] StampedItems& of(SharedKind kind) { return kinds[static_cast<size_t>(kind)]; }
  [[nodiscard]] const StampedItems& of(SharedKind kind) const {
    return kinds[static_cast<size_t>(kind)];
  }
  [[nodiscard]] const UserPast* PastOf(std::string_view user) const;
  [[nodiscard]] SharedHashes Hashes() const;
  // A shard keeps stamps from its first split or merge on. A merge begins only when all shards can
  // keep them: otherwise a stamp would later win over a newer change that has none.
  [[nodiscard]] bool exists() const;
  void Begin(UnixMs log_time);

  void Save(std::string& out) const;
  [[nodiscard]] bool Load(std::string_view bytes);
};

}  // namespace kvorum::store
