// SPDX-License-Identifier: Apache-2.0
//
// Changes a document, and notes the commands for Redis replicas. Those would evaluate a path
// differently, so each change becomes a command with a plain path.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "store/command/call.h"
#include "store/command/type_row.h"
#include "store/json/document.h"

namespace kvorum::store::json {

// The arguments are those of Document's changes.
class Editor {
 public:
  Editor(const Call& call, std::string_view key, Document& document)
      : key_(key), document_(document), notes_(call.replicates()) {}

  [[nodiscard]] const Document& document() const { return document_; }
  [[nodiscard]] bool has_changed() const { return has_changed_; }

  void Assign(std::string_view value, const Extent& extent);
  void Replace(Places places, std::string_view value);
  void AddMember(Places object, std::string_view name, std::string_view value);
  void Erase(Places places);
  void Insert(Places array, uint64_t index, std::string_view values);
  // Keeps `count` elements from `first` on.
  void Trim(Places array, uint64_t first, uint64_t count);
  // `suffix` is a packed string.
  void AppendText(Places string, std::string_view suffix);
  // RFC 7386.
  void Merge(PlaceList& places, Node patch);

  // Call it when the key holds the changed document.
  void Replicate(Call& call) const;

 private:
  // False: no command is wanted for this change. Otherwise effects_ ends with the command, the key
  // and the path.
  bool BeginEffect(std::string_view command, Places places,
                   std::optional<std::string_view> new_member = std::nullopt);
  void SendWhole();

  std::string_view key_;
  Document& document_;
  bool notes_;
  bool sends_whole_ = false;
  bool has_changed_ = false;
  std::vector<CommandWords> effects_;
  size_t effect_bytes_ = 0;
};

}  // namespace kvorum::store::json
