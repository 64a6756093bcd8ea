// SPDX-License-Identifier: Apache-2.0
//
// The leader proposes what the source of an import gives it (store/entry/import.h). A source always
// starts from the applied state, with no piece under way: after a lost link as after an election.
//
// Files lie at one node. That node tells the log of them, and asks for the leadership.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "server/node/capacity/room.h"
#include "server/node/context/own_entries.h"
#include "server/node/redis_sync/import_line.h"
#include "server/node/session/own_client.h"

namespace kvorum::server {

// The node's thread.
class Importer {
 public:
  // `source` may be null: then this node imports nothing.
  Importer(Surroundings& around, Sessions& sessions, OwnEntries& entries, const Room& room,
           ImportSource* source, bool is_new_node)
      : around_(around),
        entries_(entries),
        room_(room),
        source_(source),
        client_(around, sessions),
        line_(around, is_new_node),
        announces_(!around.config().import_path.empty()) {}

  // Once a turn.
  void Tend();
  // Whether entries were applied since Tend, so that it may have room for more pieces.
  [[nodiscard]] bool WantsTurn() const {
    return reading_ && around_.machine().applied() != tended_at_;
  }
  // This node has files to import, and the log does not know yet. Clients must not find it empty.
  [[nodiscard]] bool AwaitsLog() const {
    if (!announces_) return false;
    const store::ImportState& state = around_.machine().import();
    return !state.files_done && !state.active();
  }
  // Bytes of the stream that are proposed and not applied.
  [[nodiscard]] uint64_t LagBytes() const;

 private:
  struct Reading {
    Term term;
    uint64_t run = 0;
    uint64_t number = 0;  // of the next piece
    uint64_t offset = 0;  // behind the last one
    uint64_t first = 0;   // the number of the first piece
    std::optional<store::ImportPiece> next{};
  };

  void Announce();
  void Refused(const std::string& why, bool stops);
  void LeadForFiles(bool has_files);
  void StartReading(const store::ImportState& state);
  void StopReading();
  void ProposePieces(const store::ImportState& state);
  void Report(const store::ImportState& state);

  Surroundings& around_;
  OwnEntries& entries_;
  const Room& room_;
  ImportSource* source_;
  OwnClient client_;
  ImportLine line_;
  bool announces_;
  bool leads_for_files_ = false;
  std::optional<Reading> reading_;
  raft::Proposed last_piece_;
  Index tended_at_;
  Micros start_at_ = 0;
  std::string reported_ = "none";
  Micros report_at_ = 0;
};

}  // namespace kvorum::server
