// SPDX-License-Identifier: Apache-2.0
//
// The payload of a kBatch log entry: a batch of commands with one time and one seed.
// docs/formats/entry.md has the grammar. The leader encodes it once, and the same bytes go to the
// disk, to every peer and into every state machine.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/coding.h"
#include "base/ids.h"
#include "base/status.h"
#include "base/time.h"
#include "store/command/bounds.h"
#include "store/command/opcode_type.h"

namespace kvorum::store {

inline constexpr uint8_t kEnvelopeVersion = 2;
inline constexpr size_t kEnvelopeHeaderBytes = 1 + 8 + 8 + 4;
// From kBoundsLevel on, entries with commands of clients have EntryLimits after that header.
inline constexpr uint8_t kLimitedEnvelopeVersion = 3;
// From kLargeScriptsLevel on, these include lua_bytes.
inline constexpr uint8_t kLuaBytesEnvelopeVersion = 4;
// From kOwedRepliesLevel on, they end with the limit for replies.
inline constexpr uint8_t kReplyLimitEnvelopeVersion = 5;
inline constexpr size_t kEnvelopeLimitsBytes = 8 + 8 + 8 + 8 + 8;

// The origin of a command that was carried to the leader. It is unique among all such commands
// ever. By it, the node of the client finds the command in its own log.
struct Origin {
  NodeId node;
  uint64_t start = 0;     // changes with each start of that node
  uint64_t sequence = 0;  // numbers the node's carried commands since that start

  friend bool operator==(const Origin&, const Origin&) = default;
};

// Collects commands for the next proposal. The buffer is used again for the one after.
class EnvelopeWriter {
 public:
  // The name, argv[0], is not stored, because the opcode says it. `origin` may be null. For
  // `refuses_partial`, see EnvelopeCommand.
  void Add(Opcode opcode, uint8_t database, const Origin* origin,
           std::span<const std::string_view> argv, bool refuses_partial = false);

  // The size of the envelope if it were finished now, without limits.
  [[nodiscard]] size_t bytes() const {
    return count_ == 0 ? kEnvelopeHeaderBytes : bytes_.size() - kEnvelopeLimitsBytes;
  }
  [[nodiscard]] uint32_t count() const { return count_; }

  // The encoded envelope, valid until the next call. The writer is empty again. An envelope without
  // commands is a time pulse.
  const std::string& Finish(UnixMs log_time, uint64_t seed,
                            const std::optional<EntryLimits>& limits = std::nullopt);

 private:
  void Begin();

  std::string bytes_;
  uint32_t count_ = 0;
};

// One command of an envelope; views point into the envelope.
struct EnvelopeCommand {
  Opcode opcode = kNoOpcode;
  uint8_t database = 0;
  std::optional<Origin> origin;
  // args[0] is empty, for the name; the arguments follow. The vector is used again by the next
  // call.
  std::vector<std::string_view> args;
  // Its scripts get an error for a command that would miss the keys of other shards. From
  // kScriptScopeLevel on.
  bool refuses_partial = false;
};

// Safe on hostile bytes: it ends with ok() false, never reads beyond the end, and never allocates
// more than a small multiple of the envelope.
class EnvelopeReader {
 public:
  // `bytes` must outlive the reader and the commands that it returns.
  explicit EnvelopeReader(std::string_view bytes);

  [[nodiscard]] UnixMs log_time() const { return log_time_; }
  [[nodiscard]] uint64_t seed() const { return seed_; }
  [[nodiscard]] const EntryLimits& limits() const { return limits_; }
  [[nodiscard]] uint32_t count() const { return count_; }

  // False after the last command or at the first malformed byte; then ask Done().
  bool Next(EnvelopeCommand& command);
  [[nodiscard]] bool ok() const { return reader_.ok(); }
  // The envelope was read whole, is well-formed, and nothing is left over.
  [[nodiscard]] bool Done() const { return reader_.Done() && read_ == count_; }

  // Reads a whole envelope, opcodes and database numbers included. Ok: Machine::Apply accepts it.
  // kCorrupt: with the reason.
  static Status Validate(std::string_view bytes);

 private:
  Reader reader_;
  UnixMs log_time_ = 0;
  uint64_t seed_ = 0;
  EntryLimits limits_;
  uint32_t count_ = 0;
  uint32_t read_ = 0;
};

}  // namespace kvorum::store
