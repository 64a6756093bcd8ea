// SPDX-License-Identifier: Apache-2.0
#include "server/net/log_lines.h"

#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>

#include "server/config/limits.h"

namespace kvorum::server {
namespace {

class LogLinesTest : public ::testing::Test {
 protected:
  LogLinesTest() {
    std::signal(SIGPIPE, SIG_IGN);  // as the server does
    std::string name = (std::filesystem::temp_directory_path() / "kvorum-lines-XXXXXX").string();
    dir_ = ::mkdtemp(name.data());
  }
  // An abandoned writer may create its file again under the old name.
  ~LogLinesTest() override {
    const std::filesystem::path moved = dir_.string() + "-done";
    std::filesystem::rename(dir_, moved);
    std::filesystem::remove_all(moved);
  }

  [[nodiscard]] std::string Read(const std::string& name) const {
    std::ostringstream text;
    text << std::ifstream(dir_ / name).rdbuf();
    return text.str();
  }

  std::filesystem::path dir_;
};

// The destructor waits until all lines are written.
TEST_F(LogLinesTest, AreAppendedToTheFile) {
  for (const char* line : {"one\n", "two\n"}) {
    auto lines = LogLines::Open(dir_ / "log");
    ASSERT_TRUE(lines.ok()) << lines.status().message();
    lines.value()->Add(line);
  }
  EXPECT_EQ(Read("log"), "one\ntwo\n");
}

TEST_F(LogLinesTest, FollowTheNameOfTheFile) {
  auto lines = LogLines::Open(dir_ / "log");
  ASSERT_TRUE(lines.ok());
  std::filesystem::rename(dir_ / "log", dir_ / "log.1");
  lines.value()->Add("new\n");
  lines.value().reset();
  EXPECT_EQ(Read("log.1"), "");
  EXPECT_EQ(Read("log"), "new\n");
}

TEST_F(LogLinesTest, AreDroppedAndCountedWhenNobodyTakesThem) {
  const std::filesystem::path pipe = dir_ / "pipe";
  ASSERT_EQ(::mkfifo(pipe.c_str(), 0600), 0);
  std::fstream reader(pipe, std::ios::in | std::ios::out);  // open, but nobody reads
  auto lines = LogLines::Open(pipe);
  ASSERT_TRUE(lines.ok());
  const std::string line(4095, 'x');
  for (size_t bytes = 0; bytes < 3 * kLogLinesBytes; bytes += 4096) lines.value()->Add(line + "\n");
  EXPECT_GT(lines.value()->dropped().Get(), 0U);
  lines.value().reset();  // gives up after a second
}

TEST_F(LogLinesTest, AFileThatCannotBeOpenedIsNamed) {
  const auto lines = LogLines::Open(dir_ / "no" / "log");
  ASSERT_FALSE(lines.ok());
  EXPECT_NE(lines.status().message().find("no/log"), std::string::npos);
}

TEST_F(LogLinesTest, LeaveTheReserveOfTheDataDiskAlone) {
  DiskReserve reserve;
  reserve.SetBytes(UINT64_MAX);
  const auto lines = LogLines::Open(dir_ / "log", reserve);
  ASSERT_TRUE(lines.ok());
  const auto write = [&lines, this](const std::string& line) {
    const auto progress = [&] { return Read("log").size() + lines.value()->dropped().Get(); };
    const uint64_t before = progress();
    lines.value()->Add(line);
    do lines.value()->Drain();
    while (progress() == before);
  };
  const std::string flood = std::string(kLastLinesBytes, 'x') + "\n";
  reserve.SetDataDir("/proc");
  write(flood);
  EXPECT_EQ(reserve.BytesToLeave(dir_, 1), 0U) << "another disk has no reserve";
  reserve.SetDataDir(dir_);
  EXPECT_EQ(reserve.BytesToLeave(dir_, 1), UINT64_MAX);
  write("the cause\n");
  write(flood);
  write("lost\n");
  reserve.SetBytes(1);
  write("again\n");
  EXPECT_EQ(lines.value()->dropped().Get(), 2U);
  EXPECT_TRUE(Read("log").starts_with(flood + "the cause\nagain\n(2 lines were dropped"));
}

}  // namespace
}  // namespace kvorum::server
