// SPDX-License-Identifier: Apache-2.0
//
// A shard's part of a query in a cluster with several shards (docs/formats/search-parts.md).
//
// Nodes send a query in a second form, which has an opcode and more arguments. With a size and 0,
// the reply is this shard's part, of at most that size. With some parts and their number, it is the
// client's reply, merged from them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/coding.h"
#include "store/command/call.h"
#include "store/search/slice.h"
#include "store/search/table.h"

namespace kvorum::store::search {

struct Form {
  Argv request;  // the client's
  Argv parts{};
  bool makes_part = false;
  uint64_t most_part_bytes = 0;
};
// For a command that reads an index.
[[nodiscard]] Form FormOf(const CommandRow& row, Argv argv);
[[nodiscard]] inline Form FormOf(const Call& call) { return FormOf(call.row(), call.argv); }

// Of the index that the first argument names. 0: there is none.
[[nodiscard]] uint64_t HashOfDefinition(const Call& call);
// Whether the parts were made with this shard's present definition of the request's index.
[[nodiscard]] bool HasDefinitionOf(const Call& call, Argv parts);

// A list must have only texts.
void PutValue(std::string& out, const Value& value);
[[nodiscard]] Value GetValue(Reader& in);
void PutTuple(std::string& out, const Tuple& tuple);
[[nodiscard]] Tuple GetTuple(Reader& in, size_t columns);

// The rows of a part are ordered by their ranks, and then by their keys.
struct PartRow {
  Value rank;
  std::string_view key;
  std::string_view rest;
};
[[nodiscard]] bool ComesFirst(const PartRow& a, const PartRow& b, bool descends);

class PartWriter {
 public:
  // Names the definition and the slots of this moment.
  explicit PartWriter(const Call& call, uint64_t matches = 0);

  // The slice fails if this node or the one that asks has no room for the row.
  void Add(const PartRow& row, Slice& slice);
  [[nodiscard]] size_t size() const { return bytes_.size(); }
  void Reply(resp::Reply& reply) const;

 private:
  bool has_closed_slots_;
  uint64_t most_bytes_;
  std::string bytes_;
};

// Reads the rows of all parts in their common order. It keeps no view of the parts, because a
// request may move between two slices.
class PartMerger {
 public:
  explicit PartMerger(Argv parts, bool descends = false);

  [[nodiscard]] uint64_t matches() const { return matches_; }
  std::optional<PartRow> Next(Argv parts);

 private:
  bool descends_;
  uint64_t matches_ = 0;
  std::vector<size_t> unread_;  // the bytes at the end of each part
};

}  // namespace kvorum::store::search
