// SPDX-License-Identifier: Apache-2.0
#include "store/rdb/rdb.h"

#include <bit>

#include "base/crc64.h"
#include "resp/format.h"
#include "store/keyspace/limits.h"

namespace kvorum::store {

namespace {

constexpr uint8_t kLength32 = 0x80;
constexpr uint8_t kLength64 = 0x81;
// Special forms of a string.
constexpr uint8_t kEncoded = 0xC0;
constexpr uint8_t kInt8 = 0;
constexpr uint8_t kInt16 = 1;
constexpr uint8_t kInt32 = 2;
constexpr uint8_t kLzf = 3;

template <class Int>
bool PutIntegerAs(std::string& out, int64_t value, uint8_t encoding) {
  if (value != static_cast<Int>(value)) return false;
  PutU8(out, kEncoded | encoding);
  PutFixed(out, static_cast<Int>(value));
  return true;
}

std::string_view Format(int64_t value, std::string& room) {
  room.resize(resp::kIntegerChars);
  return resp::FormatInteger(value, room.data());
}

constexpr uint16_t kVersionOfRedis72 = 11;
constexpr size_t kChecksumBytes = 8;
constexpr size_t kFooterBytes = 2 + kChecksumBytes;

}  // namespace

void PutRdbFooter(std::string& out, uint16_t version) {
  PutU16(out, version);
  PutU64(out, Crc64Jones(out));
}

std::optional<RdbPayload> WithoutRdbFooter(std::string_view payload, FeatureLevel level) {
  if (payload.size() < kFooterBytes) return std::nullopt;
  Reader footer(payload.substr(payload.size() - kFooterBytes));
  const uint16_t version = footer.U16();
  const bool old = version <= kVersionOfRedis72 || version == kRdbVersionOfValkey;
  if (!old && level < kCorrectedLevel) return std::nullopt;
  if (Crc64Jones(payload.substr(0, payload.size() - kChecksumBytes)) != footer.U64()) {
    return std::nullopt;
  }
  return RdbPayload{payload.substr(0, payload.size() - kFooterBytes), version};
}

void PutRdbLength(std::string& out, uint64_t length) {
  if (length < (1U << 6)) return PutU8(out, static_cast<uint8_t>(length));
  if (length < (1U << 14)) {
    PutU8(out, static_cast<uint8_t>(0x40 | length >> 8));
    return PutU8(out, static_cast<uint8_t>(length));
  }
  if (length <= UINT32_MAX) {
    PutU8(out, kLength32);
    return PutU32(out, std::byteswap(static_cast<uint32_t>(length)));
  }
  PutU8(out, kLength64);
  PutU64(out, std::byteswap(length));
}

void PutRdbString(std::string& out, std::string_view text) {
  constexpr size_t kInt32Chars = 11;
  if (text.size() <= kInt32Chars) {
    const auto integer = resp::ParseInteger(text);
    if (integer.has_value() && (PutIntegerAs<int8_t>(out, *integer, kInt8) ||
                                PutIntegerAs<int16_t>(out, *integer, kInt16) ||
                                PutIntegerAs<int32_t>(out, *integer, kInt32))) {
      return;
    }
  }
  PutRdbLength(out, text.size());
  out.append(text);
}

bool RdbReader::LengthOrEncoding(uint64_t& length, uint8_t& encoding) {
  const uint8_t first = in_.U8();
  if (first == kLength32) {
    length = std::byteswap(in_.U32());
  } else if (first == kLength64) {
    length = std::byteswap(in_.U64());
  } else if (first >= kEncoded) {
    encoding = first & 0x3F;
    return false;
  } else if (first >= kLength32) {
    in_.Fail();
  } else {
    length = first & 0x3F;
    if ((first & 0x40) != 0) length = length << 8 | in_.U8();
  }
  return true;
}

uint64_t RdbReader::Length() {
  uint64_t length = 0;
  uint8_t encoding = 0;
  if (!LengthOrEncoding(length, encoding)) in_.Fail();
  return in_.ok() ? length : 0;
}

std::string_view RdbReader::String(std::string& room) {
  uint64_t length = 0;
  uint8_t encoding = 0;
  if (LengthOrEncoding(length, encoding)) return in_.Take(length);
  switch (encoding) {
    case kInt8:
      return Format(in_.Fixed<int8_t>(), room);
    case kInt16:
      return Format(in_.Fixed<int16_t>(), room);
    case kInt32:
      return Format(in_.Fixed<int32_t>(), room);
    case kLzf:
      return Compressed(room);
    default:
      in_.Fail();
      return {};
  }
}

std::string_view RdbReader::Compressed(std::string& room) {
  const uint64_t packed = Length();
  const uint64_t size = Length();
  if (size > kMaxStringBytes || !Expand(size) || !DecompressLzf(in_.Take(packed), size, room)) {
    in_.Fail();
    return {};
  }
  return room;
}

// A byte below 32 means: that many literals and one more follow. Otherwise it begins a copy. Its
// top three bits are the length (7: the next byte has the rest), and its lower bits with the byte
// behind say how far back.
bool DecompressLzf(std::string_view in, size_t size, std::string& out) {
  out.clear();
  Reader reader(in);
  while (reader.remaining() > 0 && out.size() <= size) {
    const uint8_t control = reader.U8();
    if (control < 32) {
      out.append(reader.Take(control + 1U));
      continue;
    }
    size_t length = control >> 5;
    if (length == 7) length += reader.U8();
    const size_t back = ((control & 0x1FU) << 8 | reader.U8()) + 1;
    if (!reader.ok() || back > out.size()) return false;
    // The copy may overlap the bytes that it writes.
    for (length += 2; length > 0; --length) out.push_back(out[out.size() - back]);
  }
  return reader.ok() && out.size() == size;
}

}  // namespace kvorum::store
