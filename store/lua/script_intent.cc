// SPDX-License-Identifier: Apache-2.0
#include "store/lua/script_intent.h"

#include <algorithm>
#include <string_view>

#include "resp/format.h"
#include "store/command/families.h"
#include "store/command/index.h"
#include "store/lua/lua_meter.h"
#include "store/lua/lua_redis.h"

namespace kvorum::store {
namespace {

constexpr size_t kMostWritingScripts = 4096;

// A later release must not count the commands that it has added.
bool IsWriteName(std::string_view word, FeatureLevel level) {
  const auto is_write = [level](const CommandRow& row) {
    return row.route == Route::kWrite && row.level <= level && !row.Has(kFlagNoScript);
  };
  const CommandRow* const row = StoreIndex().Find(word);
  return row != nullptr && (is_write(*row) || std::ranges::any_of(row->subcommands(), is_write));
}

// These change no key, but need the log all the same.
bool IsLoggedName(std::string_view word) {
  return resp::EqualsIgnoreCase(word, "publish") || resp::EqualsIgnoreCase(word, "spublish") ||
         resp::EqualsIgnoreCase(word, "time");
}

ScriptRun::Names NamesIn(ScriptRun& run) {
  if (run.names) return *run.names;
  ScriptRun::Names names;
  const auto note = [&](std::string_view word) {
    names.write |= IsWriteName(word, run.call.feature_level());
    names.logged_call |= IsLoggedName(word);
  };
  constexpr std::string_view kQuotes = "'\"[]";
  for (std::string_view rest = run.code; !rest.empty() && !names.write;) {
    const std::string_view word = rest.substr(0, rest.find_first_of(kQuotes));
    note(word);
    rest.remove_prefix(std::min(word.size() + 1, rest.size()));
  }
  std::ranges::for_each(run.arguments, note);
  return run.names.emplace(names);
}

// pcall cannot catch this for long: the meter throws again at the next instruction.
void StopIfTriedAsRead(ScriptRun& run) {
  run.needs_log = run.call.GivesUpAsRead();
  if (run.needs_log) LuaMeter::Stop();
}

}  // namespace

bool NamesWrite(ScriptRun& run) { return NamesIn(run).write; }

void RequireLog(ScriptRun& run) {
  auto& known = run.call.stats().writing_scripts;
  if (known.size() >= kMostWritingScripts) known.clear();
  known.insert(run.id);
  StopIfTriedAsRead(run);
}

void BeforeDraw(ScriptRun& run) {
  if (!run.may_write || !run.call.is_tried_as_read()) return;
  if (run.call.stats().writing_scripts.contains(run.id) || NamesWrite(run) ||
      NamesIn(run).logged_call)
    StopIfTriedAsRead(run);
}

}  // namespace kvorum::store
