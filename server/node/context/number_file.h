// SPDX-License-Identifier: Apache-2.0
//
// A small text file of decimal numbers in the data directory (docs/formats/identity.md).
#pragma once

#include <array>
#include <sstream>
#include <string>
#include <vector>

#include "disk/files.h"

namespace kvorum::server {

template <size_t kColumns>
class NumberFile {
 public:
  using Rows = std::vector<std::array<uint64_t, kColumns>>;

  // `directory` is null for a node without one.
  NumberFile(disk::Files* directory, const char* name) : directory_(directory), name_(name) {}

  // A missing file has no rows.
  Result<Rows> Read() const {
    if (directory_ == nullptr) return Rows();
    const Result<std::string> text = disk::ReadWhole(*directory_, name_);
    if (text.status().code() == StatusCode::kNotFound) return Rows();
    if (!text.ok()) return text.status();
    Rows rows;
    std::istringstream in(text.value());
    do {
      for (uint64_t& number : rows.emplace_back()) in >> number;
      if (in.get() != '\n')
        return Status(StatusCode::kCorrupt, std::string("the file ") + name_ + " is corrupt");
    } while (in.peek() != std::istringstream::traits_type::eof());
    return rows;
  }

  // Durable and atomic. There must be at least one row.
  Status Write(const Rows& rows) const {
    std::string text;
    for (const auto& row : rows) {
      for (const uint64_t number : row) text += std::to_string(number) + ' ';
      text.back() = '\n';
    }
    return directory_ == nullptr ? Status::Ok() : disk::ReplaceFile(*directory_, "", name_, text);
  }

 private:
  disk::Files* directory_;
  const char* name_;
};

}  // namespace kvorum::server
