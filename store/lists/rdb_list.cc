// SPDX-License-Identifier: Apache-2.0
//
// Lists in RDB: the elements as strings, or in blocks of packed elements. Large elements stand
// alone.
#include "store/lists/list_type.h"
#include "store/lists/list_value.h"
#include "store/rdb/packed_entries.h"
#include "store/rdb/rdb.h"

namespace kvorum::store {

namespace {

using Format = PackedEntries::Format;

// The kind of a quicklist's node.
constexpr uint64_t kPlain = 1;
constexpr uint64_t kPacked = 2;

bool AddPacked(Format format, std::string_view bytes, ListValue& list) {
  PackedEntries entries(format, bytes);
  for (std::string_view element; entries.Next(element);) list.Push(ListEnd::kRight, element);
  return entries.Done();
}

bool AddNode(RdbType type, RdbReader& in, ListValue& list) {
  std::string room;
  if (type == RdbType::kListQuicklist) return AddPacked(Format::kZiplist, in.String(room), list);
  const uint64_t container = in.Length();
  const std::string_view content = in.String(room);
  if (!in.ok()) return false;
  if (container == kPacked) return AddPacked(Format::kListpack, content, list);
  if (container != kPlain) return false;
  list.Push(ListEnd::kRight, content);
  return true;
}

}  // namespace

std::unique_ptr<RdbValueWriter> WriteListRdb(const Collection& list,
                                             const RdbPurpose& /*purpose*/) {
  return std::make_unique<RdbStringsWriter<ListValue, RdbType::kList>>(
      static_cast<const ListValue&>(list));
}

bool LoadRdb(RdbType type, RdbReader& in, ListValue& list) {
  std::string room;
  if (type == RdbType::kListZiplist) return AddPacked(Format::kZiplist, in.String(room), list);
  if (type == RdbType::kList) {
    for (uint64_t left = in.Length(); left > 0 && in.ok(); --left) {
      const std::string_view element = in.String(room);
      if (in.ok()) list.Push(ListEnd::kRight, element);
    }
    return in.ok();
  }
  if (type != RdbType::kListQuicklist && type != RdbType::kListQuicklist2) return false;
  for (uint64_t left = in.Length(); left > 0; --left) {
    if (!AddNode(type, in, list)) return false;
  }
  return in.ok();
}

}  // namespace kvorum::store
