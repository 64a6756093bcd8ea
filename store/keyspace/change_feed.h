// SPDX-License-Identifier: Apache-2.0
//
// The changes of keys, in the order of the log, on every node. They feed keyspace notifications,
// invalidations for client-side caching and WATCH, and wake clients that wait for a key. The feed
// is filled only while somebody listens.
//
// The database adds every change of a key, whatever caused it (event == nullptr). Right behind it
// the handler adds the change's name in Redis's terms (Call::Report). For expired keys the keyspace
// does that.
//
// One script can make gigabytes of changes and messages. Above its limit the feed keeps only which
// databases have changed, and notes that subscribers have missed something.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace kvorum::store {

// An event of Redis's keyspace notifications. The letter turns it on in notify-keyspace-events.
// store/keyspace/key_events.h lists the events.
struct KeyEvent {
  std::string_view name;
  char letter;
};

struct Change {
  uint8_t database = 0;
  std::string key;
  const KeyEvent* event = nullptr;  // null: the key was changed, added or removed
  bool whole_database = false;      // all its keys may have changed; `key` is empty
  // A script has published this message: `key` is the channel, and no key was changed.
  std::optional<std::string> message = std::nullopt;
  bool shard = false;
  std::optional<uint16_t> slot = std::nullopt;  // of that script's first key
};

class ChangeFeed {
 public:
  // `messages`: the messages of scripts are wanted, even if the changes are not.
  void Listen(bool wanted, bool messages = false) {
    messages_ = messages;
    wanted_ = wanted;
    if (wanted) return;
    changes_ = std::vector<Change>();
    peeked_ = bytes_ = 0;
  }
  void Limit(size_t bytes) { most_bytes_ = bytes; }
  [[nodiscard]] bool wanted() const { return wanted_ || messages_; }

  void KeyChanged(uint8_t database, std::string_view key) {
    if (wanted_) Add({database, std::string(key)});
  }
  void Happened(uint8_t database, std::string_view key, const KeyEvent& event) {
    if (wanted_) Add({database, std::string(key), &event});
  }
  void DatabaseChanged(uint8_t database) {
    if (wanted_) Add({database, {}, nullptr, true});
  }

  void Published(std::string_view channel, std::string_view text, bool shard,
                 std::optional<uint16_t> slot) {
    if (!wanted()) return;
    Add({.key = std::string(channel), .message = std::string(text), .shard = shard, .slot = slot});
  }

  // The changes since the last call of Peek or Take. Take returns them again. Peek is for listeners
  // that must know of a change before the whole entry is applied.
  [[nodiscard]] std::span<const Change> Peek() {
    const size_t from = std::exchange(peeked_, changes_.size());
    return std::span(changes_).subspan(from);
  }
  // The changes since the last call of Take.
  [[nodiscard]] std::span<const Change> all() const { return changes_; }
  [[nodiscard]] std::vector<Change> Take() {
    peeked_ = bytes_ = 0;
    return std::exchange(changes_, {});
  }
  // What was dropped since the last call.
  struct Dropped {
    bool messages = false;
    bool events = false;
  };
  [[nodiscard]] Dropped TakeDropped() { return std::exchange(dropped_, {}); }

 private:
  void Add(Change change);
  void Collapse();

  bool wanted_ = false;
  bool messages_ = false;
  std::vector<Change> changes_;
  size_t peeked_ = 0;
  size_t bytes_ = 0;
  size_t most_bytes_ = SIZE_MAX;
  Dropped dropped_;
};

}  // namespace kvorum::store
