// SPDX-License-Identifier: Apache-2.0
//
// The files of one node, as init, member add and split write them: its configuration, secrets and
// certificates, and a script that installs them.
#pragma once

#include <filesystem>
#include <map>
#include <string>

#include "base/status.h"
#include "server/config/config.h"

namespace kvorum::server {

// Contents by relative path.
using FileSet = std::map<std::string, std::string>;

// HOST has the default ports. HOST:PORT has PORT and the next three: proxy, peers and metrics.
Result<NodeAddress> ParseHost(const std::string& text);
[[nodiscard]] uint16_t ProxyPortOf(const NodeAddress& node);
[[nodiscard]] uint16_t MetricsPortOf(const NodeAddress& node);
// The name localhost may resolve to ::1 first, but such a node listens on 127.0.0.1.
[[nodiscard]] NodeAddress BoundAddress(NodeAddress node);
[[nodiscard]] std::string HostAndPort(const NodeAddress& node, uint16_t port);
// Without a colon, which scp would misread.
[[nodiscard]] std::string FolderNameOf(const NodeAddress& node);
// As an entry of cluster-nodes.
[[nodiscard]] std::string MemberEntry(const NodeAddress& node);

// The files at the top of init's directory that the nodes' files are made from.
Result<FileSet> ReadClusterFiles(const std::filesystem::path& dir);
// Directives by name, apart from the node's membership, addresses and secrets.
using NodeSettings = std::map<std::string, std::string>;
// Those that follow from the directory of init.
[[nodiscard]] NodeSettings SettingsInFiles(const FileSet& cluster);
// Without ca.key in `cluster`, the node gets no certificate.
// `membership` has the lines that give the node its id and its cluster. A node on loopback runs in
// `folder`; others have the paths of the package.
Result<FileSet> MakeNodeFiles(const FileSet& cluster, const NodeSettings& settings,
                              const NodeAddress& node, const std::string& membership,
                              const std::filesystem::path& folder);
// The command that copies a file or folder into the home directory at the node's host, indented.
[[nodiscard]] std::string HowToCopy(const NodeAddress& node, const std::filesystem::path& path);
// The commands that start the node from that folder, indented.
[[nodiscard]] std::string HowToStart(const NodeAddress& node, const std::filesystem::path& folder);

// Creates the directory whole or not at all, for its owner only. It must be missing or empty.
Status CreateFolder(const std::filesystem::path& folder, const FileSet& files);
// Letters, digits and these characters.
[[nodiscard]] bool HasOnly(std::string_view text, std::string_view punctuation);
[[nodiscard]] std::string ShellQuoted(const std::string& text);

}  // namespace kvorum::server
