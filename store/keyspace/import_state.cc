// SPDX-License-Identifier: Apache-2.0
#include "store/keyspace/import_state.h"

#include "base/coding.h"
#include "store/keyspace/limits.h"

namespace kvorum::store {

void ImportState::Save(std::string& out) const {
  PutU8(out, static_cast<uint8_t>(stage));
  PutU8(out, files_done ? 1 : 0);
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
  files_done = in.U8() != 0;
  database = in.U8();
  port = in.U16();
  piece_at = in.Fixed<UnixMs>();
  for (uint64_t* number : {&run, &pieces, &node, &offset}) *number = in.Varint();
  for (std::string* text : {&source, &stream_id, &trouble}) *text = in.String();
  from_cluster = in.remaining() > 0;
  if (from_cluster) masters = in.String();
  return in.Done() && run != 0 && stage <= Stage::kFailed && database < kDatabases;
}

}  // namespace kvorum::store
