// SPDX-License-Identifier: Apache-2.0
//
// Tells clients that have reached this machine at its own address from those that may have come
// through a port mapping (docs/limits.md, "The address of a single node").
#pragma once

#include <cstdint>
#include <istream>
#include <string>
#include <vector>

namespace kvorum::server {

class LocalNetworks {
 public:
  // `routes` has the format of /proc/net/route.
  LocalNetworks(std::istream& routes, bool is_container);

  // Both are hosts of one connection, in numbers.
  [[nodiscard]] bool IsDirect(const std::string& remote, const std::string& local) const;

 private:
  // In network byte order.
  struct Row {
    uint32_t destination = 0;
    uint32_t gateway = 0;
    uint32_t mask = 0;
  };
  std::vector<Row> rows_;
  bool is_container_;
};

}  // namespace kvorum::server
