// SPDX-License-Identifier: Apache-2.0
#include "server/node/cluster/own_address.h"

#include <variant>

#include "server/config/cluster_nodes.h"

namespace kvorum::server {
namespace {

constexpr Micros kTellAddressEveryUs = 200'000;

bool IsOnlyLocal(const std::string& host) {
  return IsLoopback(host) || host == "0.0.0.0" || host == "::";
}

std::optional<MemberPlace> RecordedPlace(const raft::Configuration& members, NodeId id) {
  const auto text = members.addresses.find(id);
  return text == members.addresses.end() ? std::nullopt : ParsePlace(id, text->second);
}

// Keeps the member's incarnation. Nothing: the text is too long.
std::optional<std::string> NewPlaceText(const raft::Configuration& members,
                                        const NodeAddress& address) {
  std::string text =
      PlaceText({address, RecordedPlace(members, address.id).value_or(MemberPlace()).incarnation});
  return text.size() <= raft::kMaxAddressBytes ? std::optional(std::move(text)) : std::nullopt;
}

}  // namespace

std::optional<std::string> OwnAddress::Replacement(const NodeAddress& address) const {
  const raft::Configuration& members = around_.member().core().configuration();
  if (!members.Contains(address.id) || address.peer_port == 0) return std::nullopt;
  const std::optional<MemberPlace> old = RecordedPlace(members, address.id);
  if (old &&
      (old->address == address || (IsOnlyLocal(address.host) && !IsOnlyLocal(old->address.host))))
    return std::nullopt;
  return NewPlaceText(members, address);
}

void OwnAddress::TellIfDue() {
  const raft::Core& core = around_.member().core();
  if (around_.now().boot_us < tell_at_ || core.leader() == NodeId()) return;
  // A new leader records its address as soon as it can, before operators change the members.
  if (core.IsLeader() && !around_.member().KnowsFeatureLevel()) return;
  tell_at_ = around_.now().boot_us + kTellAddressEveryUs;
  const NodeAddress& self = around_.config().Self();
  if (core.IsLeader() && addresses_.is_foreign()) return RecordMove();
  if (!Replacement(self)) return;
  if (core.IsLeader()) return OnNewAddress(core.id(), {AddressText(self)});
  around_.wire().SendToPeer(core.leader(), NewAddress{AddressText(self)});
}

// A member that has not been found loses its address, and tells its new one when it returns.
void OwnAddress::RecordMove() {
  const Config& config = around_.config();
  if (!addresses_.MayRecordMove() || config.Self().peer_port == 0) return;
  const raft::Configuration& members = around_.member().core().configuration();
  raft::Configuration next = members;
  next.addresses.clear();
  for (const NodeId id : members.Members()) {
    // With automatic ids, cluster-nodes only suggests where an id is.
    const auto place = config.auto_id ? addresses_.Locate(id) : addresses_.PlaceOf(id);
    if (const auto text = place ? NewPlaceText(members, *place) : std::nullopt)
      next.addresses[id] = *text;
  }
  if (!std::holds_alternative<raft::Proposed>(around_.member().ProposeRevision(next))) return;
  around_.host().Log(Host::Level::kNotice, "recording the members' new addresses");
}

void OwnAddress::OnNewAddress(NodeId from, const NewAddress& address) {
  const std::optional<NodeAddress> parsed = ParseAddress(from, address.text);
  const std::optional<std::string> text = parsed ? Replacement(*parsed) : std::nullopt;
  if (!text || addresses_.is_foreign()) return;
  raft::Configuration next = around_.member().core().configuration();
  next.addresses[from] = *text;
  if (!std::holds_alternative<raft::Proposed>(around_.member().ProposeRevision(next))) return;
  around_.host().Log(Host::Level::kNotice, "node " + std::to_string(from.value()) + " is at " +
                                               AddressText(*parsed) + " now");
}

}  // namespace kvorum::server
