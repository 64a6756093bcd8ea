// SPDX-License-Identifier: Apache-2.0
//
// Text files in the data directory with addresses that a node must remember over a restart
// (docs/formats/identity.md). A file exists only while it has a line.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "disk/files.h"
#include "server/config/config.h"

namespace kvorum::server {

inline constexpr const char* kFormerAddressesName = "former-addresses";
inline constexpr const char* kJoinAddressName = "join-address";
inline constexpr const char* kRivalsName = "other-cluster";

struct NotedNode {
  NodeAddress address;
  uint64_t cluster_id = 0;

  friend bool operator==(const NotedNode&, const NotedNode&) = default;
};

Status ReadAddressFile(disk::Files& files, const std::string& name, std::vector<NotedNode>* nodes);

// Keeps one such file up to date.
class AddressFile {
 public:
  // `files` is null for a node without a directory. `stored` is the present content.
  AddressFile(disk::Files* files, std::string name, std::vector<NotedNode> stored)
      : files_(files), name_(std::move(name)), stored_(std::move(stored)) {}

  // Writes durably, if the content differs. False: the write failed, and the next call retries it.
  bool Store(const std::vector<NotedNode>& nodes);

 private:
  disk::Files* files_;
  std::string name_;
  std::vector<NotedNode> stored_;
};

}  // namespace kvorum::server
