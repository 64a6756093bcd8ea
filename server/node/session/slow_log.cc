// SPDX-License-Identifier: Apache-2.0
#include "server/node/session/slow_log.h"

#include <algorithm>
#include <utility>

namespace kvorum::server {
namespace {

constexpr size_t kArguments = 32;
constexpr size_t kArgumentBytes = 128;

}  // namespace

void SlowLog::Add(Entry entry, size_t most) {
  entry.id = next_id_++;
  entries_.push_front(std::move(entry));
  Trim(most);
}

void SlowLog::Trim(size_t most) {
  if (entries_.size() > most) entries_.resize(most);
}

std::vector<std::string> SlowLog::Cut(store::Argv argv) {
  std::vector<std::string> words;
  const size_t kept = argv.size() > kArguments ? kArguments - 1 : argv.size();
  for (const std::string_view argument : argv.first(kept)) {
    std::string& word = words.emplace_back(argument.substr(0, kArgumentBytes));
    if (argument.size() <= kArgumentBytes) continue;
    word += "... (" + std::to_string(argument.size() - kArgumentBytes) + " more bytes)";
  }
  if (kept < argv.size()) {
    words.push_back("... (" + std::to_string(argv.size() - kept) + " more arguments)");
  }
  return words;
}

void LatencyMonitor::Add(std::string_view event, int64_t at_s, int64_t ms) {
  Series& series = series_[std::string(event)];
  series.most_ms = std::max(series.most_ms, ms);
  if (!series.samples.empty() && series.samples.back().at_s == at_s) {
    series.samples.back().ms = std::max(series.samples.back().ms, ms);
    return;
  }
  series.samples.push_back({at_s, ms});
  if (series.samples.size() > kSamples) series.samples.pop_front();
}

}  // namespace kvorum::server
