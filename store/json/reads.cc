// SPDX-License-Identifier: Apache-2.0
//
// The JSON commands that only read.
#include <absl/container/flat_hash_set.h>
#include <algorithm>
#include <vector>

#include "store/command/help.h"
#include "store/command/index.h"
#include "store/command/options.h"
#include "store/json/json_type.h"
#include "store/json/printer.h"
#include "store/json/request.h"

namespace kvorum::store::json {
namespace {

// The text of a reply, within the limits. Each method that returns false has written the error.
class ReplyText {
 public:
  ReplyText(Request& request, const Layout& layout)
      : request_(request),
        layout_(layout),
        most_bytes_(std::min(request.call().most_scratch(), kMaxReplyBytes)) {}
  ReplyText(const ReplyText&) = delete;
  ReplyText& operator=(const ReplyText&) = delete;
  ~ReplyText() { request_.call().Charge(price::Walks(text.size() / 2)); }

  void BeginChild(bool is_first, size_t depth) {
    if (!is_first) text += ',';
    layout_.BreakLine(depth, most_bytes_, text);
  }
  bool Add(Node value, size_t depth) {
    // An error for a value that is too large needs no more than the limit.
    const uint64_t end = text.size() + LeastBytesOf(value);
    if (end > most_bytes_) {
      if (measures()) request_.call().Charge(price::Walks(most_bytes_ / 2));
      return Refuse();
    }
    // A text that doubles near the limit would need three times as much.
    if (end > std::max<uint64_t>(text.capacity(), most_bytes_ / 4))
      text.reserve(most_bytes_ + most_bytes_ / 8);
    Printer(value, layout_, depth).PrintUpTo(most_bytes_, text);
    return text.size() <= most_bytes_ || Refuse();
  }
  bool AddArray(const Matches& matches, size_t depth) {
    text += '[';
    for (const Match& match : matches) {
      BeginChild(&match == matches.data(), depth + 1);
      if (!Add(match.node, depth + 1)) return false;
    }
    if (!matches.empty()) BeginChild(true, depth);
    text += ']';
    return text.size() <= most_bytes_ || Refuse();
  }

  std::string text;
  uint64_t document_bytes = 0;  // of the document that the next values belong to

 private:
  // Only a large document is worth a second walk. A refusal without printing has another price.
  [[nodiscard]] bool measures() const {
    return document_bytes > most_bytes_ / 8 && request_.call().feature_level() >= kJsonScratchLevel;
  }
  [[nodiscard]] uint64_t LeastBytesOf(Node value) const {
    if (measures()) return ExtentOf(value).text_bytes;
    return value.tag() == Tag::kString ? value.text().size() : 0;
  }
  bool Refuse() {
    Call& call = request_.call();
    if (call.ReserveScratch(most_bytes_ + 1))
      call.reply.Error("ERR the JSON reply would exceed 1 GiB");
    return false;
  }

  Request& request_;
  Layout layout_;
  uint64_t most_bytes_;
};

// Appends the matches as an array, or only the first one.
bool AddMatches(Request& request, std::string_view path_text, const Path& path, bool as_array,
                const Document& document, ReplyText& out, size_t depth) {
  Matches matches;
  if (!request.Find(path, document, matches)) return false;
  if (as_array) return out.AddArray(matches, depth);
  if (matches.empty()) ReplyNoMatch(request.call(), WithRoot(path_text));
  return !matches.empty() && out.Add(matches[0].node, depth);
}

// An object with a member for each path. Only if all paths are legacy ones, these are no arrays.
bool AddSeveral(Request& request, std::span<const std::string_view> texts, const Layout& layout,
                const Document& document, ReplyText& out) {
  const bool as_arrays = !std::ranges::all_of(texts, IsLegacy);
  absl::flat_hash_set<std::string_view> seen;
  out.text += '{';
  for (const std::string_view text : texts) {
    if (!seen.insert(text).second) continue;
    Path path;
    if (!request.TakePath(text, path)) return false;
    out.BeginChild(seen.size() == 1, 1);
    PrintQuoted(text, out.text);
    (out.text += ':') += layout.space;
    if (!AddMatches(request, text, path, as_arrays, document, out, 1)) return false;
  }
  out.BeginChild(true, 0);
  out.text += '}';
  return true;
}

void JsonGet(Call& call) {
  Layout layout;
  absl::InlinedVector<std::string_view, 2> texts;
  Options options(call.argv, 2);
  while (options.Next()) {
    if (options.Is("indent")) {
      layout.indent = options.Argument();
    } else if (options.Is("newline")) {
      layout.newline = options.Argument();
    } else if (options.Is("space")) {
      layout.space = options.Argument();
    } else if (!options.Is("noescape")) {  // old clients send it, and it has no effect
      texts.push_back(options.word());
    }
  }
  if (texts.empty()) texts.emplace_back(".");
  Request request(call);
  Path path;
  const Document* document = nullptr;
  if (!options.Finish(call.reply) || !request.TakePath(texts[0], path) ||
      !call.Want(call.Arg(1), document))
    return;
  if (document == nullptr) return call.reply.Null();
  ReplyText out(request, layout);
  out.document_bytes = document->text_bytes();
  if (path.is_root()) out.text.reserve(std::min(document->text_bytes() + 2, call.most_scratch()));
  if (texts.size() == 1 ? AddMatches(request, texts[0], path, !path.is_legacy, *document, out, 0)
                        : AddSeveral(request, texts, layout, *document, out))
    call.reply.Bulk(out.text);
}

void JsonMget(Call& call) {
  Request request(call);
  Path path;
  if (!request.TakePath(call.argv.back(), path)) return;
  // A later key may still cause an error.
  ReplyText out(request, {});
  std::vector<size_t> ends;
  ends.reserve(call.argc() - 2);
  for (const std::string_view key : call.argv.subspan(1, call.argc() - 2)) {
    const Record* const record = call.Lookup(key);
    Matches matches;
    if (record != nullptr && record->type() == Document::kType) {
      const auto& document = static_cast<const Document&>(*record->collection());
      out.document_bytes = document.text_bytes();
      if (!request.Find(path, document, matches)) return;
      if (!path.is_legacy && !out.AddArray(matches, 0)) return;
      if (path.is_legacy && !matches.empty() && !out.Add(matches[0].node, 0)) return;
    }
    ends.push_back(out.text.size());
  }
  call.reply.Array(ends.size());
  size_t begin = 0;
  for (const size_t end : ends) {
    end == begin ? call.reply.Null()
                 : call.reply.Bulk(std::string_view(out.text).substr(begin, end - begin));
    begin = end;
  }
}

// A command with a key, and a path that is the root by default. False: the error was written.
class Read {
 public:
  explicit Read(Call& call, size_t key_at = 1) : request(call), key_at_(key_at) {
    if (call.argc() > key_at + 1) text = call.Arg(key_at + 1);
  }

  // At most `more` arguments may follow the path.
  bool Open(size_t more = 0) {
    Call& call = request.call();
    if (call.argc() > key_at_ + 2 + more) return ReplyWrongArity(call.row(), call.reply), false;
    if (!request.TakePath(text, path) || !call.Want(call.Arg(key_at_), document)) return false;
    if (document != nullptr && !request.Find(path, *document, matches)) return false;
    if (path.is_legacy && matches.size() > 1) matches.resize(1);
    return true;
  }

  // Counts the work for replies that contain the whole values.
  bool MeasureAll(std::vector<Extent>& extents) {
    extents.resize(matches.size());
    for (size_t i = 0; i < matches.size(); ++i) {
      if (!request.Measure(matches[i].node, extents[i])) return false;
    }
    return true;
  }

  // A legacy path must have a match.
  template <class Write>
  void ReplyEach(const Write& write) {
    if (!path.is_legacy) request.call().reply.Array(matches.size());
    for (const Match& match : matches) write(match.node);
  }
  // The same, with null for a match of another kind.
  template <class Write>
  void ReplyEach(Kind kind, const Write& write) {
    ReplyEach([&](Node node) { node.kind() == kind ? write(node) : request.call().reply.Null(); });
  }

  [[nodiscard]] bool LacksMatch() const { return path.is_legacy && matches.empty(); }
  [[nodiscard]] bool IsOtherThan(Kind kind) const {
    return path.is_legacy && matches[0].node.kind() != kind;
  }
  void ReplyWrongKind(std::string_view expected) const {
    request.call().reply.Error("WRONGTYPE wrong type of path value - expected " +
                               std::string(expected) + " but found " +
                               std::string(matches[0].node.TypeName()));
  }

  Request request;
  std::string_view text = ".";
  Path path;
  const Document* document = nullptr;
  Matches matches;

 private:
  size_t key_at_;
};

void JsonType(Call& call) {
  Read read(call);
  if (!read.Open()) return;
  if (call.reply.protocol() == resp::Protocol::kResp3) call.reply.Array(1);
  if (read.document == nullptr || read.LacksMatch()) return call.reply.Null();
  read.ReplyEach([&](Node node) { call.reply.Bulk(node.TypeName()); });
}

// Redis's replies for a missing key, match or kind differ from command to command.
void ReplyNoDocument(Read& read) {
  resp::Reply& reply = read.request.call().reply;
  read.path.is_legacy ? reply.Null() : reply.Error(kErrNoDocument);
}

void ReplySizes(Read& read, Kind kind) {
  if (!read.request.Step(read.matches.size() * 2)) return;
  read.ReplyEach(kind, [&](Node node) {
    const size_t size = kind == Kind::kString ? node.text().size() : node.size();
    read.request.call().reply.Integer(static_cast<int64_t>(size));
  });
}

void JsonStrlen(Call& call) {
  Read read(call);
  if (!read.Open()) return;
  if (read.document == nullptr) return ReplyNoDocument(read);
  if (read.LacksMatch()) return ReplyNoMatch(call, WithRoot(read.text));
  read.IsOtherThan(Kind::kString) ? read.ReplyWrongKind("string") : ReplySizes(read, Kind::kString);
}

void JsonArrlen(Call& call) {
  Read read(call);
  if (!read.Open()) return;
  if (read.document == nullptr) return ReplyNoDocument(read);
  if (read.LacksMatch()) return ReplyNoMatch(call, read.text);
  if (read.IsOtherThan(Kind::kArray)) return ReplyNoMatch(call, read.text, " or not an array");
  ReplySizes(read, Kind::kArray);
}

void JsonObjlen(Call& call) {
  Read read(call);
  if (!read.Open()) return;
  if (read.LacksMatch()) return call.reply.Null();
  if (read.document == nullptr) return ReplyNoMatch(call, read.text, " or not an object");
  read.IsOtherThan(Kind::kObject) ? read.ReplyWrongKind("object") : ReplySizes(read, Kind::kObject);
}

void JsonObjkeys(Call& call) {
  Read read(call);
  if (!read.Open()) return;
  if (read.document == nullptr || read.LacksMatch()) return ReplyNoDocument(read);
  if (read.IsOtherThan(Kind::kObject))
    return ReplyNoMatch(call, WithRoot(read.text), " or not an object");
  for (const Match& match : read.matches) {
    if (match.node.kind() == Kind::kObject && !read.request.Step(2 + match.node.size())) return;
  }
  read.ReplyEach(Kind::kObject, [&](Node object) {
    call.reply.Array(object.size());
    Child member;
    for (Children members(object); call.reply.wanted() && members.Next(member);)
      call.reply.Bulk(member.name);
  });
}

// -1: it is not there. An `end` of 0 is the array's end.
int64_t IndexIn(Node array, Node sought, int64_t start, int64_t end, Evaluator& evaluator) {
  const auto size = static_cast<int64_t>(array.size());
  start = start < 0 ? std::max<int64_t>(size + start, 0) : std::min(start, size - 1);
  end = end < 0 ? size + end : end == 0 ? size : std::min(end, size);
  if (size == 0 || !evaluator.Step(kStepsPerSearch)) return -1;
  Child element;
  for (Children elements(array, start); start < end && evaluator.ok() && elements.Next(element);
       ++start) {
    if (evaluator.AreEqual(sought, element.node, /*strict=*/true)) return start;
  }
  return -1;
}

void JsonArrindex(Call& call) {
  Read read(call);
  std::string sought;
  int64_t start = 0;
  int64_t end = 0;
  if (!read.request.TakeValue(call.Arg(3), sought) ||
      (call.argc() > 4 && !read.request.TakeInteger(call.Arg(4), start)) ||
      (call.argc() > 5 && !read.request.TakeInteger(call.Arg(5), end)) || !read.Open(3))
    return;
  if (read.document == nullptr) return ReplyNoMatch(call, read.text);
  if (read.LacksMatch()) return ReplyNoMatch(call, WithRoot(read.text));
  if (read.IsOtherThan(Kind::kArray)) return read.ReplyWrongKind("array");
  std::vector<int64_t> indexes;
  for (const Match& match : read.matches) {
    if (match.node.kind() != Kind::kArray) continue;
    indexes.push_back(
        IndexIn(match.node, Node(sought.data()), start, end, read.request.evaluator()));
    if (!read.request.Step(1)) return;
  }
  size_t next = 0;
  read.ReplyEach(Kind::kArray, [&](Node /*array*/) { call.reply.Integer(indexes[next++]); });
}

void ReplyAsResp(Node node, resp::Reply& reply) {
  if (node.kind() == Kind::kNull) return reply.Null();
  if (node.kind() == Kind::kBoolean)
    return reply.Simple(node.tag() == Tag::kTrue ? "true" : "false");
  if (node.kind() == Kind::kString) return reply.Bulk(node.text());
  if (node.tag() == Tag::kInteger) return reply.Integer(node.integer());
  if (node.kind() == Kind::kNumber) return reply.Double(node.AsDouble());
  const bool has_names = node.kind() == Kind::kObject;
  reply.Array(1 + node.size() * (has_names ? 2 : 1));
  reply.Simple(has_names ? "{" : "[");
  Child child;
  for (Children children(node); reply.wanted() && children.Next(child);) {
    if (has_names) reply.Bulk(child.name);
    ReplyAsResp(child.node, reply);
  }
}

void JsonResp(Call& call) {
  Read read(call);
  std::vector<Extent> extents;
  if (!read.Open() || !read.MeasureAll(extents)) return;
  if (read.document == nullptr) return call.reply.Null();
  if (read.LacksMatch()) return ReplyNoMatch(call, WithRoot(read.text));
  read.ReplyEach([&](Node node) { ReplyAsResp(node, call.reply); });
}

// Allocations differ between nodes, so this is the size that memory limits count.
void JsonMemory(Call& call) {
  Read read(call, 2);
  std::vector<Extent> extents;
  if (!read.Open() || !read.MeasureAll(extents)) return;
  if (read.document == nullptr && read.path.is_legacy) return call.reply.Integer(0);
  if (read.LacksMatch()) return ReplyNoMatch(call, WithRoot(read.text));
  size_t next = 0;
  read.ReplyEach([&](Node /*node*/) {
    call.reply.Integer(static_cast<int64_t>(extents[next++].DataBytes()));
  });
}

constexpr CommandRow kDebugRows[] = {
    {.name = "json.debug|memory",
     .level = kModulesLevel,
     .arity = -3,
     .route = Route::kRead,
     .flags = kFlagReadonly,
     .keys = {2, 2, 1},
     .docs = {"Returns the size that memory limits count for each match.", "8.0.0", "json",
              "O(S + log N) for each match of size S."},
     .syntax = "key [path]",
     .handler = JsonMemory},
    {.name = "json.debug|help",
     .level = kModulesLevel,
     .arity = 2,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagNoScript | kAclNoData,
     .scope = Scope::kConnection,
     .docs = {"Lists the subcommands.", "8.0.0", "json", "O(1)"},
     .handler = StoreHelp},
};
static_assert(ValidRows(kDebugRows));

constexpr CommandRow kRows[] = {
    {.name = "json.get",
     .level = kModulesLevel,
     .arity = -2,
     .route = Route::kRead,
     .flags = kFlagReadonly,
     .keys = {1, 1, 1},
     .docs = {"Returns the values at the paths as JSON text.", "8.0.0", "json",
              "O(S + log N) for each match of size S."},
     .syntax = "key [INDENT indent] [NEWLINE newline] [SPACE space] [path [path ...]]",
     .handler = JsonGet},
    {.name = "json.mget",
     .level = kModulesLevel,
     .arity = -3,
     .route = Route::kRead,
     .flags = kFlagReadonly,
     .keys = {1, -2, 1},
     .docs = {"Returns the values at one path in several documents.", "8.0.0", "json",
              "O(S + log N) for each match of size S."},
     .syntax = "key [key ...] path",
     .handler = JsonMget,
     .merge = Merge::kByPosition},
    {.name = "json.type",
     .level = kModulesLevel,
     .arity = -2,
     .route = Route::kRead,
     .flags = kFlagReadonly,
     .keys = {1, 1, 1},
     .docs = {"Returns the JSON type of each match.", "8.0.0", "json", "O(log N) for each match."},
     .syntax = "key [path]",
     .handler = JsonType},
    {.name = "json.strlen",
     .level = kModulesLevel,
     .arity = -2,
     .route = Route::kRead,
     .flags = kFlagReadonly,
     .keys = {1, 1, 1},
     .docs = {"Returns the length of each matching string, in bytes.", "8.0.0", "json",
              "O(log N) for each match."},
     .syntax = "key [path]",
     .handler = JsonStrlen},
    {.name = "json.arrlen",
     .level = kModulesLevel,
     .arity = -2,
     .route = Route::kRead,
     .flags = kFlagReadonly,
     .keys = {1, 1, 1},
     .docs = {"Returns the length of each matching array.", "8.0.0", "json",
              "O(log N) for each match."},
     .syntax = "key [path]",
     .handler = JsonArrlen},
    {.name = "json.objlen",
     .level = kModulesLevel,
     .arity = -2,
     .route = Route::kRead,
     .flags = kFlagReadonly,
     .keys = {1, 1, 1},
     .docs = {"Counts the members of each matching object.", "8.0.0", "json",
              "O(log N) for each match."},
     .syntax = "key [path]",
     .handler = JsonObjlen},
    {.name = "json.objkeys",
     .level = kModulesLevel,
     .arity = -2,
     .route = Route::kRead,
     .flags = kFlagReadonly,
     .keys = {1, 1, 1},
     .docs = {"Lists the names in each matching object.", "8.0.0", "json", "O(N), for N names."},
     .syntax = "key [path]",
     .handler = JsonObjkeys},
    {.name = "json.arrindex",
     .level = kModulesLevel,
     .arity = -4,
     .route = Route::kRead,
     .flags = kFlagReadonly,
     .keys = {1, 1, 1},
     .docs = {"Finds the first index of a value in each matching array.", "8.0.0", "json",
              "O(N), for N elements."},
     .syntax = "key path value [start:integer [stop:integer]]",
     .handler = JsonArrindex},
    {.name = "json.resp",
     .level = kModulesLevel,
     .arity = -2,
     .route = Route::kRead,
     .flags = kFlagReadonly,
     .keys = {1, 1, 1},
     .docs = {"Returns the matches as nested RESP replies.", "8.0.0", "json",
              "O(S + log N) for each match of size S."},
     .syntax = "key [path]",
     .handler = JsonResp},
    {.name = "json.debug",
     .level = kModulesLevel,
     .arity = -2,
     .route = Route::kRead,
     .docs = {"Inspects JSON documents.", "8.0.0", "json", "That of the subcommand."},
     .subcommand_rows = kDebugRows,
     .subcommand_count = std::size(kDebugRows)},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> JsonReadCommands() { return kRows; }

}  // namespace kvorum::store::json
