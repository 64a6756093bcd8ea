// SPDX-License-Identifier: Apache-2.0
#include "server/node/cluster/feature_teller.h"

#include <algorithm>
#include <limits>

#include "server/config/limits.h"

namespace kvorum::server {

FeatureTeller::FeatureTeller(Surroundings& around, Micros now)
    : around_(around), hold_file_(around.directory(), "upgrade-hold"), started_at_(now) {
  const auto rows = hold_file_.Read();
  if (!rows.ok()) {
    hold_.level = store::kFirstFeatureLevel;  // a raise could not be taken back
    around.host().Log(Host::Level::kWarning, rows.status().message());
  } else if (!rows.value().empty()) {
    const auto [serial, level] = rows.value().front();
    hold_ = {static_cast<uint32_t>(serial), static_cast<uint16_t>(level)};
  }
  if (Can() == around.machine().options().level_known) return;
  around.host().Log(Host::Level::kNotice,
                    std::string(hold_.level == Can() ? "an upgrade hold" : "feature-level-max") +
                        " keeps the feature level from rising above " + std::to_string(Can()) +
                        ", until kvorum-tool upgrade finalize");
}

store::FeatureLevel FeatureTeller::Can() const {
  store::FeatureLevel can = around_.machine().options().level_known;
  for (const uint16_t most : {around_.config().feature_level_max, hold_.level}) {
    if (most != 0) can = std::min(can, most);
  }
  return can;
}

Status FeatureTeller::SetHold(UpgradeHold hold) {
  if (hold == hold_) return Status::Ok();
  if (hold.serial <= hold_.serial)
    return {StatusCode::kInvalid, "this node has a newer order about the upgrade"};
  if (hold.level != 0 && hold.level < around_.member().FeatureDemanded())
    return {StatusCode::kInvalid, "the feature level has already risen above that"};
  if (Status status = hold_file_.Write({{hold.serial, hold.level}}); !status.ok()) return status;
  hold_ = hold;
  replica::Event event{"upgrade-finalized", around_.member().core().term(), {}};
  if (hold.level != 0) event = {"upgrade-held", event.term, {{"level", uint64_t{hold.level}}}};
  around_.Happened(std::move(event));
  return Status::Ok();
}

void FeatureTeller::OnAbility(NodeId from, store::FeatureLevel level) {
  if (hold_.level != 0 && level >= store::kUpgradeHoldLevel) around_.wire().SendToPeer(from, hold_);
}

// While some members may not understand a hold, a node without one asks for it by naming its level.
void FeatureTeller::ShareHoldIfDue() {
  if (around_.now().boot_us < share_at_) return;
  share_at_ = around_.now().boot_us + kTellFeatureEveryUs;
  const bool all_understand = around_.machine().feature_level() >= store::kUpgradeHoldLevel;
  if (all_understand ? hold_.level == 0 : Can() < store::kUpgradeHoldLevel) return;
  const raft::Core& core = around_.member().core();
  if (core.leader() == NodeId()) return;
  for (const NodeId id : core.configuration().Members()) {
    if (id == core.id() || !around_.wire().IsConnected(id)) continue;
    if (all_understand) {
      around_.wire().SendToPeer(id, hold_);
    } else if (id != core.leader()) {  // Tell serves the leader
      around_.wire().SendToPeer(id, FeatureAbility{Can()});
    }
  }
}

bool FeatureTeller::MayRiseSoon(store::FeatureLevel level) const {
  const Micros patience = Micros{around_.config().election_park_timeout_ms} * 1000;
  return Can() >= level && around_.now().boot_us - started_at_ < patience;
}

// The other members may have started much later than this node.
bool FeatureTeller::HasJustFormed() const {
  constexpr Micros kRaiseUs = 1'000'000;
  const raft::Core& core = around_.member().core();
  const Micros now = around_.now().boot_us;
  return Can() > store::kFirstFeatureLevel && core.leader() != NodeId() &&
         now - first_led_at_.value_or(now) < kRaiseUs &&
         std::ranges::all_of(
             core.configuration().Members(),
             [&](NodeId id) { return id == core.id() || around_.wire().IsConnected(id); });
}

void FeatureTeller::Tell() {
  store::FeatureLevel can = Can();
  // A new cluster gets modules only if its first raise reaches their level.
  if (around_.machine().feature_level() == store::kFirstFeatureLevel &&
      around_.config().settings[static_cast<size_t>(store::Setting::kBuiltinModules)] == 0)
    can = std::min<store::FeatureLevel>(can, store::kModulesLevel - 1);
  around_.member().SetFeatureCan(can);
  const NodeId leader = around_.member().core().leader();
  if (leader != NodeId() && !first_led_at_) first_led_at_ = around_.now().boot_us;
  if (leader == NodeId() || leader == around_.config().node_id) return;
  // Tell the leader at once when this node can do less than it said before.
  const bool less = can < told_.level;
  const Micros now = around_.now().boot_us;
  const bool due = leader != told_.to || now - told_.at >= kTellFeatureEveryUs;
  if (!less && !(due && can > around_.machine().feature_level())) return;
  told_ = {can, leader, now};
  around_.wire().SendToPeer(leader, FeatureAbility{can});
}

Micros FeatureTeller::NextTelling() const {
  const NodeId leader = around_.member().core().leader();
  const bool tells = leader != NodeId() && leader != around_.config().node_id &&
                     Can() > around_.machine().feature_level();
  return tells ? told_.at + kTellFeatureEveryUs : std::numeric_limits<Micros>::max();
}

// Raises that are proposed and not committed count, too: a node that cannot do them must not be
// added behind them.
std::string FeatureTeller::RefusalOf(NodeId id, std::optional<store::FeatureLevel> level) {
  const store::FeatureLevel demanded = around_.member().FeatureDemanded();
  if (level.value_or(store::kFirstFeatureLevel) >= demanded) return {};
  const std::string release(store::ReleaseOf(demanded));
  const std::string number = std::to_string(demanded);
  std::string why = "feature level " + number + " is in force, which Kvorum " + release +
                    " and newer can do; node " + std::to_string(id.value());
  if (level) {
    why += " can do level " + std::to_string(*level) + " at most";
  } else {
    why += " does not say that it can, as older releases do not";
  }
  around_.Happened(
      {"add-refused", around_.member().core().term(), {{"node", id.value()}, {"why", why}}});
  around_.host().Log(Host::Level::kWarning, "a node is not taken in: " + why);
  return why + ": start it with a newer release (by hand: RAFT ADD id address LEVEL " + number +
         ")";
}

}  // namespace kvorum::server
