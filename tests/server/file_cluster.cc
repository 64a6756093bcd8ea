// SPDX-License-Identifier: Apache-2.0
#include "tests/server/file_cluster.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <fstream>
#include <sstream>
#include <vector>

#include "base/check.h"
#include "server/config/cluster_nodes.h"
#include "server/config/config_load.h"
#include "server/config/user_files.h"
#include "store/users/user.h"
#include "tests/server/restored_files.h"

namespace kvorum::server {
namespace {

constexpr std::string_view kUserWord = "user ";

std::string HandwrittenLine(const std::string& key, const std::string& value) {
  if (value.empty()) return {};
  return key + (key.starts_with(kUserWord) ? " on >" + value + " ~* +@all" : " " + value) + "\n";
}

std::string TextOfFile(const std::filesystem::path& path) {
  std::stringstream text;
  text << std::ifstream(path).rdbuf();
  return text.str();
}

bool MachineHas(const store::Machine& machine, const std::string& key, const std::string& value) {
  if (const store::SettingRow* const row = store::FindSetting(key)) {
    return machine.settings().Get(row->setting) ==
           (value.empty() ? row->by_default : std::stoll(value));
  }
  const auto user = store::FindUser(
      machine.users(), key == "requirepass" ? "default" : key.substr(kUserWord.size()));
  if (user == nullptr) return value.empty();
  return user->passwords() == std::vector{store::HashPassword(value)};
}

}  // namespace

FileCluster::FileCluster(Shape shape, const Values& values) : shape_(shape) {
  std::string name = (std::filesystem::temp_directory_path() / "kvorum-files-XXXXXX").string();
  KV_CHECK(mkdtemp(name.data()) != nullptr);
  folder_ = name;
  WriteAll(values);
  for (uint64_t id = 1; id <= shape_.nodes; ++id) Launch(id, {});
  AwaitStart();
  world_.Advance(1'000'000);
}

FileCluster::~FileCluster() { std::filesystem::remove_all(folder_); }

std::filesystem::path FileCluster::PathOf(uint64_t id, bool of_users) const {
  return folder_ / (std::to_string(id) + (of_users && shape_.acl_file ? ".acl" : ".conf"));
}

void FileCluster::Write(uint64_t id, const Values& values) {
  std::map<std::filesystem::path, std::string> texts{{PathOf(id, false), "timeout 0\n"}};
  texts[PathOf(id, true)] += HandwrittenLine("user admin", "boss");
  for (const auto& [key, value] : values)
    texts[PathOf(id, key.starts_with(kUserWord))] += HandwrittenLine(key, value);
  for (const auto& [path, text] : texts) std::ofstream(path) << text;
}

void FileCluster::WriteAll(const Values& values) {
  for (uint64_t id = 1; id <= shape_.nodes; ++id) Write(id, values);
}

void FileCluster::EditLine(uint64_t id, const std::string& key, const std::string& value) {
  const std::filesystem::path path = PathOf(id, key.starts_with(kUserWord));
  std::istringstream in(TextOfFile(path));
  std::ofstream out(path);
  for (std::string line; std::getline(in, line);) {
    if (!line.starts_with(key + " ")) out << line << "\n";
  }
  out << HandwrittenLine(key, value);
}

void FileCluster::CopyConfig(uint64_t from, uint64_t to) {
  std::ofstream(PathOf(to, false)) << ConfigText(from);
}

std::string FileCluster::ConfigText(uint64_t id) const { return TextOfFile(PathOf(id, false)); }

void FileCluster::Configure(uint64_t id, Config& config) const {
  std::vector<std::string> arguments{PathOf(id, false), "--node-id=" + std::to_string(id),
                                     "--cluster-id=" + std::to_string(cluster_id_),
                                     "--cluster-secret=0123456789abcdef",
                                     "--feature-level-max=" + std::to_string(shape_.level)};
  if (shape_.acl_file) arguments.push_back("--aclfile=" + PathOf(id, true).string());
  arguments.emplace_back(shape_.sharded ? "--cluster-group" : "--cluster-nodes");
  for (uint64_t one = 1; one <= shape_.nodes; ++one) {
    if (shape_.sharded) {
      arguments.push_back(std::to_string((one - 1) * store::kSlots / shape_.nodes) + "-" +
                          std::to_string(one * store::kSlots / shape_.nodes - 1));
    }
    arguments.push_back(std::to_string(one) + "=" + AddressText(TestGroup::AddressOf(NodeId(one))));
  }
  CommandLine line;
  const Status status = LoadConfig(arguments, {}, &config, &line);
  EXPECT_TRUE(status.ok()) << status.message();
  EXPECT_TRUE(LoadUsers(config, AllCommands(LocalFamilies())).ok());
}

void FileCluster::Launch(uint64_t id, const TestNode::Prepare& prepare) {
  world_.Add(NodeId(id), [&](Config& config) { Configure(id, config); }, prepare);
}

void FileCluster::AwaitStart() {
  if (!shape_.sharded) world_.ElectLeader();
  world_.Advance(shape_.sharded ? 2'500'000 : 200'000);
}

void FileCluster::Stop(uint64_t id) {
  disks_[id] = world_.at(id).files().Save();
  world_.Destroy(NodeId(id));
}

void FileCluster::Start(uint64_t id) {
  Launch(id, [&](disk::MemoryFiles& files, Config&) { files.Restore(*disks_.at(id)); });
  AwaitStart();
}

void FileCluster::Restart(uint64_t id) {
  Stop(id);
  Start(id);
}

std::string FileCluster::BackUp() {
  EXPECT_EQ(Ask(1, "SAVE"), "+OK\r\n");
  disk::MemoryFiles& files = world_.at(1).files();
  return files.Contents("snapshots/" + files.List("snapshots").value().back());
}

void FileCluster::Restore(const std::string& backup) {
  RestoreTarget target{++cluster_id_, true, {}, {}};
  for (uint64_t id = 1; id <= shape_.nodes; ++id) {
    world_.Destroy(NodeId(id));
    target.members.emplace_back(id);
  }
  const auto prepare = [&](disk::MemoryFiles& files, Config& config) {
    RestoreInto(files, config.node_id, backup, target);
  };
  for (const NodeId id : target.members) Launch(id.value(), prepare);
  AwaitStart();
}

std::string FileCluster::Ask(uint64_t id, const std::string& line) {
  TestNode& node = world_.at(id);
  TestClient& client = node.Connect(PortKind::kProxy);
  std::string reply;
  for (const std::string& command : {std::string("AUTH admin boss"), line}) {
    reply = Exchange(world_, node, client, command + "\r\n");
    for (int ms = 0; reply.empty() && ms < 20'000; ++ms) {
      world_.Advance(1'000);
      reply = std::exchange(client.received, {});
    }
  }
  node.Disconnect(client);
  world_.Advance(60'000);  // a heartbeat tells the followers what is committed
  return reply;
}

void FileCluster::Set(uint64_t id, const std::string& key, const std::string& value) {
  std::string line = "CONFIG SET " + key + " " + value;
  if (key.starts_with(kUserWord)) {
    const std::string name = key.substr(kUserWord.size());
    line = value.empty() ? "ACL DELUSER " + name
                         : "ACL SETUSER " + name + " on resetpass >" + value + " ~* +@all";
  }
  const std::string reply = Ask(id, line);
  EXPECT_TRUE(reply == "+OK\r\n" || reply.starts_with(':')) << line << ": " << reply;
}

void FileCluster::Rewrite(uint64_t id) {
  EXPECT_EQ(Ask(id, "CONFIG REWRITE"), "+OK\r\n");
  if (!shape_.acl_file) return;
  EXPECT_EQ(Ask(id, "ACL SAVE"), "+OK\r\n");
}

bool FileCluster::Has(const std::string& key, const std::string& value) {
  for (uint64_t id = 1; id <= shape_.nodes; ++id) {
    TestNode* const node = world_.Find(NodeId(id));
    if (node != nullptr && !MachineHas(node->node().machine(), key, value)) return false;
  }
  return true;
}

bool FileCluster::HasLogged(uint64_t id, const std::string& text) {
  return std::ranges::any_of(world_.at(id).logged(), [&](const std::string& line) {
    return line.find(text) != std::string::npos;
  });
}

}  // namespace kvorum::server
