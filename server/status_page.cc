// SPDX-License-Identifier: Apache-2.0
#include "server/status_page.h"

#include <algorithm>
#include <array>
#include <ranges>
#include <string_view>

#include "base/json.h"
#include "server/commands/shards.h"
#include "server/commands/slot_migration.h"
#include "server/commands/subcommands.h"
#include "server/config/cluster_nodes.h"
#include "server/config/version.h"
#include "server/node/capacity/room.h"
#include "server/node/cluster/feature_teller.h"
#include "server/node/cluster/neighbours.h"
#include "server/node/session/statistics.h"
#include "server/node/topology/shard_map_cache.h"
#include "server/status_page_html.h"
#include "server/tls/digest.h"

namespace kvorum::server {
namespace {

constexpr size_t kEventsShown = 12;
constexpr const char* kHeaders = "Cache-Control: no-store\r\nX-Content-Type-Options: nosniff\r\n";

// The sum of histograms.
struct Durations {
  std::array<uint64_t, Histogram::kBuckets> counts{};

  Durations& Add(const Histogram& histogram) {
    for (size_t i = 0; i < counts.size(); ++i) counts[i] += histogram.CountIn(i);
    return *this;
  }
  [[nodiscard]] std::string Json() const {
    return JsonList(counts, [](uint64_t count) { return std::to_string(count); });
  }
};

// EXEC counts as a write.
std::string LatenciesOf(const Node& node, store::Route route) {
  Durations durations;
  const auto add = [&](const store::CommandRow& row) {
    const store::Route its = row.name == "exec" ? store::Route::kWrite : row.route;
    if (its == route) durations.Add(node.stats().Of(row).us);
  };
  for (const store::CommandRow* row : node.commands().rows()) {
    add(*row);
    for (const store::CommandRow& subcommand : row->subcommands()) add(subcommand);
  }
  return durations.Json();
}

// A redirection is no failure.
uint64_t ErrorsOf(const NodeCounters& count) {
  const auto* const moved = std::ranges::find(kErrorCodes, "MOVED");
  return count.error_replies.Get() - count.errors[static_cast<size_t>(moved - kErrorCodes)].Get();
}

std::string ProblemOf(const Diagnosis::Finding& finding) {
  const ProblemRow& row = RowOf(finding.problem);
  return JsonObject()
      .Text("name", row.name)
      .Text("text", finding.Text())
      .Flag("failing", row.impact != ProblemRow::Impact::kWarning)
      .Finish();
}

// Of another shard, only a node that answers is known to be a learner.
int FailuresTolerated(const Node& node, const Shard& shard) {
  int voters = 0;
  int up = 0;
  const std::vector<NodeId> full = node.member().space().FullVoters();
  for (const Shard::Member& member : shard.members) {
    const bool is_up = shard.own ? IsUp(node, member.id) && std::ranges::count(full, member.id) == 0
                                 : node.groups().Reaches(member.id);
    const bool votes = shard.own ? node.member().core().configuration().IsVoter(member.id)
                                 : !is_up || node.groups().far_nodes().at(member.id).hosts;
    voters += votes ? 1 : 0;
    up += votes && is_up ? 1 : 0;
  }
  return shard.up ? std::max(up - (voters / 2 + 1), 0) : 0;
}

std::string ShardOf(const Node& node, const Shard& shard) {
  const auto connected = std::ranges::count_if(
      shard.members, [](const Shard::Member& one) { return one.connected && !one.failed; });
  const Shard::Member& master = shard.members.front();
  return JsonObject()
      .Text("slots", shard.slots.Text())
      .Flag("own", shard.own)
      .Number("leader", shard.up ? master.id.value() : 0)
      .Text("address", AddressText({master.id, master.address.host, master.address.port}))
      .Number("nodes", shard.members.size())
      .Number("nodes_up", connected)
      .Text("id", disk::Hex16(shard.branch.value()))
      .Number("failures_tolerated", FailuresTolerated(node, shard))
      .Finish();
}

// A limit of 0 is none.
void AddLimits(JsonObject& status, const Node& node) {
  const Room& room = node.room();
  const replica::DiskRoom& disk = node.member().disk_room();
  const std::optional<uint64_t> free = disk.free();
  status.Number("maxmemory", room.Limit())
      .Number("maxmemory_hard", room.Ceiling() == store::kNoLimit ? 0 : room.Ceiling())
      .Flag("evicts", room.CanEvict())
      .Number("allocated_bytes", room.AllocatedBytes())
      .Number("client_bytes", ClientMemory::BytesOf(node.sessions().all()))
      .Number("maxmemory_clients", room.clients_limit())
      .Json("disk_free", free ? std::to_string(*free) : "null")
      .Number("disk_reserved", disk.reserved());
}

std::string MemberOf(const Node& node, NodeId id) {
  const raft::Core& core = node.member().core();
  const Address address = node.neighbours().AddressOf(id, node.config().port == 0);
  JsonObject member;
  member.Number("id", id.value())
      .Text("address", AddressText({id, address.host, address.port}))
      .Text("membership", MembershipOf(core, id))
      .Flag("connected", id == core.id() || node.wire().IsConnected(id));
  member.Flag("silent", !IsUp(node, id)).Flag("gets_snapshot", SendsSnapshotTo(node, id));
  if (const std::optional<uint64_t> lag = LagOf(node, id)) member.Number("lag", *lag);
  if (const raft::Progress* const progress = core.ProgressOf(id)) {
    member.Number("round_trip_us", progress->round_trip());
  }
  return member.Finish();
}

// The page's only element of that name, as a content security policy names it.
std::string SourceOf(const std::string& element) {
  const size_t from = kStatusPageHtml.find("<" + element + ">") + element.size() + 2;
  const size_t to = kStatusPageHtml.find("</" + element + ">");
  return element + "-src 'sha256-" + Sha256InBase64(kStatusPageHtml.substr(from, to - from)) +
         "'; ";
}

metrics::HttpReply Page() {
  return {200, std::string(kStatusPageHtml), "text/html; charset=utf-8",
          "Content-Security-Policy: default-src 'none'; " + SourceOf("script") + SourceOf("style") +
              "connect-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; "
              "frame-ancestors 'none'\r\nX-Frame-Options: DENY\r\n" +
              kHeaders};
}

}  // namespace

bool HasStatusPage(const Config& config) {
  const bool loopback = std::ranges::all_of(config.metrics_bind, [](std::string_view host) {
    if (host.starts_with('-')) host.remove_prefix(1);
    return IsLoopback(host) || host == "[::1]";
  });
  return config.metrics_port != 0 && config.metrics_page.value_or(loopback);
}

StatusPage::StatusPage(const Node& node, const Histogram& sync_us, metrics::HttpEndpoint& http)
    : node_(node), sync_us_(sync_us), shown_(HasStatusPage(node.config())) {
  if (!shown_) {
    http.Handle("/", [] {
      return metrics::HttpReply{404, "this page is off; 'metrics-page yes' turns it on\n"};
    });
    return;
  }
  http.Handle("/", Page);
  http.Handle("/status.json", [this] {
    const std::lock_guard lock(mutex_);
    return metrics::HttpReply{200, json_, "application/json", kHeaders};
  });
}

void StatusPage::Publish(const Diagnosis& diagnosis) {
  if (!shown_) return;
  const raft::Core& core = node_.member().core();
  const store::Machine& machine = node_.machine();
  size_t keys = 0;
  for (int db = 0; db < store::kDatabases; ++db) keys += machine.KeyCount(db);
  const auto events =
      node_.events().recent() | std::views::reverse | std::views::take(kEventsShown);
  JsonObject status;
  status.Text("version", kVersion)
      .Number("node", core.id().value())
      .Number("leader", core.leader().value())
      .Number("term", core.term().value())
      .Number("commit_index", core.commit().value())
      .Flag("ready", diagnosis.ready())
      .Json("problems", JsonList(diagnosis.findings, ProblemOf))
      .Json("shards", JsonList(ShardsOf(node_, node_.config().port == 0),
                               [this](const Shard& shard) { return ShardOf(node_, shard); }))
      .Flag("upgrade_held", node_.feature().hold().level != 0 ||
                                node_.feature().Can() < machine.options().level_known)
      .Flag("tls_reload_failed", node_.host().TlsInForce().reload_failed)
      .Text("slot_migration", MigrationStatusOf(node_).text)
      .Text("import", node_.machine().import().Description())
      .Text("retired", node_.neighbours().Retired())
      .Number("started_us", node_.started_at())
      .Number("now_us", node_.now().boot_us)
      .Number("clients", node_.stats().count().connections.Get())
      .Number("maxclients", node_.config().maxclients)
      .Number("keys", keys)
      .Number("data_bytes", machine.MemoryBytes())
      .Number("log_bytes", node_.member().stored_log().bytes)
      .Number("first_bucket_us", Histogram::BoundUs(0))
      .Json("commit_times", Durations().Add(node_.member().stats().commit_us).Json())
      .Json("sync_times", Durations().Add(sync_us_).Json())
      .Json("members", JsonList(core.configuration().Members(),
                                [this](NodeId id) { return MemberOf(node_, id); }))
      .Json("events", JsonList(events, [&core](const auto& event) {
              return EventLog::Line(core.id(), event);
            }));
  const NodeCounters& count = node_.stats().count();
  status.Number("reads", count.reads.Get())
      .Number("writes", count.writes.Get())
      .Number("hits", count.keyspace_hits.Get())
      .Number("misses", count.keyspace_misses.Get())
      .Number("errors", ErrorsOf(count))
      .Json("read_times", LatenciesOf(node_, store::Route::kRead))
      .Json("write_times", LatenciesOf(node_, store::Route::kWrite));
  AddLimits(status, node_);
  std::string json = status.Finish();
  const std::lock_guard lock(mutex_);
  json_.swap(json);
}

}  // namespace kvorum::server
