// SPDX-License-Identifier: Apache-2.0
#include "store/json/cbor.h"

#include <algorithm>
#include <optional>

#include "store/json/limits.h"
#include "store/json/narrow_float.h"
#include "store/json/packed.h"
#include "store/json/utf8.h"

namespace kvorum::store::json {
namespace {

class CborParser {
 public:
  CborParser(std::string_view bytes, uint64_t most_bytes, std::string& out, Scratch& scratch)
      : in_(bytes),
        most_bytes_(std::min<uint64_t>(most_bytes, INT32_MAX)),
        out_(out),
        scratch_(scratch) {}

  bool Run() { return TakeValue(0) && in_.Done() && scratch_.TakeValue(out_, 0); }

 private:
  enum class Major : uint8_t { kUnsigned, kNegative, kBytes, kText, kArray, kMap, kTag, kSimple };
  struct Head {
    Major major;
    uint8_t info;
    uint64_t argument;
  };
  static constexpr uint8_t kOneByteFollows = 24;
  static constexpr uint8_t kEightBytesFollow = 27;

  bool HasRoom() { return out_.size() <= most_bytes_ && scratch_.AllowsPacked(out_.size()); }

  Head TakeHead() {
    const uint8_t first = in_.U8();
    Head head{static_cast<Major>(first >> 5), static_cast<uint8_t>(first & 31), first & 31U};
    if (head.info > kEightBytesFollow) in_.Fail();
    if (head.info < kOneByteFollows) return head;
    head.argument = 0;
    for (const char byte : in_.Take(uint64_t{1} << (head.info - kOneByteFollows)))
      head.argument = head.argument << 8 | static_cast<uint8_t>(byte);
    return head;
  }

  bool TakeText(const Head& head) {
    const std::string_view text = in_.Take(head.argument);
    PutString(out_, text);
    return head.major == Major::kText && in_.ok() && IsUtf8(text);
  }

  bool PackFloat(std::optional<double> value) {
    if (value) PackDouble(out_, *value);
    return value.has_value();
  }

  bool TakeValue(size_t depth) {
    const Head head = TakeHead();
    if (!in_.ok() || !HasRoom()) return false;
    switch (head.major) {
      case Major::kUnsigned:
        PackUnsigned(out_, head.argument);
        return true;
      case Major::kNegative:
        if (head.argument > INT64_MAX) return PackFloat(-1 - static_cast<double>(head.argument));
        PackInteger(out_, -1 - static_cast<int64_t>(head.argument));
        return true;
      case Major::kText:
        PutTag(out_, Tag::kString);
        return TakeText(head);
      case Major::kArray:
      case Major::kMap:
        return depth < kMaxDepth && TakeContainer(head, depth + 1);
      case Major::kTag:
        return depth < kMaxDepth && TakeTypedArray(head.argument);
      case Major::kSimple:
        return TakeSimple(head);
      default:
        return false;
    }
  }

  bool TakeSimple(const Head& head) {
    constexpr uint8_t kFirstConstant = 20;
    constexpr Tag kConstants[] = {Tag::kFalse, Tag::kTrue, Tag::kNull};
    constexpr FloatType kFloats[] = {kFloat16, kFloat32, kFloat64};
    if (head.info > kOneByteFollows)
      return PackFloat(DecodeFloat(head.argument, kFloats[head.info - kOneByteFollows - 1]));
    if (head.info < kFirstConstant || head.info >= kFirstConstant + std::size(kConstants))
      return false;
    PutTag(out_, kConstants[head.info - kFirstConstant]);
    return true;
  }

  bool TakeContainer(const Head& head, size_t depth) {
    const bool is_map = head.major == Major::kMap;
    const size_t begin = BeginContainer(out_, is_map ? Tag::kObject : Tag::kArray);
    for (uint64_t i = 0; i < head.argument; ++i) {
      if ((is_map && !TakeText(TakeHead())) || !TakeValue(depth)) return false;
    }
    // No server writes a name twice.
    if (is_map)
      return scratch_.AllowsObject(out_.size(), head.argument) &&
             EndObject(out_, begin, head.argument) == 0;
    EndContainer(out_, begin, head.argument);
    return true;
  }

  bool TakeTypedArray(uint64_t tag) {
    struct Form {
      uint64_t tag;
      size_t bytes;
      bool is_signed;
      std::optional<FloatType> type{};
    };
    constexpr Form kForms[] = {
        {64, 1, false},          {69, 2, false},          {70, 4, false},
        {71, 8, false},          {72, 1, true},           {77, 2, true},
        {78, 4, true},           {79, 8, true},           {84, 2, true, kFloat16},
        {85, 4, true, kFloat32}, {86, 8, true, kFloat64}, {65536, 2, true, kBfloat16}};
    const Form* const form = std::ranges::find(kForms, tag, &Form::tag);
    const Head head = TakeHead();
    const std::string_view bytes = in_.Take(head.argument);
    if (form == std::end(kForms) || head.major != Major::kBytes || !in_.ok() ||
        bytes.size() % form->bytes != 0)
      return false;
    const size_t begin = BeginContainer(out_, Tag::kArray);
    const size_t unused_bits = 64 - 8 * form->bytes;
    for (size_t at = 0; at < bytes.size(); at += form->bytes) {
      uint64_t bits = 0;
      std::memcpy(&bits, bytes.data() + at, form->bytes);
      if (!HasRoom()) return false;
      if (form->type) {
        const std::optional<double> exact = DecodeFloat(bits, *form->type);
        if (!exact || !PackFloat(ShortestIn(*form->type, *exact))) return false;
      } else if (form->is_signed) {
        PackInteger(out_, static_cast<int64_t>(bits << unused_bits) >> unused_bits);
      } else {
        PackUnsigned(out_, bits);
      }
    }
    EndContainer(out_, begin, bytes.size() / form->bytes);
    return true;
  }

  Reader in_;
  uint64_t most_bytes_;
  std::string& out_;
  Scratch& scratch_;
};

}  // namespace

bool ParseCbor(std::string_view bytes, uint64_t most_bytes, std::string& out, Scratch& scratch) {
  return CborParser(bytes, most_bytes, out, scratch).Run();
}

}  // namespace kvorum::store::json
