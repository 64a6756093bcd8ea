// SPDX-License-Identifier: Apache-2.0
//
// A write finds all its matches, drops duplicates and checks everything. Only then does it change
// them, from the last in the document to the first, so that the places of the others stay valid.
#pragma once

#include <absl/container/inlined_vector.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "store/json/editor.h"
#include "store/json/request.h"

namespace kvorum::store::json {

struct Target {
  PlaceList places;
  Node node;              // only until the first change
  bool is_wanted = true;  // false: it stays as it is
  std::string result{};   // a packed value for the reply; empty: null
};

// The matches of one path in one document. Each method that returns false has written the error.
class Write {
 public:
  enum class Nested : uint8_t { kKeep, kDrop };  // matches within other matches

  Write(Request& request, const Document& document) : request_(request), document_(document) {}

  [[nodiscard]] bool Select(std::span<const Segment> segments, Nested nested = Nested::kKeep);
  // For a change that depends on the order of nested matches. Only an import can fail.
  [[nodiscard]] bool AllowsAnyOrder();
  // In the order of the path.
  [[nodiscard]] std::span<Target> targets() { return {targets_.data(), targets_.size()}; }
  // Wants only the targets of this kind.
  void Want(Kind kind);
  // The last wanted one, or null.
  [[nodiscard]] const Target* LastWanted() const;

  // Each wanted target gets so much, `deeper` levels below itself.
  [[nodiscard]] bool Add(const Extent& extent, size_t deeper);
  // All that was added, as DataBytes.
  [[nodiscard]] uint64_t growth() const { return growth_; }

  // change(Editor&, Target&)
  template <class Change>
  void Apply(Editor& editor, const Change& change) {
    for (const uint32_t index : last_to_first_) {
      if (targets_[index].is_wanted) change(editor, targets_[index]);
    }
  }
  // The same for the command's key. It reserves the memory, and reports the change.
  template <class Change>
  [[nodiscard]] bool Commit(const KeyEvent& event, const Change& change) {
    Call& call = request_.call();
    Edited<Document> document;
    if (LastWanted() == nullptr) return true;
    if (!call.Reserve(growth_) || !call.Edit(call.Arg(1), document)) return false;
    Editor editor(call, call.Arg(1), *document);
    Apply(editor, change);
    document.End();
    if (editor.has_changed()) call.Report(event, call.Arg(1));
    editor.Replicate(call);
    return true;
  }

  // An array with each target's result. For a legacy path, only the last wanted target's, or an
  // error that shows `path_text` and ends with `complaint`.
  void Reply(const Path& path, std::string_view path_text, std::string_view complaint) const;

 private:
  // Drops the unwanted targets. True: there were duplicates.
  bool Sort(Nested nested);

  Request& request_;
  const Document& document_;
  absl::InlinedVector<Target, 1> targets_;
  absl::InlinedVector<uint32_t, 1> last_to_first_;
  uint64_t growth_ = 0;
  bool has_nested_ = false;
};

// Null: the error was written, also if the key is not there.
[[nodiscard]] const Document* FindToChange(Call& call, std::string_view key);
[[nodiscard]] inline bool MayImportFromValkey(const Call& call) {
  return call.imports() && call.source_kind() != SourceKind::kRedis7 &&
         call.source_kind() != SourceKind::kRedis8;
}
// CommandRow::growth for a command whose path is behind its key.
[[nodiscard]] size_t GrowthByMatches(const Call& call);

}  // namespace kvorum::store::json
