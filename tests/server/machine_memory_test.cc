// SPDX-License-Identifier: Apache-2.0
#include "server/config/machine_memory.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <string>

namespace kvorum::server {
namespace {

class MachineMemoryTest : public testing::Test {
 protected:
  MachineMemoryTest() { Write("proc/meminfo", "MemTotal:        1000 kB\nMemFree:  5 kB\n"); }
  ~MachineMemoryTest() override { std::filesystem::remove_all(root_); }

  void Write(const std::string& name, const std::string& text) {
    const std::filesystem::path path = root_ + "/" + name;
    std::filesystem::create_directories(path.parent_path());
    std::ofstream(path) << text;
  }

  std::string root_ = testing::TempDir() + "kvorum-memory-" +
                      testing::UnitTest::GetInstance()->current_test_info()->name();
};

TEST_F(MachineMemoryTest, TheMachines) {
  EXPECT_EQ(MachineMemory(root_), 1'024'000U);
  EXPECT_EQ(MachineMemory(root_ + "/nothing"), 0U);
}

TEST_F(MachineMemoryTest, AContainersWhenItIsLess) {
  Write("proc/self/cgroup", "0::/system.slice/kvorum.service\n");
  Write("sys/fs/cgroup/system.slice/kvorum.service/memory.max", "max\n");
  EXPECT_EQ(MachineMemory(root_), 1'024'000U);
  Write("sys/fs/cgroup/system.slice/memory.max", "500000\n");
  EXPECT_EQ(MachineMemory(root_), 500'000U);
  Write("sys/fs/cgroup/system.slice/kvorum.service/memory.high", "400000\n");
  EXPECT_EQ(MachineMemory(root_), 400'000U);
}

TEST_F(MachineMemoryTest, TheSoftResourceLimits) {
  Write("proc/self/limits",
        "Max stack size            1000                 unlimited            bytes\n"
        "Max data size             700000               900000               bytes\n"
        "Max address space         unlimited            unlimited            bytes\n");
  EXPECT_EQ(MachineMemory(root_), 350'000U);
  Write("proc/self/limits", "Max address space         600000     unlimited    bytes\n");
  EXPECT_EQ(MachineMemory(root_), 300'000U);
}

TEST_F(MachineMemoryTest, TheFirstVersionOfControlGroups) {
  Write("proc/self/cgroup", "4:cpu,cpuacct:/\n5:memory:/docker/1\n");
  Write("sys/fs/cgroup/memory/docker/1/memory.limit_in_bytes", "300000\n");
  EXPECT_EQ(MachineMemory(root_), 300'000U);
}

TEST_F(MachineMemoryTest, AParentThatAContainerOfTheFirstVersionCannotSee) {
  Write("proc/self/cgroup", "4:memory:/ecs/task/container\n");
  Write("sys/fs/cgroup/memory/memory.limit_in_bytes", "9223372036854771712\n");
  Write("sys/fs/cgroup/memory/memory.stat",
        "rss 5\nhierarchical_memory_limit 200000\nhierarchical_memsw_limit 100000\n");
  EXPECT_EQ(MachineMemory(root_), 200'000U);
}

TEST_F(MachineMemoryTest, FilesOnATmpfsTakeItsSizeOrTwoThirds) {
  Write("proc/self/cgroup", "0::/\n");
  Write("sys/fs/cgroup/memory.max", "900000\n");
  EXPECT_EQ(MemoryForFiles(UINT64_MAX, root_), 600'000U);
  EXPECT_EQ(MachineMemory(root_, UINT64_MAX), 300'000U);
  EXPECT_EQ(MemoryForFiles(100'000, root_), 100'000U);
  EXPECT_EQ(MachineMemory(root_, 100'000), 800'000U);
  EXPECT_EQ(TmpfsBytes("/proc/no/such/folder"), 0U);
}

TEST(LoadWarning, ComesEarlyAndOnlyIfTheSnapshotWillNotFit) {
  constexpr uint64_t kMiB = 1 << 20;
  EXPECT_EQ(LoadWarning({100 * kMiB, 0.25}, 256 * kMiB),
            "the snapshot that is being loaded has about 400 MiB of data, but this process may use "
            "only 256 MiB and will probably be killed: give it 800 MiB");
  EXPECT_EQ(LoadWarning({100 * kMiB, 0.5}, 256 * kMiB), "");
  EXPECT_EQ(LoadWarning({10 * kMiB, 0.001}, 256 * kMiB), "");
  EXPECT_EQ(LoadWarning({100 * kMiB, 0.25}, 0), "");
}

}  // namespace
}  // namespace kvorum::server
