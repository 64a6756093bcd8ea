// SPDX-License-Identifier: Apache-2.0
//
// Copies a snapshot file in steps, and verifies it on the way. Between the steps the archive takes
// new entries.
#pragma once

#include <memory>
#include <string>

#include "disk/snapshot_format.h"
#include "disk/snapshot_store.h"

namespace kvorum::server {

class SnapshotCopy {
 public:
  SnapshotCopy(std::unique_ptr<disk::SnapshotReader> from, std::unique_ptr<disk::File> to)
      : from_(std::move(from)), to_(std::move(to)) {}

  // False: the copy is whole and durable.
  Result<bool> Step();
  [[nodiscard]] Index index() const { return from_->meta().index; }

 private:
  std::unique_ptr<disk::SnapshotReader> from_;
  std::unique_ptr<disk::File> to_;
  uint64_t offset_ = 0;
  disk::SnapshotFooter footer_;
};

}  // namespace kvorum::server
