// SPDX-License-Identifier: Apache-2.0
#include "store/keyspace/feature.h"

#include <algorithm>
#include <vector>

#include "base/check.h"
#include "resp/format.h"
#include "store/command/call.h"
#include "store/command/families.h"
#include "store/entry/envelope.h"
#include "store/keyspace/settings.h"
#include "store/keyspace/stamped_indexes.h"
#include "store/users/user_changes.h"

namespace kvorum::store {

namespace {

std::optional<FeatureRaise> ReadRaise(Argv argv) {
  const auto level = resp::ParseInteger(argv[1]);
  const std::string_view release = argv[2];
  const bool printable =
      std::all_of(release.begin(), release.end(), [](char c) { return c > ' ' && c < '\x7F'; });
  if (!level.has_value() || *level < kFirstFeatureLevel || *level > UINT16_MAX ||
      release.size() > kMaxReleaseBytes || !printable) {
    return std::nullopt;
  }
  return FeatureRaise{static_cast<FeatureLevel>(*level), release};
}

// Every release raises the level in a cluster's first moments. So no program can rely on the
// absence of modules yet, unless the level was held back while it stored data.
bool IsNewCluster(const Keyspace& keyspace) {
  return keyspace.feature_level() == kFirstFeatureLevel && keyspace.DataBytes() == 0;
}

void Raise(Call& call) {
  if (const auto raise = ReadRaise(call.argv)) {
    Keyspace& keyspace = call.WritableKeyspace();
    if (raise->level >= kModulesLevel && IsNewCluster(keyspace))
      keyspace.settings().Set(Setting::kBuiltinModules, 1);
    keyspace.RaiseFeatureLevel(raise->level);
    InstallStampedIndexes(keyspace);
  }
  call.reply.Ok();
}

bool CheckSettings(Argv argv, FeatureLevel level, resp::Reply& error) {
  for (size_t i = 2; i < argv.size(); i += 2) {
    const SettingRow* const row = FindSetting(argv[i]);
    if (row == nullptr) continue;
    int64_t value = 0;
    const bool valid = i + 1 < argv.size() && ParseSetting(*row, argv[i + 1], value).empty();
    const FeatureLevel needed = valid ? LevelOf(*row, value) : row->level;
    if (needed <= level) continue;
    error.Error("ERR CONFIG SET failed (possibly related to argument '" + std::string(row->name) +
                "') - all nodes must run Kvorum " + std::string(ReleaseOf(needed)) + " or newer");
    return false;
  }
  return true;
}

// The handler of "CONFIG SET name value ...", all or nothing. Also of two forms for values from a
// node's file, which stay in this shard: EDITED, and FOUND, which only sets what was never set.
// The proposer has checked the arguments, but a log may hold anything.
void ChangeSettings(Call& call) {
  const bool founds = resp::EqualsIgnoreCase(call.Arg(1), "found");
  std::vector<std::pair<Setting, int64_t>> changes;
  for (size_t i = 2; i < call.argc(); i += 2) {
    if (call.Arg(i) == kRequirepass && call.feature_level() >= kUsersLevel) continue;
    const SettingRow* const row = FindSetting(call.Arg(i));
    int64_t value = 0;
    if (row == nullptr || i + 1 == call.argc() ||
        !ParseSetting(*row, call.Arg(i + 1), value).empty() ||
        LevelOf(*row, value) > call.feature_level()) {
      call.reply.Error(kErrSyntax);
      return;
    }
    changes.emplace_back(row->setting, value);
  }
  Keyspace& keyspace = call.WritableKeyspace();
  const bool is_local = founds || resp::EqualsIgnoreCase(call.Arg(1), "edited");
  if (!is_local && keyspace.settings().has_modules() &&
      std::ranges::count(changes, std::pair(Setting::kBuiltinModules, int64_t{0})) > 0)
    return call.reply.Error(kErrModulesAreFinal);
  for (const auto& [setting, value] : changes) {
    if (!founds || !keyspace.settings().IsSet(setting)) keyspace.settings().Set(setting, value);
    if (!is_local) keyspace.StampSetting(setting);
  }
  ChangeUsersOf(call);
}

constexpr CommandRow kRows[] = {
    {.name = "feature-level",
     .opcode = Opcode::kRaiseFeatureLevel,
     .arity = 3,
     .route = Route::kWrite,
     .effect = Effect::kNone,
     .flags = kFlagWrite | kFlagLoading,
     .scope = Scope::kShard,
     .docs = {"Raises the shard's feature level.", "7.2.0", "server", "O(1)"},
     .handler = Raise},
    // The part of CONFIG SET that belongs to the group (server/commands/config.cc).
    {.name = "config|set",
     .opcode = Opcode::kConfigSet,
     .arity = -4,
     .route = Route::kWrite,
     .effect = Effect::kNone,
     .flags = kFlagWrite | kFlagAdmin | kFlagChangesUsers,
     .scope = Scope::kAllShards,
     .docs = {"Changes directives at runtime: shard-wide ones on all nodes, others on this node.",
              "2.0.0", "server", "O(N), for N directives."},
     .handler = ChangeSettings,
     .check = CheckSettings,
     .secrets = {.word = kRequirepass, .count = 1}},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> FeatureCommands() { return kRows; }

std::string_view ReleaseOf(FeatureLevel level) {
  KV_CHECK(level >= kFirstFeatureLevel && level <= kFeatureLevel);
  return kFeatures[level - 1].release;
}

std::string EncodeFeatureRaise(FeatureLevel level, UnixMs log_time, uint64_t seed) {
  const std::string number = std::to_string(level);
  const std::string_view argv[] = {kRows[0].name, number, ReleaseOf(level)};
  EnvelopeWriter writer;
  writer.Add(Opcode::kRaiseFeatureLevel, 0, nullptr, argv);
  return writer.Finish(log_time, seed);
}

std::optional<FeatureRaise> FeatureRaiseIn(std::string_view envelope) {
  // This is asked of every entry, so it looks only at the first opcode, which is one byte.
  static_assert(static_cast<uint16_t>(Opcode::kRaiseFeatureLevel) < 0x80);
  constexpr char kFirst = static_cast<char>(Opcode::kRaiseFeatureLevel);
  if (envelope.size() <= kEnvelopeHeaderBytes || envelope[0] != kEnvelopeVersion ||
      envelope[kEnvelopeHeaderBytes] != kFirst) {
    return std::nullopt;
  }
  EnvelopeReader reader(envelope);
  EnvelopeCommand command;
  if (reader.count() != 1 || !reader.Next(command) || !CheckArity(kRows[0], command.args.size())) {
    return std::nullopt;
  }
  return ReadRaise(command.args);
}

Status TooNew(std::string_view what, FeatureLevel level, std::string_view release,
              FeatureLevel known) {
  std::string text(what);
  text += " needs feature level " + std::to_string(level) + ": Kvorum " + std::string(release) +
          " or newer; this release can do level " + std::to_string(known) + " at most";
  return {StatusCode::kInvalid, std::move(text)};
}

}  // namespace kvorum::store
