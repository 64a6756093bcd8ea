// SPDX-License-Identifier: Apache-2.0
//
// The lines that a node compares its configuration with, to find the operator's edits
// (docs/decisions/0030-file-edits.md). It is stored in the data directory, so a new or restored
// node has none. Format: docs/formats/baseline.md.
//
//   template --CONFIG REWRITE--> generated lines, and a trace --operator--> edit, trace remains
//       ^                                  |
//       +------- put back: trace gone -----+   the lines are compared with the template again
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "server/config/replicated_lines.h"

namespace kvorum::server {

inline constexpr const char* kBaselineFile = "settings";

struct Baseline {
  // Where the user lines come from, until they were compared with the log's record of this node.
  enum class Origin : uint8_t { kCompared, kFirstStart, kUpgrade };
  // A line before a rewrite. A template that returns has not had the edits of the rewritten file.
  struct Former {
    store::LineValue value{};
    uint64_t seen = 0;
    friend bool operator==(const Former&, const Former&) = default;
  };
  // One CONFIG REWRITE or ACL SAVE.
  struct Rewrite {
    bool of_acl_file = false;
    Traces traces{};
    std::map<std::string, Former> before{};  // the lines that it changed
    // Lines that already looked generated at the first start. Their former value is unknown.
    std::set<std::string> inherited{};
    friend bool operator==(const Rewrite&, const Rewrite&) = default;
  };

  Origin origin = Origin::kFirstStart;
  ReplicatedLines lines{};                 // a line that differs from these is edited
  std::map<std::string, uint64_t> seen{};  // store::FileEdit::seen, by key
  std::vector<Rewrite> rewrites{};         // oldest first
  store::KeptCategories kept_categories = store::KeptCategories::kNone;  // by `lines`
  friend bool operator==(const Baseline&, const Baseline&) = default;

  // A baseline in which nothing is edited.
  [[nodiscard]] static Baseline Of(const ConfigFiles& files,
                                   const std::set<std::string>& inherited);
  [[nodiscard]] uint64_t SeenOf(const std::string& key) const;
  // The server is about to replace `before` by `after`.
  void AddRewrite(const ConfigFiles& before, const ConfigFiles& after, bool of_acl_file);
  // Takes a configuration file with an unknown revision for a rewrite: it was copied from another
  // node, or the data directory is older. Returns the keys of the lines that this has changed.
  std::set<std::string> AdoptUnknownRewrite(const ConfigFiles& files);
  // Takes back the rewrites that these files no longer descend from. Returns the keys of the lines
  // that have changed only for that reason.
  std::set<std::string> UndoLostRewrites(const ConfigFiles& files);
  // The operator has chosen the line's value, even if a lost rewrite had generated the same one.
  void MarkHandwritten(const ConfigFiles& files, const std::string& key);

  [[nodiscard]] std::string Encode() const;
  // Nothing: the bytes are corrupt, or release 0.4.0 has written them.
  [[nodiscard]] static std::optional<Baseline> Decode(std::string_view bytes);
  // The file of release 0.4.0. Nothing: it is another.
  [[nodiscard]] static std::optional<ReplicatedLines> DecodeSettingsOnly(std::string_view bytes);
};

}  // namespace kvorum::server
