// SPDX-License-Identifier: Apache-2.0
#include "store/entry/envelope.h"

#include <algorithm>
#include <cstring>

#include "base/check.h"
#include "store/command/families.h"
#include "store/keyspace/limits.h"

namespace kvorum::store {

namespace {
constexpr size_t kLogTimeAt = 1;
constexpr size_t kSeedAt = kLogTimeAt + 8;
constexpr size_t kCountAt = kSeedAt + 8;
constexpr uint8_t kHasOriginBit = 1;
constexpr uint8_t kRefusesPartialBit = 2;
// The buffer keeps at most so many bytes after a larger proposal.
constexpr size_t kMostKeptBytes = size_t{4} << 20;
static_assert(kCountAt + 4 == kEnvelopeHeaderBytes);
}  // namespace

void EnvelopeWriter::Begin() {
  if (bytes_.capacity() > kMostKeptBytes) std::string().swap(bytes_);
  bytes_.assign(kEnvelopeHeaderBytes + kEnvelopeLimitsBytes, '\0');
}

[[gnu::flatten]] void EnvelopeWriter::Add(Opcode opcode, uint8_t database, const Origin* origin,
                                          std::span<const std::string_view> argv,
                                          bool refuses_partial) {
  KV_CHECK(opcode != Opcode::kNone && !argv.empty());
  if (count_ == 0) Begin();
  PutVarint(bytes_, static_cast<uint64_t>(opcode));
  PutU8(bytes_, database);
  PutU8(bytes_, static_cast<uint8_t>((origin != nullptr ? kHasOriginBit : 0) |
                                     (refuses_partial ? kRefusesPartialBit : 0)));
  if (origin != nullptr) {
    PutVarint(bytes_, origin->node.value());
    PutU64(bytes_, origin->start);
    PutVarint(bytes_, origin->sequence);
  }
  PutVarint(bytes_, argv.size() - 1);
  for (const std::string_view arg : argv.subspan(1)) PutString(bytes_, arg);
  ++count_;
}

const std::string& EnvelopeWriter::Finish(UnixMs log_time, uint64_t seed,
                                          const std::optional<EntryLimits>& limits) {
  if (count_ == 0) Begin();
  uint8_t version = kEnvelopeVersion;
  size_t used = 0;
  if (limits) {
    KV_CHECK(limits->reply == 0 || limits->lua_bytes != 0);
    const uint64_t numbers[] = {limits->soft, limits->hard, limits->work, limits->lua_bytes,
                                limits->reply};
    std::memcpy(&bytes_[kEnvelopeHeaderBytes], numbers, kEnvelopeLimitsBytes);
    version = limits->reply != 0       ? kReplyLimitEnvelopeVersion
              : limits->lua_bytes != 0 ? kLuaBytesEnvelopeVersion
                                       : kLimitedEnvelopeVersion;
    // Each version has added one number.
    used = kEnvelopeLimitsBytes - (kReplyLimitEnvelopeVersion - version) * sizeof(uint64_t);
  }
  bytes_[0] = static_cast<char>(version);
  bytes_.erase(kEnvelopeHeaderBytes + used, kEnvelopeLimitsBytes - used);
  std::memcpy(&bytes_[kLogTimeAt], &log_time, sizeof(log_time));
  std::memcpy(&bytes_[kSeedAt], &seed, sizeof(seed));
  PatchU32(bytes_, kCountAt, count_);
  count_ = 0;
  return bytes_;
}

EnvelopeReader::EnvelopeReader(std::string_view bytes) : reader_(bytes) {
  const uint8_t version = reader_.U8();
  // Commands calculate with the time, also in microseconds. No real clock is outside this range.
  log_time_ = std::clamp(reader_.Fixed<UnixMs>(), UnixMs{0}, UnixMs{1} << 52);
  seed_ = reader_.U64();
  count_ = reader_.U32();
  if (version < kEnvelopeVersion || version > kReplyLimitEnvelopeVersion) reader_.Fail();
  if (version >= kLimitedEnvelopeVersion) limits_ = {reader_.U64(), reader_.U64(), reader_.U64()};
  if (version >= kLuaBytesEnvelopeVersion) {
    limits_.lua_bytes = reader_.U64();
    if (limits_.lua_bytes < kLeastLuaBytes || limits_.lua_bytes > kMostLuaBytes) reader_.Fail();
  }
  if (version >= kReplyLimitEnvelopeVersion) {
    limits_.reply = reader_.U64();
    if (limits_.reply == 0) reader_.Fail();
  }
}

// Each node runs this for each write. Without inlining, the calls cost more than the reading. The
// compiler keeps a local copy of the reader in registers.
[[gnu::flatten]] bool EnvelopeReader::Next(EnvelopeCommand& command) {
  if (!reader_.ok() || read_ == count_) return false;
  Reader in = reader_;
  const uint64_t opcode = in.Varint();
  command.database = in.U8();
  const uint8_t flags = in.U8();
  command.refuses_partial = (flags & kRefusesPartialBit) != 0;
  command.origin.reset();
  if ((flags & kHasOriginBit) != 0)
    command.origin = Origin{NodeId(in.Varint()), in.U64(), in.Varint()};
  const uint64_t argc = in.Varint();
  // Each argument takes at least a byte, so a wrong count cannot make this allocate more than the
  // bytes allow.
  if (opcode == 0 || opcode > UINT16_MAX || flags > (kHasOriginBit | kRefusesPartialBit) ||
      argc > in.remaining()) {
    reader_.Fail();
    return false;
  }
  command.opcode = static_cast<Opcode>(opcode);
  command.args.resize(1 + argc);
  command.args[0] = {};
  for (std::string_view& argument : std::span(command.args).subspan(1)) argument = in.String();
  reader_ = in;
  if (!in.ok()) return false;
  ++read_;
  return true;
}

Status EnvelopeReader::Validate(std::string_view bytes) {
  EnvelopeReader reader(bytes);
  EnvelopeCommand command;
  while (reader.Next(command)) {
    // A raise is alone in its entry, so that a look at the first command tells which level an entry
    // needs.
    if (command.opcode == Opcode::kRaiseFeatureLevel && !FeatureRaiseIn(bytes)) {
      return {StatusCode::kCorrupt, "envelope: bad feature level"};
    }
    const CommandRow* const row = StoreIndex().Find(command.opcode);
    if (row == nullptr) return {StatusCode::kCorrupt, "envelope: unknown opcode"};
    if (!CheckArity(*row, command.args.size())) {
      return {StatusCode::kCorrupt, "envelope: wrong number of arguments"};
    }
    if (command.database >= kDatabases) {
      return {StatusCode::kCorrupt, "envelope: bad database"};
    }
  }
  if (!reader.Done()) return {StatusCode::kCorrupt, "envelope: malformed"};
  return Status::Ok();
}

}  // namespace kvorum::store
