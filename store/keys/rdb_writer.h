// SPDX-License-Identifier: Apache-2.0
//
// Turns records into an RDB file, for a replica or for kvorum-tool export. A large collection is
// never in memory a second time. The thread that owns the records' heap owns the writer.
#pragma once

#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "store/keyspace/function_libraries.h"
#include "store/keyspace/limits.h"
#include "store/keyspace/record.h"
#include "store/rdb/rdb_value_writer.h"

namespace kvorum::store {

class RdbWriter {
 public:
  explicit RdbWriter(RdbForm form);

  // With expired fields. The record may be freed afterwards, but not its heap while HasMore.
  void Write(uint8_t database, const Record& record);
  // Ends the file. HasMore must be false.
  void Finish(const FunctionLibraries& functions);
  // The next bytes of the file.
  [[nodiscard]] std::string Take();
  // Take should be called before more is written.
  [[nodiscard]] bool HasMore() const;

  [[nodiscard]] size_t keys() const { return keys_; }
  // The first key whose fields have deadlines. Without one, all forms differ only in their header.
  [[nodiscard]] const std::optional<std::string>& newer_key() const { return newer_key_; }

 private:
  struct Held {
    std::string before;
    OwnedCollection content;
    std::unique_ptr<RdbValueWriter> value;  // refers to `content`
  };

  RdbForm form_;
  std::deque<Held> held_;
  std::string bytes_;      // behind held_
  uint64_t checksum_ = 0;  // of the bytes that were taken
  uint8_t database_ = kDatabases;
  size_t keys_ = 0;
  std::optional<std::string> newer_key_;
};

}  // namespace kvorum::store
