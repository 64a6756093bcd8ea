// SPDX-License-Identifier: Apache-2.0
#include "resp/reply_reader.h"

#include <algorithm>

#include "resp/format.h"
#include "resp/limits.h"

namespace kvorum::resp {
namespace {

constexpr std::string_view kBulkTypes = "$=!";
constexpr std::string_view kAggregateTypes = "*~>%";
constexpr std::string_view kLineTypes = "+-:_,#(";

bool HasType(std::string_view reply, std::string_view types) {
  return !reply.empty() && types.find(reply.front()) != std::string_view::npos;
}

// The first line, without its type and its end.
std::string_view HeaderOf(std::string_view reply) {
  const std::string_view line = reply.substr(0, reply.find(kLineEnd));
  return line.empty() ? line : line.substr(1);
}

}  // namespace

ReplyScanner::State ReplyScanner::Scan(std::string_view bytes) {
  for (; missing_ > 0 && end_ < bytes.size(); --missing_) {
    const std::string_view rest = bytes.substr(end_);
    const bool is_bulk = HasType(rest, kBulkTypes);
    const bool has_size = is_bulk || HasType(rest, kAggregateTypes);
    if (!has_size && !HasType(rest, kLineTypes)) return State::kInvalid;
    const size_t line = rest.find(kLineEnd);
    if (line == std::string_view::npos) {
      if (rest.size() > kMaxInlineBytes) return State::kInvalid;
      break;
    }
    end_ += line + kLineEnd.size();
    if (!has_size) continue;
    const std::optional<int64_t> size = ParseInteger(rest.substr(1, line - 1));
    if (!size || *size > int64_t{UINT32_MAX}) return State::kInvalid;
    if (*size < 0) continue;
    if (is_bulk) {
      end_ += *size + kLineEnd.size();
    } else {
      missing_ += rest.front() == '%' ? 2 * *size : *size;
    }
  }
  if (missing_ == 0 && end_ <= bytes.size()) return State::kComplete;
  return bytes.size() > kMaxReplyBytes ? State::kInvalid : State::kIncomplete;
}

size_t ReplyLength(std::string_view bytes) {
  ReplyScanner scanner;
  return scanner.Scan(bytes) == ReplyScanner::State::kComplete ? scanner.length() : bytes.size();
}

std::string_view ReplyView::Text() const {
  if (HasType(bytes_, kLineTypes)) return HeaderOf(bytes_);
  if (!HasType(bytes_, kBulkTypes)) return {};
  return Body().substr(0, static_cast<size_t>(std::max<int64_t>(Number(), 0)));
}

int64_t ReplyView::Number() const { return ParseInteger(HeaderOf(bytes_)).value_or(0); }

std::string_view ReplyView::Body() const {
  const size_t line = bytes_.find(kLineEnd);
  return line == std::string_view::npos ? "" : bytes_.substr(line + kLineEnd.size());
}

std::vector<ReplyView> ReplyView::Elements() const {
  std::vector<ReplyView> elements;
  if (!HasType(bytes_, kAggregateTypes)) return elements;
  for (std::string_view rest = Body(); !rest.empty();) {
    elements.emplace_back(rest.substr(0, ReplyLength(rest)));
    rest.remove_prefix(elements.back().bytes().size());
  }
  return elements;
}

std::string_view ReplyView::Field(std::string_view name) const {
  const std::vector<ReplyView> elements = Elements();
  for (size_t i = 0; i + 1 < elements.size(); i += 2) {
    if (elements[i].Text() == name) return elements[i + 1].Text();
  }
  return {};
}

std::vector<std::string> ValuesIn(std::string_view replies) {
  std::vector<std::string> values;
  while (!replies.empty()) {
    if (HasType(replies, kAggregateTypes)) {
      replies = ReplyView(replies).Body();
    } else {
      values.emplace_back(ReplyView(replies).Text());
      replies.remove_prefix(ReplyLength(replies));
    }
  }
  return values;
}

}  // namespace kvorum::resp
