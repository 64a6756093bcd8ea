// SPDX-License-Identifier: Apache-2.0
#include "store/keyspace/import_state.h"

#include "base/coding.h"
#include "store/keyspace/limits.h"

namespace kvorum::store {

void ImportState::Save(std::string& out) const {
  PutU8(out, static_cast<uint8_t>(stage));
  PutU8(out, static_cast<uint8_t>(2 * static_cast<int>(source_kind) + (files_done ? 1 : 0)));
  PutU8(out, database);
  PutU16(out, port);
  PutFixed(out, piece_at);
  for (const uint64_t number : {run, pieces, node, offset}) PutVarint(out, number);
  for (const std::string* text : {&source, &stream_id, &trouble}) PutString(out, *text);
  if (from_cluster) PutString(out, masters);
}

bool ImportState::Load(std::string_view bytes) {
  Reader in(bytes);
  stage = static_cast<Stage>(in.U8());
  const uint8_t kind_and_done = in.U8();
  files_done = kind_and_done % 2 != 0;
  source_kind = static_cast<SourceKind>(kind_and_done / 2);
  database = in.U8();
  port = in.U16();
  piece_at = in.Fixed<UnixMs>();
  for (uint64_t* number : {&run, &pieces, &node, &offset}) *number = in.Varint();
  for (std::string* text : {&source, &stream_id, &trouble}) *text = in.String();
  from_cluster = in.remaining() > 0;
  if (from_cluster) masters = in.String();
  return in.Done() && run != 0 && stage <= Stage::kFailed && database < kDatabases &&
         source_kind <= SourceKind::kValkey;
}

}  // namespace kvorum::store
