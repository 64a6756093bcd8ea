// SPDX-License-Identifier: Apache-2.0
#include "store/rdb/packed_entries.h"

#include <bit>

#include "store/rdb/listpack.h"

namespace kvorum::store {

namespace {
constexpr uint8_t kEnd = 0xFF;
constexpr uint16_t kNotCounted = UINT16_MAX;
}  // namespace

PackedEntries::PackedEntries(Format format, std::string_view bytes) : format_(format), in_(bytes) {
  if (in_.U32() != bytes.size()) in_.Fail();
  if (format_ == Format::kZiplist) in_.U32();  // skip the position of the last entry
  promised_ = in_.U16();
}

bool PackedEntries::Next(std::string_view& element) {
  if (!in_.ok() || ended_) return false;
  element = format_ == Format::kListpack ? TakeFromListpack() : TakeFromZiplist();
  if (!in_.ok() || ended_) return false;
  ++seen_;
  return true;
}

bool PackedEntries::Done() const {
  return in_.Done() && ended_ && (promised_ == seen_ || promised_ == kNotCounted);
}

std::string_view PackedEntries::Integer(int64_t value) {
  return resp::FormatInteger(value, digits_[seen_ % digits_.size()]);
}

int64_t PackedEntries::Int24() {
  const uint32_t low = in_.U16();
  return static_cast<int32_t>((low | static_cast<uint32_t>(in_.U8()) << 16) << 8) >> 8;
}

std::string_view PackedEntries::TakeFromListpack() {
  const size_t before = in_.remaining();
  const uint8_t first = in_.U8();
  std::string_view element;
  if (first < 0x80) {
    element = Integer(first);
  } else if (first < 0xC0) {
    element = in_.Take(first & 0x3FU);
  } else if (first < 0xE0) {
    const auto value = static_cast<int64_t>((first & 0x1FU) << 8 | in_.U8());
    element = Integer(value < (1 << 12) ? value : value - (1 << 13));
  } else if (first < 0xF0) {
    const size_t high = (first & 0x0FU) << 8;
    element = in_.Take(high | in_.U8());
  } else if (first == 0xF0) {
    element = in_.Take(in_.U32());
  } else if (first == 0xF1) {
    element = Integer(in_.Fixed<int16_t>());
  } else if (first == 0xF2) {
    element = Integer(Int24());
  } else if (first == 0xF3) {
    element = Integer(in_.Fixed<int32_t>());
  } else if (first == 0xF4) {
    element = Integer(in_.Fixed<int64_t>());
  } else if (first == kEnd) {
    ended_ = true;
    return {};
  } else {
    in_.Fail();
  }
  if (in_.ok()) in_.Take(ListpackBackLengthBytes(before - in_.remaining()));
  return element;
}

std::string_view PackedEntries::TakeFromZiplist() {
  constexpr uint8_t kLongLength = 0xFE;
  const uint8_t before = in_.U8();  // length of the entry before
  if (before == kEnd) {
    ended_ = true;
    return {};
  }
  if (before == kLongLength) in_.U32();
  const uint8_t first = in_.U8();
  if (first < 0x40) return in_.Take(first);
  if (first < 0x80) {
    const size_t high = (first & 0x3FU) << 8;
    return in_.Take(high | in_.U8());
  }
  if (first == 0x80) return in_.Take(std::byteswap(in_.U32()));
  if (first == 0xC0) return Integer(in_.Fixed<int16_t>());
  if (first == 0xD0) return Integer(in_.Fixed<int32_t>());
  if (first == 0xE0) return Integer(in_.Fixed<int64_t>());
  if (first == 0xF0) return Integer(Int24());
  if (first == 0xFE) return Integer(in_.Fixed<int8_t>());
  if (first > 0xF0 && first < 0xFE) return Integer((first & 0x0F) - 1);
  in_.Fail();
  return {};
}

}  // namespace kvorum::store
