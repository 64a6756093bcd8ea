// SPDX-License-Identifier: Apache-2.0
#include "server/node/cluster/feature_teller.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "server/config/limits.h"

namespace kvorum::server {

FeatureTeller::FeatureTeller(Surroundings& around)
    : around_(around), hold_file_(around.directory(), "upgrade-hold") {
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

void FeatureTeller::ShareHoldIfDue() {
  if (hold_.level == 0 || around_.now().boot_us < share_at_) return;
  share_at_ = around_.now().boot_us + kTellFeatureEveryUs;
  const raft::Core& core = around_.member().core();
  if (core.leader() == NodeId()) return;
  for (const NodeId id : core.configuration().Members()) {
    if (id != core.id() && around_.wire().IsConnected(id)) around_.wire().SendToPeer(id, hold_);
  }
}

bool FeatureTeller::HasNews() const {
  return Can() > around_.machine().feature_level() || !around_.machine().meets_minimum();
}

void FeatureTeller::Tell() {
  store::FeatureLevel can = Can();
  // A hold at the minimum level must also keep the modules from being turned on.
  if (hold_.level != 0 && !around_.machine().meets_minimum())
    can = std::min<store::FeatureLevel>(can, store::kMinimumLevel - 1);
  around_.member().SetFeatureCan(can);
  const NodeId leader = around_.member().core().leader();
  if (leader == NodeId() || leader == around_.config().node_id) return;
  // Tell the leader at once when this node can do less than it said before.
  const bool less = can < told_.level;
  const Micros now = around_.now().boot_us;
  const bool due = leader != told_.to || now - told_.at >= kTellFeatureEveryUs;
  if (!less && !(due && HasNews())) return;
  told_ = {can, leader, now};
  around_.wire().SendToPeer(leader, FeatureAbility{can});
}

Micros FeatureTeller::NextTelling() const {
  const NodeId leader = around_.member().core().leader();
  const bool tells = leader != NodeId() && leader != around_.config().node_id && HasNews();
  return tells ? told_.at + kTellFeatureEveryUs : std::numeric_limits<Micros>::max();
}

// A conversion, such as that of each new cluster, may wait an election timeout for a member. And
// its entries may be slow.
bool FeatureTeller::WatchConversion(bool awaits_conversion) {
  constexpr Micros kConversionUs = 1'000'000;
  const raft::Core& core = around_.member().core();
  const Micros now = around_.now().boot_us;
  if (!awaits_conversion) {
    awaits_conversion_since_.reset();
    return is_stuck_ = false;
  }
  if (!awaits_conversion_since_ || around_.machine().applied() < core.log().last_index())
    awaits_conversion_since_ = now;
  return now - *awaits_conversion_since_ >= core.election_timeout_us() + kConversionUs &&
         !std::exchange(is_stuck_, true);
}

std::string FeatureTeller::ConversionObstacle() const {
  if (!is_stuck()) return {};
  const store::FeatureLevel level = around_.machine().feature_level();
  const std::string finalize = "kvorum-tool upgrade finalize";
  if (level >= store::kMinimumLevel)
    return "JSON and search are off: send CONFIG SET builtin-modules yes to this node, or run " +
           finalize;
  const std::string state = "feature level " + std::to_string(level);
  if (Can() < store::kMinimumLevel && hold_.level == 0)
    return state + " is held by feature-level-max: remove that, or run " + finalize;
  if (Can() < store::kMinimumLevel) return state + " is held: run " + finalize;
  return state + " is too old: upgrade the other nodes to " +
         std::string(store::ReleaseOf(store::kMinimumLevel)) +
         " or stop them, and end any hold with " + finalize;
}

// Raises that are proposed and not committed count, too: a node that cannot do them must not be
// added behind them.
std::string FeatureTeller::RefusalOf(NodeId id, std::optional<store::FeatureLevel> level) {
  const store::FeatureLevel demanded =
      std::max(around_.member().FeatureDemanded(), store::kMinimumLevel);
  if (level.value_or(store::kFirstFeatureLevel) >= demanded) return {};
  const std::string release(store::ReleaseOf(demanded));
  const std::string number = std::to_string(demanded);
  std::string why = "feature level " + number + " is in force, which Kvorum " + release +
                    " and newer can do; node " + std::to_string(id.value());
  if (level) {
    why += " can do level " + std::to_string(*level) + " at most";
  } else {
    why += " does not say that it can";
  }
  around_.Happened(
      {"add-refused", around_.member().core().term(), {{"node", id.value()}, {"why", why}}});
  around_.host().Log(Host::Level::kWarning, "a node is not taken in: " + why);
  return why + ": start it with a newer release (by hand: RAFT ADD id address LEVEL " + number +
         ")";
}

}  // namespace kvorum::server
