// SPDX-License-Identifier: Apache-2.0
//
// What a command removes reaches its client, or stays (docs/decisions/0056-owed-replies.md).
//
// A node may drop a reply that is too large for its own memory, but only after the command has run.
// So a reply with data that is about to go is *owed*: all replicas compare its size with the
// entry's limit before the first change, and then no local limit applies to it.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "store/command/command.h"

namespace kvorum::store {

// The overhead of each value in a reply, and the size of a score.
inline constexpr uint64_t kReplyValueBytes = 16;
inline constexpr uint64_t kReplyScoreBytes = 40;

// The owed replies of one entry. Large ones share the limit, because the node holds them all until
// the entry has ended. Small ones always fit, so that any number of clients can drain a full node.
class OwedReplies {
 public:
  OwedReplies() = default;
  // `most` 0: the entry has no such limit, and owes nothing.
  OwedReplies(uint64_t most, uint64_t small) : most_(most), small_(std::min(small, most)) {}

  [[nodiscard]] bool exists() const { return most_ != 0; }
  // For the client's present command, which may be a transaction.
  [[nodiscard]] uint64_t left() const {
    const uint64_t allowed = std::max(small_, most_ - std::min(most_, of_earlier_));
    return allowed - std::min(allowed, of_command_);
  }
  // A single value may exceed what is left, because no smaller request could fetch it. The first
  // reply that does so comes on top of the limit, and takes nothing from the later ones.
  [[nodiscard]] bool Fits(uint64_t bytes, size_t values) const {
    return bytes <= left() || (values == 1 && !has_excess_);
  }
  void Add(uint64_t bytes) {
    if (bytes <= left() || std::exchange(has_excess_, true)) of_command_ += bytes;
  }
  void EndCommand() {
    if (const uint64_t bytes = std::exchange(of_command_, 0); bytes > small_) of_earlier_ += bytes;
  }

  // The size of a script's result is known only after its writes. So a script cannot be refused for
  // it, but the next one can: with the same id, or after a second excess of its transaction.
  void AddResult(uint64_t script, uint64_t bytes) {
    Add(bytes);
    if (bytes > small_) large_scripts_.push_back(script);
  }
  [[nodiscard]] bool MayStart(uint64_t script) const {
    const bool is_used_up = has_excess_ || of_earlier_ >= most_;
    return !exists() ||
           (left() > 0 && !(is_used_up && std::ranges::count(large_scripts_, script) > 0));
  }

 private:
  uint64_t most_ = 0;
  uint64_t small_ = 0;
  uint64_t of_earlier_ = 0;  // commands of this entry
  uint64_t of_command_ = 0;
  bool has_excess_ = false;
  std::vector<uint64_t> large_scripts_;
};

// Whether a command loses what the key held. One that builds on the old value or returns it, as
// INCR and GETSET do, does not.
[[nodiscard]] constexpr bool Destroys(KeyFlags flags) {
  return (flags & (kKeyRm | kKeyDelete)) != 0 || (flags & (kKeyUpdate | kKeyAccess)) == kKeyUpdate;
}
// Whether a write may remove keys that it does not name.
[[nodiscard]] bool DestroysUnnamedKeys(const CommandRow& row, Argv argv);

// How all keys begin that a command reads through patterns, as SORT does. Nothing: it has none.
[[nodiscard]] std::optional<std::string_view> PrefixOfPatterns(const CommandRow& row, Argv argv);

// The keys that refused steps of a transaction were to read. Later steps must leave them alone.
class SparedKeys {
 public:
  void AddThoseReadBy(const CommandRow& row, Argv argv, uint8_t database);
  [[nodiscard]] bool AreDestroyedBy(const CommandRow& row, Argv argv, uint8_t database) const;

 private:
  std::set<std::pair<uint8_t, std::string_view>> keys_;  // views into the entry
  std::optional<std::string_view> prefix_;               // of more keys, in any database
};

inline constexpr std::string_view kErrOwedReply =
    "ERR reply too large; the command was not executed";
inline constexpr std::string_view kErrSparedKey =
    "ERR not executed, because a limit has refused an earlier command of this transaction that was "
    "to read the key";

}  // namespace kvorum::store
