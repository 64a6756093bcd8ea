// SPDX-License-Identifier: Apache-2.0
//
// MEMORY. It shows figures of this node, except USAGE, which reads a key.
#include <algorithm>
#include <string>

#include "metrics/process.h"
#include "server/commands/families.h"
#include "server/commands/local_call.h"
#include "server/commands/memory_figures.h"
#include "server/node/session/sessions.h"
#include "server/node/session/statistics.h"
#include "store/command/call.h"
#include "store/command/memory_usage.h"

// A function of jemalloc, if the process runs with it.
extern "C" {
__attribute__((weak)) void malloc_stats_print(void (*write)(void* to, const char* text), void* to,
                                              const char* options);
}

namespace kvorum::server {
namespace {

void MemoryStats(LocalCall& call) {
  const Node& node = call.node;
  const auto used = static_cast<double>(node.machine().MemoryBytes());
  const double peak = std::max(static_cast<double>(node.stats().memory_peak()), used);
  const double resident = metrics::ReadProcess().resident_bytes;
  double keys = 0;
  for (int i = 0; i < store::kDatabases; ++i) {
    keys += static_cast<double>(node.machine().KeyCount(i));
  }
  double clients = 0;
  for (const auto& [id, session] : node.sessions().all()) {
    clients += static_cast<double>(session->input.capacity() + session->output.capacity());
  }
  const AllocatorFigures allocator = AllocatorFigures::Of(node.machine());
  const auto allocated = static_cast<double>(allocator.allocated);
  const auto active = static_cast<double>(allocator.active);
  const auto held = static_cast<double>(allocator.resident);
  const std::pair<std::string_view, double> counts[] = {
      {"peak.allocated", peak},
      {"total.allocated", used},
      {"replication.backlog", static_cast<double>(node.member().core().log().bytes())},
      {"clients.normal", clients},
      {"keys.count", keys},
      {"keys.bytes-per-key", keys == 0 ? 0 : used / keys},
      {"dataset.bytes", used},
      {"fragmentation.bytes", resident - used},
      {"lua.caches", static_cast<double>(node.machine().scripts().cached_bytes)},
      {"overhead.total", std::max(allocated - used, 0.0)},
      {"allocator.allocated", allocated},
      {"allocator.active", active},
      {"allocator.resident", held},
      {"allocator-fragmentation.bytes", active - allocated},
      {"allocator-rss.bytes", held - active},
      {"rss-overhead.bytes", resident - held}};
  const std::pair<std::string_view, double> shares[] = {
      {"peak.percentage", peak == 0 ? 100 : 100 * used / peak},
      {"fragmentation", used == 0 ? 1 : resident / used},
      {"dataset.percentage",
       100 * std::min(1.0, RatioOf(node.machine().MemoryBytes(), allocator.allocated))},
      {"allocator-fragmentation.ratio", RatioOf(allocator.active, allocator.allocated)},
      {"allocator-rss.ratio", RatioOf(allocator.resident, allocator.active)},
      {"rss-overhead.ratio", held == 0 ? 1 : resident / held}};
  call.reply.Map(std::size(counts) + std::size(shares));
  for (const auto& [name, value] : counts) {
    call.reply.Bulk(name);
    call.reply.Integer(static_cast<int64_t>(value));
  }
  for (const auto& [name, value] : shares) {
    call.reply.Bulk(name);
    call.reply.Double(value);
  }
}

void Doctor(LocalCall& call) {
  constexpr double kLittle = 64 << 20;
  const auto used = static_cast<double>(call.node.machine().MemoryBytes());
  const double resident = metrics::ReadProcess().resident_bytes;
  const auto log = static_cast<double>(call.node.member().core().log().bytes());
  std::string text;
  if (resident < kLittle) {
    text = "This node uses little memory: there is nothing to find.\n";
  } else {
    const auto reclaimable = static_cast<double>(call.node.machine().ReclaimableBytes());
    if (reclaimable > kLittle + used / 8) {
      text +=
          "Much memory of deleted data is still in use. The node gives it back by itself, but "
          "may have to wait for a running snapshot or slot migration.\n";
    }
    if (resident > kLittle + 1.25 * used + reclaimable + log) {
      text +=
          "The process holds much more than data and log need: buffers of clients (CLIENT "
          "LIST), or freed buffers, which MEMORY PURGE gives back.\n";
    }
    if (text.empty()) text = "Nothing stands out.\n";
  }
  call.reply.Verbatim("txt", text);
}

void Purge(LocalCall& call) {
  if (!metrics::ReleaseFreedMemory()) {
    return call.reply.Error("ERR Error purging dirty pages");
  }
  call.reply.Ok();
}

void MallocStats(LocalCall& call) {
  if (malloc_stats_print == nullptr) {
    return call.reply.Bulk("Stats not supported for the current allocator");
  }
  std::string text;
  malloc_stats_print(
      [](void* to, const char* part) { static_cast<std::string*>(to)->append(part); }, &text,
      nullptr);
  call.reply.Verbatim("txt", text);
}

constexpr CommandRow kSubcommands[] = {
    store::kMemoryUsageRow,
    {.name = "memory|stats",
     .arity = 2,
     .scope = Scope::kNode,
     .docs = {"Breaks this node's memory use down by purpose.", "4.0.0", "server",
              "O(C), for C connections."},
     .tips = "nondeterministic_output request_policy:all_shards response_policy:special",
     .local = MemoryStats},
    {.name = "memory|doctor",
     .arity = 2,
     .scope = Scope::kNode,
     .docs = {"Assesses this node's memory use in a few sentences.", "4.0.0", "server", "O(1)"},
     .tips = "nondeterministic_output request_policy:all_shards response_policy:special",
     .local = Doctor},
    {.name = "memory|purge",
     .arity = 2,
     .scope = Scope::kNode,
     .docs = {"Returns the allocator's unused pages to the operating system.", "4.0.0", "server",
              "O(N), for N unused pages."},
     .tips = "request_policy:all_shards response_policy:all_succeeded",
     .local = Purge},
    {.name = "memory|malloc-stats",
     .arity = 2,
     .scope = Scope::kNode,
     .docs = {"Shows the statistics of jemalloc as text.", "4.0.0", "server", "O(1)"},
     .tips = "nondeterministic_output request_policy:all_shards response_policy:special",
     .local = MallocStats},
    {.name = "memory|help",
     .arity = 2,
     .flags = store::kFlagLoading | store::kFlagStale,
     .scope = Scope::kConnection,
     .docs = {"Lists the subcommands.", "4.0.0", "server", "O(1)"},
     .local = LocalHelp},
};
static_assert(store::ValidRows(kSubcommands));

constexpr CommandRow kRows[] = {
    {.name = "memory",
     .arity = -2,
     .docs = {"Inspects memory use.", "4.0.0", "server", "That of the subcommand."},
     .subcommand_rows = kSubcommands,
     .subcommand_count = std::size(kSubcommands)},
};
static_assert(store::ValidRows(kRows));

}  // namespace

std::span<const CommandRow> MemoryCommands() { return kRows; }

}  // namespace kvorum::server
