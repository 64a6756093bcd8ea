// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "store/machine.h"
#include "tests/store/fixture.h"

namespace kvorum::store {

// Calls name these keys. The first two hold the same value, and the third is missing.
inline constexpr std::string_view kFirstKey = "{t}a";
inline constexpr std::string_view kSecondKey = "{t}b";
inline constexpr std::string_view kMissingKey = "{t}new";

struct ValueKind {
  std::string_view name;
  size_t largest_element;   // a reply may exceed its limit by one element
  bool is_indexed = false;  // by the index "name", which has the alias "1"
};

// Two replicas with values of each type, most of them far larger than the headroom. The second has
// another hash seed, has loaded a snapshot, and discards replies. They must refuse and charge
// alike.
class BoundedPair {
 public:
  static constexpr size_t kHeadroom = 64 << 10;
  static constexpr UnixMs kNow = 1'700'000'000'000;  // until AdvanceTime

  BoundedPair();

  // Those to try with a command.
  static std::span<const ValueKind> Kinds(const CommandRow& row);
  // Gives the keys this kind of value again.
  void Reset(const ValueKind& kind);
  // These two have no limits.
  void Write(const Words& words, uint8_t database = 0);
  void Configure(std::string_view setting, std::string_view value);
  void AdvanceTime(UnixMs by) { now_ += by; }
  // From now on, entries have a limit for replies, and the client's node is short of memory.
  void OweReplies(resp::Protocol protocol) { owed_in_ = protocol; }

  struct Outcome {
    std::string reply;          // of the last command
    int64_t peak_bytes = 0;     // above what was allocated before
    int64_t growth = 0;         // of DataBytes
    uint64_t work = 0;          // of the last script, up to its last call
    uint64_t instructions = 0;  // its first meter
    bool replicas_agree = true;
  };
  // Runs the command `times` in one entry with limits. A read runs once, on the first replica.
  Outcome Run(const Words& words, int times = 1, uint64_t work_limit = kNoLimit);
  // The same for a transaction with these commands.
  Outcome RunInExec(const Words& words, int times) { return RunInExec(std::vector(times, words)); }
  Outcome RunInExec(const std::vector<Words>& steps);

  // Of the keys that calls name.
  [[nodiscard]] uint64_t DigestOfKeys() const;
  [[nodiscard]] bool Has(std::string_view key) const { return first_->Look(0, key).has_value(); }
  [[nodiscard]] bool DigestsAgree() const { return first_->Digest() == second_->Digest(); }

 private:
  void Fill();
  void ApplyToBoth(Opcode opcode, uint8_t database, Argv argv);
  Outcome Apply(const CommandRow& row, const Words& words, int times, uint64_t work_limit);

  std::unique_ptr<Machine> first_;
  std::unique_ptr<Machine> second_;
  std::string filled_;  // a snapshot
  UnixMs now_ = kNow;
  std::optional<resp::Protocol> owed_in_;
};

}  // namespace kvorum::store
