// SPDX-License-Identifier: Apache-2.0
#include "store/merge_shared.h"

#include <algorithm>

#include "store/command/call.h"
#include "store/command/families.h"
#include "store/command/opcode.h"
#include "store/keyspace/stamped_indexes.h"
#include "store/lua/stamped_functions.h"
#include "store/users/stamped_users.h"

namespace kvorum::store {
namespace {

void MergeSettings(Keyspace& keyspace, const StampedItems& changes) {
  StampedItems& items = keyspace.shared_changes().of(SharedKind::kSettings);
  for (const auto& [name, effect] : items.Merge(changes)) {
    const SettingRow* const row = FindSetting(name);
    const StampedItem* const item = items.Find(name);
    if (!effect.newer || row == nullptr || item == nullptr || item->changes.empty()) continue;
    int64_t value = 0;
    if (ParseSetting(*row, item->changes.back().words.front(), value).empty() &&
        LevelOf(*row, value) <= keyspace.feature_level()) {
      keyspace.settings().Set(row->setting, value);
    }
  }
}

void ReplyDifferences(Call& call, const SharedChanges& own) {
  Reader hashes(call.Arg(2));
  SharedChanges answer;
  for (size_t kind = 0; kind < kSharedKinds; ++kind) {
    if (own.kinds[kind].hash() != hashes.U64()) answer.kinds[kind] = own.kinds[kind];
    answer.kinds[kind].RaiseLatest(own.kinds[kind].latest());
  }
  std::string bytes;
  answer.Save(bytes);
  call.reply.Bulk(bytes);
}

void MergeShared(Call& call) {
  Keyspace& keyspace = call.WritableKeyspace();
  SharedChanges changes;
  if (!keyspace.group().InUse() || !changes.Load(call.Arg(1))) return call.reply.Error(kErrSyntax);
  SharedChanges& own = keyspace.shared_changes();
  if (!own.exists()) {
    keyspace.edit_history().CopyTo(own);
    StampIndexesAsOldest(keyspace);
  }
  own.Begin(call.log_time());
  own.agreed = std::max(own.agreed, changes.agreed);
  MergeUsers(keyspace.users(), own, changes.of(SharedKind::kUsers));
  MergeLibraries(call, changes.of(SharedKind::kFunctions));
  MergeSettings(keyspace, changes.of(SharedKind::kSettings));
  InstallStampedIndexes(keyspace);
  call.argc() > 2 ? ReplyDifferences(call, own) : call.reply.Ok();
}

constexpr CommandRow kRows[] = {
    {.name = "merge-shared",
     .opcode = Opcode::kMergeShared,
     .level = kStampsLevel,
     .arity = -2,
     .route = Route::kWrite,
     .effect = Effect::kOwn,
     .flags = kFlagWrite | kFlagAdmin | kFlagLoading | kFlagChangesUsers,
     .scope = Scope::kShard,
     .docs = {"Merges another shard's changes of users, functions and settings.", "7.2.0", "server",
              "O(N), for N changes."},
     .handler = MergeShared,
     .secrets = {.from = 1}},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> MergeSharedCommands() { return kRows; }

std::vector<std::string> MergeCommand(const SharedChanges& changes,
                                      std::optional<SharedHashes> hashes) {
  std::vector<std::string> argv{std::string(kRows[0].name), ""};
  changes.Save(argv[1]);
  if (!hashes) return argv;
  argv.emplace_back();
  for (const uint64_t hash : *hashes) PutU64(argv[2], hash);
  return argv;
}

std::optional<SharedChanges> ChangesInReply(std::string_view reply) {
  if (!reply.starts_with('$')) return std::nullopt;
  reply.remove_prefix(reply.find('\n') + 1);
  SharedChanges changes;
  if (!changes.Load(reply.substr(0, reply.size() - 2))) return std::nullopt;
  return changes;
}

void StampAll(Keyspace& keyspace) {
  if (keyspace.feature_level() < kStampsLevel) return;
  SharedChanges& shared = keyspace.shared_changes();
  shared.Begin(keyspace.log_time());
  const Stamp stamp = shared.of(SharedKind::kUsers).Next(0, keyspace.group().own.branch);
  if (keyspace.users().exists())
    MergeUsers(keyspace.users(), shared, AllUsersAt(keyspace.users(), stamp));
  shared.of(SharedKind::kFunctions).Clear(stamp);
  StampLibraries({}, keyspace.functions(), stamp, shared.of(SharedKind::kFunctions));
  for (size_t i = 0; i < kSettingCount; ++i) {
    const auto setting = static_cast<Setting>(i);
    if (keyspace.settings().IsSet(setting)) keyspace.StampSetting(setting);
  }
  keyspace.edit_history().CopyTo(shared);
  StampIndexesAnew(keyspace);
}

}  // namespace kvorum::store
