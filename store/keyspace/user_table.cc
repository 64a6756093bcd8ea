// SPDX-License-Identifier: Apache-2.0
#include "store/keyspace/user_table.h"

#include "base/coding.h"

namespace kvorum::store {

void UserTable::Save(std::string& out) const {
  PutVarint(out, version);
  PutVarint(out, users.size());
  for (const auto& [name, entry] : users) {
    PutString(out, name);
    PutVarint(out, entry.serial);
    PutString(out, entry.rules);
  }
  for (const auto& [node, hashes] : files) {
    PutVarint(out, node);
    PutVarint(out, hashes.size());
    for (const auto& [name, hash] : hashes) {
      PutString(out, name);
      PutU64(out, hash);
    }
  }
}

bool UserTable::Load(std::string_view bytes) {
  if (exists()) return false;
  Reader in(bytes);
  version = in.Varint();
  for (uint64_t left = in.Varint(); left > 0 && in.ok(); --left) {
    Entry& entry = users[std::string(in.String())];
    entry.serial = in.Varint();
    entry.rules = in.String();
  }
  while (in.ok() && in.remaining() > 0) {
    FileHashes& hashes = files[in.Varint()];
    for (uint64_t left = in.Varint(); left > 0 && in.ok(); --left) {
      const std::string name(in.String());
      hashes[name] = in.U64();
    }
  }
  return in.Done() && exists() && users.contains("default");
}

}  // namespace kvorum::store
