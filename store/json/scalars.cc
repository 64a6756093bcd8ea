// SPDX-License-Identifier: Apache-2.0
//
// The JSON commands that change numbers, booleans and strings.
#include <cmath>

#include "store/command/index.h"
#include "store/command/opcode.h"
#include "store/command/same_math.h"
#include "store/json/json_type.h"
#include "store/json/printer.h"
#include "store/json/write.h"

namespace kvorum::store::json {
namespace {

constexpr KeyEvent kIncrbyEvent{"json.numincrby", 'd'};
constexpr KeyEvent kMultbyEvent{"json.nummultby", 'd'};
constexpr KeyEvent kPowbyEvent{"json.numpowby", 'd'};
constexpr KeyEvent kToggleEvent{"json.toggle", 'd'};
constexpr KeyEvent kStrappendEvent{"json.strappend", 'd'};

// False: the result overflows.
bool WholePower(int64_t base, int64_t exponent, int64_t& power) {
  for (power = 1; exponent > 0; exponent /= 2) {
    if (exponent % 2 == 1 && __builtin_mul_overflow(power, base, &power)) return false;
    if (exponent > 1 && __builtin_mul_overflow(base, base, &base)) return false;
  }
  return true;
}

// Packs the result. Returns the error, or "".
std::string_view Calculate(const KeyEvent& operation, Node a, Node b, std::string& out) {
  const bool adds = &operation == &kIncrbyEvent;
  const bool multiplies = &operation == &kMultbyEvent;
  if (a.tag() == Tag::kInteger && b.tag() == Tag::kInteger &&
      (adds || multiplies || b.integer() >= 0)) {
    int64_t result = 0;
    const bool overflows = adds         ? __builtin_add_overflow(a.integer(), b.integer(), &result)
                           : multiplies ? __builtin_mul_overflow(a.integer(), b.integer(), &result)
                                        : !WholePower(a.integer(), b.integer(), result);
    PackInteger(out, result);
    return overflows ? "ERR numeric overflow" : "";
  }
  const double x = a.AsDouble();
  const double y = b.AsDouble();
  const double result = adds ? x + y : multiplies ? x * y : SamePow(x, y);
  PackDouble(out, result);
  return std::isfinite(result) ? "" : "ERR result is not a number";
}

void ReplyNumbers(Call& call, Path& path, Write& write) {
  // RESP3 has numbers, and always an array of them.
  if (call.reply.protocol() == resp::Protocol::kResp3) {
    path.is_legacy = false;
    return write.Reply(path, {}, {});
  }
  if (path.is_legacy) {
    const Target* const last = write.LastWanted();
    if (last == nullptr)
      return ReplyNoMatch(call, WithRoot(call.Arg(2)), " or does not contains a number");
    return call.reply.Bulk(TextOf(Node(last->result.data())));
  }
  if (!call.reply.wanted()) return;
  std::string text = "[";
  for (const Target& target : write.targets()) {
    if (text.size() > 1) text += ',';
    text += target.is_wanted ? TextOf(Node(target.result.data())) : "null";
  }
  call.reply.Bulk(text += ']');
}

void ChangeNumbers(Call& call, const KeyEvent& operation) {
  constexpr Extent kLongestNumber{.text_bytes = 24};
  Request request(call);
  Path path;
  std::string operand;
  if (!request.TakePath(call.Arg(2), path) || !request.TakeValue(call.Arg(3), operand)) return;
  if (Node(operand.data()).kind() != Kind::kNumber) return call.reply.Error("ERR bad input number");
  const Document* const document = FindToChange(call, call.Arg(1));
  if (document == nullptr) return;
  Write write(request, *document);
  if (!write.Select(path.query.segments)) return;
  write.Want(Kind::kNumber);
  for (Target& target : write.targets()) {
    if (!target.is_wanted) continue;
    if (call.imports() && &operation == &kPowbyEvent && target.node.tag() == Tag::kInteger &&
        Node(operand.data()).AsDouble() < 0)
      return RefuseImport(call, "Redis may have truncated the power");
    const std::string_view error =
        Calculate(operation, target.node, Node(operand.data()), target.result);
    if (!error.empty()) return call.reply.Error(error);
  }
  const auto replace = [](Editor& editor, Target& target) {
    editor.Replace(target.places, target.result);
  };
  if (write.Add(kLongestNumber, 0) && write.Commit(operation, replace))
    ReplyNumbers(call, path, write);
}

void JsonNumincrby(Call& call) { ChangeNumbers(call, kIncrbyEvent); }
void JsonNummultby(Call& call) { ChangeNumbers(call, kMultbyEvent); }
void JsonNumpowby(Call& call) { ChangeNumbers(call, kPowbyEvent); }

void JsonToggle(Call& call) {
  Request request(call);
  Path path;
  const Document* const document =
      request.TakePath(call.Arg(2), path) ? FindToChange(call, call.Arg(1)) : nullptr;
  if (document == nullptr) return;
  Write write(request, *document);
  if (!write.Select(path.query.segments)) return;
  write.Want(Kind::kBoolean);
  const auto toggle = [&path](Editor& editor, Target& target) {
    const bool is_true = editor.document().At(target.places).tag() == Tag::kFalse;
    std::string value;
    PackBoolean(value, is_true);
    editor.Replace(target.places, value);
    path.is_legacy ? PackString(target.result, is_true ? "true" : "false")
                   : PackInteger(target.result, is_true ? 1 : 0);
  };
  if (write.Add({.text_bytes = 1}, 0) && write.Commit(kToggleEvent, toggle))
    write.Reply(path, WithRoot(call.Arg(2)), " or not a bool");
}

void JsonStrappend(Call& call) {
  if (call.argc() > 4) return ReplyWrongArity(call.row(), call.reply);
  const std::string_view path_text = call.argc() == 4 ? call.Arg(2) : ".";
  Request request(call);
  Path path;
  std::string suffix;
  if (!request.TakePath(path_text, path) || !request.TakeValue(call.argv.back(), suffix)) return;
  const Node more(suffix.data());
  if (more.kind() != Kind::kString)
    return call.reply.Error("WRONGTYPE wrong type of path value - expected string but found " +
                            std::string(more.TypeName()));
  const Document* const document = FindToChange(call, call.Arg(1));
  if (document == nullptr) return;
  Write write(request, *document);
  if (!write.Select(path.query.segments)) return;
  write.Want(Kind::kString);
  for (Target& target : write.targets()) {
    if (!target.is_wanted) continue;
    const size_t bytes = target.node.text().size() + more.text().size();
    // The string is built, put into its item, and copied into a leaf.
    if (!call.ReserveScratch(3 * bytes)) return;
    call.Charge(4 * price::Copy(bytes));
    PackUnsigned(target.result, bytes);
  }
  const auto append = [&suffix](Editor& editor, Target& target) {
    editor.AppendText(target.places, suffix);
  };
  if (write.Add({.text_bytes = ScalarBytes(more)}, 0) && write.Commit(kStrappendEvent, append))
    write.Reply(path, WithRoot(path_text), " or not a string");
}

constexpr CommandRow kRows[] = {
    {.name = "json.numincrby",
     .opcode = Opcode::kJsonNumincrby,
     .level = kModulesLevel,
     .arity = 4,
     .route = Route::kWrite,
     .effect = Effect::kOwn,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyAccess | kKeyUpdate},
     .docs = {"Adds to each matching number.", "8.0.0", "json", "O(log N) for each match."},
     .syntax = "key path value:double",
     .handler = JsonNumincrby},
    {.name = "json.nummultby",
     .opcode = Opcode::kJsonNummultby,
     .level = kModulesLevel,
     .arity = 4,
     .route = Route::kWrite,
     .effect = Effect::kOwn,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyAccess | kKeyUpdate},
     .docs = {"Multiplies each matching number.", "8.0.0", "json", "O(log N) for each match."},
     .syntax = "key path value:double",
     .handler = JsonNummultby},
    {.name = "json.numpowby",
     .opcode = Opcode::kJsonNumpowby,
     .level = kModulesLevel,
     .arity = 4,
     .route = Route::kWrite,
     .effect = Effect::kOwn,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyAccess | kKeyUpdate},
     .docs = {"Raises each matching number to a power.", "8.0.0", "json",
              "O(log N) for each match."},
     .syntax = "key path value:double",
     .handler = JsonNumpowby},
    {.name = "json.toggle",
     .opcode = Opcode::kJsonToggle,
     .level = kModulesLevel,
     .arity = 3,
     .route = Route::kWrite,
     .effect = Effect::kOwn,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyAccess | kKeyUpdate},
     .docs = {"Inverts each matching boolean.", "8.0.0", "json", "O(log N) for each match."},
     .syntax = "key path",
     .handler = JsonToggle},
    {.name = "json.strappend",
     .opcode = Opcode::kJsonStrappend,
     .level = kModulesLevel,
     .arity = -3,
     .route = Route::kWrite,
     .effect = Effect::kOwn,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = {1, 1, 1},
     .docs = {"Appends a JSON string to each matching string.", "8.0.0", "json",
              "O(S + log N) for each match of size S."},
     .syntax = "key [path] value",
     .handler = JsonStrappend,
     .growth = GrowthByMatches},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> JsonScalarCommands() { return kRows; }

}  // namespace kvorum::store::json
