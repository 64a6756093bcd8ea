// SPDX-License-Identifier: Apache-2.0
//
// XCAPTURE, XUNCAPTURE and XCAPTURES.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "store/capture.h"
#include "store/command/capture_syntax.h"
#include "store/command/families.h"
#include "store/entry/slot_use.h"
#include "store/streams/stream_value.h"

namespace kvorum::store {
namespace {

constexpr size_t kMostCaptureRules = 64;
constexpr int kMostRulesOfKey = 4;

std::string LastIdOf(const CaptureRule& rule) {
  return StreamId{rule.last_ms, rule.last_number}.Text();
}

// Why the rules must not be changed to include this one, or "".
std::string_view ExcessWith(CaptureRules rules, const CaptureRule& added) {
  const bool is_new = rules.Find(added.database, added.stream) == nullptr;
  if (is_new && rules.all().size() >= kMostCaptureRules)
    return "ERR a shard can have 64 capture rules";
  rules.Put(added);
  // Among the keys that most rules cover, there is always some rule's prefix.
  for (const CaptureRule& rule : rules.all()) {
    const auto covers = [&](const CaptureRule& other) {
      return other.Covers(rule.database, rule.prefix);
    };
    if (covers(added) && std::ranges::count_if(rules.all(), covers) > kMostRulesOfKey)
      return "ERR at most 4 capture rules can cover one key";
  }
  return {};
}

bool CheckXcapture(Argv argv, FeatureLevel level, resp::Reply& error) {
  return ParseCapture(argv, 0, level >= kModulesLevel, error).has_value();
}

void Xcapture(Call& call) {
  std::optional<CaptureRule> wanted =
      ParseCapture(call.argv, call.database(), call.feature_level() >= kModulesLevel, call.reply);
  if (!wanted) return;
  if (call.group().IsSharded() && !wanted->IsInOneSlot()) return call.reply.Error(kCrossSlot);
  const StreamValue* stream = nullptr;
  if (!call.WantFrom(call.Find(wanted->stream), stream)) return;
  CaptureRules& rules = call.WritableKeyspace().captures();
  const CaptureRule* const old = rules.Find(wanted->database, wanted->stream);
  const bool goes_on = old != nullptr && old->prefix == wanted->prefix &&
                       old->classes == wanted->classes && old->has_values == wanted->has_values;
  if (const std::string_view excess = goes_on ? "" : ExcessWith(rules, *wanted); !excess.empty())
    return call.reply.Error(excess);
  if (old != nullptr) {
    wanted->last_ms = old->last_ms;
    wanted->last_number = old->last_number;
    wanted->lost = old->lost;
  }
  CaptureRule& rule = rules.Put(*std::move(wanted));
  if (!goes_on) AppendMark(call.context(), rule, "start");
  call.reply.Bulk(LastIdOf(rule));
}

void Xuncapture(Call& call) {
  CaptureRules& rules = call.WritableKeyspace().captures();
  const CaptureRule* const found = rules.Find(call.database(), call.Arg(1));
  if (found == nullptr) return call.reply.Integer(0);
  AppendMark(call.context(), rules.writable()[static_cast<size_t>(found - rules.all().data())],
             "stop");
  rules.RemoveIf([found](const CaptureRule& rule) { return &rule == found; });
  call.reply.Integer(1);
}

std::string LettersOf(const CaptureRule& rule) {
  if (rule.classes == CaptureRule::kAllClasses) return "A";
  std::string letters;
  for (const char letter : CaptureRule::kClasses) {
    if ((rule.classes & EventClass(letter)) != 0) letters += letter;
  }
  return letters;
}

void Xcaptures(Call& call) {
  const auto text = [&](std::string_view name, std::string_view value) {
    call.reply.Bulk(name);
    call.reply.Bulk(value);
  };
  const auto number = [&](std::string_view name, uint64_t value) {
    call.reply.Bulk(name);
    call.reply.Integer(static_cast<int64_t>(value));
  };
  const std::vector<CaptureRule>& rules = call.keyspace().captures().all();
  call.reply.Array(rules.size());
  for (const CaptureRule& rule : rules) {
    call.reply.Map(8);
    number("db", rule.database);
    text("stream", rule.stream);
    text("prefix", rule.prefix);
    text("events", LettersOf(rule));
    number("values", rule.has_values ? 1 : 0);
    number("maxbytes", rule.max_bytes);
    text("last-id", LastIdOf(rule));
    number("lost", rule.lost);
  }
}

constexpr uint32_t kFlagsCapture = kFlagNoScript | kAclDangerous;

constexpr CommandRow kRows[] = {
    {.name = "xcapture",
     .opcode = Opcode::kXcapture,
     .level = kCaptureLevel,
     .arity = -2,
     .route = Route::kWrite,
     .effect = Effect::kNone,
     .flags = kFlagWrite | kFlagAudited | kFlagsCapture,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyInsert},
     .docs = {"Appends the changes of keys to a stream, from now on.", "7.4.0", "stream",
              "O(N*N), for N rules."},
     .syntax = "key [PREFIX prefix] [EVENTS classes] [VALUES] [MAXBYTES size:string]",
     .handler = Xcapture,
     .check = CheckXcapture,
     .reach = Reach::kAllKeys},
    {.name = "xuncapture",
     .opcode = Opcode::kXuncapture,
     .level = kCaptureLevel,
     .arity = 2,
     .route = Route::kWrite,
     .effect = Effect::kNone,
     .flags = kFlagWrite | kFlagAudited | kFlagsCapture,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyInsert},
     .docs = {"Removes a capture rule. Its stream stays.", "7.4.0", "stream", "O(N), for N rules."},
     .syntax = "key",
     .handler = Xuncapture,
     .reach = Reach::kAllKeys},
    {.name = "xcaptures",
     .level = kCaptureLevel,
     .arity = 1,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagsCapture,
     .keys = {},
     .scope = Scope::kAllShards,
     .docs = {"Lists the capture rules.", "7.4.0", "stream", "O(N), for N rules."},
     .handler = Xcaptures,
     .reach = Reach::kAllKeys,
     .merge = Merge::kRules},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> CaptureCommands() { return kRows; }

}  // namespace kvorum::store
