// SPDX-License-Identifier: Apache-2.0
//
// Values in the format of Redis's RDB files, for DUMP and RESTORE.
//
//   length   00llllll | 01llllll l*8 | 80 l*32 | 81 l*64 (big-endian)
//   string   length, bytes | C0 int8 | C1 int16 | C2 int32 | C3 lengths, LZF
//
// Every Redis since 7.0 can read what is written here, because these are the oldest, plain forms.
// Only a hash whose fields have deadlines needs Valkey 9.0. RESTORE reads what Redis up to 8.8 and
// Valkey 9.1 write, and the older ziplists, but for types that do not exist here.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/coding.h"
#include "base/time.h"
#include "store/keyspace/feature.h"

namespace kvorum::store {

// A value begins with its type. From 22 on a number means something else in Valkey than in Redis.
enum class RdbType : uint8_t {
  kString = 0,
  kList = 1,
  kSet = 2,
  kZset = 3,
  kHash = 4,
  kZset2 = 5,
  kModule = 7,  // store/rdb/module_value.h
  kHashZipmap = 9,
  kListZiplist = 10,
  kSetIntset = 11,
  kZsetZiplist = 12,
  kHashZiplist = 13,
  kListQuicklist = 14,
  kStreamListpacks = 15,
  kHashListpack = 16,
  kZsetListpack = 17,
  kListQuicklist2 = 18,
  kStreamListpacks2 = 19,
  kSetListpack = 20,
  kStreamListpacks3 = 21,
  kHashWithDeadlines = 22,  // Valkey's
  // Redis's, from 7.4 on.
  kHashWithDeadlinesOfRedis = 24,
  kHashListpackWithDeadlines = 25,
  kStreamWithProducers = 26,
  kStreamWithReleased = 27,
};

// A library of functions follows this byte.
inline constexpr uint8_t kRdbFunction = 245;
// Redis takes no later deadline for a field. It lies in the year 4199.
inline constexpr UnixMs kLastFieldDeadlineOfRedis = (UnixMs{1} << 46) - 1;

// DUMP and FUNCTION DUMP end with the version and a CRC-64 of everything before.
inline constexpr uint16_t kRdbVersion = 10;  // Redis 7.0
inline constexpr uint16_t kRdbVersionOfValkey = 80;
// Whether RdbType says what the number means in a file or payload of this version.
[[nodiscard]] constexpr bool MeansTheSameHere(RdbType type, uint16_t version) {
  const bool of_valkey = version >= kRdbVersionOfValkey;
  return type < RdbType::kHashWithDeadlines || (type == RdbType::kHashWithDeadlines) == of_valkey;
}
void PutRdbFooter(std::string& out, uint16_t version);
struct RdbPayload {
  std::string_view bytes;  // without the footer
  uint16_t version = 0;
};
// Nothing when the footer is wrong. A payload of any version is read, as far as its types are
// known. Before kCorrectedLevel, those of Redis 7.4 and newer are refused.
[[nodiscard]] std::optional<RdbPayload> WithoutRdbFooter(std::string_view payload,
                                                         FeatureLevel level);
inline constexpr std::string_view kErrRdbFooter = "ERR DUMP payload version or checksum are wrong";

void PutRdbLength(std::string& out, uint64_t length);
void PutRdbString(std::string& out, std::string_view text);

// Keeps its first error, as Reader does.
class RdbReader {
 public:
  explicit RdbReader(std::string_view in, FeatureLevel level = kFeatureLevel)
      : in_(in), level_(level) {}

  [[nodiscard]] FeatureLevel level() const { return level_; }
  // For parts that are neither a length nor a string.
  Reader& raw() { return in_; }
  uint64_t Length();
  // A view into the input, or into `room`.
  std::string_view String(std::string& room);

  // A short payload can stand for much data: compressed strings, and the field names that stream
  // entries share. Expand counts such bytes. False: they exceed the limit, and the reader has
  // failed.
  void LimitExpansion(uint64_t bytes) { most_expanded_ = bytes; }
  bool Expand(uint64_t bytes) {
    expanded_ += bytes;
    if (expanded_ > most_expanded_) in_.Fail();
    return in_.ok();
  }
  [[nodiscard]] uint64_t expansion_left() const { return ok() ? most_expanded_ - expanded_ : 0; }
  [[nodiscard]] uint64_t expanded() const { return expanded_; }
  // For a type that needs temporary memory to load a value.
  void LimitScratch(uint64_t bytes) { most_scratch_ = bytes; }
  [[nodiscard]] uint64_t most_scratch() const { return most_scratch_; }

  void Fail() { in_.Fail(); }
  [[nodiscard]] bool ok() const { return in_.ok(); }
  [[nodiscard]] bool Done() const { return in_.Done(); }

 private:
  // False: it is no length but `encoding`, a special form of a string.
  bool LengthOrEncoding(uint64_t& length, uint8_t& encoding);
  std::string_view Compressed(std::string& room);

  Reader in_;
  FeatureLevel level_;
  uint64_t expanded_ = 0;
  uint64_t most_expanded_ = UINT64_MAX;
  uint64_t most_scratch_ = UINT64_MAX;
};

// Decompresses LZF (Marc Lehmann's liblzf). False: malformed, or not exactly `size` bytes.
bool DecompressLzf(std::string_view in, size_t size, std::string& out);

}  // namespace kvorum::store
