// SPDX-License-Identifier: Apache-2.0
//
// Sets in RDB: the members as strings, packed, or as sorted integers of equal width.
#include "store/rdb/packed_entries.h"
#include "store/rdb/rdb.h"
#include "store/sets/set_type.h"
#include "store/sets/set_value.h"

namespace kvorum::store {

namespace {

//   width 4 | members 4 | member | member | ...
template <class Int>
bool AddIntegers(Reader& in, size_t count, SetValue& set) {
  if (in.remaining() != count * sizeof(Int)) return false;
  char digits[resp::kIntegerChars];
  for (; count > 0; --count) {
    if (!set.Add(resp::FormatInteger(in.Fixed<Int>(), digits))) return false;
  }
  return true;
}

bool AddIntset(std::string_view bytes, SetValue& set) {
  Reader in(bytes);
  const uint32_t width = in.U32();
  const size_t count = in.U32();
  switch (width) {
    case sizeof(int16_t):
      return AddIntegers<int16_t>(in, count, set);
    case sizeof(int32_t):
      return AddIntegers<int32_t>(in, count, set);
    case sizeof(int64_t):
      return AddIntegers<int64_t>(in, count, set);
    default:
      return false;
  }
}

bool AddListpack(std::string_view bytes, SetValue& set) {
  PackedEntries entries(PackedEntries::Format::kListpack, bytes);
  for (std::string_view member; entries.Next(member);) {
    if (!set.Add(member)) return false;
  }
  return entries.Done();
}

}  // namespace

std::unique_ptr<RdbValueWriter> WriteSetRdb(const Collection& set, const RdbPurpose& /*purpose*/) {
  return std::make_unique<RdbStringsWriter<SetValue, RdbType::kSet>>(
      static_cast<const SetValue&>(set));
}

bool LoadRdb(RdbType type, RdbReader& in, SetValue& set) {
  std::string room;
  if (type == RdbType::kSetIntset) return AddIntset(in.String(room), set);
  if (type == RdbType::kSetListpack) return AddListpack(in.String(room), set);
  if (type != RdbType::kSet) return false;
  for (uint64_t left = in.Length(); left > 0; --left) {
    const std::string_view member = in.String(room);
    if (!in.ok() || !set.Add(member)) return false;
  }
  return in.ok();
}

}  // namespace kvorum::store
