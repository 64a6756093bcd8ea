// SPDX-License-Identifier: Apache-2.0
//
// A state machine for tests. The test sends Redis commands and sets the clock. Every write takes
// the whole way (lookup, arity, check, envelope, validation, apply) into two machines with
// different hash seeds; only the first has a client that waits. Now and then, and at the end, their
// digests must be equal. If the check refuses a write, the handler executes it on the side: it must
// refuse it with the same words and change nothing.
#pragma once

#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "resp/reply.h"
#include "store/entry/import.h"
#include "store/machine.h"

namespace kvorum::store {

using Words = std::vector<std::string>;

// Collects the replies of one entry.
class Replies : public ReplySink {
 public:
  explicit Replies(resp::Protocol protocol) : reply_(&bytes_, protocol) {}
  resp::Reply* Begin(uint32_t, const Origin*) override { return &reply_; }
  void End(uint32_t) override {}
  [[nodiscard]] const std::string& bytes() const { return bytes_; }

 private:
  std::string bytes_;
  resp::Reply reply_;
};

class Store {
 public:
  // Only for the SCAN of a script in a large slot must the machines have equal seeds.
  enum class Seeds : uint8_t { kDifferent, kEqual };

  explicit Store(MachineOptions options = {}, FeatureLevel level = kFeatureLevel,
                 Seeds seeds = Seeds::kDifferent);
  ~Store();

  // The reply as a client gets it.
  std::string Bytes(const Words& words);
  // The printable reply.
  std::string Run(const Words& words);
  // `line` is split as an inline command.
  std::string RunLine(std::string_view line);
  void Advance(int64_t ms) { now_ += ms; }
  // Moves the wall clock alone, not the log's time. Only TTL may notice.
  void AdvanceDisplay(int64_t ms) { display_ahead_ += ms; }
  // Changes a setting of the group, as CONFIG SET does.
  void Configure(std::string_view setting, std::string_view value);
  // An entry without commands.
  void Pulse();
  // A command that no client can name.
  void Log(Opcode opcode, const Words& words);
  // The next piece of the running import.
  void Log(const ImportPiece& piece);
  // A configuration of the log.
  void ApplyGroup(const GroupRecord& own, const std::optional<GroupRecord>& child = {});
  void RaiseFeatureLevel(FeatureLevel level);

  [[nodiscard]] UnixMs now() const { return now_; }
  void SetProtocol(resp::Protocol protocol) { protocol_ = protocol; }
  void SetDatabase(uint8_t database) { database_ = database; }
  [[nodiscard]] uint8_t database() const { return database_; }
  Machine& machine() { return *machine_; }

  // Takes a snapshot and replaces the machine by a new one that has loaded it.
  void Reload();

 private:
  void CompareNow() const;
  void Propose(const CommandRow& row, Argv argv, std::string& out);

  MachineOptions options_;
  std::unique_ptr<Machine> machine_;
  std::unique_ptr<Machine> follower_;
  UnixMs now_ = 1'700'000'000'000;
  int64_t display_ahead_ = 0;
  uint8_t database_ = 0;
  resp::Protocol protocol_ = resp::Protocol::kResp2;
  EnvelopeWriter writer_;
};

inline constexpr SlotRange kLowerHalf{0, 8191};  // with the tag {b}
inline constexpr SlotRange kUpperHalf{8192, kLastHashSlot};

// A shard with one member.
GroupRecord ShardWith(uint64_t branch, uint64_t epoch, SlotRange slots);
// As in a cluster that begins with two shards, or was restored onto them.
void PlaceAsOneOfTwo(Store& store, uint64_t branch);

// The commands in the stream for replicas, from an offset on.
std::vector<Words> EffectsFrom(const Machine& machine, uint64_t offset);

// The whole snapshot of `machine`, as one stream.
std::string TakeSnapshot(Machine& machine, size_t budget_bytes = 1000);
// Feeds a snapshot in pieces. Returns the first error.
Status Load(Machine& machine, std::string_view stream, Index index, size_t piece = 7777);

class StoreTest : public testing::Test {
 protected:
  std::string Run(const Words& words) { return store_.Run(words); }
  std::string Line(std::string_view line) { return store_.RunLine(line); }
  void Advance(int64_t ms) { store_.Advance(ms); }

  Store store_;
};

}  // namespace kvorum::store
