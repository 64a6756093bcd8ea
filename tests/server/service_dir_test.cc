// SPDX-License-Identifier: Apache-2.0
#include "server/config/service_dir.h"

#include <filesystem>
#include <string>

#include "tests/server/config_fixture.h"

namespace kvorum::server {
namespace {

class ServiceDir : public ConfigLoad {
 protected:
  std::string Path(const std::string& name) { return folder_ / name; }

  void PutNode(const std::string& name) {
    std::filesystem::create_directories(folder_ / name);
    Write(name + "/identity", "");
  }

  // Starts the service with `dir` in its file. Returns the data directory, or the error.
  std::string Start(const std::string& dir) {
    file_ = Write("kvorum.conf", dir.empty() ? "" : "dir " + Path(dir) + "\n");
    std::string result = Load({file_, "--service-dir", Path("state")});
    if (result != "ok") return result;
    NoteDirOfService(config_);
    return std::filesystem::path(config_.dir).filename();
  }

  std::string DirOfTool(const std::string& file) {
    EXPECT_EQ(Load({file}), "ok");
    FollowService(config_, Path("state"));
    return std::filesystem::path(config_.dir).filename();
  }

  std::string file_;
};

TEST_F(ServiceDir, IsOnlyTheDefaultOfANewNode) {
  EXPECT_EQ(Start(""), "state");
  EXPECT_EQ(Start("ssd"), "ssd");
  EXPECT_EQ(DirOfTool(file_), "ssd");
}

TEST_F(ServiceDir, KeepsTheNodeOfAUnitThatOverrodeDir) {
  PutNode("state");
  PutNode("redis");
  for (int start = 0; start < 2; ++start) {
    EXPECT_EQ(Start("redis"), "state");
    EXPECT_NE(IgnoredDirWarning(config_), "");
  }
  EXPECT_EQ(DirOfTool(file_), "state");
  EXPECT_EQ(DirOfTool(Write("other.conf", "dir " + Path("redis"))), "redis");
  EXPECT_EQ(Start("state/"), "state");
  EXPECT_EQ(IgnoredDirWarning(config_), "");
  EXPECT_EQ(Start(""), "state");
  EXPECT_EQ(DirOfTool(file_), "state");
}

TEST_F(ServiceDir, AnEditOfDirTakesEffectOnceTheDataIsThere) {
  PutNode("state");
  EXPECT_EQ(Start("state"), "state");
  EXPECT_NE(Start("ssd").find("contains no node"), std::string::npos);
  EXPECT_EQ(DirOfTool(file_), "ssd");
  EXPECT_FALSE(OtherDirOfService(config_, Path("state")).ok());
  std::filesystem::copy(Path("state"), Path("ssd"));
  EXPECT_EQ(Start("ssd"), "ssd");
  EXPECT_EQ(DirOfTool(file_), "ssd");
  std::filesystem::remove_all(Path("state"));
  EXPECT_EQ(Start("ssd"), "ssd");
}

}  // namespace
}  // namespace kvorum::server
