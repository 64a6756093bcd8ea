// SPDX-License-Identifier: Apache-2.0
#include "store/strings/bit_offset.h"

#include <algorithm>

#include "store/command/call.h"
#include "store/strings/grow_string.h"

namespace kvorum::store {

namespace {
constexpr std::string_view kErrBitOffset = "ERR bit offset is not an integer or out of range";
}  // namespace

uint64_t TakeBitOffset(Options& options, std::string_view text, unsigned width) {
  const bool scaled = width != 0 && text.starts_with('#');
  int64_t offset = options.ToInteger(text.substr(scaled ? 1 : 0), kErrBitOffset);
  const bool overflow = scaled && __builtin_mul_overflow(offset, int64_t{width}, &offset);
  if (overflow || offset < 0 || static_cast<uint64_t>(offset) / 8 >= kMaxStringBytes) {
    options.Fail(kErrBitOffset);
  }
  return options.ok() ? static_cast<uint64_t>(offset) : 0;
}

char* GrowForBits(Call& call, std::string_view key, uint64_t offset) {
  const size_t needed = static_cast<size_t>(offset / 8) + 1;
  if (needed > call.max_string_bytes()) {
    call.reply.Error(kErrBitOffset);
    return nullptr;
  }
  return GrowString(call, key, call.FindForWrite(key), needed);
}

}  // namespace kvorum::store
