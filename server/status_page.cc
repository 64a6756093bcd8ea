// SPDX-License-Identifier: Apache-2.0
#include "server/status_page.h"

#include <algorithm>
#include <array>
#include <ranges>
#include <string_view>

#include "base/json.h"
#include "server/commands/subcommands.h"
#include "server/config/cluster_nodes.h"
#include "server/config/version.h"
#include "server/node/cluster/neighbours.h"
#include "server/node/session/statistics.h"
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

void AddCommands(JsonObject& status, const Node& node, store::Route route,
                 const std::string& name) {
  uint64_t calls = 0;
  Durations durations;
  const auto add = [&](const store::CommandRow& row) {
    if (row.route != route) return;
    const CommandStats& stats = node.stats().Of(row);
    if (stats.calls.Get() == 0) return;
    calls += stats.calls.Get();
    durations.Add(stats.us);
  };
  for (const store::CommandRow* row : node.commands().rows()) {
    if (row->subcommand_count == 0) add(*row);
    for (const store::CommandRow& subcommand : row->subcommands()) add(subcommand);
  }
  status.Number(name + "s", calls).Json(name + "_times", durations.Json());
}

std::string MemberOf(const Node& node, NodeId id) {
  const raft::Core& core = node.member().core();
  const Address address = node.neighbours().AddressOf(id, node.config().port == 0);
  JsonObject member;
  member.Number("id", id.value())
      .Text("address", AddressText({id, address.host, address.port}))
      .Text("membership", MembershipOf(core, id))
      .Flag("connected", id == core.id() || node.wire().IsConnected(id));
  const raft::Progress* const progress = id == core.id() ? nullptr : core.ProgressOf(id);
  if (progress != nullptr) {
    const Index last = core.log().last_index();
    member.Number("lag", last - std::min(last, progress->match()))
        .Number("round_trip_us", progress->round_trip())
        .Flag("silent",
              node.now().boot_us - progress->last_heard() > 2 * core.election_timeout_us());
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

bool IsShown(const Config& config) {
  const bool loopback = IsLoopback(config.metrics_bind) || config.metrics_bind == "[::1]";
  return config.metrics_port != 0 && config.metrics_page.value_or(loopback);
}

}  // namespace

StatusPage::StatusPage(const Node& node, const Histogram& sync_us, metrics::HttpEndpoint& http)
    : node_(node), sync_us_(sync_us), shown_(IsShown(node.config())) {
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

void StatusPage::Publish(bool ready) {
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
      .Flag("ready", ready)
      .Text("retired", node_.neighbours().Retired())
      .Number("started_us", node_.stats().started_at())
      .Number("now_us", node_.now().boot_us)
      .Number("clients", node_.stats().count().connections.Get())
      .Number("maxclients", node_.config().maxclients)
      .Number("keys", keys)
      .Number("data_bytes", machine.MemoryBytes())
      .Number("log_bytes", core.log().bytes())
      .Number("first_bucket_us", Histogram::BoundUs(0))
      .Json("commit_times", Durations().Add(node_.member().stats().commit_us).Json())
      .Json("sync_times", Durations().Add(sync_us_).Json())
      .Json("members", JsonList(core.configuration().Members(),
                                [this](NodeId id) { return MemberOf(node_, id); }))
      .Json("events", JsonList(events, [&core](const auto& event) {
              return EventLog::Line(core.id(), event);
            }));
  AddCommands(status, node_, store::Route::kRead, "read");
  AddCommands(status, node_, store::Route::kWrite, "write");
  std::string json = status.Finish();
  const std::lock_guard lock(mutex_);
  json_.swap(json);
}

}  // namespace kvorum::server
