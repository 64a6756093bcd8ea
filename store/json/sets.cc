// SPDX-License-Identifier: Apache-2.0
//
// The JSON commands that set or remove values of any kind.
#include <algorithm>
#include <map>
#include <vector>

#include "store/command/index.h"
#include "store/command/new_value.h"
#include "store/command/opcode.h"
#include "store/command/options.h"
#include "store/json/json_type.h"
#include "store/json/narrow_float.h"
#include "store/json/printer.h"
#include "store/json/write.h"

namespace kvorum::store::json {
namespace {

constexpr KeyEvent kSetEvent{"json.set", 'd'};
constexpr KeyEvent kMsetEvent{"json.mset", 'd'};
constexpr KeyEvent kMergeEvent{"json.merge", 'd'};
constexpr KeyEvent kDelEvent{"json.del", 'd'};
constexpr KeyEvent kClearEvent{"json.clear", 'd'};
constexpr std::string_view kErrNotAtRoot = "ERR new objects must be created at the root";

// Puts one value at a path. Each method that returns false has written the error.
class Assignment {
 public:
  struct Options {
    bool may_replace = true;
    bool may_add = true;
    bool merges = false;
  };

  Assignment(Request& request, Options options) : request_(request), options_(options) {}

  bool Parse(std::string_view path_text, std::string_view value_text) {
    return request_.TakePath(path_text, path) && request_.TakeValue(value_text, value, &extent);
  }

  // `document` is null for a new key.
  bool Plan(const Document* document) {
    Call& call = request_.call();
    write_.reset();
    adds_member_ = false;
    assigns_ = path.is_root() &&
               (document == nullptr ? options_.may_add : options_.may_replace && !options_.merges);
    if (assigns_ && extent.text_bytes > kMaxTextBytes)
      return call.reply.Error("ERR a JSON document can have 512 MiB of text"), false;
    if (document == nullptr && options_.may_add && !assigns_)
      return call.reply.Error(kErrNotAtRoot), false;
    if (assigns_ || document == nullptr) return true;
    write_.emplace(request_, *document);
    if (!write_->Select(path.query.segments,
                        options_.merges ? Write::Nested::kKeep : Write::Nested::kDrop) ||
        !write_->AllowsAnyOrder())
      return false;
    if (MayImportFromValkey(call) && !path.query.is_singular && !options_.merges &&
        path.query.segments.back().is_singular())
      return RefuseImport(call, "Valkey adds members to all matching objects"), false;
    if (write_->targets().empty()) return !options_.may_add || PlanNewMember(*document);
    if (options_.may_replace) return write_->Add(extent, 0) && CountMerges();
    write_.reset();
    return true;
  }

  // Whether the value's place or its parent exists.
  [[nodiscard]] bool has_place() { return assigns_ || (write_ && !write_->targets().empty()); }
  [[nodiscard]] bool has_effect() const {
    return assigns_ || (write_ && write_->LastWanted() != nullptr);
  }
  [[nodiscard]] uint64_t growth() const {
    return assigns_ ? extent.DataBytes() : write_ ? write_->growth() : 0;
  }

  void Apply(Editor& editor) {
    if (assigns_) return editor.Assign(value, extent);
    if (!write_) return;
    write_->Apply(editor, [this](Editor& to, Target& target) {
      if (adds_member_) return to.AddMember(target.places, LastSelector().name, value);
      options_.merges ? to.Merge(target.places, Node(value.data()))
                      : to.Replace(target.places, value);
    });
  }

  Path path;
  std::string value;
  Extent extent;

 private:
  [[nodiscard]] const PathSelector& LastSelector() const {
    return path.query.segments.back().selectors[0];
  }

  // Each member of a patch is searched from the root.
  bool CountMerges() {
    if (!options_.merges) return true;
    const uint64_t members = MembersIn(Node(value.data()));
    return std::ranges::all_of(write_->targets(), [&](const Target& target) {
      return request_.Step(members * (1 + (target.places.size() + extent.depth) / 2) *
                           kStepsPerSearch);
    });
  }

  static uint64_t MembersIn(Node patch) {
    uint64_t count = 0;
    if (patch.kind() != Kind::kObject) return count;
    Child member;
    for (Children members(patch); members.Next(member);) count += 1 + MembersIn(member.node);
    return count;
  }

  bool PlanNewMember(const Document& document) {
    resp::Reply& reply = request_.call().reply;
    if (!path.query.is_singular) return reply.Error("Err wrong static path"), false;
    if (LastSelector().kind == PathSelector::Kind::kIndex)
      return reply.Error("ERR array index out of range"), false;
    write_.emplace(request_, document);
    if (!write_->Select(std::span(path.query.segments).first(path.query.segments.size() - 1)))
      return false;
    write_->Want(Kind::kObject);
    adds_member_ = true;
    Extent member = extent;
    member.text_bytes += QuotedBytes(LastSelector().name) + 2;
    return write_->Add(member, 1);
  }

  Request& request_;
  Options options_;
  bool assigns_ = false;  // the value becomes the root
  bool adds_member_ = false;
  std::optional<Write> write_;
};

// valkey-json clears the TTL when it replaces the root. False: the error was written.
bool FollowSourceOnTtl(Call& call, std::string_view key) {
  const Record* const record = call.Find(key);
  if (!MayImportFromValkey(call) || record == nullptr || !record->has_deadline()) return true;
  if (call.source_kind() != SourceKind::kValkey)
    return RefuseImport(call, "only Redis keeps the TTL"), false;
  call.WritableDb().Remove(key);
  return true;
}

void Assign(Call& call, Assignment& assignment, const KeyEvent& event) {
  const std::string_view key = call.Arg(1);
  const Document* old = nullptr;
  if (!call.WantFrom(call.FindForWrite(key), old) || !assignment.Plan(old)) return;
  if (!assignment.has_effect()) return call.reply.Null();
  Edited<Document> document;
  if (!call.Reserve(assignment.growth()) ||
      (assignment.path.is_root() && &event == &kSetEvent && !FollowSourceOnTtl(call, key)) ||
      !call.EditOrCreate(key, document))
    return;
  Editor editor(call, key, *document);
  assignment.Apply(editor);
  document.End();
  call.Report(event, key);
  editor.Replicate(call);
  call.reply.Ok();
}

// Rounds the doubles in arrays that have only numbers. False: one is beyond the type's range.
bool RoundArrays(Node node, FloatType type, std::string& value) {
  if (!node.is_container()) return true;
  bool has_only_numbers = node.kind() == Kind::kArray;
  Child child;
  for (Children children(node); children.Next(child);) {
    has_only_numbers &= child.node.kind() == Kind::kNumber;
    if (!RoundArrays(child.node, type, value)) return false;
  }
  for (Children children(node); has_only_numbers && children.Next(child);) {
    if (child.node.tag() != Tag::kDouble) continue;
    const std::optional<double> rounded = ShortestIn(type, child.node.AsDouble());
    if (!rounded) return false;
    std::memcpy(&value[child.node.bytes().data() - value.data() + 1], &*rounded, sizeof(double));
  }
  return true;
}

void JsonSet(Call& call) {
  constexpr std::pair<std::string_view, FloatType> kFloatTypes[] = {
      {"fp16", kFloat16}, {"bf16", kBfloat16}, {"fp32", kFloat32}, {"fp64", kFloat64}};
  Assignment::Options wanted;
  std::optional<FloatType> float_type;
  Options options(call.argv, 4);
  while (options.Next()) {
    if ((options.Is("nx") || options.Is("xx")) && wanted.may_add && wanted.may_replace) {
      (options.Is("nx") ? wanted.may_replace : wanted.may_add) = false;
    } else if (options.Is("fpha") && options.Next()) {
      for (const auto& [name, type] : kFloatTypes) {
        if (options.Is(name)) float_type = type;
      }
      if (!float_type) options.Fail("ERR FPHA takes FP16, BF16, FP32 or FP64");
    } else {
      options.Syntax();
    }
  }
  Request request(call);
  Assignment assignment(request, wanted);
  if (!options.Finish(call.reply) || !assignment.Parse(call.Arg(2), call.Arg(3))) return;
  if (float_type) {
    if (!request.Step(assignment.value.size())) return;
    if (!RoundArrays(Node(assignment.value.data()), *float_type, assignment.value))
      return call.reply.Error("ERR a number is beyond the range of the FPHA type");
    assignment.extent = ExtentOf(Node(assignment.value.data()));
  }
  Assign(call, assignment, kSetEvent);
}

void JsonMerge(Call& call) {
  Request request(call);
  Assignment assignment(request, {.merges = true});
  if (assignment.Parse(call.Arg(2), call.Arg(3))) Assign(call, assignment, kMergeEvent);
}

// A key's document while JSON.MSET may still fail.
struct Draft {
  Draft(Call& call, std::string_view key, const Document* old)
      : document(MakeValue<Document>(call)), editor(call, key, *document) {
    if (old != nullptr) const_cast<Document*>(old)->ShareTo(*document);
  }

  NewValue<Document> document;
  Editor editor;
  bool replaces_root = false;
};

bool CheckTriples(Argv argv, FeatureLevel /*level*/, resp::Reply& error) {
  if (argv.size() % 3 != 1) error.Error("ERR wrong number of arguments for 'json.mset' command");
  return argv.size() % 3 == 1;
}

void JsonMset(Call& call) {
  if (!CheckTriples(call.argv, call.feature_level(), call.reply)) return;
  Request request(call);
  std::map<std::string_view, Draft> drafts;
  uint64_t growth = 0;
  for (size_t at = 1; at < call.argc(); at += 3) {
    const std::string_view key = call.Arg(at);
    Assignment assignment(request, {});
    const Document* old = nullptr;
    // As in Redis, a path without a match before the command is skipped.
    if (!assignment.Parse(call.Arg(at + 1), call.Arg(at + 2)) ||
        !call.WantFrom(call.FindForWrite(key), old) || !assignment.Plan(old))
      return;
    if (!(drafts.contains(key) ? assignment.has_place() : assignment.has_effect())) continue;
    const auto [draft, is_new] = drafts.try_emplace(key, call, key, old);
    if (!is_new && call.imports() && !assignment.path.query.is_singular)
      return RefuseImport(call, "its path may have had other matches there");
    if (!is_new && !assignment.Plan(draft->second.document.get())) return;
    growth += assignment.growth();
    if (!call.Reserve(growth) || !call.ReserveItems(4 * drafts.size())) return;
    assignment.Apply(draft->second.editor);
    draft->second.replaces_root |= assignment.path.is_root();
  }
  for (auto& [key, draft] : drafts) {
    Edited<Document> document;
    if ((draft.replaces_root && !FollowSourceOnTtl(call, key)) || !call.EditOrCreate(key, document))
      return;
    draft.document->ShareTo(*document);
    document.End();
    call.Report(kMsetEvent, key);
    draft.editor.Replicate(call);
  }
  call.reply.Ok();
}

// For JSON.DEL and JSON.CLEAR. False: the error was written.
bool TakeOptionalPath(Request& request, Path& path) {
  Call& call = request.call();
  if (call.argc() > 3) return ReplyWrongArity(call.row(), call.reply), false;
  return request.TakePath(call.argc() == 3 ? call.Arg(2) : "$", path);
}

void RemoveDocument(Call& call) {
  call.WritableDb().Remove(call.Arg(1));
  call.Report(kDelEvent, call.Arg(1));
  call.Report(events::kDel, call.Arg(1));
  call.Replicate({"DEL", call.Arg(1)});
}

void JsonDel(Call& call) {
  Request request(call);
  Path path;
  const Document* document = nullptr;
  if (!TakeOptionalPath(request, path) || !call.WantFrom(call.FindForWrite(call.Arg(1)), document))
    return;
  if (document == nullptr) return call.reply.Integer(0);
  if (path.is_root()) return RemoveDocument(call), call.reply.Integer(1);
  Write write(request, *document);
  if (!write.Select(path.query.segments, Write::Nested::kDrop) ||
      !write.Commit(kDelEvent, [](Editor& editor, Target& target) { editor.Erase(target.places); }))
    return;
  // Redis 8 removes a document that has become empty.
  if (call.imports() && !write.targets().empty() && document->root().size() == 0) {
    if (call.source_kind() <= SourceKind::kUnknown)
      return RefuseImport(call, "only Redis 8 removes an emptied key");
    if (call.source_kind() == SourceKind::kRedis8) RemoveDocument(call);
  }
  call.reply.Integer(std::ssize(write.targets()));
}

void JsonClear(Call& call) {
  Request request(call);
  Path path;
  const Document* const document =
      TakeOptionalPath(request, path) ? FindToChange(call, call.Arg(1)) : nullptr;
  if (document == nullptr) return;
  Write write(request, *document);
  if (!write.Select(path.query.segments, Write::Nested::kDrop)) return;
  int64_t cleared = 0;
  for (Target& target : write.targets()) {
    const Node node = target.node;
    if (MayImportFromValkey(call) &&
        (node.kind() == Kind::kString || node.kind() == Kind::kBoolean))
      return RefuseImport(call, "Valkey also clears strings and booleans");
    target.is_wanted = node.is_container() ? node.size() > 0
                                           : node.kind() == Kind::kNumber && node.AsDouble() != 0;
    if (!target.is_wanted) continue;
    ++cleared;
    if (node.kind() == Kind::kNumber) PackInteger(target.result, 0);
    if (node.is_container())
      BeginContainer(target.result, node.kind() == Kind::kArray ? Tag::kArray : Tag::kObject);
  }
  if (write.Commit(kClearEvent, [](Editor& editor, Target& target) {
        editor.Replace(target.places, target.result);
      }))
    call.reply.Integer(cleared);
}

constexpr CommandRow kRows[] = {
    {.name = "json.set",
     .opcode = Opcode::kJsonSet,
     .level = kModulesLevel,
     .arity = -4,
     .route = Route::kWrite,
     .effect = Effect::kOwn,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = {1, 1, 1},
     .docs = {"Sets the values at a path, or adds a member.", "8.0.0", "json",
              "O(S + log N) for each match of size S."},
     .syntax = "key path value [NX | XX] [FPHA <FP16 | BF16 | FP32 | FP64>]",
     .handler = JsonSet,
     .growth = GrowthByMatches},
    {.name = "json.mset",
     .opcode = Opcode::kJsonMset,
     .level = kModulesLevel,
     .arity = -4,
     .route = Route::kWrite,
     .effect = Effect::kOwn,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = {1, -1, 3},
     .docs = {"Sets values in several documents at once.", "8.0.0", "json",
              "O(S + log N) for each match of size S."},
     .syntax = "key path value [key path value ...]",
     .handler = JsonMset,
     .check = CheckTriples,
     .growth = GrowthByMatches,
     .merge = Merge::kOk},
    {.name = "json.merge",
     .opcode = Opcode::kJsonMerge,
     .level = kModulesLevel,
     .arity = 4,
     .route = Route::kWrite,
     .effect = Effect::kOwn,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = {1, 1, 1},
     .docs = {"Applies a merge patch (RFC 7386) to each match.", "8.0.0", "json",
              "O(S + log N) for each match of size S."},
     .syntax = "key path value",
     .handler = JsonMerge,
     .growth = GrowthByMatches},
    {.name = "json.del",
     .opcode = Opcode::kJsonDel,
     .level = kModulesLevel,
     .arity = -2,
     .route = Route::kWrite,
     .effect = Effect::kOwn,
     .flags = kFlagWrite,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyDelete},
     .docs = {"Deletes the matches, or the key for the root.", "8.0.0", "json",
              "O(S + log N) for each match of size S."},
     .syntax = "key [path]",
     .handler = JsonDel},
    {.name = "json.forget",
     .opcode = Opcode::kJsonForget,
     .level = kModulesLevel,
     .arity = -2,
     .route = Route::kWrite,
     .effect = Effect::kOwn,
     .flags = kFlagWrite,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyDelete},
     .docs = {"Another name of JSON.DEL.", "8.0.0", "json",
              "O(S + log N) for each match of size S."},
     .syntax = "key [path]",
     .handler = JsonDel},
    {.name = "json.clear",
     .opcode = Opcode::kJsonClear,
     .level = kModulesLevel,
     .arity = -2,
     .route = Route::kWrite,
     .effect = Effect::kOwn,
     .flags = kFlagWrite,
     .keys = {1, 1, 1},
     .docs = {"Empties the matching arrays and objects, and sets numbers to 0.", "8.0.0", "json",
              "O(S + log N) for each match of size S."},
     .syntax = "key [path]",
     .handler = JsonClear},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> JsonSetCommands() { return kRows; }

}  // namespace kvorum::store::json
