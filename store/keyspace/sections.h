// SPDX-License-Identifier: Apache-2.0
//
// The optional parts of the replicated state beside the keys. Snapshots, loads, the digest and
// restores all follow this one list, so none of them can forget a part.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "store/keyspace/snapshot_format.h"

namespace kvorum::store {

class Keyspace;

// What a restore does with a section of its backups.
enum class InRestore : uint8_t {
  kOfFirstShard,  // all shards have the same, so the first one's is kept
  kMerged,        // each shard contributes (server/tool/slot_merge.cc)
  kRewritten,     // the tool reads it, and writes what suits the new cluster
  kDropped,
};

struct Section {
  SnapshotKind kind;
  std::string_view name;  // for errors
  InRestore in_restore;
  bool (*exists)(Keyspace&);
  void (*save)(Keyspace&, std::string& out);
  bool (*load)(Keyspace&, std::string_view body);  // false: malformed
  // Appends the section's share in the digest.
  void (*hash)(Keyspace&, std::string& out);
};

// In the order of snapshots and of the digest, which nodes of different releases compare.
[[nodiscard]] std::span<const Section> Sections();
// Null: frames of this kind are no section.
[[nodiscard]] const Section* FindSection(SnapshotKind kind);

}  // namespace kvorum::store
