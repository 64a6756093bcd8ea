// SPDX-License-Identifier: Apache-2.0
//
// Keeps the way back from a FLUSHALL or FLUSHDB open for flush-undo-time. The next snapshot would
// close it, so the files (server/archive/undo_folder.h) are written just before that. They take at
// most a quarter of the free disk space, and none if the disk is nearly full.
#pragma once

#include <functional>
#include <vector>

#include "server/archive/undo_folder.h"
#include "server/node/node.h"

namespace kvorum::server {

// The reactor's thread.
class UndoService final : public UndoFiles {
 public:
  UndoService(const Config& config, replica::Background& background, const disk::StoredLog& log);

  // Before the node's first turn.
  void Start(Node& node) { node_ = &node; }
  // A few times a second.
  void Tend();
  void SnapshotBegins() override;
  void KeepNext() override { keeps_next_ = true; }
  [[nodiscard]] std::string FolderWith(Index entry) const override;

 private:
  void RemoveIf(const std::function<bool(const UndoFolder&)>& condition);
  void Written(const std::string& path, const Status& status, uint64_t bytes, uint64_t free);
  void Warn(const std::string& text);

  const Config& config_;
  replica::Background& background_;
  const disk::StoredLog& log_;
  Node* node_ = nullptr;
  std::vector<UndoFolder> folders_;
  uint64_t flushed_ = 0;  // keys, until the last snapshot
  bool keeps_next_ = false;
};

}  // namespace kvorum::server
