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

}  // namespace

std::optional<std::string> OwnAddress::Replacement(const NodeAddress& address) const {
  const raft::Configuration& members = around_.member().core().configuration();
  if (!members.group.InUse() || !members.Contains(address.id) || address.peer_port == 0 ||
      around_.machine().feature_level() < store::kRejoinLevel)
    return std::nullopt;
  const auto recorded = members.addresses.find(address.id);
  const std::optional<MemberPlace> old =
      recorded == members.addresses.end() ? std::nullopt : ParsePlace(address.id, recorded->second);
  if (old &&
      (old->address == address || (IsOnlyLocal(address.host) && !IsOnlyLocal(old->address.host))))
    return std::nullopt;
  std::string text = PlaceText({address, old ? old->incarnation : 0});
  return text.size() <= raft::kMaxAddressBytes ? std::optional(std::move(text)) : std::nullopt;
}

void OwnAddress::TellIfDue() {
  const raft::Core& core = around_.member().core();
  if (around_.now().boot_us < tell_at_ || core.leader() == NodeId()) return;
  tell_at_ = around_.now().boot_us + kTellAddressEveryUs;
  const NodeAddress& self = around_.config().Self();
  if (!Replacement(self)) return;
  if (core.IsLeader()) return OnNewAddress(core.id(), {AddressText(self)});
  around_.wire().SendToPeer(core.leader(), NewAddress{AddressText(self)});
}

void OwnAddress::OnNewAddress(NodeId from, const NewAddress& address) {
  const std::optional<NodeAddress> parsed = ParseAddress(from, address.text);
  const std::optional<std::string> text = parsed ? Replacement(*parsed) : std::nullopt;
  if (!text) return;
  raft::Configuration next = around_.member().core().configuration();
  next.addresses[from] = *text;
  if (!std::holds_alternative<raft::Proposed>(around_.member().ProposeRevision(next))) return;
  around_.host().Log(Host::Level::kNotice, "node " + std::to_string(from.value()) + " is at " +
                                               AddressText(*parsed) + " now");
}

}  // namespace kvorum::server
