// SPDX-License-Identifier: Apache-2.0
#include "store/json/printer.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <cstdint>
#include <utility>

#include "resp/format.h"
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
std::string_view FormatShortest(double value, char* out) {
  if (const char* const end = WriteFewDigits(value, out)) return {out, end};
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
    return {out, std::to_chars(at, out + kNumberChars, exponent).ptr};
  }
  if (first != scientific) *at++ = '-';
  const std::string_view rest(std::min(first + 2, e), e);  // the digits behind the first one
  if (exponent < 0) {
    at = std::copy_n("0.0000", 1 - exponent, at);
    *at++ = *first;
    return {out, std::ranges::copy(rest, at).out};
  }
  const size_t whole = std::min<size_t>(exponent, rest.size());
  *at++ = *first;
  at = std::fill_n(std::copy_n(rest.data(), whole, at), exponent - whole, '0');
  *at++ = '.';
  return {out, std::ranges::copy(whole < rest.size() ? rest.substr(whole) : "0", at).out};
}

// For all scalars but strings.
std::string_view FormatScalar(Node scalar, char* out) {
  switch (scalar.tag()) {
    case Tag::kInteger:
      return resp::FormatInteger(scalar.integer(), out);
    case Tag::kUnsigned:
      return resp::FormatUnsigned(scalar.large_integer(), out);
    case Tag::kDouble:
      return FormatShortest(scalar.AsDouble(), out);
    case Tag::kTrue:
      return "true";
    case Tag::kFalse:
      return "false";
    default:
      return "null";
  }
}

// A control character takes this much, and no packed byte takes more.
constexpr size_t kMostCharsPerByte = 6;

char* WriteEscaped(std::string_view text, char* out) {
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

char* WriteQuoted(std::string_view text, char* out) {
  *out++ = '"';
  out = WriteEscaped(text, out);
  *out++ = '"';
  return out;
}

// Moves `value` to its end.
char* WritePacked(const char*& value, char* out) {
  const Tag tag = TagAt(value);
  if (tag == Tag::kString) return WriteQuoted(TakeString(++value), out);
  if (!IsPackedContainer(value)) {
    const Node scalar(std::exchange(value, EndOf(value)));
    if (tag == Tag::kInteger) return std::to_chars(out, out + kNumberChars, scalar.integer()).ptr;
    char chars[kNumberChars];
    return std::ranges::copy(FormatScalar(scalar, chars), out).out;
  }
  const char* const end = EndOf(value);
  *out++ = tag == Tag::kObject ? '{' : '[';
  for (value += kContainerHeaderBytes; value != end;) {
    if (tag == Tag::kObject) {
      out = WriteQuoted(TakeString(value), out);
      *out++ = ':';
    }
    out = WritePacked(value, out);
    if (value != end) *out++ = ',';
  }
  *out++ = tag == Tag::kObject ? '}' : ']';
  return out;
}

// For a value of at most kMaxPackedBytes.
void PrintShort(const char* value, std::string& out) {
  char chars[kMaxPackedBytes * kMostCharsPerByte + kNumberChars];
  out.append(chars, WritePacked(value, chars) - chars);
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
        is_long ? PrintQuoted(value.text(), out) : PrintShort(value.bytes().data(), out);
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
  return FormatScalar(scalar, chars).size();
}

}  // namespace kvorum::store::json
