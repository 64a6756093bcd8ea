// SPDX-License-Identifier: Apache-2.0
#include "store/entry/exec.h"

#include <algorithm>
#include <map>
#include <memory>

#include "base/coding.h"
#include "resp/format.h"
#include "store/command/call.h"
#include "store/command/families.h"
#include "store/entry/exec_conditions.h"
#include "store/entry/exec_limits.h"
#include "store/users/user.h"

namespace kvorum::store {

namespace {

constexpr uint8_t kReplyStep = 255;
constexpr uint8_t kConditionsStep = 254;
constexpr size_t kConditionsAt = kExecWatchesAt + 1;
constexpr uint8_t kUserStep = 253;
static_assert(kDatabases < kUserStep);
constexpr std::string_view kErrStep = "ERR malformed command in a transaction";

constexpr std::string_view kErrForgotten =
    "TRYAGAIN there were too many changes to tell whether a watched key is among them";

constexpr uint8_t kOwnPosition = 0x80;

using Changed = RecentChanges::Changed;

Changed WatchedKeysChanged(Call& call, std::string_view bytes) {
  Changed all = Changed::kNo;
  const bool valid = ForEachWatch(bytes, [&](Index since, uint8_t database, std::string_view key) {
    const Changed one = all == Changed::kYes ? all : call.ChangedSince(since, database, key);
    if (one != Changed::kNo) all = one;
  });
  return valid ? all : Changed::kYes;
}

bool IsReplyStep(std::string_view bytes) {
  return bytes.size() > 1 && static_cast<uint8_t>(bytes[0]) == kReplyStep;
}

// Returns a reader that stands after the step's user, if it names one.
Reader PastStepUser(std::string_view bytes, std::string_view* user = nullptr) {
  if (!bytes.starts_with(static_cast<char>(kUserStep))) return Reader(bytes);
  Reader reader(bytes.substr(1));
  const std::string_view name = reader.String();
  if (user != nullptr) *user = name;
  return reader;
}

// Sets `writes` if the step is a write.
void RunStep(Call& call, StepLimits& limits, std::string_view bytes, uint64_t number,
             std::vector<std::string_view>& argv, bool& writes) {
  if (IsReplyStep(bytes)) return call.reply.Raw(bytes.substr(1));
  uint8_t database = 0;
  if (!DecodeStep(bytes, database, argv)) return call.reply.Error(kErrStep);
  const CommandRow* row = call.feature_level() >= kUsersLevel ? AdminStepRow(argv) : nullptr;
  if (row == nullptr) row = StoreIndex().Resolve(argv, call.reply);
  if (row == nullptr) return;
  if (call.user() != nullptr) {
    if (const std::optional<Denial> denial = call.user()->Check(*row, argv, database)) {
      call.NoteDenied(*denial, /*by_script=*/false);
      return call.reply.Error(denial->ErrorInExec());
    }
  }
  writes = row->route == Route::kWrite;
  limits.Run({row, argv, database, false}, number);
}

// Like the user of the whole command, they keep their permissions until the transaction ends.
using StepUsers = std::map<std::string_view, std::shared_ptr<const User>>;
StepUsers FindStepUsers(const Call& call, Argv steps) {
  StepUsers users;
  for (const std::string_view step : steps) {
    if (const std::string_view name = StepUser(step); !name.empty())
      users[name] = FindUser(call.keyspace().users(), name);
  }
  return users;
}

void RunStepAs(Call& call, const User* user, absl::FunctionRef<void()> run) {
  if (user == nullptr) return call.reply.Error(kNoAuth);
  const User* const outer = call.user();
  call.LimitTo(user);
  call.NoteStepUser(user->name());
  run();
  call.NoteStepUser({});
  call.LimitTo(outer);
}

// It is the key of nearly all commands. Anything else is only fetched in vain.
std::string_view FirstArgumentOf(std::string_view bytes) {
  Reader step = PastStepUser(bytes);
  if (step.U8() >= kDatabases || step.Varint() < 2) return {};
  step.String();
  return step.String();
}

void RunSteps(Call& call, Argv steps) {
  std::vector<std::string_view> keys(steps.size());
  std::ranges::transform(steps, keys.begin(), FirstArgumentOf);
  KeysAhead ahead = call.FetchAhead(keys);
  const StepUsers users = FindStepUsers(call, steps);
  std::vector<std::string_view> argv;
  StepLimits limits(call, steps);
  call.reply.Array(steps.size());
  for (size_t i = 0; i < steps.size(); ++i) {
    ahead.Reach(i, call.database());
    const resp::Reply::Part part = call.reply.BeginPart();
    bool writes = false;
    const auto run = [&] { RunStep(call, limits, steps[i], i, argv, writes); };
    const std::string_view user = StepUser(steps[i]);
    user.empty() ? run() : RunStepAs(call, users.at(user).get(), run);
    if (call.reply.EndPart(part, writes)) call.stats().replies_too_large.Add();
  }
}

// An estimate from the arguments. It is 0 only if no step needs memory.
uint64_t GrowthOfSteps(const Call& call) {
  uint64_t bytes = 0;
  ForEachCommandIn(call.row(), call.argv, [&bytes](const CommandRow& row, Argv argv) {
    if (!row.Has(kFlagDenyOom)) return;
    for (const std::string_view argument : argv) bytes += argument.size() + kItemBytes;
  });
  return bytes;
}

// Clients resend a conditional transaction, and rely on a token that it writes. So the hard limit
// must not refuse only the token, or only the other writes.
void RunStepsIfAllFit(Call& call, Argv steps) {
  const uint64_t growth = GrowthOfSteps(call);
  if (growth > call.headroom()) {
    call.stats().refused_for_memory.Add();
    return call.reply.Error(std::string(kExecAborted) + std::string(kErrMaxmemoryHard));
  }
  uint64_t& hard = call.bounds().limits.hard;
  const uint64_t excess = growth == 0 ? 0 : std::min(kConditionalExcessBytes, kNoLimit - hard);
  hard += excess;
  RunSteps(call, steps);
  hard -= excess;
}

void Exec(Call& call) {
  if (call.bounds().above_soft && NeedsMemory(call.row(), call.argv, call.feature_level())) {
    return call.reply.Error(std::string(kExecAborted) + std::string(kErrMaxmemory));
  }
  const Changed changed = WatchedKeysChanged(call, call.Arg(kExecWatchesAt));
  if (changed == Changed::kForgotten && call.feature_level() >= kCorrectedLevel) {
    return call.reply.Error(kErrForgotten);
  }
  if (changed != Changed::kNo) return call.reply.NullArray();
  const Argv steps = call.argv.subspan(3);
  if (!HasConditions(call.argv) || call.feature_level() < kConditionalExecLevel)
    return RunSteps(call, steps);
  std::vector<std::string_view> conditions;
  uint8_t database = 0;
  if (!DecodeConditions(call.argv, database, conditions)) return call.reply.Error(kErrStep);
  if (ConditionsHold(call, conditions, database)) RunStepsIfAllFit(call, steps.subspan(1));
}

// At a lower level, the steps would run whatever the conditions say, and older releases would skip
// those that name a user.
bool CheckExecLevel(Argv argv, FeatureLevel level, resp::Reply& error) {
  const auto refuse = [&error](std::string_view what) {
    error.Error(std::string(kExecAborted) + "ERR this shard's feature level has no " +
                std::string(what));
    return false;
  };
  if (level < kConditionalExecLevel && HasConditions(argv)) return refuse("conditions");
  const auto names_user = [](std::string_view step) { return !StepUser(step).empty(); };
  if (level < kStepUserLevel && std::ranges::any_of(argv.subspan(kExecWatchesAt + 1), names_user))
    return refuse("change of the user in a transaction");
  return true;
}

// The log decides whether a watched key has changed.
bool OnlyReads(const Call& call) {
  Reader watches(call.Arg(kExecWatchesAt));
  watches.Varint();
  std::vector<std::string_view> step;
  uint8_t database = 0;
  return watches.Done() && std::ranges::all_of(call.argv.subspan(3), [&](std::string_view bytes) {
           if (IsReplyStep(bytes)) return true;
           if (!DecodeStep(bytes, database, step)) return false;
           const CommandRow* const row = StoreIndex().FindFor(step);
           return row != nullptr && row->route == Route::kRead;
         });
}

constexpr CommandRow kRows[] = {
    {.name = "exec",
     .opcode = Opcode::kExec,
     .arity = -3,
     .route = Route::kWrite,
     .effect = Effect::kNone,
     .flags = kFlagWrite | kFlagLoading | kFlagWhileJoining,
     .keys = {1, 1, 1},
     .docs = {"Runs the queued commands atomically, unless a watched key has changed.", "1.2.0",
              "transactions", "That of the queued commands."},
     .handler = Exec,
     .check = CheckExecLevel,
     .reach = Reach::kKnownWhenRun,
     .changes_nothing = OnlyReads},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> TransactionCommands() { return kRows; }

namespace {

// Whether `is` is true of the command, or of a step of a transaction.
template <class Is>
bool AnyOf(const CommandRow& row, Argv argv, Is is) {
  if (&row != &ExecRow()) return is(row);
  std::vector<std::string_view> step;
  uint8_t database = 0;
  return std::any_of(argv.begin() + 3, argv.end(), [&](std::string_view bytes) {
    if (IsReplyStep(bytes) || !DecodeStep(bytes, database, step)) return false;
    resp::Reply ignored = resp::Reply::Discard();
    const CommandRow* inner = StoreIndex().Resolve(step, ignored);
    if (inner == nullptr) inner = AdminStepRow(step);
    return inner != nullptr && is(*inner);
  });
}

}  // namespace

bool IsScript(const CommandRow& row) {
  return row.script != ScriptBy::kNone && row.route == Route::kWrite;
}

const CommandRow* AdminStepRow(Argv argv) {
  if (argv.size() < 2) return nullptr;
  for (const std::span<const CommandRow> family : {FeatureCommands(), UserCommands()}) {
    for (const CommandRow& row : family) {
      if (row.name.size() != argv[0].size() + 1 + argv[1].size()) continue;
      if (row.Has(kFlagAdmin) && resp::EqualsIgnoreCase(argv[1], row.ShortName()) &&
          resp::EqualsIgnoreCase(argv[0], row.name.substr(0, row.name.find('|'))) &&
          CheckArity(row, argv.size()))
        return &row;
    }
  }
  return nullptr;
}

void ForEachCommandIn(const CommandRow& row, Argv argv,
                      absl::FunctionRef<void(const CommandRow&, Argv)> visit) {
  if (&row != &ExecRow()) return visit(row, argv);
  ForEachStep(row, argv, 0,
              [visit](const CommandRow& step, Argv words, uint8_t) { visit(step, words); });
}

void ForEachStep(const CommandRow& row, Argv argv, uint8_t database,
                 absl::FunctionRef<void(const CommandRow&, Argv, uint8_t database)> visit) {
  if (&row != &ExecRow()) return visit(row, argv, database);
  std::vector<std::string_view> step;
  for (const std::string_view bytes : argv.subspan(kExecWatchesAt + 1)) {
    if (!DecodeStep(bytes, database, step)) continue;
    const CommandRow* inner = StoreIndex().FindFor(step);
    if (inner == nullptr) inner = AdminStepRow(step);
    if (inner != nullptr && CheckArity(*inner, step.size())) visit(*inner, step, database);
  }
}

bool HasCommandNamed(const CommandRow& row, Argv argv, std::string_view name) {
  if (&row != &ExecRow()) return row.name == name;
  return std::ranges::any_of(argv.subspan(kExecWatchesAt + 1), [name](std::string_view bytes) {
    Reader step = PastStepUser(bytes);
    return step.U8() < kDatabases && step.Varint() > 0 &&
           resp::EqualsIgnoreCase(step.String(), name);
  });
}

bool MayChangeUsers(const CommandRow& row, Argv argv) {
  return AnyOf(row, argv, [](const CommandRow& one) { return one.Has(kFlagChangesUsers); });
}

bool NeedsMemory(const CommandRow& row, Argv argv, FeatureLevel level) {
  return AnyOf(row, argv, [level](const CommandRow& one) { return one.StopsAtMaxmemory(level); });
}

bool MayAddData(const CommandRow& row, Argv argv) {
  return AnyOf(row, argv,
               [](const CommandRow& one) { return IsScript(one) || one.Has(kFlagDenyOom); });
}

bool RunsScript(const CommandRow& row, Argv argv) { return AnyOf(row, argv, IsScript); }

const CommandRow& ExecRow() { return kRows[0]; }

bool IsForgotten(std::string_view reply) {
  return reply.starts_with('-') && reply.substr(1).starts_with(kErrForgotten);
}

std::string EncodeWatches(Index looked_at, const std::vector<WatchedKey>& watches) {
  std::string bytes;
  PutVarint(bytes, looked_at.value());
  for (const WatchedKey& watch : watches) {
    PutU8(bytes, watch.database);
    PutString(bytes, watch.key);
  }
  return bytes;
}

void AddLaterWatch(std::string& watches, Index looked_at, const WatchedKey& watch) {
  PutU8(watches, watch.database | kOwnPosition);
  PutVarint(watches, looked_at.value());
  PutString(watches, watch.key);
}

bool ForEachWatch(std::string_view watches,
                  absl::FunctionRef<void(Index, uint8_t, std::string_view)> visit) {
  Reader reader(watches);
  const Index first(reader.Varint());
  while (reader.ok() && reader.remaining() > 0) {
    const uint8_t database = reader.U8();
    const Index looked_at = (database & kOwnPosition) != 0 ? Index(reader.Varint()) : first;
    const std::string_view key = reader.String();
    if (reader.ok()) visit(looked_at, database % kOwnPosition, key);
  }
  return reader.ok();
}

std::string EncodeStep(uint8_t database, Argv argv) {
  constexpr size_t kLengthBytes = 5;
  size_t most = 1 + kLengthBytes;
  for (const std::string_view argument : argv) most += kLengthBytes + argument.size();
  std::string bytes;
  bytes.reserve(most);
  PutU8(bytes, database);
  PutVarint(bytes, argv.size());
  for (const std::string_view argument : argv) PutString(bytes, argument);
  return bytes;
}

std::string WithStepUser(std::string_view user, std::string step) {
  if (user.empty()) return step;
  std::string bytes;
  PutU8(bytes, kUserStep);
  PutString(bytes, user);
  return bytes + step;
}

std::string_view StepUser(std::string_view bytes) {
  std::string_view user;
  PastStepUser(bytes, &user);
  return user;
}

bool DecodeStep(std::string_view bytes, uint8_t& database, std::vector<std::string_view>& argv) {
  Reader reader = PastStepUser(bytes);
  database = reader.U8();
  const uint64_t count = reader.Varint();
  argv.clear();
  argv.reserve(std::min<uint64_t>(count, reader.remaining()));
  for (uint64_t i = 0; i < count && reader.ok(); ++i) argv.push_back(reader.String());
  return reader.Done() && !argv.empty() && database < kDatabases;
}

std::string EncodeConditions(uint8_t database, Argv client_exec) {
  return static_cast<char>(kConditionsStep) + EncodeStep(database, client_exec);
}

bool HasConditions(Argv exec) {
  return exec.size() > kConditionsAt &&
         exec[kConditionsAt].starts_with(static_cast<char>(kConditionsStep));
}

bool DecodeConditions(Argv exec, uint8_t& database, std::vector<std::string_view>& client_exec) {
  return DecodeStep(exec[kConditionsAt].substr(1), database, client_exec);
}

std::string EncodeReplyStep(std::string_view reply) {
  std::string bytes;
  PutU8(bytes, kReplyStep);
  bytes.append(reply);
  return bytes;
}

}  // namespace kvorum::store
