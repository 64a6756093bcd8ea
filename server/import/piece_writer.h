// SPDX-License-Identifier: Apache-2.0
//
// Collects the steps of an import, and hands them on in pieces of a size that suits the log.
#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "store/entry/import.h"

namespace kvorum::server {

// The end of a source that the node holds. Calls come from the source's thread.
class PieceSink {
 public:
  virtual ~PieceSink() = default;
  // Waits while the log is behind.
  virtual void Put(store::ImportPiece piece) = 0;
  // False: the source must end soon.
  [[nodiscard]] virtual bool wanted() const { return true; }
  // False: an RDB file's key may be left out, so its type does not matter.
  [[nodiscard]] virtual bool WantsKey(uint8_t /*database*/, std::string_view /*key*/) const {
    return true;
  }
  // Whether the target has JSON and Bloom filters.
  [[nodiscard]] virtual bool has_modules() const { return false; }
  // The offset of the stream up to which a majority has the data.
  [[nodiscard]] virtual uint64_t applied() const { return 0; }
};

class PieceWriter {
 public:
  using Kind = store::ImportPiece::Kind;
  explicit PieceWriter(PieceSink& sink) : sink_(sink) {}

  [[nodiscard]] const PieceSink& sink() const { return sink_; }
  // Hands on what is there. The next pieces are of this kind.
  void Begin(Kind kind, std::string text = {}) {
    Flush();
    piece_.kind = kind;
    piece_.text = std::move(text);
  }
  // A piece without steps.
  void Say(Kind kind, std::string text = {}) {
    Flush();
    sink_.Put(
        {.kind = kind, .text = std::move(text), .warning = std::exchange(piece_.warning, {})});
  }
  // The warning travels with the next piece.
  void Warn(const std::string& text) {
    if (piece_.warning.find(text) == std::string::npos)
      piece_.warning += (piece_.warning.empty() ? "" : "; ") + text;
  }
  // `steps` are never parted. Behind them the source is at `offset`, and in `database`.
  void Add(std::string_view steps, uint64_t offset, uint8_t database) {
    piece_.steps.append(steps);
    piece_.offset = offset;
    piece_.database = database;
    due_ = true;
    if (piece_.steps.size() >= kPieceBytes) Flush();
  }
  void Flush() {
    if (!std::exchange(due_, false)) return;
    sink_.Put(std::exchange(piece_, {piece_.kind, piece_.text}));
  }

 private:
  static constexpr size_t kPieceBytes = size_t{256} << 10;

  PieceSink& sink_;
  store::ImportPiece piece_;
  bool due_ = false;
};

}  // namespace kvorum::server
