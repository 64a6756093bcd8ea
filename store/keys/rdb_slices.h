// SPDX-License-Identifier: Apache-2.0
//
// Writes a large collection as an RDB value, a slice at a time.
#pragma once

#include <cstddef>
#include <memory>
#include <string>

#include "store/keyspace/record.h"
#include "store/rdb/rdb.h"
#include "store/rdb/rdb_form.h"
#include "store/streams/rdb_stream.h"

namespace kvorum::store {

class RdbSlices {
 public:
  [[nodiscard]] static bool CanWrite(const Record& record) { return !record.is_string(); }
  // Shares the record's content. Its heap must outlive this object.
  RdbSlices(const Record& record, RdbForm form);

  [[nodiscard]] RdbType type() const { return type_; }
  // Appends about `budget` bytes of the value, without its type. False: they are the last ones.
  bool Next(size_t budget, std::string& out);

 private:
  struct Release {
    void operator()(Collection* content) const { content->Free(); }
  };

  void AppendField(size_t rank, std::string& out) const;
  void AppendElement(size_t rank, std::string& out) const;

  std::unique_ptr<Collection, Release> content_;
  std::unique_ptr<RdbStreamSlices> stream_;  // refers to content_
  RdbType type_;
  UnixMs first_deadline_ = 0;
  size_t next_ = 0;
};

}  // namespace kvorum::store
