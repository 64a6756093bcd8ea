// SPDX-License-Identifier: Apache-2.0
//
// The JSON commands that change arrays.
#include <algorithm>

#include "store/command/index.h"
#include "store/command/opcode.h"
#include "store/json/json_type.h"
#include "store/json/printer.h"
#include "store/json/write.h"

namespace kvorum::store::json {
namespace {

constexpr KeyEvent kAppendEvent{"json.arrappend", 'd'};
constexpr KeyEvent kInsertEvent{"json.arrinsert", 'd'};
constexpr KeyEvent kPopEvent{"json.arrpop", 'd'};
constexpr KeyEvent kTrimEvent{"json.arrtrim", 'd'};
constexpr std::string_view kNotAnArray = " or not an array";

// Nothing: the error was written.
std::optional<Write> SelectArrays(Request& request, std::string_view path_text, Path& path) {
  Call& call = request.call();
  const Document* const document =
      request.TakePath(path_text, path) ? FindToChange(call, call.Arg(1)) : nullptr;
  if (document == nullptr) return std::nullopt;
  Write write(request, *document);
  if (!write.Select(path.query.segments) || !write.AllowsAnyOrder()) return std::nullopt;
  write.Want(Kind::kArray);
  return write;
}

int64_t LengthAt(const Editor& editor, const Target& target) {
  return static_cast<int64_t>(editor.document().At(target.places).size());
}

// The nearest index of an array that is not empty. A negative one counts from the end.
int64_t NearestIndex(int64_t index, int64_t size) {
  return std::clamp<int64_t>(index < 0 ? index + size : index, 0, size - 1);
}

// `index`: nothing for the end.
void InsertValues(Request& request, std::optional<int64_t> index, Argv texts,
                  const KeyEvent& event) {
  Call& call = request.call();
  std::string values;
  Extent all;
  for (const std::string_view text : texts) {
    Extent one;
    if (!request.TakeValue(text, values, &one)) return;
    all = {all.text_bytes + one.text_bytes + 1, all.values + one.values,
           std::max(all.depth, one.depth)};
  }
  Path path;
  std::optional<Write> write = SelectArrays(request, call.Arg(2), path);
  if (!write) return;
  for (Target& target : write->targets()) {
    if (!target.is_wanted) continue;
    const auto size = static_cast<int64_t>(target.node.size());
    if (index && (*index < -size || *index > size))
      return call.reply.Error("ERR index out of bounds");
    if (!request.Step(texts.size() * kStepsPerSearch / 2)) return;
    PackInteger(target.result, size + std::ssize(texts));
  }
  const auto insert = [&](Editor& editor, Target& target) {
    const int64_t size = Node(target.result.data()).integer() - std::ssize(texts);
    editor.Insert(target.places, !index ? size : *index < 0 ? *index + size : *index, values);
  };
  if (write->Add(all, 1) && write->Commit(event, insert))
    write->Reply(path, index ? WithRoot(call.Arg(2)) : std::string(call.Arg(2)), kNotAnArray);
}

void JsonArrappend(Call& call) {
  Request request(call);
  InsertValues(request, std::nullopt, call.argv.subspan(3), kAppendEvent);
}

void JsonArrinsert(Call& call) {
  Request request(call);
  int64_t index = 0;
  if (request.TakeInteger(call.Arg(3), index))
    InsertValues(request, index, call.argv.subspan(4), kInsertEvent);
}

void JsonArrpop(Call& call) {
  if (call.argc() > 4) return ReplyWrongArity(call.row(), call.reply);
  const std::string_view path_text = call.argc() > 2 ? call.Arg(2) : ".";
  Request request(call);
  int64_t index = -1;
  if (call.argc() == 4 && !request.TakeInteger(call.Arg(3), index)) return;
  Path path;
  std::optional<Write> write = SelectArrays(request, path_text, path);
  if (!write) return;
  uint64_t text_bytes = 0;
  for (const Target& target : write->targets()) {
    const int64_t size = target.is_wanted ? static_cast<int64_t>(target.node.size()) : 0;
    Extent popped;
    if (size > 0 && !request.Measure(target.node.ChildAt(NearestIndex(index, size)).node, popped))
      return;
    text_bytes += popped.text_bytes;
    if (!call.ReserveScratch(2 * text_bytes)) return;
  }
  if (text_bytes > 0 && !call.ReserveReply(text_bytes, write->targets().size())) return;
  const auto pop = [&](Editor& editor, Target& target) {
    const int64_t size = LengthAt(editor, target);
    if (size == 0) return;
    PlaceList element = target.places;
    element.push_back(NearestIndex(index, size));
    if (call.reply.wanted()) PackString(target.result, TextOf(editor.document().At(element)));
    editor.Erase(element);
  };
  if (write->Commit(kPopEvent, pop)) write->Reply(path, WithRoot(path_text), kNotAnArray);
}

void JsonArrtrim(Call& call) {
  Request request(call);
  int64_t start = 0;
  int64_t stop = 0;
  if (!request.TakeInteger(call.Arg(3), start) || !request.TakeInteger(call.Arg(4), stop)) return;
  if (MayImportFromValkey(call) && (start < 0 || stop < 0))
    return RefuseImport(call, "Valkey does not count indexes from the end");
  Path path;
  std::optional<Write> write = SelectArrays(request, call.Arg(2), path);
  const auto trim = [&](Editor& editor, Target& target) {
    const int64_t size = LengthAt(editor, target);
    const int64_t first = size == 0 || start >= size ? size : NearestIndex(start, size);
    const int64_t count =
        first == size ? 0 : std::max<int64_t>(NearestIndex(stop, size) - first + 1, 0);
    editor.Trim(target.places, first, count);
    PackInteger(target.result, count);
  };
  if (write && write->Commit(kTrimEvent, trim))
    write->Reply(path, WithRoot(call.Arg(2)), kNotAnArray);
}

constexpr CommandRow kRows[] = {
    {.name = "json.arrappend",
     .opcode = Opcode::kJsonArrappend,
     .level = kModulesLevel,
     .arity = -4,
     .route = Route::kWrite,
     .effect = Effect::kOwn,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = {1, 1, 1},
     .docs = {"Appends values to each matching array.", "8.0.0", "json",
              "O(S + log N) for each match of size S."},
     .syntax = "key path value [value ...]",
     .handler = JsonArrappend,
     .growth = GrowthByMatches},
    {.name = "json.arrinsert",
     .opcode = Opcode::kJsonArrinsert,
     .level = kModulesLevel,
     .arity = -5,
     .route = Route::kWrite,
     .effect = Effect::kOwn,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = {1, 1, 1},
     .docs = {"Inserts values before an index of each matching array.", "8.0.0", "json",
              "O(S + log N) for each match of size S."},
     .syntax = "key path index value [value ...]",
     .handler = JsonArrinsert,
     .growth = GrowthByMatches},
    {.name = "json.arrpop",
     .opcode = Opcode::kJsonArrpop,
     .level = kModulesLevel,
     .arity = -2,
     .route = Route::kWrite,
     .effect = Effect::kOwn,
     .flags = kFlagWrite,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyAccess | kKeyDelete},
     .docs = {"Removes and returns an element of each matching array, by default the last.",
              "8.0.0", "json", "O(S + log N) for each match of size S."},
     .syntax = "key [path [index]]",
     .handler = JsonArrpop},
    {.name = "json.arrtrim",
     .opcode = Opcode::kJsonArrtrim,
     .level = kModulesLevel,
     .arity = 5,
     .route = Route::kWrite,
     .effect = Effect::kOwn,
     .flags = kFlagWrite,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyDelete},
     .docs = {"Keeps only a range of each matching array.", "8.0.0", "json",
              "O(N), for N removed elements."},
     .syntax = "key path start stop",
     .handler = JsonArrtrim},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> JsonArrayCommands() { return kRows; }

}  // namespace kvorum::store::json
