// SPDX-License-Identifier: Apache-2.0
#include "server/node/cluster/feature_teller.h"

#include <algorithm>
#include <limits>

#include "server/config/limits.h"

namespace kvorum::server {

store::FeatureLevel FeatureTeller::Can() const {
  const store::FeatureLevel known = around_.machine().options().level_known;
  const uint16_t most = around_.config().feature_level_max;
  return most == 0 ? known : std::min<store::FeatureLevel>(known, most);
}

bool FeatureTeller::MayRiseSoon(store::FeatureLevel level) const {
  const Micros patience = Micros{around_.config().election_park_timeout_ms} * 1000;
  return Can() >= level && around_.now().boot_us - started_at_ < patience;
}

void FeatureTeller::Tell() {
  const store::FeatureLevel can = Can();
  around_.member().SetFeatureCan(can);
  const NodeId leader = around_.member().core().leader();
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
