// SPDX-License-Identifier: Apache-2.0
//
// The changes of the keyspace as commands, for replicas that speak Redis's PSYNC (decision 0019).
//
// The id and the offset are replicated state, and every node makes the same bytes from an entry. So
// a replica can go on at any node. The bytes themselves, the backlog, are each node's own.
//
//   0           first()                    offset()
//   |- dropped -|-------- backlog ---------|- the running command's effects -|
//
// Database 0 is selected between two entries. So a replica can begin behind any entry.
#pragma once

#include <cstdint>
#include <deque>
#include <initializer_list>
#include <span>
#include <string>
#include <string_view>

#include "base/ids.h"

namespace kvorum::store {

class ReplicationStream {
 public:
  // An entry with more effects ends the stream. Otherwise one script could use up the memory of
  // all nodes.
  static constexpr size_t kMostEntryBytes = size_t{256} << 20;
  static constexpr size_t kIdBytes = 40;

  // --- State.
  [[nodiscard]] bool on() const { return !id_.empty(); }
  [[nodiscard]] const std::string& id() const { return id_; }
  // The cluster that began the stream. A restored cluster has another id, and must not go on.
  [[nodiscard]] uint64_t cluster() const { return cluster_; }
  [[nodiscard]] uint64_t offset() const { return offset_; }
  void Begin(uint64_t cluster, uint64_t seed);
  // All replicas are hung up on, and need a new copy. Every node must call it at the same entry.
  void End() { *this = {}; }
  void Save(std::string& out) const;
  [[nodiscard]] bool Load(std::string_view bytes);

  // --- Effects. They are ignored while the stream is off.
  void Add(uint8_t database, std::span<const std::string_view> argv);
  void Add(uint8_t database, std::initializer_list<std::string_view> argv) {
    Add(database, std::span(argv));
  }
  void Ping();
  // For the running entry, instead of kMostEntryBytes.
  void LimitEntry(uint64_t bytes) { most_entry_bytes_ = bytes; }
  // The running command gives a deadline to a field. Redis before 7.4 cannot follow that.
  void NoteFieldDeadline() { field_deadline_ = true; }
  // Several effects of one command become a transaction.
  void EndCommand();
  void EndEntry();

  // --- This node's own.
  [[nodiscard]] uint64_t first() const { return first_; }
  // Some bytes from `from` on, until the next change. first() <= from < offset().
  [[nodiscard]] std::string_view BytesAt(uint64_t from) const;
  // The machine's owner must call it now and then. Up to one block before `from` stays.
  void DropBefore(uint64_t from);
  [[nodiscard]] uint64_t pings() const { return pings_; }
  // The offset behind the last command with NoteFieldDeadline.
  [[nodiscard]] uint64_t field_deadlines_to() const { return field_deadlines_to_; }
  // The place of the snapshot that was begun or loaded last.
  struct Cut {
    Index index;
    uint64_t offset = 0;
  };
  void NoteCut(Index index) { cut_ = {index, offset_}; }
  [[nodiscard]] Cut cut() const { return cut_; }

 private:
  static constexpr size_t kBlockBytes = size_t{64} << 10;

  void Select(uint8_t database);
  void Append(std::string_view bytes);

  std::string id_;
  uint64_t cluster_ = 0;
  uint64_t offset_ = 0;

  uint64_t entry_at_ = 0;  // the offset before the running entry
  uint64_t most_entry_bytes_ = kMostEntryBytes;
  uint8_t database_ = 0;
  std::string effects_;  // of the running command
  size_t effect_count_ = 0;
  bool field_deadline_ = false;

  std::deque<std::string> blocks_;  // all but the last one are full
  uint64_t first_ = 0;
  uint64_t pings_ = 0;
  uint64_t field_deadlines_to_ = 0;
  Cut cut_;
};

}  // namespace kvorum::store
