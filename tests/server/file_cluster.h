// SPDX-License-Identifier: Apache-2.0
//
// Simulated nodes that start from real configuration files, and can be restarted and restored.
#pragma once

#include <filesystem>
#include <map>
#include <memory>
#include <string>

#include "tests/server/node_fixture.h"

namespace kvorum::server {

// Passwords and numbers by key: "user NAME", "requirepass" or the name of a setting.
using Values = std::map<std::string, std::string>;

class FileCluster {
 public:
  struct Shape {
    uint64_t nodes = 3;
    bool sharded = false;  // each node is a shard
    bool acl_file = false;
    uint16_t level = 0;  // feature-level-max
  };

  FileCluster(Shape shape, const Values& values);
  FileCluster(const FileCluster&) = delete;
  FileCluster& operator=(const FileCluster&) = delete;
  ~FileCluster();

  // Replaces the node's files by handwritten ones. They always have the user `admin`.
  void Write(uint64_t id, const Values& values);
  void WriteAll(const Values& values);
  // Changes one line and keeps the rest. An empty value removes it.
  void EditLine(uint64_t id, const std::string& key, const std::string& value);
  void CopyConfig(uint64_t from, uint64_t to);
  [[nodiscard]] std::string ConfigText(uint64_t id) const;

  void Stop(uint64_t id);
  void Start(uint64_t id);
  void Restart(uint64_t id);
  std::string BackUp();
  // Replaces all nodes of one shard. They keep their ids and configuration files.
  void Restore(const std::string& backup);

  // Sends a command as `admin`.
  std::string Ask(uint64_t id, const std::string& line);
  // Changes a value by command. An empty one deletes the user.
  void Set(uint64_t id, const std::string& key, const std::string& value);
  // CONFIG REWRITE, and ACL SAVE if there is an ACL file.
  void Rewrite(uint64_t id);

  // Whether all running nodes have this value. An empty one: no such user, or the default.
  [[nodiscard]] bool Has(const std::string& key, const std::string& value);
  // Since the node's start.
  [[nodiscard]] bool HasLogged(uint64_t id, const std::string& text);
  [[nodiscard]] TestGroup& world() { return world_; }

 private:
  [[nodiscard]] std::filesystem::path PathOf(uint64_t id, bool of_users) const;
  void Configure(uint64_t id, Config& config) const;
  void Launch(uint64_t id, const TestNode::Prepare& prepare);
  void AwaitStart();

  Shape shape_;
  std::filesystem::path folder_;
  TestGroup world_{0};
  uint64_t cluster_id_ = 77;
  std::map<uint64_t, std::shared_ptr<const disk::MemoryFiles::Image>> disks_;
};

}  // namespace kvorum::server
