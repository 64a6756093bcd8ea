// SPDX-License-Identifier: Apache-2.0
#include "store/json/printer.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <cstdint>
#include <cstring>
#include <utility>

#include "store/json/limits.h"
#include "store/json/plain_bytes.h"

namespace kvorum::store::json {
namespace {

constexpr std::string_view kShortEscapes = "\"\\\b\f\n\r\t";
constexpr size_t kNumberChars = 32;

// Most numbers in documents have few digits. Up to 15 of them identify a double, so they are its
// shortest form if they give it back. Null: they do not.
char* WriteFewDigits(double value, char* out) {
  constexpr uint64_t kScale = 1'000'000;
  const double size = std::fabs(value);
  if (!(size >= 1e-5 && size < 1e9)) return nullptr;
  const auto scaled = static_cast<uint64_t>(std::llrint(size * kScale));
  if (static_cast<double>(scaled) / kScale != size) return nullptr;
  if (value < 0) *out++ = '-';
  out = std::to_chars(out, out + kNumberChars - 1, scaled / kScale).ptr;
  *out++ = '.';
  uint64_t rest = scaled % kScale;
  do {
    rest *= 10;
    *out++ = static_cast<char>('0' + rest / kScale);
    rest %= kScale;
  } while (rest != 0);
  return out;
}

// The shortest digits. They stand without an exponent from 1e-5 to below 1e16.
[[gnu::noinline]] char* WriteShortest(double value, char* out) {
  if (char* const end = WriteFewDigits(value, out)) return end;
  char scientific[kNumberChars];
  const char* const end =
      std::to_chars(scientific, scientific + kNumberChars, value, std::chars_format::scientific)
          .ptr;
  const char* const first = scientific + (scientific[0] == '-' ? 1 : 0);
  const char* const e = end[-4] == 'e' ? end - 4 : end - 5;
  int exponent = 0;
  std::from_chars(e + (e[1] == '+' ? 2 : 1), end, exponent);
  char* at = out;
  if (exponent < -5 || exponent >= 16) {
    at = std::copy(static_cast<const char*>(scientific), e + 1, at);
    return std::to_chars(at, out + kNumberChars, exponent).ptr;
  }
  if (first != scientific) *at++ = '-';
  const std::string_view rest(std::min(first + 2, e), e);  // the digits behind the first one
  if (exponent < 0) {
    at = std::copy_n("0.0000", 1 - exponent, at);
    *at++ = *first;
    return std::ranges::copy(rest, at).out;
  }
  const size_t whole = std::min<size_t>(exponent, rest.size());
  *at++ = *first;
  at = std::fill_n(std::copy_n(rest.data(), whole, at), exponent - whole, '0');
  *at++ = '.';
  return std::ranges::copy(whole < rest.size() ? rest.substr(whole) : "0", at).out;
}

// For all scalars but strings. `out` has room for kNumberChars.
char* WriteLiteral(Node scalar, char* out) {
  const auto write = [out](std::string_view word) { return std::ranges::copy(word, out).out; };
  switch (scalar.tag()) {
    case Tag::kInteger:
      return std::to_chars(out, out + kNumberChars, scalar.integer()).ptr;
    case Tag::kUnsigned:
      return std::to_chars(out, out + kNumberChars, scalar.large_integer()).ptr;
    case Tag::kDouble:
      return WriteShortest(scalar.AsDouble(), out);
    case Tag::kTrue:
      return write("true");
    case Tag::kFalse:
      return write("false");
    default:
      return write("null");
  }
}

// A control character takes this much, and no packed byte takes more.
constexpr size_t kMostCharsPerByte = 6;

[[gnu::noinline]] char* WriteEscaped(std::string_view text, char* out) {
  for (;;) {
    const size_t plain = CountPlainBytes<false>(text);
    out = std::copy_n(text.data(), plain, out);
    if (plain == text.size()) return out;
    const char special = text[plain];
    const size_t at = kShortEscapes.find(special);
    *out++ = '\\';
    if (at == std::string_view::npos) out = std::copy_n(special < 16 ? "u000" : "u001", 4, out);
    *out++ = at == std::string_view::npos ? "0123456789abcdef"[special & 15] : "\"\\bfnrt"[at];
    text.remove_prefix(plain + 1);
  }
}

// Most strings are short and need no escapes, so they are tested and copied as whole words. That
// reads up to kPaddingBytes behind the text, and writes as many behind the result.
constexpr size_t kPaddingBytes = sizeof(uint64_t);

char* WriteQuoted(std::string_view text, char* out) {
  *out++ = '"';
  size_t plain = 0;
  for (size_t more = kPaddingBytes; more == kPaddingBytes && plain < text.size(); plain += more) {
    const auto word = FixedAt<uint64_t>(text.data() + plain);
    std::memcpy(out + plain, &word, sizeof(word));
    more = PlainBytesIn<false>(word);
  }
  out = plain >= text.size() ? out + text.size() : WriteEscaped(text.substr(plain), out + plain);
  *out++ = '"';
  return out;
}

// Moves `value` to its end.
char* WriteScalar(const char*& value, char* out) {
  if (TagAt(value) == Tag::kString) return WriteQuoted(TakeString(++value), out);
  const Node scalar(std::exchange(value, EndOf(value)));
  return WriteLiteral(scalar, out);
}

// Calls would cost more than the work on short values. So all is inlined but doubles and escapes.
[[gnu::flatten]] char* WriteContainer(const char* container, char* out) {
  const bool is_object = TagAt(container) == Tag::kObject;
  const char* const end = EndOf(container);
  *out++ = is_object ? '{' : '[';
  for (const char* at = container + kContainerHeaderBytes; at != end;) {
    if (is_object) {
      out = WriteQuoted(TakeString(at), out);
      *out++ = ':';
    }
    out = IsPackedContainer(at) ? WriteContainer(std::exchange(at, EndOf(at)), out)
                                : WriteScalar(at, out);
    if (at != end) *out++ = ',';
  }
  *out++ = is_object ? '}' : ']';
  return out;
}

// For a value of at most kMaxPackedBytes.
void PrintShort(std::string_view value, std::string& out) {
  char padded[kMaxPackedBytes + kPaddingBytes];
  std::fill_n(std::ranges::copy(value, padded).out, kPaddingBytes, '\0');
  char chars[kMaxPackedBytes * kMostCharsPerByte + kNumberChars];
  const char* at = padded;
  const char* const end =
      IsPackedContainer(at) ? WriteContainer(at, chars) : WriteScalar(at, chars);
  out.append(chars, end - chars);
}

}  // namespace

void Layout::BreakLine(size_t depth, size_t most_bytes, std::string& out) const {
  if (!newline.empty()) out += newline;
  for (; depth > 0 && !indent.empty() && out.size() <= most_bytes; --depth) out += indent;
}

bool Printer::PrintUpTo(size_t most_bytes, std::string& out) {
  while (out.size() <= most_bytes) {
    if (next_) {
      const Node value = *std::exchange(next_, std::nullopt);
      const bool is_long = value.is_spread() || value.bytes().size() > kMaxPackedBytes;
      if (value.is_container() && (is_long || !layout_.is_compact())) {
        open_.push_back({Children(value), value.kind() == Kind::kObject});
        out += open_.back().is_object ? '{' : '[';
      } else {
        is_long ? PrintQuoted(value.text(), out) : PrintShort(value.bytes(), out);
      }
    }
    if (open_.empty()) return false;
    Open& open = open_.back();
    Child child;
    if (!open.children.Next(child)) {
      if (open.has_children) layout_.BreakLine(depth_ + open_.size() - 1, most_bytes, out);
      out += open.is_object ? '}' : ']';
      open_.pop_back();
      continue;
    }
    if (std::exchange(open.has_children, true)) out += ',';
    layout_.BreakLine(depth_ + open_.size(), most_bytes, out);
    if (open.is_object) {
      PrintQuoted(child.name, out);
      (out += ':') += layout_.space;
    }
    next_ = child.node;
  }
  return next_ || !open_.empty();
}

std::string TextOf(Node value) {
  std::string text;
  Printer(value).PrintUpTo(SIZE_MAX, text);
  return text;
}

void PrintQuoted(std::string_view text, std::string& out) {
  char chars[kMaxPackedBytes * kMostCharsPerByte];
  out += '"';
  for (size_t at = 0; at < text.size(); at += kMaxPackedBytes)
    out.append(chars, WriteEscaped(text.substr(at, kMaxPackedBytes), chars) - chars);
  out += '"';
}

size_t QuotedBytes(std::string_view text) {
  for (size_t bytes = text.size() + 2;;) {
    const size_t plain = CountPlainBytes<false>(text);
    if (plain == text.size()) return bytes;
    bytes += kShortEscapes.find(text[plain]) != std::string_view::npos ? 1 : 5;
    text.remove_prefix(plain + 1);
  }
}

size_t ScalarBytes(Node scalar) {
  if (scalar.tag() == Tag::kString) return QuotedBytes(scalar.text());
  char chars[kNumberChars];
  return WriteLiteral(scalar, chars) - chars;
}

}  // namespace kvorum::store::json
