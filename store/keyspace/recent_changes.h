// SPDX-License-Identifier: Apache-2.0
//
// The keys that the newest entries of the log have changed. EXEC needs them for watched keys. A
// client's own node sees every change that it has applied, and EXEC names the last entry that the
// node had seen. Whether a key changed between that entry and EXEC is decided here, equally on
// every replica. So this is replicated state: in snapshots, and in the digest.
//
// It keeps only hashes of keys. If two keys have equal hashes, a transaction may be aborted without
// need. Its client tries again.
//
// Every change passes through here on its way to the listeners (store/keyspace/change_feed.h),
// and to the capture rules.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "store/keyspace/capture_rules.h"
#include "store/keyspace/key_events.h"

namespace kvorum::store {

class RecentChanges {
 public:
  // So many changes are remembered. If more happen between the last look of a client's node and its
  // EXEC, the node must look again.
  static constexpr size_t kRemembered = 8192;

  RecentChanges(ChangeFeed& feed, CaptureRules& captures) : feed_(feed), captures_(captures) {}

  void BeginEntry(Index index) { index_ = index; }
  // Nobody hears of the changes of staged keys.
  void Mute(bool muted) { muted_ = muted; }
  [[nodiscard]] bool muted() const { return muted_; }
  void KeyChanged(uint8_t database, std::string_view key) {
    if (muted_) return;
    Note(HashOf(database, key));
    feed_.KeyChanged(database, key);
  }
  void KeyAdded(uint8_t database, std::string_view key) {
    KeyChanged(database, key);
    feed_.Happened(database, key, events::kNew);
  }
  void Happened(uint8_t database, std::string_view key, const KeyEvent& event) {
    if (muted_) return;
    Note(HashOf(database, key));
    feed_.Happened(database, key, event);
    captures_.Happened(database, key, event);
  }
  // See CaptureRules::Expires.
  void Expires(uint8_t database, const Record& record) {
    if (!muted_) captures_.Expires(database, record);
  }
  void DatabaseChanged(uint8_t database) {
    if (muted_) return;
    Note(HashOf(database));
    feed_.DatabaseChanged(database);
  }

  void Published(std::string_view channel, std::string_view text, bool shard,
                 std::optional<uint16_t> slot) {
    feed_.Published(channel, text, shard, slot);
  }

  // Whether the key has changed in an entry behind `since`, the present one included.
  enum class Changed : uint8_t {
    kNo,
    kYes,
    kForgotten,  // not among the changes that are remembered, but there were earlier ones
  };
  [[nodiscard]] Changed ChangedSince(Index since, uint8_t database, std::string_view key) const;
  // The keys for which that is kNo, in one pass over the changes.
  [[nodiscard]] std::vector<std::string_view> UnchangedSince(
      Index since, uint8_t database, std::span<const std::string_view> keys) const;

  [[nodiscard]] uint64_t Fingerprint() const { return fingerprint_; }
  void Save(std::string& out) const;
  // False: malformed.
  bool Load(std::string_view bytes);

 private:
  struct Change {
    Index index;
    uint64_t hash = 0;
  };

  static uint64_t HashOf(uint8_t database, std::string_view key);
  // One hash for all keys of the database.
  static uint64_t HashOf(uint8_t database) { return database; }
  void Note(uint64_t hash);

  ChangeFeed& feed_;
  CaptureRules& captures_;
  bool muted_ = false;
  Index index_;
  std::vector<Change> changes_;  // a ring once it is full
  size_t next_ = 0;              // the place of the next change
  Index forgotten_;              // the newest entry whose change was overwritten
  uint64_t fingerprint_ = 0;     // of all changes that ever happened
};

}  // namespace kvorum::store
