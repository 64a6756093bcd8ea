// SPDX-License-Identifier: Apache-2.0
#include "server/node/session/split_risks.h"

#include <algorithm>
#include <utility>

#include "server/node/session/client_tracking.h"

namespace kvorum::server {
namespace {

using RiskKind = SplitRisks::Kind;

constexpr Micros kSecondUs = 1'000'000;
constexpr uint64_t kRecentS = 600;

std::string_view EffectOf(RiskKind kind) {
  switch (kind) {
    case RiskKind::kSeveralSlots:
      return "a command or script used keys of several slots";
    case RiskKind::kSplittableCommand:
      return "a command used keys of several slots, which needs proxy-split-commands";
    case RiskKind::kSplittableTransaction:
      return "a transaction used keys of several slots, which needs proxy-split-transactions";
    case RiskKind::kFlush:
      return "a flush on the proxy port needs proxy-split-commands";
    case RiskKind::kWholeInTransaction:
      return "a transaction on the proxy port cannot cover a whole database";
    case RiskKind::kWholeInScript:
      return "a script on the proxy port cannot cover a whole database";
    case RiskKind::kBroadcastTracking:
      return "BCAST tracking on the proxy port needs prefixes of the node's shard";
    case RiskKind::kOneShardOnly:
      return "a command needs an unsharded cluster";
  }
  return {};
}

// A setting of the client's node may have removed the risk since.
bool IsCured(RiskKind kind, const Config& config) {
  return ((kind == RiskKind::kFlush || kind == RiskKind::kSplittableCommand) &&
          config.proxy_split_commands) ||
         (kind == RiskKind::kSplittableTransaction && config.proxy_split_transactions);
}

// By their bits in a report.
constexpr std::pair<std::string_view, bool Config::*> kSettings[] = {
    {"proxy-split-commands", &Config::proxy_split_commands},
    {"proxy-split-transactions", &Config::proxy_split_transactions}};

uint8_t SettingsOf(const Config& config) {
  unsigned bits = 0;
  for (size_t i = 0; i < std::size(kSettings); ++i)
    bits |= config.*kSettings[i].second ? 1U << i : 0;
  return static_cast<uint8_t>(bits);
}

std::string ClientOf(const Session& session) {
  if (session.link != nullptr)
    return "a client of node " + std::to_string(session.remote.node.value());
  return session.peer_address + (session.name.empty() ? "" : " (" + session.name + ")");
}

}  // namespace

void SplitRisks::Note(RiskKind kind, std::string_view command, const Session* session) {
  const bool fails = kind == RiskKind::kWholeInScript || kind == RiskKind::kBroadcastTracking ||
                     kind == RiskKind::kWholeInTransaction ||
                     (kind == RiskKind::kFlush && !IsCured(kind, around_.config()));
  if (fails) stats_.count().whole_keyspace.Add();
  Remember(kind, command, session);
}

void SplitRisks::Remember(RiskKind kind, std::string_view command, const Session* session) {
  const Micros now = around_.now().boot_us;
  auto noted = std::ranges::find_if(
      noted_, [&](const Noted& one) { return one.kind == kind && one.command == command; });
  if (noted == noted_.end()) {
    noted = noted_.insert(noted, {kind, command});
    tend_at_ = 0;
  } else if (now - noted->at < kSecondUs) {
    return;
  }
  noted->at = now;
  noted->client = session == nullptr ? "" : ClientOf(*session);
}

// These clients may have sent their command long ago.
void SplitRisks::LookAtSessions() {
  for (const auto& [id, session] : sessions_.all()) {
    if (session->closed() || !session->IsStandalone()) continue;
    const ClientTracking* const tracking = session->tracking.get();
    if (tracking != nullptr && tracking->mode == ClientTracking::Mode::kBroadcast)
      Remember(RiskKind::kBroadcastTracking, "client|tracking", session.get());
    if (const store::CommandRow* const sync = session->replica.follows_by)
      Remember(RiskKind::kOneShardOnly, sync->name, session.get());
    if (!session->subscriptions[static_cast<size_t>(Subject::kShardChannel)].empty())
      Remember(RiskKind::kOneShardOnly, "ssubscribe", session.get());
  }
}

std::vector<SplitRisk> SplitRisks::Own() const {
  std::vector<SplitRisk> risks;
  for (const Noted& noted : noted_) {
    const auto age_s = static_cast<uint64_t>((around_.now().boot_us - noted.at) / kSecondUs);
    if (age_s >= kRecentS || IsCured(noted.kind, around_.config())) continue;
    risks.push_back({age_s, std::string(EffectOf(noted.kind)),
                     std::string(noted.command) + (noted.client.empty() ? "" : " from ") +
                         noted.client + " at node " +
                         std::to_string(around_.config().node_id.value())});
  }
  return risks;
}

// A split needs learners. Without them, nothing is looked at or sent.
void SplitRisks::Tend() {
  if (around_.now().boot_us < tend_at_) return;
  const raft::Core& core = around_.member().core();
  if (core.configuration().learners.empty()) return;
  LookAtSessions();
  tend_at_ = around_.now().boot_us + kSecondUs;
  if (core.IsLeader() || core.leader() == NodeId() ||
      around_.machine().feature_level() < store::kSplitRisksLevel)
    return;
  around_.wire().SendToPeer(core.leader(), SplitRiskReport{SettingsOf(around_.config()), Own()});
}

void SplitRisks::OnReport(NodeId from, SplitRiskReport report) {
  reports_[from] = {around_.now().boot_us, std::move(report)};
}

// Clients may connect to any node afterwards, also to the new ones.
void SplitRisks::AddMissingSettings(std::vector<SplitRisk>& risks) const {
  std::map<NodeId, uint8_t> settings{{around_.config().node_id, SettingsOf(around_.config())}};
  for (const auto& [node, report] : reports_) {
    if (around_.member().core().configuration().Contains(node))
      settings.emplace(node, report.said.settings);
  }
  unsigned anywhere = 0;
  for (const auto& [node, bits] : settings) anywhere |= bits;
  for (const auto& [node, bits] : settings) {
    for (size_t i = 0; i < std::size(kSettings); ++i) {
      if (((anywhere & ~unsigned{bits}) >> i & 1) == 0) continue;
      risks.push_back(
          {0, "a setting of other nodes is off",
           std::string(kSettings[i].first) + " at node " + std::to_string(node.value())});
    }
  }
}

std::vector<SplitRisk> SplitRisks::Recent() {
  LookAtSessions();
  std::vector<SplitRisk> risks = Own();
  for (const auto& [node, report] : reports_) {
    for (SplitRisk risk : report.said.risks) {
      risk.age_s += static_cast<uint64_t>((around_.now().boot_us - report.at) / kSecondUs);
      if (risk.age_s < kRecentS) risks.push_back(std::move(risk));
    }
  }
  AddMissingSettings(risks);
  return risks;
}

}  // namespace kvorum::server
