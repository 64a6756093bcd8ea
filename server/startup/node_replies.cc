// SPDX-License-Identifier: Apache-2.0
#include "server/startup/node_replies.h"

#include "disk/files.h"
#include "resp/format.h"
#include "resp/reply_reader.h"

namespace kvorum::server {
namespace {

// In replies an IPv6 address has no brackets: clients split at the last colon.
uint16_t PortOf(std::string_view address) {
  return static_cast<uint16_t>(
      resp::ParseUnsigned(address.substr(address.rfind(':') + 1)).value_or(0));
}

}  // namespace

std::vector<MemberRow> ReadMembers(std::string_view reply) {
  std::vector<MemberRow> members;
  for (const resp::ReplyView row : resp::ReplyView(reply).Elements()) {
    const NodeId id(NumberField(row.bytes(), "id").value_or(0));
    if (id == NodeId()) continue;
    const std::string_view peer = row.Field("peer_address");
    MemberRow& member = members.emplace_back();
    member.address = {id, std::string(peer.substr(0, peer.rfind(':'))),
                      PortOf(row.Field("address")), PortOf(peer)};
    if (!disk::ParseHex16(row.Field("incarnation"), &member.incarnation)) member.incarnation = 0;
    member.leads = row.Field("role") == "leader";
    member.is_connected = row.Field("connected") == "1";
    member.is_self = row.Field("state") == "self";
  }
  return members;
}

std::optional<uint64_t> NumberField(std::string_view reply, std::string_view name) {
  return resp::ParseUnsigned(resp::ReplyView(reply).Field(name));
}

bool SaysReady(std::string_view info) { return NumberField(info, "ready") == 1; }

}  // namespace kvorum::server
