// SPDX-License-Identifier: Apache-2.0
#include "store/entry/file_edits.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "resp/format.h"
#include "store/command/call.h"
#include "store/command/families.h"
#include "store/command/opcode.h"
#include "store/users/stamped_users.h"
#include "store/users/user.h"
#include "store/users/user_changes.h"

namespace kvorum::store {
namespace {

constexpr int64_t kLatestSeenTime = int64_t{1} << 61;  // leaves room for later stamps

// A removed line means the default. Nothing: the text is invalid.
std::optional<int64_t> EditedValue(const SettingRow& row, const LineValue& text) {
  int64_t value = row.by_default;
  if (text && !ParseSetting(row, *text, value).empty()) return std::nullopt;
  return value;
}

bool IsValidEdit(const FileEdit& edit, FeatureLevel level) {
  if (const SettingRow* const row = FindSetting(edit.key)) {
    const std::optional<int64_t> value = EditedValue(*row, edit.value);
    return value && LevelOf(*row, *value) <= level;
  }
  return edit.key == kRequirepass || !UserOfKey(edit.key).value_or("").empty();
}

// Empty: the command is malformed.
std::vector<FileEdit> ParseEdits(Argv argv, FeatureLevel level) {
  std::vector<FileEdit> edits;
  if (argv.size() % 3 != 2) return {};
  for (size_t i = 2; i < argv.size(); i += 3) {
    const int64_t seen = resp::ParseInteger(argv[i + 1]).value_or(-1);
    FileEdit edit{std::string(argv[i]), static_cast<uint64_t>(seen), std::nullopt};
    if (const size_t equals = argv[i + 2].find('='); equals != std::string_view::npos) {
      edit.revoked = argv[i + 2].substr(0, equals);
      edit.value = argv[i + 2].substr(equals + 1);
    }
    if (seen < 0 || seen > kLatestSeenTime || !IsValidEdit(edit, level)) return {};
    edits.push_back(std::move(edit));
  }
  return edits;
}

// The state that edits change, apart from the settings.
struct EditTarget {
  UserTable& table;
  SharedChanges& shared;
  EditHistory& history;
  UnixMs log_time;
  Branch branch;

  // False: the edit was applied before.
  [[nodiscard]] bool Apply(const FileEdit& edit, std::string_view node) const {
    if (history.Find(shared, edit.key, edit.value).time > edit.seen) return false;
    history.Add(shared, {std::max(StampTimeOf(log_time), edit.seen + 1), branch.value()}, edit.key,
                edit.value, NodeId(static_cast<uint64_t>(resp::ParseInteger(node).value_or(0))));
    // A removed line never opens `default`: it keeps its rules and its password.
    const std::optional<std::string> user = UserOfKey(edit.key);
    if (user && edit.value) {
      Put(*user, *edit.WithoutRevoked());
    } else if (user && user != kDefaultUser && table.exists()) {
      Run(Opcode::kAclDeluser, {"acl", "deluser", *user});
    } else if (edit.key == kRequirepass && edit.value && HasSharedPassword(table)) {
      Run(Opcode::kConfigSet, {"config", "set", kRequirepass, *edit.value});
    }
    return true;
  }

  [[nodiscard]] Stamp NextStamp() const {
    return shared.of(SharedKind::kUsers).Next(log_time, branch);
  }

  void Put(const std::string& user, const std::string& rules) const {
    if (shared.exists()) {
      StampedItems changes;
      changes.Add(user, {NextStamp(), true, {rules}});
      MergeUsers(table, shared, changes);
    } else {
      BeginUserChange(table);
      PutUser(table, user, rules);
    }
  }

  void Run(Opcode opcode, const std::vector<std::string_view>& argv) const {
    resp::Reply ignored = resp::Reply::Discard();
    if (shared.exists()) {
      ChangeStampedUsers(table, shared, NextStamp(), opcode, argv, ignored);
    } else {
      ChangeUsers(table, opcode, argv, ignored);
    }
  }
};

void ApplyFileEdits(Call& call) {
  const std::vector<FileEdit> edits = ParseEdits(call.argv, call.feature_level());
  if (edits.empty()) return call.reply.Error(kErrSyntax);
  Keyspace& keyspace = call.WritableKeyspace();
  const EditTarget target{keyspace.users(), keyspace.shared_changes(), keyspace.edit_history(),
                          keyspace.log_time(), keyspace.group().own.branch};
  for (const FileEdit& edit : edits) {
    const SettingRow* const row = FindSetting(edit.key);
    if (!target.Apply(edit, call.Arg(1)) || row == nullptr) continue;
    keyspace.settings().Set(row->setting, *EditedValue(*row, edit.value));
    keyspace.StampSetting(row->setting);
  }
  call.reply.Ok();
}

constexpr CommandRow kRows[] = {
    {.name = "file-edits",
     .opcode = Opcode::kFileEdits,
     .level = kFileEditsLevel,
     .arity = -5,
     .route = Route::kWrite,
     .effect = Effect::kNone,
     .flags = kFlagWrite | kFlagAdmin | kFlagLoading | kFlagChangesUsers,
     .scope = Scope::kShard,
     .docs = {"Applies the edited lines of a node's configuration, once for the cluster.", "7.2.0",
              "server", "O(N), for N lines."},
     .handler = ApplyFileEdits,
     .secrets = {.from = 2}},
};
static_assert(ValidRows(kRows));

}  // namespace

LineValue FileEdit::WithoutRevoked() const {
  if (!value) return value;
  std::string rules = *value;
  for (const std::string_view password : WordsOf(revoked)) {
    const size_t at = rules.find(" " + std::string(password));
    if (at != std::string::npos) rules.erase(at, password.size() + 1);
  }
  return rules;
}

std::span<const CommandRow> FileEditCommands() { return kRows; }

std::vector<std::string> FileEditsCommand(NodeId node, const std::vector<FileEdit>& edits) {
  std::vector<std::string> argv{std::string(kRows[0].name),
                                std::to_string(static_cast<int64_t>(node.value()))};
  for (const FileEdit& edit : edits) {
    argv.insert(argv.end(), {edit.key, std::to_string(edit.seen),
                             edit.value ? edit.revoked + "=" + *edit.value : ""});
  }
  return argv;
}

void ForeseeFileEdits(Argv argv, UserTable& table, SharedChanges& shared, EditHistory& history,
                      UnixMs log_time, Branch branch) {
  const EditTarget target{table, shared, history, log_time, branch};
  for (const FileEdit& edit : ParseEdits(argv, kFeatureLevel)) (void)target.Apply(edit, argv[1]);
}

}  // namespace kvorum::store
