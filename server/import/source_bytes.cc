// SPDX-License-Identifier: Apache-2.0
#include "server/import/source_bytes.h"

namespace kvorum::server {

std::string_view SourceBytes::Peek(size_t size) {
  if (!ok()) return {};
  while (buffer_.size() - at_ < size) {
    buffer_.erase(0, begin_);
    at_ -= std::exchange(begin_, 0);
    if (!more_(buffer_)) break;
  }
  return std::string_view(buffer_).substr(at_, size);
}

std::string_view SourceBytes::Take(uint64_t size) {
  if (size > kMostRecordBytes - record().size()) Fail("a value of more than 512 MiB");
  const std::string_view bytes = Peek(size);
  if (ok() && bytes.size() < size) {
    Fail("the data end too early");
    ended_ = true;
  }
  if (!ok()) return {};
  at_ += size;
  return bytes;
}

uint8_t SourceBytes::Byte() {
  const std::string_view byte = Take(1);
  return byte.empty() ? 0 : static_cast<uint8_t>(byte[0]);
}

std::string_view SourceBytes::Line() {
  constexpr size_t kMostLineBytes = 4096;
  const size_t from = record().size();
  while (ok() && Byte() != '\n') {
    if (record().size() - from > kMostLineBytes) Fail("this is neither RDB nor AOF");
  }
  if (!ok()) return {};
  const std::string_view line = record().substr(from);
  return line.substr(0, line.size() - (line.ends_with("\r\n") ? 2 : 1));
}

void SourceBytes::BeginRecord() { CountFrom(place_ + record().size()); }

void SourceBytes::CountFrom(uint64_t place) {
  place_ = place;
  begin_ = at_;
}

void SourceBytes::Fail(std::string_view why) {
  if (ok()) fault_ = "byte " + std::to_string(place_) + ": " + std::string(why);
}

void SourceBytes::FailAt(uint64_t place, std::string_view why) {
  fault_ = "byte " + std::to_string(place) + ": " + std::string(why);
  ended_ = false;
}

}  // namespace kvorum::server
