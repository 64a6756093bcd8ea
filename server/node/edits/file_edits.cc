// SPDX-License-Identifier: Apache-2.0
#include "server/node/edits/file_edits.h"

#include <algorithm>
#include <utility>

#include "server/config/limits.h"
#include "server/node/audit/audit_log.h"
#include "store/command/opcode.h"

namespace kvorum::server {
namespace {

constexpr Micros kPullHistoryEveryUs = 1'000'000;

}  // namespace

FileEdits::FileEdits(Surroundings& around, const store::CommandIndex& commands, Sessions& sessions,
                     InnerClients& inner, const ShardMapCache& groups, const CatchUp& catch_up,
                     AuditLog& audit)
    : around_(around),
      inner_(inner),
      groups_(groups),
      catch_up_(catch_up),
      audit_(audit),
      tracker_(around, commands),
      client_(around, sessions) {}

store::KeptCategories FileEdits::KeptByCluster() const {
  const bool keeps_all = around_.machine().feature_level() >= store::kAllCategoriesLevel &&
                         groups_.LevelRefusal(store::kAllCategoriesLevel).empty();
  return keeps_all ? store::KeptCategories::kAll : store::KeptCategories::kBuiltin;
}

bool FileEdits::IsWorthWaiting() const {
  const Micros patience = Micros{around_.config().indoubt_timeout_ms} * 1000;
  return around_.member().core().leader() != NodeId() &&
         (!waiting_since_ || around_.now().boot_us - *waiting_since_ < patience);
}

bool FileEdits::IsReported(const store::UserFile& file) const {
  return tracker_.Reported() != nullptr && *tracker_.Reported() == store::HashesOf(file);
}

uint64_t FileEdits::HistoryFingerprint() const {
  return around_.machine().edit_history().Fingerprint(around_.machine().shared_changes());
}

void FileEdits::Tend() {
  if (has_started_ && !tracker_.has_edits() && !loading_ && !IsReportDue() &&
      !MustFollowCategories() && followed_ == HistoryFingerprint()) {
    waiting_since_.reset();
    return;
  }
  if (!waiting_since_ && around_.member().core().leader() != NodeId())
    waiting_since_ = around_.now().boot_us;
  if (!catch_up_.done() || !client_.IsReady()) return;
  if (MustFollowCategories()) {
    tracker_.FollowCategories(KeptByCluster());
    report_due_ = true;
  }
  TakeResults();
  const bool lacks_users = !around_.machine().users().exists() && !around_.config().users.empty();
  if (lacks_users) return SendFirstUsers();
  if (const std::vector<store::FileEdit> edits = tracker_.DueEdits(); !edits.empty()) {
    SendEdits(edits);
    return AuditIfSent(edits);
  }
  pull_.reset();
  if (IsReportDue()) Report();
  if (!lacks_users && !IsReportDue() && !std::exchange(has_started_, true))
    tracker_.LogDifferences();
}

void FileEdits::TakeResults() {
  tracker_.CompareFirstStart();
  // A skipped edit leaves the history as it was.
  if (client_.TakeReply().starts_with('+') && tracker_.has_edits()) followed_.reset();
  if (loading_ && IsReported(*loading_)) {
    tracker_.MarkLoaded(*std::exchange(loading_, std::nullopt));
    report_due_ = true;
  }
  if (const uint64_t now = HistoryFingerprint(); std::exchange(followed_, now) != now) {
    tracker_.FollowHistory();
    report_due_ = true;
  }
}

// True: a pull has ended in this turn, or none is needed.
bool FileEdits::PullHistory() {
  std::set<Branch> shards;
  for (const auto& [branch, record] : groups_.records()) {
    if (branch != groups_.branch()) shards.insert(branch);
  }
  if (shards.empty() || groups_.IsIsolated()) return true;
  if (!pull_ && around_.now().boot_us >= pull_at_)
    pull_.emplace(around_, groups_, inner_, shards, 0);
  if (!pull_ || !pull_->Advance()) return false;
  const bool is_merged = pull_->failure().empty();
  pull_.reset();
  pull_at_ = around_.now().boot_us + kPullHistoryEveryUs;
  return is_merged;
}

void FileEdits::SendFirstUsers() {
  const store::UserFile file = UserFileOf(tracker_.WithEdits());
  SendUsers(store::Opcode::kAclStart, file);
  if (client_.IsReady()) return;  // The command was not due yet.
  std::vector<std::string> users;
  for (const auto& [name, rules] : file) {
    if (!name.empty()) users.push_back(name);
  }
  audit_.RecordFileEdit(users, {});
}

void FileEdits::AuditIfSent(const std::vector<store::FileEdit>& edits) {
  if (client_.IsReady()) return;
  std::vector<std::string> users;
  std::vector<std::string> settings;
  for (const store::FileEdit& edit : edits) {
    const std::optional<std::string> user = store::UserOfKey(edit.key);
    (user ? users : settings).push_back(user.value_or(edit.key));
  }
  audit_.RecordFileEdit(users, settings);
}

void FileEdits::SendEdits(const std::vector<store::FileEdit>& edits) {
  if (!PullHistory()) return;
  client_.SendIfDue(store::FileEditsCommand(around_.config().node_id, edits),
                    store::Opcode::kFileEdits);
}

void FileEdits::SendUsers(store::Opcode opcode, const store::UserFile& file) {
  client_.SendIfDue(store::FileCommand(opcode, around_.config().node_id.value(), file), opcode);
}

// The report keeps the names of removed lines, so that a restore does not take the deleted user of
// an old file for a new one.
void FileEdits::Report() {
  store::UserFile file = UserFileOf(tracker_.baseline());
  RememberReportedNames();
  for (const std::string& name : named_users_) file.try_emplace(name, kUnknownRules);
  report_due_ = !IsReported(file);
  if (report_due_) SendUsers(store::Opcode::kAclSave, file);
}

void FileEdits::RememberReportedNames() {
  if (tracker_.Reported() == nullptr) return;
  for (const auto& [name, hash] : *tracker_.Reported()) {
    if (named_users_.size() < kMaxReportedNames) named_users_.insert(name);
  }
}

store::UserFile FileEdits::UserLines() const {
  store::UserFile users = UserFileOf(tracker_.baseline());
  users.erase("");
  return users;
}

Status FileEdits::WillRewrite(const ConfigFiles& before, const ConfigFiles& after,
                              bool of_acl_file) {
  const store::UserFile former = UserFileOf(tracker_.baseline());
  Status status = tracker_.AddRewrite(before, after, of_acl_file);
  // ACL SAVE is a report itself.
  if (!of_acl_file && UserFileOf(tracker_.baseline()) != former) {
    report_due_ = true;
    waiting_since_.reset();
  }
  return status;
}

std::vector<std::string> FileEdits::BeginAclFileCommand(store::Opcode opcode,
                                                        const store::UserFile& users) {
  ReplicatedLines lines = tracker_.baseline();
  ReplaceUserLines(lines, users);
  RememberReportedNames();
  loading_ = UserFileOf(lines);
  return store::FileCommand(opcode, around_.config().node_id.value(), *loading_);
}

}  // namespace kvorum::server
