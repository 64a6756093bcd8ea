// SPDX-License-Identifier: Apache-2.0
#include "server/node/edits/edit_tracker.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "disk/files.h"
#include "server/config/user_files.h"
#include "store/users/user.h"

namespace kvorum::server {
namespace {

int64_t SettingValue(const store::SettingRow& row, const store::LineValue& text) {
  int64_t value = row.by_default;
  if (text) (void)store::ParseSetting(row, *text, value);
  return value;
}

// The image of release 0.5.0 kept the CR of a password file with CR LF. Its absence is no edit.
void ForgetFinalCr(const Config& config, ReplicatedLines& lines) {
  const std::string key(store::kRequirepass);
  if (!config.requirepass_file.empty() &&
      ValueIn(lines, key) == store::HashPassword(config.requirepass + "\r"))
    SetLine(lines, key, store::HashPassword(config.requirepass));
}

std::string CommandsFor(const std::string& key) {
  return store::UserOfKey(key) ? "ACL SETUSER or ACL DELUSER" : "CONFIG SET";
}

}  // namespace

EditTracker::EditTracker(Surroundings& around, const store::CommandIndex& commands)
    : around_(around),
      commands_(commands),
      at_start_(FilesAtStart(around.config())),
      baseline_(Baseline::Of(at_start_,
                             InheritedKeys(around.config(), at_start_, /*after_upgrade=*/false))) {
  if (around.directory() != nullptr) LoadBaseline();
  if (baseline_.kept_categories != store::KeptCategories::kNone) {
    KeepCategories(around.config(), baseline_.kept_categories);
    at_start_ = FilesAtStart(around.config());
  }
  FollowRewrites(at_start_);
  for (const std::string& key : DifferingKeys(baseline_.lines, at_start_.lines))
    pending_[key] = ValueIn(at_start_.lines, key);
  SaveOrWarn();
}

void EditTracker::LoadBaseline() {
  const Result<std::string> bytes = disk::ReadWhole(*around_.directory(), kBaselineFile);
  if (bytes.status().code() == StatusCode::kNotFound) return;
  if (!bytes.ok()) return Warn("no line counts as edited: " + bytes.status().message());
  saved_ = bytes.value();
  if (std::optional<Baseline> baseline = Baseline::Decode(saved_)) {
    baseline_ = std::move(*baseline);
    // Operators must remove this line for the upgrade. That is no edit.
    const std::string modules(store::RowOf(store::Setting::kBuiltinModules).name);
    if (ValueIn(baseline_.lines, modules) == "no") SetLine(baseline_.lines, modules, {});
    return ForgetFinalCr(around_.config(), baseline_.lines);
  }
  const std::optional<ReplicatedLines> settings = Baseline::DecodeSettingsOnly(saved_);
  if (!settings) {
    return Warn("no line counts as edited: " + disk::JoinPath(around_.config().dir, kBaselineFile) +
                " is corrupt");
  }
  baseline_ =
      Baseline::Of(at_start_, InheritedKeys(around_.config(), at_start_, /*after_upgrade=*/true));
  baseline_.origin = Baseline::Origin::kUpgrade;
  for (const std::string& key : DifferingKeys(*settings, at_start_.lines)) {
    if (store::FindSetting(key) != nullptr && IsEditAtUpgrade(key))
      SetLine(baseline_.lines, key, ValueIn(*settings, key));
  }
}

// Release 0.4.0 did not record its rewrites. A changed line is certainly an edit only if the file
// cannot be rewritten, or still has generated lines of this kind.
bool EditTracker::IsEditAtUpgrade(const std::string& key) const {
  const auto is_generated = [&](const auto& line) {
    return at_start_.user_traces.contains(at_start_.TraceIfGenerated(line.first));
  };
  const bool is_rewritten = store::UserOfKey(key)
                                ? std::ranges::any_of(at_start_.lines, is_generated)
                                : at_start_.has_heading;
  if (is_rewritten || !CanRewrite(around_.config(), key)) return true;
  Warn("the change of " + key +
       " is not applied: at the first start after an upgrade, an edit looks like a file that was "
       "put back after a rewrite. If you meant it, use " +
       CommandsFor(key));
  return false;
}

bool EditTracker::GainsCategories(store::KeptCategories kept) const {
  return kept > baseline_.kept_categories &&
         std::ranges::any_of(around_.config().users_as_written, [&](const auto& line) {
           return store::WithCategories(line.second, kept) != around_.config().users.at(line.first);
         });
}

// A line that gains categories is an edit only if its user came from that line, and is unchanged.
// Otherwise it would undo what commands have done.
void EditTracker::FollowCategories(store::KeptCategories kept) {
  const store::UserFile former = around_.config().users;
  const store::UserTable::FileHashes hashes = store::HashesOf(former);
  KeepCategories(around_.config(), kept);
  baseline_.kept_categories = kept;
  for (const auto& [name, rules] : around_.config().users) {
    const std::string key = store::UserKey(name);
    const std::string& plain = former.at(name);
    if (rules == plain) continue;
    const bool was_reported = Reported() != nullptr && Reported()->contains(name) &&
                              Reported()->at(name) == hashes.at(name);
    if (pending_.contains(key)) {
      if (pending_.at(key) == plain) pending_[key] = rules;
    } else if (was_reported && IsActive(key, plain)) {
      pending_[key] = rules;
    } else {
      if (ValueIn(baseline_.lines, key) == plain) SetLine(baseline_.lines, key, rules);
      if (around_.machine().users().exists() && !IsActive(key, rules))
        Warn(key +
             " differs from its line, and may lack the line's rules for categories such as "
             "@json. Add them with ACL SETUSER");
    }
  }
  SaveOrWarn();
}

bool EditTracker::IsNewUser(const std::string& name) const {
  const store::UserTable& table = around_.machine().users();
  const auto names_it = [&](const auto& file) { return file.second.contains(name); };
  return !name.empty() && !table.users.contains(name) &&
         std::ranges::none_of(table.files, names_it);
}

// If the log knows this node's id at its first start, the node was upgraded or restored. A user
// that no file has named before is an edit in both cases: it is the way in without a password.
void EditTracker::CompareFirstStart() {
  const Baseline::Origin origin = std::exchange(baseline_.origin, Baseline::Origin::kCompared);
  if (origin == Baseline::Origin::kCompared) return;
  // A line that agrees with the cluster is up to date, so its next change repeats no earlier edit.
  const store::Machine& machine = around_.machine();
  for (const std::string& key : machine.edit_history().Keys(machine.shared_changes())) {
    if (!pending_.contains(key) && !IsLocal(key) && IsActive(key, ValueIn(baseline_.lines, key)))
      baseline_.seen[key] = store::StampTimeOf(machine.log_time());
  }
  if (const store::UserTable::FileHashes* const reported = Reported()) {
    const store::UserTable::FileHashes now = store::HashesOf(UserFileOf(baseline_.lines));
    store::UserTable::FileHashes changed;
    std::ranges::set_symmetric_difference(*reported, now, std::inserter(changed, changed.end()));
    for (const auto& [name, hash] : changed) {
      const std::string key = KeyOfUserFileName(name);
      if (pending_.contains(key) || IsLocal(key)) continue;
      if (IsNewUser(name) || (origin == Baseline::Origin::kUpgrade && IsEditAtUpgrade(key))) {
        pending_[key] = ValueIn(baseline_.lines, key);
        SetLine(baseline_.lines, key,
                reported->contains(name) ? kUnknownRules : store::LineValue());
      }
    }
  }
  SaveOrWarn();
}

void EditTracker::FollowRewrites(const ConfigFiles& files) {
  const auto keep = [&](const std::string& key, const std::string& why) {
    pending_.erase(key);
    // Only the applied log shows whether the password is local. LogDifferences names it then.
    if (key == store::kRequirepass) return;
    explained_.insert(key);
    Warn(key + " keeps its state in the cluster: " + why + " is not an edit. To change it, use " +
         CommandsFor(key));
  };
  for (const std::string& key : baseline_.AdoptUnknownRewrite(files))
    keep(key, "a file from a CONFIG REWRITE that this node does not know");
  for (const std::string& key : baseline_.UndoLostRewrites(files)) {
    keep(key, files.IsInAclFile(key) ? "a return to the file from before ACL SAVE"
                                     : "a return to the file from before CONFIG REWRITE");
  }
}

ReplicatedLines EditTracker::WithEdits() const {
  ReplicatedLines lines = baseline_.lines;
  for (const auto& [key, value] : pending_) SetLine(lines, key, value);
  return lines;
}

void EditTracker::AddEdit(const std::string& key) {
  const store::LineValue value = ValueIn(LinesOf(around_.config()), key);
  pending_.erase(key);
  if (value != ValueIn(baseline_.lines, key)) pending_[key] = value;
}

// A password that the line had before is no part of the edit. If a command has revoked it, it stays
// revoked.
store::FileEdit EditTracker::EditOf(const std::string& key, const store::LineValue& value) const {
  store::FileEdit edit{key, baseline_.SeenOf(key), value};
  const store::LineValue before = ValueIn(baseline_.lines, key);
  const auto user = store::FindUser(around_.machine().users(), store::UserOfKey(key).value_or(""));
  if (user == nullptr || !value || !before) return edit;
  for (const std::string_view rule : store::WordsOf(*before)) {
    if (rule.starts_with('#') && !user->HasPassword(rule.substr(1)) &&
        value->find(rule) != std::string::npos)
      edit.revoked.append(" ").append(rule);
  }
  return edit;
}

std::vector<store::FileEdit> EditTracker::DueEdits() const {
  std::vector<store::FileEdit> edits;
  for (const auto& [key, value] : pending_) {
    const store::SettingRow* const row = store::FindSetting(key);
    if (row == nullptr ||
        store::LevelOf(*row, SettingValue(*row, value)) <= around_.machine().feature_level())
      edits.push_back(EditOf(key, value));
  }
  return edits;
}

const store::UserTable::FileHashes* EditTracker::Reported() const {
  const auto& files = around_.machine().users().files;
  const auto own = files.find(around_.config().node_id.value());
  return own == files.end() ? nullptr : &own->second;
}

// A running node looks at its files, too. If they get an edit that another node applies, and then
// their old content again, the next start would otherwise find nothing changed.
void EditTracker::FollowHistory() {
  const store::EditHistory& history = around_.machine().edit_history();
  const store::SharedChanges& shared = around_.machine().shared_changes();
  const std::set<std::string> keys = history.Keys(shared);
  if (keys.empty()) return;
  const ConfigFiles files = ReadFiles();
  for (const std::string& key : keys) {
    const bool is_pending = pending_.contains(key);
    const store::LineValue value = is_pending ? pending_.at(key) : ValueIn(files.lines, key);
    const store::EditHistory::Applied applied = history.Find(shared, key, value);
    if (history.IsLatest(shared, key, value)) baseline_.MarkHandwritten(files, key);
    if (applied.time <= baseline_.SeenOf(key)) continue;
    const store::FileEdit edit = EditOf(key, value);
    if (is_pending && applied.node == around_.config().node_id &&
        IsActive(key, edit.WithoutRevoked())) {
      LogApplied(key, value);
      if (!edit.revoked.empty()) Warn(key + " names a revoked password, which stays revoked");
    } else if (value != ValueIn(baseline_.lines, key)) {
      LogSkipped(key, applied.node);
      explained_.insert(key);
    }
    baseline_.seen[key] = applied.time;
    Accept(key, value);
  }
  SaveOrWarn();
}

void EditTracker::MarkLoaded(const store::UserFile& users) {
  ReplaceUserLines(baseline_.lines, users);
  std::erase_if(pending_,
                [](const auto& edit) { return store::UserOfKey(edit.first).has_value(); });
  SaveOrWarn();
}

ConfigFiles EditTracker::ReadFiles() {
  const Config& config = around_.config();
  ConfigFiles files = ReadFilesAgain(config, config.config_file, commands_, WithEdits());
  FollowRewrites(files);
  return files;
}

Status EditTracker::AddRewrite(const ConfigFiles& before, const ConfigFiles& after,
                               bool of_acl_file) {
  Baseline former = baseline_;
  baseline_.AddRewrite(before, after, of_acl_file);
  // An edit that a command has made as well must not undo later commands at the next start.
  for (const std::string& key : DifferingKeys(WithEdits(), after.lines)) {
    const store::LineValue value = ValueIn(after.lines, key);
    if (after.IsInAclFile(key) == of_acl_file && IsActive(key, value))
      SetLine(baseline_.lines, key, value);
  }
  if (Status status = Save(); !status.ok()) {
    baseline_ = std::move(former);
    return status;
  }
  std::erase_if(pending_, [&](const auto& edit) {
    return ValueIn(baseline_.lines, edit.first) == ValueIn(after.lines, edit.first);
  });
  return Status::Ok();
}

bool EditTracker::IsLocal(const std::string& key) const {
  return key == store::kRequirepass && !store::HasSharedPassword(around_.machine().users());
}

// Whether applying the line would change nothing.
bool EditTracker::IsActive(const std::string& key, const store::LineValue& value) const {
  if (const store::SettingRow* const row = store::FindSetting(key))
    return around_.machine().settings().Get(row->setting) == SettingValue(*row, value);
  if (IsLocal(key)) return true;
  const std::string name = store::UserOfKey(key).value_or(std::string(store::kDefaultUser));
  const auto user = store::FindUser(around_.machine().users(), name);
  if (!value) return user == nullptr || name == store::kDefaultUser;
  return user != nullptr &&
         (key == store::kRequirepass ? user->HasPassword(*value) : user->Text() == *value);
}

void EditTracker::Accept(const std::string& key, const store::LineValue& value) {
  SetLine(baseline_.lines, key, value);
  pending_.erase(key);
}

void EditTracker::LogApplied(const std::string& key, const store::LineValue& value) const {
  if (IsLocal(key)) return;
  if (!value && (key == store::kRequirepass || key == store::UserKey(store::kDefaultUser))) {
    return Warn("the removal of " + key +
                " is not applied: it would open the cluster. Use ACL SETUSER default");
  }
  std::string result = value ? " is set" : " is deleted";
  if (const store::SettingRow* const row = store::FindSetting(key))
    result = " is '" + store::SettingText(*row, SettingValue(*row, value)) + "'";
  if (key == store::RowOf(store::Setting::kBuiltinModules).name && !IsActive(key, value))
    return Warn("the edit of " + key + " has no effect: it cannot be turned off again");
  around_.host().Log(Host::Level::kNotice,
                     "applied an edit of this node's configuration: " + key + result);
}

void EditTracker::LogSkipped(const std::string& key, NodeId through) const {
  if (IsLocal(key)) return;
  Warn("the edit of " + key + " is skipped: it was already applied through node " +
       std::to_string(through.value()) + ". To apply it again, use " + CommandsFor(key));
}

// The leader names the settings that merely differ (server/node/cluster/group_settings.h).
void EditTracker::LogDifferences() const {
  const store::Machine& machine = around_.machine();
  if (!around_.config().users.empty()) {
    around_.host().Log(Host::Level::kNotice,
                       "the users in this node's configuration are now replicated");
  }
  for (const auto& [key, value] : baseline_.lines) {
    if (IsActive(key, value) || explained_.contains(key) || pending_.contains(key)) continue;
    const NodeId through = machine.edit_history().Find(machine.shared_changes(), key, value).node;
    if (through != NodeId() && through != around_.config().node_id) {
      LogSkipped(key, through);
    } else if (store::FindSetting(key) == nullptr) {
      Warn(key +
           " differs between this shard and this node's configuration; ACL LIST shows the active "
           "definition");
    }
  }
}

void EditTracker::Warn(const std::string& line) const {
  around_.host().Log(Host::Level::kWarning, line);
}

Status EditTracker::Save() {
  std::string bytes = baseline_.Encode();
  if (around_.directory() == nullptr || bytes == saved_) return Status::Ok();
  Status status = disk::ReplaceFile(*around_.directory(), "", kBaselineFile, bytes);
  if (status.ok()) saved_ = std::move(bytes);
  return status;
}

void EditTracker::SaveOrWarn() {
  if (const Status status = Save(); !status.ok())
    Warn("the next start may misjudge which lines were edited: " + status.message());
}

}  // namespace kvorum::server
