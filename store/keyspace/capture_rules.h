// SPDX-License-Identifier: Apache-2.0
//
// Capture rules, which append keyspace events to streams (docs/reference/capture.md). The rules
// are replicated state. An event is only noted here, because its key may be in the middle of an
// edit. store/capture.cc appends it when the command has ended.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/coding.h"
#include "base/slots.h"
#include "store/keyspace/change_feed.h"
#include "store/keyspace/prefix_filter.h"

namespace kvorum::store {

class Record;

struct CaptureRule {
  static constexpr size_t kMostNameBytes = 1024;  // of `stream` and of `prefix`
  static constexpr uint64_t kLeastMaxBytes = uint64_t{64} << 10;
  static constexpr uint64_t kMostMaxBytes = uint64_t{4} << 30;
  // They are the first letters of kEventClasses, so EventClass gives their bits.
  static constexpr std::string_view kClasses = "g$lshzxetd";
  static constexpr uint16_t kModuleClass = 1U << kClasses.find('d');
  // All other classes together include that of modules, as they have in stored rules for `A`.
  static constexpr uint16_t kAllClasses = kModuleClass - 1;

  uint8_t database = 0;
  std::string stream{};
  std::string prefix{};
  uint16_t classes = kAllClasses;
  bool has_values = false;
  uint64_t max_bytes = uint64_t{64} << 20;
  // The id of the last event, which may have been lost.
  uint64_t last_ms = 0;
  uint64_t last_number = 0;
  uint64_t lost = 0;

  [[nodiscard]] bool Covers(uint8_t number, std::string_view key) const {
    return key.starts_with(prefix) && database == number;
  }
  [[nodiscard]] bool Wants(const KeyEvent& event) const;
  // Whether all keys with the prefix are in the slot of the stream.
  [[nodiscard]] bool IsInOneSlot() const;
  [[nodiscard]] uint16_t slot() const;
  [[nodiscard]] bool IsValid() const;
};

class CaptureRules {
 public:
  // A longer key makes a `lost` event, and a longer value is left out.
  static constexpr size_t kMostFieldBytes = size_t{16} << 10;

  struct Pending {
    uint8_t database = 0;
    const KeyEvent* event = nullptr;
    std::optional<std::string> key{};  // nothing: the event is for all rules of the database
    std::optional<std::string> last_value{};
    bool has_expiry = false;     // a `del` that is followed by `expired` for the same removal
    bool is_lost_timer = false;  // no event: a key with a TTL was evicted
  };

  // Ordered by database and name.
  [[nodiscard]] const std::vector<CaptureRule>& all() const { return rules_; }
  // Only their ids and counts may be changed.
  [[nodiscard]] std::span<CaptureRule> writable() { return rules_; }
  [[nodiscard]] const CaptureRule* Find(uint8_t database, std::string_view stream) const;
  [[nodiscard]] bool IsStreamOfRule(uint8_t database, const Record& record) const;
  // Adds the rule, or replaces the one with its name.
  CaptureRule& Put(CaptureRule rule);
  template <class Is>
  void RemoveIf(Is is) {
    if (std::erase_if(rules_, is) > 0) RebuildFilter();
  }

  // --- Events.
  void Happened(uint8_t database, std::string_view key, const KeyEvent& event) {
    if (!rules_.empty()) Note(database, key, event);
  }
  // Call it before the record is removed. Its `expired` event must be the next one.
  void Expires(uint8_t database, const Record& record) {
    if (!rules_.empty()) KeepValue(database, record);
  }
  // A command has set a deadline that has passed. Call it after the key's `del` event, if it has
  // one. Rules that want expiries get `expired` in its place.
  void ExpiredAtOnce(uint8_t database, std::string_view key, std::optional<std::string> value);
  // Call it before a key with a TTL is evicted.
  void TimerEvicted(uint8_t database, std::string_view key);
  void HappenedToAll(uint8_t database, const KeyEvent& event) {
    if (!rules_.empty()) pending_.push_back({database, &event});
  }
  [[nodiscard]] bool has_pending() const { return !pending_.empty(); }
  [[nodiscard]] std::vector<Pending> TakePending() { return std::exchange(pending_, {}); }

  // --- Slot migration.
  void SaveThoseIn(SlotRange range, std::string& out) const;
  // Reads the rest of `in`. The rules stay inactive until their slots are adopted. False:
  // malformed.
  [[nodiscard]] bool Stage(Reader& in, SlotRange range);
  void AdoptStaged();
  void DropStaged() { staged_.clear(); }

  [[nodiscard]] bool exists() const { return !rules_.empty() || !staged_.empty(); }
  void Save(std::string& out) const;
  [[nodiscard]] bool Load(std::string_view bytes);

 private:
  void RebuildFilter();
  void Note(uint8_t database, std::string_view key, const KeyEvent& event);
  void KeepValue(uint8_t database, const Record& record);

  std::vector<CaptureRule> rules_;
  PrefixFilter filter_;  // of rules_
  std::vector<CaptureRule> staged_;
  // These two are empty between commands.
  std::vector<Pending> pending_;
  std::optional<std::string> expiring_value_;
};

}  // namespace kvorum::store
