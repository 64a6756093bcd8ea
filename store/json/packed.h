// SPDX-License-Identifier: Apache-2.0
//
// A JSON value as bytes that can be skipped without reading them (docs/formats/json.md).
//
//   null, false, true   tag
//   integer             tag | zigzag varint        unsigned, double   tag | 8 bytes
//   string              tag | varint length | UTF-8
//   array               tag | bytes of the children u32 | count u32 | value ...
//   object              tag | bytes of the children u32 | count u32 | (varint length, name, value)
//   ... spread              tag | varint number of a container whose children are stored apart
//
// A packed array or object never contains a spread one. Only IsValid distrusts its input.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>
#include <vector>

#include "base/coding.h"

namespace kvorum::store::json {

// Persisted in snapshots: append-only.
enum class Tag : uint8_t {
  kNull,
  kFalse,
  kTrue,
  kInteger,
  kUnsigned,  // above the range of kInteger
  kDouble,
  kString,
  kArray,
  kObject,
  kSpread,
};

inline constexpr size_t kContainerHeaderBytes = 9;
inline constexpr size_t kBytesAt = 1;
inline constexpr size_t kCountAt = 5;

inline Tag TagAt(const char* value) { return static_cast<Tag>(*value); }
inline bool IsPackedContainer(const char* value) {
  return TagAt(value) == Tag::kArray || TagAt(value) == Tag::kObject;
}
template <class Number>
Number FixedAt(const char* place) {
  Number number;
  std::memcpy(&number, place, sizeof(number));
  return number;
}
inline uint64_t TakeVarint(const char*& at) {
  uint64_t number = 0;
  for (unsigned shift = 0;; shift += 7) {
    const auto byte = static_cast<uint8_t>(*at++);
    number |= uint64_t{byte & 0x7FU} << shift;
    if (byte < 0x80) return number;
  }
}
inline std::string_view TakeString(const char*& at) {
  const size_t size = TakeVarint(at);
  at += size;
  return {at - size, size};
}

// The first byte behind the value.
inline const char* EndOf(const char* value) {
  const char* at = value + 1;
  switch (TagAt(value)) {
    case Tag::kString:
      TakeString(at);
      return at;
    case Tag::kInteger:
    case Tag::kSpread:
      TakeVarint(at);
      return at;
    case Tag::kUnsigned:
    case Tag::kDouble:
      return at + sizeof(uint64_t);
    case Tag::kArray:
    case Tag::kObject:
      return value + kContainerHeaderBytes + FixedAt<uint32_t>(value + kBytesAt);
    default:
      return at;
  }
}

inline void PutTag(std::string& out, Tag tag) { out.push_back(static_cast<char>(tag)); }
inline void PackBoolean(std::string& out, bool value) {
  PutTag(out, value ? Tag::kTrue : Tag::kFalse);
}
inline void PackInteger(std::string& out, int64_t value) {
  PutTag(out, Tag::kInteger);
  PutVarint(out, static_cast<uint64_t>(value) << 1 ^ static_cast<uint64_t>(value >> 63));
}
inline void PackUnsigned(std::string& out, uint64_t value) {
  if (value <= INT64_MAX) return PackInteger(out, static_cast<int64_t>(value));
  PutTag(out, Tag::kUnsigned);
  PutU64(out, value);
}
// The value must be finite.
inline void PackDouble(std::string& out, double value) {
  PutTag(out, Tag::kDouble);
  PutFixed(out, value);
}
inline void PackString(std::string& out, std::string_view text) {
  PutTag(out, Tag::kString);
  PutString(out, text);
}

// The children follow, and then EndContainer with the result.
inline size_t BeginContainer(std::string& out, Tag tag) {
  out.append(kContainerHeaderBytes, '\0');
  out[out.size() - kContainerHeaderBytes] = static_cast<char>(tag);
  return out.size() - kContainerHeaderBytes;
}
inline void EndContainer(std::string& out, size_t begin, size_t count) {
  PatchU32(out, begin + kBytesAt,
           static_cast<uint32_t>(out.size() - begin - kContainerHeaderBytes));
  PatchU32(out, begin + kCountAt, static_cast<uint32_t>(count));
}
// EndContainer for an object that may repeat a name. Such a name keeps its first place and its last
// value. Returns the bytes that had to be moved for that.
size_t EndObject(std::string& out, size_t begin, size_t count);

// Whether the bytes are one packed value that is nested at most so deep.
[[nodiscard]] bool IsValid(std::string_view bytes, size_t most_depth);

}  // namespace kvorum::store::json
