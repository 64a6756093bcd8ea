// SPDX-License-Identifier: Apache-2.0
#include "server/import/redis_cluster.h"

#include <algorithm>
#include <span>
#include <sstream>

#include "base/crc32c.h"
#include "resp/reply_reader.h"

namespace kvorum::server {
namespace {

// An empty host is the one that was asked.
std::string AddressIn(resp::ReplyView node, const std::string& asked) {
  const std::vector<resp::ReplyView> parts = node.Elements();
  if (parts.size() < 2) return {};
  const std::string host = parts[0].Text().empty() ? asked : std::string(parts[0].Text());
  return (host.find(':') == std::string::npos ? host : "[" + host + "]") + ":" +
         std::to_string(parts[1].Number());
}

}  // namespace

uint32_t RedisMaster::Name() const { return Crc32c(0, slots.Text()); }

Result<RedisCluster> RedisCluster::Parse(std::string_view reply, const std::string& host) {
  const resp::ReplyView view(reply);
  if (view.IsError())
    return Status(StatusCode::kInvalid,
                  "CLUSTER SLOTS was answered with " + std::string(view.Text()));
  std::map<int64_t, std::vector<resp::ReplyView>> ranges;
  for (const resp::ReplyView range : view.Elements()) {
    if (const auto parts = range.Elements(); parts.size() >= 3) ranges[parts[0].Number()] = parts;
  }
  RedisCluster cluster;
  int64_t next = 0;
  for (const auto& [first, parts] : ranges) {
    const int64_t last = parts[1].Number();
    if (first != next || last < first || last > kLastHashSlot) break;
    next = last + 1;
    const SlotRange range{static_cast<uint16_t>(first), static_cast<uint16_t>(last)};
    const std::string address = AddressIn(parts[2], host);
    const auto known = std::ranges::find(cluster.masters, address, &RedisMaster::address);
    if (known != cluster.masters.end()) {
      known->slots.ranges.push_back(range);
      continue;
    }
    cluster.masters.push_back({address, SlotSet::Of(range)});
    for (const resp::ReplyView node : std::span(parts).subspan(2))
      cluster.nodes.push_back(AddressIn(node, host));
  }
  if (next > kLastHashSlot) return cluster;
  return Status(StatusCode::kBusy, "the source has no master for slot " + std::to_string(next));
}

// Such a slot is written as "[slot->-node]" or "[slot-<-node]".
bool HasOpenSlot(std::string_view cluster_nodes) {
  return cluster_nodes.find(" [") != std::string_view::npos;
}

ClusterPosition ClusterPosition::Parse(const std::string& text) {
  ClusterPosition position;
  std::istringstream words(text);
  for (std::string word; words >> word;) {
    if (word.starts_with('@')) {
      position.nodes.push_back(word.substr(1));
      continue;
    }
    std::ranges::replace(word, '/', ' ');
    uint32_t name = 0;
    unsigned database = 0;
    Stream stream;
    if (!(std::istringstream(word) >> name >> stream.id >> stream.offset >> database)) continue;
    stream.database = static_cast<uint8_t>(database);
    position.streams[name] = stream;
  }
  return position;
}

std::string ClusterPosition::Text() const {
  constexpr size_t kMostNodes = 6;  // each piece carries this text
  std::string text;
  for (const auto& [name, stream] : streams) {
    text += std::to_string(name) + "/" + stream.id + "/" + std::to_string(stream.offset) + "/" +
            std::to_string(stream.database) + " ";
  }
  for (const std::string& node : std::span(nodes).first(std::min(nodes.size(), kMostNodes)))
    text += "@" + node + " ";
  return text.substr(0, text.size() - 1);
}

uint64_t ClusterPosition::SumOfOffsets() const {
  uint64_t sum = 0;
  for (const auto& [name, stream] : streams) sum += stream.offset;
  return sum;
}

}  // namespace kvorum::server
