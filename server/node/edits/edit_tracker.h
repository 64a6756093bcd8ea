// SPDX-License-Identifier: Apache-2.0
//
// Knows which lines of this node's configuration are edited and not applied yet, and logs what
// becomes of each. It keeps the baseline (server/config/baseline.h) in step with the files and the
// replicated state, and proposes nothing itself.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "server/config/baseline.h"
#include "server/node/context/surroundings.h"
#include "store/entry/file_edits.h"

namespace kvorum::server {

// Stands for rules that are not known any more. It equals no user's rules.
inline constexpr const char* kUnknownRules = "?";

// The node's thread.
class EditTracker {
 public:
  EditTracker(Surroundings& around, const store::CommandIndex& commands);

  [[nodiscard]] const ReplicatedLines& baseline() const { return baseline_.lines; }
  [[nodiscard]] ReplicatedLines WithEdits() const;
  [[nodiscard]] bool has_edits() const { return !pending_.empty(); }
  // The pending edits that the feature level permits.
  [[nodiscard]] std::vector<store::FileEdit> DueEdits() const;
  // The hashes of the user lines that this node last reported to the log. nullptr: it never has.
  [[nodiscard]] const store::UserTable::FileHashes* Reported() const;

  // This line of the running configuration was read again.
  void AddEdit(const std::string& key);

  [[nodiscard]] store::KeptCategories kept_categories() const { return baseline_.kept_categories; }
  // Whether FollowCategories would add words to a line.
  [[nodiscard]] bool GainsCategories(store::KeptCategories kept) const;

  // These need a node that has caught up.
  void FollowCategories(store::KeptCategories kept);
  void CompareFirstStart();
  // Ends the edits that the cluster's history has, also those made on the disk since the start.
  void FollowHistory();
  void MarkLoaded(const store::UserFile& users);
  void LogDifferences() const;

  // Also notices files that were put back since the start.
  ConfigFiles ReadFiles();
  // Call it before the file is replaced: after a crash between the two, it has merely returned.
  Status AddRewrite(const ConfigFiles& before, const ConfigFiles& after, bool of_acl_file);

 private:
  void LoadBaseline();
  void FollowRewrites(const ConfigFiles& files);
  [[nodiscard]] bool IsEditAtUpgrade(const std::string& key) const;
  [[nodiscard]] bool IsNewUser(const std::string& name) const;
  [[nodiscard]] bool IsActive(const std::string& key, const store::LineValue& value) const;
  [[nodiscard]] bool IsLocal(const std::string& key) const;
  [[nodiscard]] store::FileEdit EditOf(const std::string& key, const store::LineValue& value) const;
  void Accept(const std::string& key, const store::LineValue& value);
  void LogApplied(const std::string& key, const store::LineValue& value) const;
  void LogSkipped(const std::string& key, NodeId through) const;
  void Warn(const std::string& line) const;
  Status Save();
  void SaveOrWarn();

  Surroundings& around_;
  const store::CommandIndex& commands_;
  ConfigFiles at_start_;
  Baseline baseline_;
  std::string saved_;  // the content of the baseline's file
  std::map<std::string, store::LineValue> pending_;
  std::set<std::string> explained_;  // the server log says why these lines are not active
};

}  // namespace kvorum::server
