// SPDX-License-Identifier: Apache-2.0
#include "server/crash_loop_guard.h"

#include <fcntl.h>
#include <spdlog/spdlog.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstdint>
#include <fstream>
#include <system_error>

#include "disk/files.h"
#include "server/crash_report.h"
#include "store/command/apply_position.h"

namespace kvorum::server {
namespace {

constexpr uint64_t kApplyingMagic = 0x315041'5F4D52564B;  // "KVRM_AP1"

struct ApplyingFile {
  uint64_t magic = kApplyingMagic;
  store::ApplyPositionCell current;
  store::ApplyPositionCell last_crash;  // of an earlier run
  uint64_t oom_kills = 0;               // when the run began
  std::atomic<uint32_t> crashed = 0;
  uint32_t unused = 0;
};
static_assert(sizeof(ApplyingFile) == 56);

// On the whole machine, those at the limit of a cgroup included. 0 if the kernel does not say.
uint64_t OomKills() {
  std::ifstream counters("/proc/vmstat");
  std::string name;
  for (uint64_t value = 0; counters >> name >> value;) {
    if (name == "oom_kill") return value;
  }
  return 0;
}

bool ReadApplyingFile(const std::string& path, ApplyingFile& content) {
  std::ifstream file(path, std::ios::binary);
  return file.read(reinterpret_cast<char*>(&content), sizeof(content)) &&
         content.magic == kApplyingMagic;
}

// The mapping is never removed, because a crashing thread may write to it at any time.
Result<ApplyingFile*> CreateMapped(const std::string& path, const ApplyingFile& content) {
  const int file = ::open(path.c_str(), O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
  void* mapped = MAP_FAILED;
  // The write allocates the block. On a full disk, a store into a hole would raise SIGBUS.
  if (file >= 0 && ::write(file, &content, sizeof(content)) == ssize_t{sizeof(content)}) {
    mapped = ::mmap(nullptr, sizeof(content), PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  }
  const int error = errno;
  if (file >= 0) ::close(file);
  if (mapped != MAP_FAILED) return static_cast<ApplyingFile*>(mapped);
  return Status(StatusCode::kIo, path + ": " + std::generic_category().message(error));
}

}  // namespace

CrashLoopGuard::CrashLoopGuard(const std::string& dir, Index last_index)
    : path_(disk::JoinPath(dir, "applying")), last_index_(last_index) {}

Status CrashLoopGuard::Arm() {
  ApplyingFile next;
  next.oom_kills = OomKills();
  if (ApplyingFile before; ReadApplyingFile(path_, before)) {
    const store::ApplyPosition position = before.current.Load();
    const bool applied = position.index != Index();
    const bool crashed = applied && (before.crashed != 0 || before.oom_kills != next.oom_kills);
    const std::string text(store::ApplyPositionText(position).view());
    if (crashed && position == before.last_crash.Load()) {
      ::unlink(path_.c_str());
      return {StatusCode::kInvalid,
              "crash loop at " + text +
                  R"(: see "A command crashes every node" in docs/troubleshooting.md)"};
    }
    if (applied) {
      spdlog::warn("the previous run {} while applying {}", crashed ? "crashed" : "was killed",
                   text);
    }
    next.last_crash.Store(crashed ? position : before.last_crash.Load());
  }
  const Result<ApplyingFile*> mapped = CreateMapped(path_, next);
  if (!mapped.ok()) {
    spdlog::warn("no crash loop detection: {}", mapped.status().message());
    return Status::Ok();
  }
  store::Applying::MirrorTo(&mapped.value()->current);
  FlagCrashesIn(mapped.value()->crashed);
  armed_ = true;
  return Status::Ok();
}

void CrashLoopGuard::DisarmIfCaughtUp(const replica::Member& member) {
  if (!armed_) return;
  const raft::Core& core = member.core();
  // Only a leader can tell what is committed. It may also have truncated the log.
  const Index goal = std::max(core.known_commit(), std::min(last_index_, core.log().last_index()));
  const bool applied_this_term = core.leader() != NodeId() && member.KnowsFeatureLevel();
  if (applied_this_term && member.applied() >= goal) Disarm();
}

void CrashLoopGuard::Disarm() {
  if (!armed_) return;
  armed_ = false;
  store::Applying::MirrorTo(nullptr);
  ::unlink(path_.c_str());
}

}  // namespace kvorum::server
