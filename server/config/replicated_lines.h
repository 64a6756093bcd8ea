// SPDX-License-Identifier: Apache-2.0
//
// The part of a node's configuration that describes replicated state: users, requirepass and the
// replicated settings. Each is one "line", whether it comes from a file, an option or a variable.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "server/config/config.h"
#include "store/command/index.h"
#include "store/keyspace/edit_history.h"
#include "store/users/user_changes.h"

namespace kvorum::server {

// Values by key (store/keyspace/edit_history.h). They are normalized, so 1kb equals 1024.
using ReplicatedLines = std::map<std::string, std::string>;

[[nodiscard]] ReplicatedLines LinesOf(const Config& config);
[[nodiscard]] store::LineValue ValueIn(const ReplicatedLines& lines, const std::string& key);
void SetLine(ReplicatedLines& lines, const std::string& key, const store::LineValue& value);
[[nodiscard]] std::set<std::string> DifferingKeys(const ReplicatedLines& a,
                                                  const ReplicatedLines& b);
void ReplaceUserLines(ReplicatedLines& lines, const store::UserFile& users);
// The users and requirepass, in the form of the `acl` commands of the log.
[[nodiscard]] store::UserFile UserFileOf(const ReplicatedLines& lines);
[[nodiscard]] std::string KeyOfUserFileName(const std::string& name);

// A trace is the hash of a line of text that the server may have written. Traces show whether a
// file descends from a rewritten one.
using Traces = std::set<uint64_t>;
[[nodiscard]] uint64_t TraceOf(std::string_view text);

struct ConfigFiles {
  ReplicatedLines lines;
  Traces user_traces{};
  Traces revisions{};  // of the revision comment of CONFIG REWRITE
  bool has_heading = false;
  bool has_acl_file = false;

  // The trace that the line has if the server has written it.
  [[nodiscard]] uint64_t TraceIfGenerated(const std::string& key) const;
  [[nodiscard]] bool Has(uint64_t trace) const;
  [[nodiscard]] bool IsInAclFile(const std::string& key) const;
};

// Reads only the traces from the disk.
[[nodiscard]] ConfigFiles FilesAtStart(const Config& config);
// The lines that a start with `config_file` would read now. Lines whose source is invalid, or
// cannot be read twice, are taken from `fallback`.
[[nodiscard]] ConfigFiles ReadFilesAgain(const Config& config, const std::string& config_file,
                                         const store::CommandIndex& commands,
                                         ReplicatedLines fallback);
// Whether a rewrite could change this line: the server can replace the file that it belongs in, and
// no option, variable or included file has it.
[[nodiscard]] bool CanRewrite(const Config& config, const std::string& key);
// The lines that a rewrite may have written before this node had a baseline. Release 0.4.0 left no
// comment, so `after_upgrade` the form of a user's line is evidence enough.
[[nodiscard]] std::set<std::string> InheritedKeys(const Config& config, const ConfigFiles& files,
                                                  bool after_upgrade);

}  // namespace kvorum::server
