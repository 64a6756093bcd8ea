// SPDX-License-Identifier: Apache-2.0
#include "server/startup/address_files.h"

#include <algorithm>
#include <string_view>

#include "server/config/cluster_nodes.h"

namespace kvorum::server {

Status ReadAddressFile(disk::Files& files, const std::string& name, std::vector<NotedNode>* nodes) {
  const Result<std::string> text = disk::ReadWhole(files, name);
  if (text.status().code() == StatusCode::kNotFound) return Status::Ok();
  if (!text.ok()) return text.status();
  for (std::string_view rest = text.value(); !rest.empty();) {
    const std::string_view line = rest.substr(0, rest.find('\n'));
    rest.remove_prefix(std::min(line.size() + 1, rest.size()));
    const size_t blank = line.find(' ');
    const std::optional<NodeAddress> address = ParseAddress(NodeId(), line.substr(0, blank));
    uint64_t cluster_id = 0;
    if (!address || !disk::ParseHex16(line.substr(blank + 1), &cluster_id)) {
      return {StatusCode::kCorrupt, name + ": line " + std::to_string(nodes->size() + 1) +
                                        " is not an address and a cluster id"};
    }
    nodes->push_back({*address, cluster_id});
  }
  return Status::Ok();
}

bool AddressFile::Store(const std::vector<NotedNode>& nodes) {
  if (files_ == nullptr || nodes == stored_) return true;
  std::string text;
  for (const NotedNode& node : nodes)
    text += AddressText(node.address) + " " + disk::Hex16(node.cluster_id) + "\n";
  Status status =
      nodes.empty() ? files_->Remove(name_) : disk::ReplaceFile(*files_, "", name_, text);
  if (nodes.empty() && (status.ok() || status.code() == StatusCode::kNotFound))
    status = files_->SyncDir("");
  if (status.ok()) stored_ = nodes;
  return status.ok();
}

}  // namespace kvorum::server
