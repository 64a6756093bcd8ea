// SPDX-License-Identifier: Apache-2.0
//
// The entry point of kvorum-server, and the options of its allocator.
#include <sys/resource.h>

#include <initializer_list>

#include "server/run.h"

// jemalloc reads this before main (see TUNING in its manual). A thread of its own gives back memory
// that was unused for five seconds. Otherwise only allocations do that, and an idle node would keep
// it. Only the keyspace gets huge pages, also where the system's default is to give them to all.
#define KVORUM_MALLOC_OPTIONS \
  "background_thread:true,max_background_threads:1,dirty_decay_ms:5000,thp:never"
extern "C" {
extern const char* malloc_conf;
const char* malloc_conf = KVORUM_MALLOC_OPTIONS;
}

namespace {

// jemalloc keeps the addresses of freed memory mapped. `ulimit -d` and `ulimit -v` count those,
// too.
__attribute__((no_sanitize("address", "thread", "undefined"))) void UnmapFreedMemoryUnderLimits(
    int /*argc*/, char** /*argv*/, char** /*environment*/) {
  for (const auto resource : {RLIMIT_DATA, RLIMIT_AS}) {
    rlimit limit{};
    if (::getrlimit(resource, &limit) != 0 || limit.rlim_cur == RLIM_INFINITY) continue;
    malloc_conf = KVORUM_MALLOC_OPTIONS ",retain:false";
  }
}

// It runs before the constructors of libraries, which make the first allocations.
[[gnu::used, gnu::section(".preinit_array")]] constexpr auto kBeforeAllocations =
    &UnmapFreedMemoryUnderLimits;

}  // namespace

int main(int argc, char** argv) { return kvorum::server::RunServer(argc, argv); }
