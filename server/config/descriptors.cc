// SPDX-License-Identifier: Apache-2.0
#include "server/config/descriptors.h"

#include <fcntl.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>

#include "server/config/limits.h"

namespace kvorum::server {
namespace {

// Besides clients: peer links, files, listeners and scrapers.
constexpr rlim_t kOthers = kPeersHeard + 128;
// A node of three, its spare clients, and the handshakes beyond maxclients.
constexpr rlim_t kLeastOthers = 64 + 2 * kSpareClients + kUndecidedHandshakes;
// Links to the nodes of other groups. They are asked for, but no client is refused for their sake.
constexpr rlim_t kForGroups = 1024;

// When Linux doubles the table of a process with threads, accept() waits for 10 ms or more.
void GrowDescriptorTable(rlim_t descriptors) {
  constexpr rlim_t kMost = 65'536;  // 8 bytes each
  const int last =
      ::fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, static_cast<int>(std::min(descriptors, kMost) - 1));
  if (last >= 0) ::close(last);
}

}  // namespace

uint32_t RoomForClients(uint32_t wanted) {
  rlimit limit = {};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return wanted;
  const rlim_t needed = kOthers + wanted;
  if (limit.rlim_cur < needed + kForGroups && limit.rlim_cur < limit.rlim_max) {
    const rlimit raised = {std::min(needed + kForGroups, limit.rlim_max), limit.rlim_max};
    if (::setrlimit(RLIMIT_NOFILE, &raised) == 0) limit = raised;
  }
  GrowDescriptorTable(std::min(needed, limit.rlim_cur));
  if (limit.rlim_cur >= needed) return wanted;
  // If there are very few, up to half of them are for clients.
  const rlim_t others = std::clamp((limit.rlim_cur + 1) / 2, kLeastOthers, kOthers);
  const rlim_t room = std::max(limit.rlim_cur, others + 1) - others;
  return static_cast<uint32_t>(std::min<rlim_t>(room, wanted));
}

}  // namespace kvorum::server
