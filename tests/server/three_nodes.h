// SPDX-License-Identifier: Apache-2.0
//
// Three nodes at the newest feature level, and plain clients of any of them.
#pragma once

#include <gtest/gtest.h>
#include <string>

#include "tests/server/node_fixture.h"

namespace kvorum::server {

class ThreeNodes : public testing::Test {
 protected:
  struct Client {
    TestGroup& group;
    TestNode& node;
    TestClient& socket;
    // Sends inline commands, separated by '\n'.
    std::string operator()(const std::string& lines) const {
      return Exchange(group, node, socket, lines + "\n");
    }
    // The same, and waits until a follower has applied the writes.
    [[nodiscard]] std::string Patiently(const std::string& lines) const {
      const std::string first = (*this)(lines);
      group.Advance(100'000);
      return first + Heard();
    }
    [[nodiscard]] std::string Heard() const { return Exchange(group, node, socket, ""); }
  };

  explicit ThreeNodes(const std::function<void(Config&)>& change = [](Config&) {})
      : group(3, change) {
    group.Advance(100'000);
  }
  Client At(uint64_t id) { return {group, group.at(id), group.at(id).Connect(PortKind::kProxy)}; }

  TestGroup group;
  uint64_t leader = group.ElectLeader();
  uint64_t follower = leader % 3 + 1;
};

}  // namespace kvorum::server
