// SPDX-License-Identifier: Apache-2.0
//
// SLOWLOG, COMMANDLOG and LATENCY: slow and large commands (server/node/session/profiler.h), and
// histograms of the time that clients waited.
#include <vector>

#include "server/commands/families.h"
#include "server/commands/local_call.h"
#include "server/node/session/statistics.h"

namespace kvorum::server {
namespace {

// ---- SLOWLOG and COMMANDLOG ---------------------------------------------------------------------

// The log that SLOWLOG means, or that the last word of COMMANDLOG names. nullptr: the error was
// written.
template <bool kNamed>
SlowLog* LogOf(LocalCall& call) {
  constexpr std::string_view kNames[] = {"slow", "large-request", "large-reply"};
  for (size_t kind = 0; kind < std::size(kNames); ++kind) {
    if (!kNamed || resp::EqualsIgnoreCase(call.argv.back(), kNames[kind]))
      return &call.node.stats().profiler().log(static_cast<Profiler::LogKind>(kind));
  }
  call.reply.Error("ERR type should be one of the following: slow, large-request, large-reply");
  return nullptr;
}

template <bool kNamed>
void LogGet(LocalCall& call) {
  constexpr int64_t kByDefault = 10;
  if (!kNamed && call.argv.size() > 3) return store::ReplyWrongArity(call.row, call.reply);
  int64_t most = kByDefault;
  if (call.argv.size() >= 3) {
    constexpr std::string_view kError = "ERR count should be greater than or equal to -1";
    const std::optional<int64_t> asked = IntegerArgument(call, 2, kError);
    if (!asked) return;
    if (*asked < -1) return call.reply.Error(kError);
    most = *asked;
  }
  const SlowLog* const log = LogOf<kNamed>(call);
  if (log == nullptr) return;
  const std::deque<SlowLog::Entry>& entries = log->entries();
  const size_t count =
      most == -1 ? entries.size() : std::min(entries.size(), static_cast<size_t>(most));
  call.reply.Array(count);
  for (size_t i = 0; i < count; ++i) {
    const SlowLog::Entry& entry = entries[i];
    call.reply.Array(6);
    call.reply.Integer(static_cast<int64_t>(entry.id));
    call.reply.Integer(entry.at_s);
    call.reply.Integer(entry.amount);
    call.reply.Array(entry.argv.size());
    for (const std::string& word : entry.argv) call.reply.Bulk(word);
    call.reply.Bulk(entry.client);
    call.reply.Bulk(entry.client_name);
  }
}

template <bool kNamed>
void LogLen(LocalCall& call) {
  if (const SlowLog* const log = LogOf<kNamed>(call))
    call.reply.Integer(static_cast<int64_t>(log->entries().size()));
}

template <bool kNamed>
void LogReset(LocalCall& call) {
  SlowLog* const log = LogOf<kNamed>(call);
  if (log == nullptr) return;
  log->Clear();
  call.reply.Ok();
}

// ---- LATENCY ------------------------------------------------------------------------------------

void Latest(LocalCall& call) {
  const auto& series = call.node.stats().profiler().latency().series();
  call.reply.Array(series.size());
  for (const auto& [event, one] : series) {
    call.reply.Array(4);
    call.reply.Bulk(event);
    call.reply.Integer(one.samples.back().at_s);
    call.reply.Integer(one.samples.back().ms);
    call.reply.Integer(one.most_ms);
  }
}

void History(LocalCall& call) {
  const auto& series = call.node.stats().profiler().latency().series();
  const auto found = series.find(call.argv[2]);
  if (found == series.end()) return call.reply.Array(0);
  call.reply.Array(found->second.samples.size());
  for (const LatencyMonitor::Sample& sample : found->second.samples) {
    call.reply.Array(2);
    call.reply.Integer(sample.at_s);
    call.reply.Integer(sample.ms);
  }
}

void ResetLatency(LocalCall& call) {
  LatencyMonitor& latency = call.node.stats().profiler().latency();
  std::vector<std::string> events(call.argv.begin() + 2, call.argv.end());
  if (events.empty()) {
    for (const auto& [event, one] : latency.series()) events.push_back(event);
  }
  const auto reset = std::count_if(events.begin(), events.end(),
                                   [&](const std::string& event) { return latency.Reset(event); });
  call.reply.Integer(reset);
}

// One column for each sample, oldest first. Below it the seconds since then.
std::string Columns(const LatencyMonitor::Series& series, int64_t now_s) {
  constexpr size_t kRows = 4;
  constexpr size_t kLabelRows = 4;  // "9999s"
  int64_t high = 1;
  for (const LatencyMonitor::Sample& sample : series.samples) high = std::max(high, sample.ms);
  std::vector<std::string> lines(kRows + kLabelRows);
  for (const LatencyMonitor::Sample& sample : series.samples) {
    const auto height = static_cast<size_t>((sample.ms * int64_t{kRows} + high - 1) / high);
    for (size_t row = 0; row < kRows; ++row) {
      lines[row].push_back(row + height < kRows ? ' ' : row + height == kRows ? '#' : '|');
    }
    std::string label = std::to_string(std::min<int64_t>(now_s - sample.at_s, 999)) + "s";
    label.resize(kLabelRows, ' ');
    for (size_t i = 0; i < kLabelRows; ++i) lines[kRows + i].push_back(label[i]);
  }
  std::string text;
  for (const std::string& line : lines) text += line + "\n";
  return text;
}

void Graph(LocalCall& call) {
  const auto& all = call.node.stats().profiler().latency().series();
  const auto found = all.find(call.argv[2]);
  if (found == all.end()) {
    return call.reply.Error("ERR No samples available for event '" + std::string(call.argv[2]) +
                            "'");
  }
  const LatencyMonitor::Series& series = found->second;
  const auto [low, high] = std::minmax_element(
      series.samples.begin(), series.samples.end(),
      [](const LatencyMonitor::Sample& a, const LatencyMonitor::Sample& b) { return a.ms < b.ms; });
  std::string text = found->first + " - high " + std::to_string(high->ms) + " ms, low " +
                     std::to_string(low->ms) + " ms (all time high " +
                     std::to_string(series.most_ms) + " ms)\n" + std::string(80, '-') + "\n";
  text += Columns(series, call.node.now().wall_ms / 1000);
  call.reply.Verbatim("txt", text);
}

void Doctor(LocalCall& call) {
  const auto& all = call.node.stats().profiler().latency().series();
  if (call.node.config().latency_threshold_ms == 0 && all.empty()) {
    return call.reply.Verbatim(
        "txt",
        "Latencies are not watched: CONFIG SET latency-monitor-threshold <milliseconds> begins.\n");
  }
  std::string text;
  for (const auto& [event, series] : all) {
    int64_t sum = 0;
    for (const LatencyMonitor::Sample& sample : series.samples) sum += sample.ms;
    text += event + ": " + std::to_string(series.samples.size()) + " spikes, " +
            std::to_string(sum / static_cast<int64_t>(series.samples.size())) +
            " ms on average, worst " + std::to_string(series.most_ms) + " ms.\n";
  }
  text += all.empty() ? "Nothing took as long as latency-monitor-threshold says.\n"
                      : "SLOWLOG GET shows the commands. One that takes long keeps all clients "
                        "waiting: ask for less at once.\n";
  call.reply.Verbatim("txt", text);
}

void WriteHistogram(LocalCall& call, const CommandRow& row) {
  const CommandTotals totals = call.node.stats().SinceReset(row);
  uint64_t calls = 0;
  std::vector<std::pair<int64_t, uint64_t>> buckets;
  for (size_t i = 0; i < Histogram::kBuckets; ++i) {
    const uint64_t count = totals.histogram[i];
    calls += count;
    if (count != 0) buckets.emplace_back(Histogram::BoundUs(i), calls);
  }
  call.reply.Bulk(row.name);
  call.reply.Map(2);
  call.reply.Bulk("calls");
  call.reply.Integer(static_cast<int64_t>(calls));
  call.reply.Bulk("histogram_usec");
  call.reply.Map(buckets.size());
  for (const auto& [bound, count] : buckets) {
    call.reply.Integer(bound);
    call.reply.Integer(static_cast<int64_t>(count));
  }
}

void Histograms(LocalCall& call) {
  const store::CommandIndex& index = call.node.commands();
  std::vector<const CommandRow*> rows;
  const auto add = [&](const CommandRow& row) {
    if (call.node.stats().SinceReset(row).calls != 0) rows.push_back(&row);
  };
  const auto add_all = [&](const CommandRow& row) {
    add(row);
    for (const CommandRow& below : row.subcommands()) add(below);
  };
  if (call.argv.size() == 2) {
    for (const CommandRow* const row : index.rows()) add_all(*row);
  }
  for (const std::string_view name : call.argv.subspan(2)) {
    const size_t bar = std::min(name.find('|'), name.size());
    const CommandRow* const row = index.Find(name.substr(0, bar));
    if (row == nullptr) continue;
    if (bar == name.size()) {
      add_all(*row);
    } else if (const CommandRow* below =
                   store::CommandIndex::FindSubcommand(*row, name.substr(bar + 1))) {
      add(*below);
    }
  }
  call.reply.Map(rows.size());
  for (const CommandRow* const row : rows) WriteHistogram(call, *row);
}

constexpr CommandRow kSlowlogRows[] = {
    {.name = "slowlog|get",
     .arity = -2,
     .flags = store::kFlagAdmin | store::kFlagLoading | store::kFlagStale,
     .scope = Scope::kNode,
     .docs = {"Shows this node's latest slow commands: 10 by default, all with -1.", "2.2.12",
              "server", "O(N), for N entries."},
     .syntax = "[count]",
     .tips = "request_policy:all_nodes nondeterministic_output",
     .local = LogGet<false>},
    {.name = "slowlog|len",
     .arity = 2,
     .flags = store::kFlagAdmin | store::kFlagLoading | store::kFlagStale | store::kFlagPolled,
     .scope = Scope::kNode,
     .docs = {"Counts the entries of this node's slow log.", "2.2.12", "server", "O(1)"},
     .tips = "request_policy:all_nodes response_policy:agg_sum nondeterministic_output",
     .local = LogLen<false>},
    {.name = "slowlog|reset",
     .arity = 2,
     .flags = store::kFlagAdmin | store::kFlagLoading | store::kFlagStale,
     .scope = Scope::kNode,
     .docs = {"Empties this node's slow log.", "2.2.12", "server", "O(N), for N entries."},
     .tips = "request_policy:all_nodes response_policy:all_succeeded",
     .local = LogReset<false>},
    {.name = "slowlog|help",
     .arity = 2,
     .flags = store::kFlagLoading | store::kFlagStale,
     .scope = Scope::kConnection,
     .docs = {"Lists the subcommands.", "6.2.0", "server", "O(1)"},
     .local = LocalHelp},
};
static_assert(store::ValidRows(kSlowlogRows));

constexpr CommandRow kCommandlogRows[] = {
    {.name = "commandlog|get",
     .arity = 4,
     .flags = store::kFlagAdmin | store::kFlagLoading | store::kFlagStale,
     .scope = Scope::kNode,
     .docs = {"Shows this node's latest slow commands, large requests or large replies.", "8.1.0",
              "server", "O(N), for N entries."},
     .syntax = "count <SLOW | LARGE-REQUEST | LARGE-REPLY>",
     .tips = "request_policy:all_nodes nondeterministic_output",
     .local = LogGet<true>},
    {.name = "commandlog|len",
     .arity = 3,
     .flags = store::kFlagAdmin | store::kFlagLoading | store::kFlagStale | store::kFlagPolled,
     .scope = Scope::kNode,
     .docs = {"Counts the entries of one of these logs.", "8.1.0", "server", "O(1)"},
     .syntax = "<SLOW | LARGE-REQUEST | LARGE-REPLY>",
     .tips = "request_policy:all_nodes response_policy:agg_sum nondeterministic_output",
     .local = LogLen<true>},
    {.name = "commandlog|reset",
     .arity = 3,
     .flags = store::kFlagAdmin | store::kFlagLoading | store::kFlagStale,
     .scope = Scope::kNode,
     .docs = {"Empties one of these logs.", "8.1.0", "server", "O(N), for N entries."},
     .syntax = "<SLOW | LARGE-REQUEST | LARGE-REPLY>",
     .tips = "request_policy:all_nodes response_policy:all_succeeded",
     .local = LogReset<true>},
    {.name = "commandlog|help",
     .arity = 2,
     .flags = store::kFlagLoading | store::kFlagStale,
     .scope = Scope::kConnection,
     .docs = {"Lists the subcommands.", "8.1.0", "server", "O(1)"},
     .local = LocalHelp},
};
static_assert(store::ValidRows(kCommandlogRows));

constexpr CommandRow kLatencyRows[] = {
    {.name = "latency|latest",
     .arity = 2,
     .flags = store::kFlagAdmin | kFlagsLocal | store::kFlagPolled,
     .scope = Scope::kNode,
     .docs = {"Shows the last and the worst latency spike of each kind of event.", "2.8.13",
              "server", "O(1)"},
     .tips = "nondeterministic_output request_policy:all_nodes response_policy:special",
     .local = Latest},
    {.name = "latency|history",
     .arity = 3,
     .flags = store::kFlagAdmin | kFlagsLocal | store::kFlagPolled,
     .scope = Scope::kNode,
     .docs = {"Lists the recorded latency spikes of one kind of event.", "2.8.13", "server",
              "O(1)"},
     .syntax = "event",
     .tips = "nondeterministic_output request_policy:all_nodes response_policy:special",
     .local = History},
    {.name = "latency|reset",
     .arity = -2,
     .flags = store::kFlagAdmin | kFlagsLocal,
     .scope = Scope::kNode,
     .docs = {"Forgets the latency spikes of the named events, or of all.", "2.8.13", "server",
              "O(1)"},
     .syntax = "[event [event ...]]",
     .tips = "request_policy:all_nodes response_policy:agg_sum",
     .local = ResetLatency},
    {.name = "latency|graph",
     .arity = 3,
     .flags = store::kFlagAdmin | kFlagsLocal | store::kFlagPolled,
     .scope = Scope::kNode,
     .docs = {"Draws the latency spikes of one kind of event as text.", "2.8.13", "server", "O(1)"},
     .syntax = "event",
     .tips = "nondeterministic_output request_policy:all_nodes response_policy:special",
     .local = Graph},
    {.name = "latency|doctor",
     .arity = 2,
     .flags = store::kFlagAdmin | kFlagsLocal | store::kFlagPolled,
     .scope = Scope::kNode,
     .docs = {"Assesses the recorded latency spikes in a few sentences.", "2.8.13", "server",
              "O(1)"},
     .tips = "nondeterministic_output request_policy:all_nodes response_policy:special",
     .local = Doctor},
    {.name = "latency|histogram",
     .arity = -2,
     .flags = store::kFlagAdmin | kFlagsLocal | store::kFlagPolled,
     .scope = Scope::kNode,
     .docs = {"Shows a cumulative latency histogram for the named commands, or for all.", "7.0.0",
              "server", "O(N), for N commands."},
     .syntax = "[command [command ...]]",
     .tips = "nondeterministic_output request_policy:all_nodes response_policy:special",
     .local = Histograms},
    {.name = "latency|help",
     .arity = 2,
     .flags = store::kFlagLoading | store::kFlagStale,
     .scope = Scope::kConnection,
     .docs = {"Lists the subcommands.", "2.8.13", "server", "O(1)"},
     .local = LocalHelp},
};
static_assert(store::ValidRows(kLatencyRows));

constexpr CommandRow kRows[] = {
    {.name = "slowlog",
     .arity = -2,
     .docs = {"Inspects the commands that took longer than slowlog-log-slower-than.", "2.2.12",
              "server", "That of the subcommand."},
     .subcommand_rows = kSlowlogRows,
     .subcommand_count = std::size(kSlowlogRows)},
    {.name = "commandlog",
     .arity = -2,
     .docs = {"Inspects slow commands, and those with a large request or reply.", "8.1.0", "server",
              "That of the subcommand."},
     .subcommand_rows = kCommandlogRows,
     .subcommand_count = std::size(kCommandlogRows)},
    {.name = "latency",
     .arity = -2,
     .docs = {"Inspects latency spikes and histograms.", "2.8.13", "server",
              "That of the subcommand."},
     .subcommand_rows = kLatencyRows,
     .subcommand_count = std::size(kLatencyRows)},
};
static_assert(store::ValidRows(kRows));

}  // namespace

std::span<const CommandRow> SlownessCommands() { return kRows; }

}  // namespace kvorum::server
