// SPDX-License-Identifier: Apache-2.0
//
// Turns the records of a snapshot into an RDB file, for a replica or for kvorum-tool export. Only
// one key is in memory at a time. A writer shares nothing with a machine, so any thread may own it.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "store/keyspace/snapshot_reader.h"
#include "store/rdb/rdb_form.h"

namespace kvorum::store {

class RdbWriter {
 public:
  using Filter = std::function<bool(const Record&)>;
  // The file has all functions, and the shard's keys that `wanted` accepts, with expired fields.
  RdbWriter(RdbForm form, Filter wanted);

  // Takes the next bytes of the snapshot's records. kInvalid: the form cannot hold a key.
  Status Add(std::string_view records);
  Status Finish();
  // The file's bytes since the last call.
  [[nodiscard]] std::string Take();

  [[nodiscard]] size_t keys() const { return keys_; }
  // The first key whose fields have deadlines. Without one, all forms differ only in their header.
  [[nodiscard]] const std::optional<std::string>& newer_key() const { return newer_key_; }

 private:
  void Write(uint8_t database, const Record& record);

  RdbForm form_;
  Filter wanted_;
  ChangeFeed feed_;
  SnapshotReader reader_;
  std::string bytes_;
  std::string value_;
  uint64_t checksum_ = 0;  // of the bytes that were taken
  uint8_t database_ = kDatabases;
  size_t keys_ = 0;
  std::optional<std::string> newer_key_;
};

}  // namespace kvorum::store
