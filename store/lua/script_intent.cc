// SPDX-License-Identifier: Apache-2.0
#include "store/lua/script_intent.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "absl/functional/function_ref.h"
#include "resp/format.h"
#include "store/command/families.h"
#include "store/command/index.h"
#include "store/lua/lua_meter.h"
#include "store/lua/lua_redis.h"

namespace kvorum::store {
namespace {

constexpr size_t kMostWritingScripts = 4096;

// A later release must not count the commands that it has added.
bool IsWriteName(std::string_view word, const Call& call) {
  const auto is_write = [&call](const CommandRow& row) {
    return row.route == Route::kWrite && row.level <= call.feature_level() && !call.IsOff(row) &&
           !row.Has(kFlagNoScript);
  };
  const CommandRow* const row = StoreIndex().Find(word);
  return row != nullptr && (is_write(*row) || std::ranges::any_of(row->subcommands(), is_write));
}

// These change no key, but need the log all the same.
bool IsLoggedName(std::string_view word, const Call& call) {
  return resp::EqualsIgnoreCase(word, "publish") || resp::EqualsIgnoreCase(word, "spublish") ||
         (resp::EqualsIgnoreCase(word, "time") && !call.accepts_stale());
}

// Removes the text up to `end`, and `end` itself. Returns that text.
std::string_view TakeUpTo(std::string_view& code, std::string_view end, bool has_escapes = false) {
  size_t size = 0;
  while (size < code.size() && !code.substr(size).starts_with(end))
    size += has_escapes && code[size] == '\\' ? 2 : 1;
  const std::string_view text = code.substr(0, size);
  code.remove_prefix(std::min(size + end.size(), code.size()));
  return text;
}

// Visits the strings outside of comments, and says whether each is the first argument of a call.
// Returns whether every call has such a string.
bool ForEachLiteral(std::string_view code, absl::FunctionRef<void(std::string_view, bool)> visit) {
  const auto take = [&](std::string_view prefix) {
    const bool is_there = code.starts_with(prefix);
    if (is_there) code.remove_prefix(prefix.size());
    return is_there;
  };
  bool all_are_literal = true;
  for (bool in_call = false; !code.empty();) {
    const std::string_view first = code.substr(0, 1);
    if (take("--")) {
      TakeUpTo(code, take("[[") ? "]]" : "\n");
    } else if (take("'") || take("\"") || take("[[")) {
      const std::string_view text =
          first == "[" ? TakeUpTo(code, "]]") : TakeUpTo(code, first, true);
      all_are_literal &= text != "call" && text != "pcall";
      visit(text, std::exchange(in_call, false));
    } else if (take(".call") || take(".pcall")) {
      in_call = true;
    } else {
      if (first.find_first_of("( \t\r\n") != 0 && std::exchange(in_call, false))
        all_are_literal = false;
      code.remove_prefix(1);
    }
  }
  return all_are_literal;
}

ScriptRun::Names NamesIn(ScriptRun& run) {
  if (run.names) return *run.names;
  ScriptRun::Names called;
  ScriptRun::Names mentioned;
  const auto note = [&](std::string_view word, bool is_called) {
    const bool write = IsWriteName(word, run.call);
    const bool logged = IsLoggedName(word, run.call);
    mentioned = {mentioned.write || write, mentioned.logged_call || logged};
    if (is_called) called = {called.write || write, called.logged_call || logged};
  };
  if (ForEachLiteral(run.code, note)) return run.names.emplace(called);
  for (const std::string_view argument : run.arguments) note(argument, false);
  return run.names.emplace(mentioned);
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
  const bool has_written =
      !run.call.accepts_stale() && run.call.stats().writing_scripts.contains(run.id);
  if (has_written || NamesWrite(run) || NamesIn(run).logged_call) StopIfTriedAsRead(run);
}

}  // namespace kvorum::store
