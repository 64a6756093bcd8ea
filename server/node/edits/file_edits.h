// SPDX-License-Identifier: Apache-2.0
//
// Proposes the edits of this node's configuration (docs/decisions/0030-file-edits.md). Once the
// node has caught up, it sends one command at a time:
//
//   1. `acl start`, if the shard has no users and the configuration has some.
//   2. `file-edits`, after pulling the history of the other shards.
//   3. `acl save`, which reports the user lines. A rollback and a restore compare with that report.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/node/cluster/catch_up.h"
#include "server/node/cross_shard/metadata_sync.h"
#include "server/node/edits/edit_tracker.h"
#include "server/node/session/own_client.h"

namespace kvorum::server {

class AuditLog;

// The node's thread.
class FileEdits {
 public:
  FileEdits(Surroundings& around, const store::CommandIndex& commands, Sessions& sessions,
            InnerClients& inner, const ShardMapCache& groups, const CatchUp& catch_up,
            AuditLog& audit);

  // Call it once a turn.
  void Tend();
  // An edit is about to take effect, so writes should wait for it.
  [[nodiscard]] bool MayApplySoon() const {
    if (MustFollowCategories() && tracker_.GainsCategories(KeptByCluster()))
      return IsWorthWaiting();
    return tracker_.has_edits() && IsWorthWaiting() && !tracker_.DueEdits().empty();
  }
  // The shard has users, and the log does not know yet what the files say.
  [[nodiscard]] bool IsReportDue() const {
    return report_due_ && around_.machine().users().exists();
  }
  [[nodiscard]] bool MayReportSoon() const { return IsReportDue() && IsWorthWaiting(); }

  // requirepass-file was read again. That is an edit, as it would be at a restart.
  void PasswordReloaded() { tracker_.AddEdit(std::string(store::kRequirepass)); }

  // Call it first for CONFIG REWRITE, ACL SAVE and ACL LOAD.
  ConfigFiles ReadFiles() { return tracker_.ReadFiles(); }
  // The users that the configuration names, without edits that are still to be applied.
  [[nodiscard]] store::UserFile UserLines() const;
  // On an error, the file must not be replaced.
  Status WillRewrite(const ConfigFiles& before, const ConfigFiles& after, bool of_acl_file);
  // The log command for ACL LOAD or ACL SAVE of these users.
  std::vector<std::string> BeginAclFileCommand(store::Opcode opcode, const store::UserFile& users);

 private:
  [[nodiscard]] store::KeptCategories KeptByCluster() const;
  [[nodiscard]] bool MustFollowCategories() const {
    return tracker_.kept_categories() != store::KeptCategories::kAll &&
           tracker_.kept_categories() < KeptByCluster();
  }
  [[nodiscard]] bool IsWorthWaiting() const;
  [[nodiscard]] bool IsReported(const store::UserFile& file) const;
  [[nodiscard]] uint64_t HistoryFingerprint() const;
  void TakeResults();
  void SendFirstUsers();
  void SendEdits(const std::vector<store::FileEdit>& edits);
  [[nodiscard]] bool PullHistory();
  void SendUsers(store::Opcode opcode, const store::UserFile& file);
  void AuditIfSent(const std::vector<store::FileEdit>& edits);
  void Report();
  void RememberReportedNames();

  Surroundings& around_;
  InnerClients& inner_;
  const ShardMapCache& groups_;
  const CatchUp& catch_up_;
  AuditLog& audit_;
  EditTracker tracker_;
  OwnClient client_;
  std::optional<uint64_t> followed_;        // the fingerprint of the history
  std::optional<store::UserFile> loading_;  // in an ACL LOAD or SAVE that is under way
  std::set<std::string> named_users_;       // all that this node's files have ever had
  std::optional<Micros> waiting_since_;     // with a leader
  bool report_due_ = true;
  bool has_started_ = false;  // the start's edits and report are done
  std::optional<MetadataSync> pull_;
  Micros pull_at_ = 0;
};

}  // namespace kvorum::server
