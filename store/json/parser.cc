// SPDX-License-Identifier: Apache-2.0
#include "store/json/parser.h"

#include <algorithm>
#include <bitset>

#include "store/json/limits.h"
#include "store/json/packed.h"
#include "store/json/printer.h"
#include "store/json/scanner.h"

namespace kvorum::store::json {
namespace {

class TextParser {
 public:
  TextParser(std::string_view text, std::string& out, Scratch& scratch)
      : in_(text),
        out_(out),
        scratch_(scratch),
        most_bytes_(scratch.most_packed_bytes()),
        movable_bytes_(kMovesPerByte * text.size() + kAlwaysMovableBytes) {}

  Parsed<> Run(Extent* extent) {
    const size_t begin = out_.size();
    TakeValue(0);
    if (!in_.rest().empty()) in_.Fail("expected the end of the text");
    if (in_.ok() && !scratch_.TakeValue(out_, begin)) in_.Fail(kNoMemory);
    if (!in_.ok()) return std::unexpected("ERR invalid JSON " + in_.Fault());
    if (extent != nullptr) *extent = has_dropped_ ? ExtentOf(Node(out_.data() + begin)) : extent_;
    return {};
  }

 private:
  // Repeated names at each level would copy the innermost values again and again.
  static constexpr size_t kMovesPerByte = 16;
  static constexpr size_t kAlwaysMovableBytes = size_t{16} << 20;

  static constexpr std::string_view kNoMemory = "too little memory";

  // A bit for each name so far. Most objects show by it that they repeat none.
  using NameFilter = std::bitset<512>;

  // With the blanks around it.
  void TakeValue(size_t depth) {
    in_.SkipBlanks();
    const char first = in_.Peek();
    ++extent_.values;
    if (out_.size() > most_bytes_ && !scratch_.AllowsPacked(out_.size())) {
      in_.Fail(kNoMemory);
    } else if (first == '"') {
      PutTag(out_, Tag::kString);
      TakeText();
    } else if (first != '[' && first != '{') {
      TakeScalar();
    } else if (depth == kMaxDepth) {
      in_.Fail("arrays and objects may be nested 128 deep");
    } else {
      TakeContainer(first == '{', depth + 1);
    }
    in_.SkipBlanks();
  }

  std::string_view TakeText() {
    const std::string_view text = in_.String('"', room_);
    PutString(out_, text);
    extent_.text_bytes += room_.empty() ? text.size() + 2 : QuotedBytes(text);
    return text;
  }

  // Only a double may be printed in another form than it has in the text.
  void TakeScalar() {
    const size_t begin = out_.size();
    const size_t left = in_.rest().size();
    in_.Scalar(out_);
    if (!in_.ok()) return;
    const Node scalar(out_.data() + begin);
    extent_.text_bytes +=
        scalar.tag() == Tag::kDouble ? ScalarBytes(scalar) : left - in_.rest().size();
  }

  // False: the name is certainly new.
  bool TakeName(NameFilter& names) {
    in_.SkipBlanks();
    if (in_.Peek() != '"') return in_.Fail("expected a name in double quotes"), false;
    const std::string_view name = TakeText();
    in_.SkipBlanks();
    if (!in_.Take(':')) in_.Fail("expected a colon");
    const auto byte = [name](size_t at) { return size_t{static_cast<uint8_t>(name[at])}; };
    const size_t hash = name.empty() ? 0 : 67 * name.size() + 19 * byte(0) + byte(name.size() - 1);
    const bool may_repeat = names[hash % names.size()];
    names[hash % names.size()] = true;
    return may_repeat;
  }

  // Calls would cost more than the work on short tokens, so they are inlined.
  [[gnu::flatten]] void TakeContainer(bool is_object, size_t depth) {
    const char closer = is_object ? '}' : ']';
    const size_t begin = BeginContainer(out_, is_object ? Tag::kObject : Tag::kArray);
    extent_.depth = std::max(extent_.depth, depth);
    extent_.text_bytes += 2;
    in_.Skip(1);
    in_.SkipBlanks();
    if (in_.Take(closer)) return;
    size_t count = 0;
    NameFilter names;
    bool may_repeat = false;
    do {
      if (is_object) may_repeat |= TakeName(names);
      TakeValue(depth);
      ++count;
    } while (in_.Take(','));
    if (!in_.Take(closer)) return in_.Fail("expected a comma or a closing bracket");
    extent_.text_bytes += (is_object ? 2 * count : count) - 1;  // commas and colons
    if (!may_repeat) return EndContainer(out_, begin, count);
    if (!scratch_.AllowsObject(out_.size(), count)) return in_.Fail(kNoMemory);
    const size_t moved = EndObject(out_, begin, count);
    if (moved > movable_bytes_) return in_.Fail("too many nested objects repeat a name");
    movable_bytes_ -= moved;
    has_dropped_ |= moved > 0;
  }

  Scanner in_;
  std::string& out_;
  Scratch& scratch_;
  uint64_t most_bytes_;
  std::string room_;
  size_t movable_bytes_;
  Extent extent_;
  bool has_dropped_ = false;  // extent_ includes values of repeated names
};

}  // namespace

Parsed<> Parse(std::string_view text, std::string& out, Extent* extent) {
  Scratch unlimited;
  return Parse(text, out, extent, unlimited);
}

Parsed<> Parse(std::string_view text, std::string& out, Extent* extent, Scratch& scratch) {
  // This also keeps the lengths of containers within 32 bits.
  if (text.size() > kMaxTextBytes)
    return std::unexpected("ERR a JSON document can have 512 MiB of text");
  if (out.empty()) out.reserve(text.size() + 4 * kContainerHeaderBytes);
  return TextParser(text, out, scratch).Run(extent);
}

}  // namespace kvorum::store::json
