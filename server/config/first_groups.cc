// SPDX-License-Identifier: Apache-2.0
#include "server/config/first_groups.h"

#include <algorithm>

#include "resp/format.h"
#include "server/config/cluster_nodes.h"
#include "server/config/peer_trust.h"
#include "store/users/user.h"

namespace kvorum::server {
namespace {

std::string SlotFaultOf(const std::vector<FirstGroup>& groups) {
  std::vector<SlotRange> ranges;
  for (const FirstGroup& group : groups)
    ranges.insert(ranges.end(), group.slots.ranges.begin(), group.slots.ranges.end());
  std::ranges::sort(ranges, {}, &SlotRange::first);
  int next = 0;
  for (const SlotRange range : ranges) {
    if (range.first < next) return "two shards have slot " + std::to_string(range.first);
    if (range.first > next) break;
    next = range.last + 1;
  }
  return next > kLastHashSlot ? "" : "no shard has slot " + std::to_string(next);
}

std::string NodeFaultOf(const Config& config) {
  std::vector<NodeAddress> seen;
  for (const FirstGroup& group : config.first_groups) {
    for (const NodeAddress& node : group.nodes) {
      const std::string name = "node " + std::to_string(node.id.value());
      if (node.peer_port == 0) return name + " has no peer port";
      for (const NodeAddress& other : seen) {
        if (other.id == node.id) return name + " is listed twice";
        if (ShareAPort(node, other))
          return name + " has a port of node " + std::to_string(other.id.value());
      }
      if (std::string fault = TrustFaultOf(config, node.host); !fault.empty()) return fault;
      seen.push_back(node);
    }
  }
  return {};
}

}  // namespace

std::optional<SlotRange> ParseSlotRange(std::string_view text) {
  const size_t dash = text.find('-');
  const std::optional<int64_t> first = resp::ParseInteger(text.substr(0, dash));
  const std::optional<int64_t> last =
      dash == std::string_view::npos ? first : resp::ParseInteger(text.substr(dash + 1));
  if (!first || !last || *first > *last || *last > kLastHashSlot) return std::nullopt;
  return SlotRange{static_cast<uint16_t>(*first), static_cast<uint16_t>(*last)};
}

std::string SetFirstGroups(Config& config, Words lines) {
  config.first_groups.clear();
  const std::string text = Joined(lines);
  const std::vector<std::string_view> all = store::WordsOf(text);
  const auto is_node = [](std::string_view word) {
    return word.find_first_of("=:,") != std::string_view::npos;
  };
  for (Words words = all; !words.empty();) {
    SlotSet slots{.ranges = {}};
    for (; !words.empty() && (slots.ranges.empty() || !is_node(words[0]));
         words = words.subspan(1)) {
      const std::optional<SlotRange> range = ParseSlotRange(words[0]);
      if (!range) return "'" + std::string(words[0]) + "' is not a slot range within 0-16383";
      slots.ranges.push_back(*range);
    }
    if (!slots.IsValid()) return "the slots " + slots.Text() + " are not up to 16 ascending ranges";
    const auto count =
        static_cast<size_t>(std::ranges::find_if_not(words, is_node) - words.begin());
    Config parsed;
    if (std::string fault = SetClusterNodes(parsed, words.first(count)); !fault.empty())
      return fault;
    if (parsed.cluster_nodes.empty()) return "no nodes follow the slots " + slots.Text();
    config.first_groups.push_back({std::move(slots), std::move(parsed.cluster_nodes)});
    words = words.subspan(count);
  }
  std::ranges::sort(config.first_groups, {},
                    [](const FirstGroup& one) { return one.slots.ranges.front().first; });
  return {};
}

std::string GetFirstGroups(const Config& config) {
  std::string text;
  for (const FirstGroup& group : config.first_groups) {
    text += (text.empty() ? "" : " ") + group.slots.Text();
    for (const NodeAddress& node : group.nodes)
      text += " " + std::to_string(node.id.value()) + "=" + AddressText(node);
  }
  return text;
}

std::string ChooseOwnGroup(Config& config) {
  if (!config.cluster_nodes.empty()) return "it replaces cluster-nodes: give only one of them";
  if (!config.import_path.empty())
    return "an import needs a single shard: import first, then split it with RAFT SPLIT";
  if (std::string fault = SlotFaultOf(config.first_groups); !fault.empty()) return fault;
  if (config.first_groups.size() > store::kMaxGroups)
    return "at most " + std::to_string(store::kMaxGroups) + " shards are possible";
  if (std::string fault = NodeFaultOf(config); !fault.empty()) return fault;
  for (const FirstGroup& group : config.first_groups) {
    config.cluster_nodes = group.nodes;
    if (config.Find(config.node_id) == nullptr) continue;
    // The line that is left when all other shards are retired.
    if (config.first_groups.size() == 1) {
      config.first_groups.clear();
      config.shard_seeds.clear();
    }
    return {};
  }
  return "no shard has node-id " + std::to_string(config.node_id.value());
}

// Each branch depends on all slots and ids. So nodes with different lines cannot form a group.
store::GroupRecords FirstRecordsOf(const Config& config) {
  Branch layout;
  for (const FirstGroup& group : config.first_groups) {
    for (const SlotRange range : group.slots.ranges) {
      for (const NodeAddress& node : group.nodes)
        layout = raft::BranchBehind(layout, Index(range.last), Term(node.id.value()));
    }
  }
  store::GroupRecords records;
  for (const FirstGroup& group : config.first_groups) {
    store::GroupRecord record{
        .branch = raft::BranchBehind(layout, Index(group.slots.ranges.front().first), Term()),
        .epoch = 1,
        .slots = group.slots};
    for (const NodeAddress& node : group.nodes) record.members[node.id] = AddressText(node);
    store::NoteRecord(records, record);
  }
  return records;
}

raft::Group FirstGroupOf(const Config& config) {
  for (const auto& [branch, record] : FirstRecordsOf(config)) {
    if (record.members.contains(config.node_id))
      return {branch, record.epoch, record.slots, std::nullopt};
  }
  return {};
}

}  // namespace kvorum::server
