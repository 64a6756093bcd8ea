// SPDX-License-Identifier: Apache-2.0
//
// Whether the directive `import` is new for this data directory. A file there has the value with
// which the node has last served. In a directory without that file, the value counts as old.
#pragma once

#include <string>

#include "server/node/context/surroundings.h"

namespace kvorum::server {

// The node's thread.
class ImportLine {
 public:
  // `is_new_node`: the directory has no entries.
  ImportLine(const Surroundings& around, bool is_new_node);

  [[nodiscard]] bool is_new() const { return given_ != noted_; }
  // The line replaces one with another path.
  [[nodiscard]] bool is_changed() const { return is_new() && !noted_.empty(); }
  // This is the node's first start.
  [[nodiscard]] bool is_first() const { return is_first_; }
  // The node serves with it.
  void Accept();

 private:
  void Note(const std::string& value);

  disk::Files* directory_;
  std::string given_;
  std::string noted_;
  bool is_first_;
};

}  // namespace kvorum::server
