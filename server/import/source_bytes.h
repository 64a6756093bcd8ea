// SPDX-License-Identifier: Apache-2.0
//
// The bytes of a file or a socket. Only the record that is being read is kept, and memory grows
// only with bytes that have come. After the first error all calls return nothing.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "store/keyspace/limits.h"

namespace kvorum::server {

// A value or a transaction must fit into one entry of the log.
inline constexpr size_t kMostRecordBytes = store::kMaxStringBytes + (size_t{1} << 20);

class SourceBytes {
 public:
  // Appends more bytes, and may wait for them. False: the end.
  using More = std::function<bool(std::string& to)>;
  explicit SourceBytes(More more) : more_(std::move(more)) {}

  // A view is valid until the next call. Peek gives fewer bytes at the end, without an error.
  std::string_view Peek(size_t size);
  std::string_view Take(uint64_t size);
  uint8_t Byte();
  // Without its end.
  std::string_view Line();

  // The bytes that were taken since BeginRecord.
  [[nodiscard]] std::string_view record() const {
    return std::string_view(buffer_).substr(begin_, at_ - begin_);
  }
  void BeginRecord();
  // The number of bytes before the record.
  [[nodiscard]] uint64_t place() const { return place_; }
  // Begins a record, and gives it this place.
  void CountFrom(uint64_t place);

  void Fail(std::string_view why);
  // For a fault at an earlier place. It replaces any later one.
  void FailAt(uint64_t place, std::string_view why);
  [[nodiscard]] bool ok() const { return fault_.empty(); }
  // "byte 17: ..."
  [[nodiscard]] const std::string& fault() const { return fault_; }
  // The fault is only that no more bytes came.
  [[nodiscard]] bool ended() const { return ended_; }

 private:
  More more_;
  std::string buffer_;
  size_t begin_ = 0;
  size_t at_ = 0;
  uint64_t place_ = 0;
  std::string fault_;
  bool ended_ = false;
};

}  // namespace kvorum::server
