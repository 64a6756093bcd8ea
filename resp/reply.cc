// SPDX-License-Identifier: Apache-2.0
#include "resp/reply.h"

#include <utility>

#include "base/check.h"
#include "resp/format.h"

namespace kvorum::resp {

namespace {
// Space for a longer string is reserved with its end, which would otherwise double the buffer.
constexpr size_t kLongBulkBytes = size_t{1} << 20;
// A lent string gets a system call of its own, which costs about as much as a copy of this size.
constexpr size_t kLeastLentBytes = size_t{32} << 10;
// Enough for a number or an error, and not much more than the error that would replace it.
constexpr size_t kShortPartBytes = 256;

// A string that doubles just below the limit would need three times the limit. So its last step
// goes to the limit, and one element beyond.
void Grow(std::string& out, size_t bytes, size_t end) {
  const size_t needed = out.size() + bytes;
  if (needed <= out.capacity()) return;
  if (out.capacity() <= end / 8 * 3) return out.reserve(needed);
  std::string larger;
  larger.reserve(std::max(out.size(), end) + std::max(bytes, kLongBulkBytes));
  larger.append(out).swap(out);
}

std::string_view TooLarge(bool executed) {
  return executed ? "ERR reply too large; the command was executed" : kErrReplyTooLarge;
}
}  // namespace

void Reply::Guarantee(size_t bytes) {
  if (!wanted()) return;
  const size_t most = 2 * bytes + kShortPartBytes;
  end_ = std::max(end_, size() + most);
  value_room_ = std::max(value_room_, most);
  next_value_room_ = std::max(next_value_room_, most);
  if (bytes >= kLongBulkBytes) out_->reserve(size() + bytes + kLongBulkBytes);
}

Reply::Part Reply::BeginPart() {
  const Part part{size(), end_, value_room_, next_value_room_};
  if (is_beyond_limit()) value_room_ = next_value_room_ = 0;
  end_ = std::max(end_, part.begin + kShortPartBytes);
  return part;
}

bool Reply::EndPart(const Part& part, bool executed) {
  const bool is_too_large =
      std::exchange(too_large_, false) || (part.begin > part.end && is_beyond_limit());
  if (!is_too_large) {
    end_ = part.end;
    value_room_ = std::min(value_room_, part.value_room);
    next_value_room_ = std::min(next_value_room_, part.next_value_room);
    return false;
  }
  Truncate(part.begin);
  end_ = SIZE_MAX;
  Error(TooLarge(executed));
  // Otherwise each of many such parts would be built up to the limit.
  const size_t left = (part.end - std::min(part.end, part.begin)) / 2;
  end_ = part.end - left;
  value_room_ = next_value_room_ = std::min(part.value_room, left);
  return true;
}

void Reply::ReplaceByError(bool executed) {
  too_large_ = false;
  if (out_ == nullptr) return;
  out_->resize(begin_);
  out_->shrink_to_fit();
  Error(TooLarge(executed));
}

void Reply::Header(char type, int64_t value) {
  char line[1 + kIntegerChars + 2];
  line[0] = type;
  size_t size = 1;
  if (value >= 0 && value < 100) {
    if (value >= 10) line[size++] = static_cast<char>('0' + value / 10);
    line[size++] = static_cast<char>('0' + value % 10);
  } else {
    size += FormatInteger(value, line + 1).size();
  }
  line[size] = '\r';
  line[size + 1] = '\n';
  out_->append(line, size + 2);
}

void Reply::Simple(std::string_view text) {
  if (!Accepts()) return;
  out_->push_back('+');
  out_->append(text);
  out_->append(kLineEnd);
}

void Reply::Error(std::string_view text) {
  if (!Accepts()) return;
  out_->push_back('-');
  const size_t start = out_->size();
  out_->append(text);
  for (size_t i = start; i < out_->size(); ++i) {
    char& c = (*out_)[i];
    if (c == '\r' || c == '\n') c = ' ';
  }
  out_->append(kLineEnd);
}

void Reply::Integer(int64_t value) {
  if (Accepts()) Header(':', value);
}

void Reply::Bulk(std::string_view bytes) {
  if (!Accepts()) return;
  if (bytes.size() >= kLongBulkBytes) {
    if (bytes.size() > next_value_room_) return Refuse();
    next_value_room_ = value_room_ -= std::min(value_room_, bytes.size());
    Grow(*out_, bytes.size() + kLongBulkBytes, end_);
  } else if (out_->size() >= kLongBulkBytes) {
    Grow(*out_, bytes.size() + kShortPartBytes, end_);
  }
  Header('$', static_cast<int64_t>(bytes.size()));
  out_->append(bytes);
  // Unlike append, these two are inlined.
  out_->push_back('\r');
  out_->push_back('\n');
}

void Reply::StoredBulk(std::string_view bytes) {
  if (lent_ == nullptr || bytes.size() < kLeastLentBytes || bytes.size() >= kLongBulkBytes)
    return Bulk(bytes);
  if (!Accepts()) return;
  Header('$', static_cast<int64_t>(bytes.size()));
  *lent_ = bytes;
}

void Reply::BulkInteger(int64_t value) {
  if (!Accepts()) return;
  char digits[kIntegerChars];
  Bulk(FormatInteger(value, digits));
}

void Reply::Null() { Raw(protocol_ == Protocol::kResp3 ? "_\r\n" : "$-1\r\n"); }

void Reply::NullArray() { Raw(protocol_ == Protocol::kResp3 ? "_\r\n" : "*-1\r\n"); }

void Reply::Boolean(bool value) {
  if (protocol_ == Protocol::kResp3) {
    Raw(value ? "#t\r\n" : "#f\r\n");
  } else {
    Raw(value ? ":1\r\n" : ":0\r\n");
  }
}

void Reply::Double(double value) {
  if (!Accepts()) return;
  char digits[kDoubleChars];
  const std::string_view text = FormatDouble(value, digits, long_numbers_);
  if (protocol_ == Protocol::kResp2) {
    Bulk(text);
    return;
  }
  out_->push_back(',');
  out_->append(text);
  out_->append(kLineEnd);
}

void Reply::Verbatim(std::string_view format, std::string_view text) {
  if (!Accepts()) return;
  if (protocol_ == Protocol::kResp2) {
    Bulk(text);
    return;
  }
  KV_CHECK(format.size() == 3);
  Header('=', static_cast<int64_t>(text.size() + format.size() + 1));
  out_->append(format);
  out_->push_back(':');
  out_->append(text);
  out_->append(kLineEnd);
}

void Reply::Array(size_t elements) {
  if (Accepts()) Header('*', static_cast<int64_t>(elements));
}

void Reply::Map(size_t pairs) {
  if (!Accepts()) return;
  if (protocol_ == Protocol::kResp3) {
    Header('%', static_cast<int64_t>(pairs));
  } else {
    Header('*', static_cast<int64_t>(pairs * 2));
  }
}

void Reply::Set(size_t elements) {
  if (Accepts()) {
    Header(protocol_ == Protocol::kResp3 ? '~' : '*', static_cast<int64_t>(elements));
  }
}

void Reply::Push(size_t elements) {
  if (Accepts()) {
    Header(protocol_ == Protocol::kResp3 ? '>' : '*', static_cast<int64_t>(elements));
  }
}

}  // namespace kvorum::resp
