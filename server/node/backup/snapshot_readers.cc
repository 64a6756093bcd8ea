// SPDX-License-Identifier: Apache-2.0
#include "server/node/backup/snapshot_readers.h"

#include <utility>
#include <vector>

namespace kvorum::server {

void SnapshotReaders::Keep(Index snapshot) {
  constexpr Micros kKeepUs = 60'000'000;
  if (kept_until_.insert_or_assign(snapshot, around_.now().boot_us + kKeepUs).second) TellStore();
}

void SnapshotReaders::Tend() {
  const auto is_over = [this](const auto& one) { return one.second <= around_.now().boot_us; };
  if (std::erase_if(kept_until_, is_over) != 0) TellStore();
}

void SnapshotReaders::TellStore() {
  std::vector<Index> indexes;
  indexes.reserve(kept_until_.size());
  for (const auto& [index, until] : kept_until_) indexes.push_back(index);
  background_.Run(
      [&snapshots = snapshots_, indexes = std::move(indexes)] { snapshots.Spare(indexes); }, [] {});
}

}  // namespace kvorum::server
