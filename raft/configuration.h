// SPDX-License-Identifier: Apache-2.0
//
// The members of a group (thesis chapter 4), as a value, and its bytes (docs/formats/entry.md). Log
// entries of type kConfig and snapshots hold a whole configuration, so each can be understood
// without those before it.
//
//   simple   voters                        a majority of them elects and commits
//   joint    voters + old_voters (4.3)     both majorities must, each on its own
//   learners (4.2.1)                       get the log and do not vote
//
// This file is a header only, because the disk stores configurations and links nothing of the
// protocol.
#pragma once

#include <algorithm>
#include <cstdint>
#include <initializer_list>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/coding.h"
#include "base/ids.h"
#include "raft/group.h"
#include "raft/limits.h"

namespace kvorum::raft {

struct Configuration {
  using Ids = std::vector<NodeId>;

  Ids voters;      // sorted
  Ids old_voters;  // sorted; empty but in a joint configuration
  Ids learners;    // sorted, none of them in `voters`; in a joint one, perhaps still in old_voters
  Ids joining;     // sorted, of the learners: to be promoted as soon as they keep up
  // Ids that were removed never come back: a wiped disk must not vote under a name that has voted.
  // New ids are greater than this one. 0: none was removed.
  NodeId removed_up_to;
  // "host:port@cport" of the members, for the transport. The core does not read them. Some may be
  // missing.
  std::map<NodeId, std::string> addresses;
  Group group;

  Configuration() = default;
  // NOLINTNEXTLINE(google-explicit-constructor): a plain list of voters is a configuration
  Configuration(Ids list) : voters(std::move(list)) {}
  Configuration(std::initializer_list<NodeId> list) : voters(list) {}

  [[nodiscard]] bool empty() const { return voters.empty() && learners.empty(); }
  [[nodiscard]] bool IsJoint() const { return !old_voters.empty(); }
  [[nodiscard]] static bool Has(const Ids& ids, NodeId id) {
    return std::binary_search(ids.begin(), ids.end(), id);
  }
  [[nodiscard]] bool IsVoter(NodeId id) const { return Has(voters, id) || Has(old_voters, id); }
  [[nodiscard]] bool IsLearner(NodeId id) const { return Has(learners, id) && !IsVoter(id); }
  [[nodiscard]] bool Contains(NodeId id) const { return IsVoter(id) || Has(learners, id); }
  // A member now, and no longer when the change is finished.
  [[nodiscard]] bool IsLeaving(NodeId id) const {
    return Has(old_voters, id) && !Has(voters, id) && !Has(learners, id);
  }
  [[nodiscard]] bool IsSoleVoter(NodeId id) const {
    return !IsJoint() && voters.size() == 1 && voters.front() == id;
  }
  // All members that get the log, sorted.
  [[nodiscard]] Ids Members() const {
    Ids all = AllVoters();
    all.insert(all.end(), learners.begin(), learners.end());
    return Unique(std::move(all));
  }
  // Old and new voters, sorted.
  [[nodiscard]] Ids AllVoters() const {
    Ids all = voters;
    all.insert(all.end(), old_voters.begin(), old_voters.end());
    return Unique(std::move(all));
  }

  friend bool operator==(const Configuration&, const Configuration&) = default;

 private:
  static Ids Unique(Ids ids) {
    std::sort(ids.begin(), ids.end());
    ids.erase(std::unique(ids.begin(), ids.end()), ids.end());
    return ids;
  }
};

inline constexpr uint8_t kConfigurationVersion = 1;
// Written only where the group is in use, because older releases cannot read it.
inline constexpr uint8_t kConfigurationWithGroup = 2;
// The same for a restored group.
inline constexpr uint8_t kConfigurationWithGeneration = 3;

// Room for a list of ids, five times, and an address for every member.
inline constexpr size_t kMaxConfigurationBytes =
    64 + kMaxGroupBytes + kMaxMembers * (5 * sizeof(uint64_t) + 2 + kMaxAddressBytes);

inline void EncodeConfiguration(const Configuration& configuration, std::string& out) {
  const Configuration& c = configuration;
  uint8_t version = c.group.InUse() ? kConfigurationWithGroup : kConfigurationVersion;
  if (c.group.IsRestored()) version = kConfigurationWithGeneration;
  PutU8(out, version);
  for (const Configuration::Ids* ids : {&c.voters, &c.old_voters, &c.learners, &c.joining}) {
    PutVarint(out, ids->size());
    for (const NodeId id : *ids) PutU64(out, id.value());
  }
  PutU64(out, c.removed_up_to.value());
  PutVarint(out, c.addresses.size());
  for (const auto& [id, address] : c.addresses) {
    PutU64(out, id.value());
    PutString(out, address);
  }
  if (version >= kConfigurationWithGroup) PutGroup(out, c.group);
  if (version < kConfigurationWithGeneration) return;
  PutU16(out, c.group.generation);
  PutU8(out, static_cast<uint8_t>(c.group.rejoining));
}

// The rules for a configuration that comes from outside.
inline bool IsValid(const Configuration& configuration) {
  const Configuration& c = configuration;
  const auto ascending = [](const Configuration::Ids& ids) {
    return std::adjacent_find(ids.begin(), ids.end(), std::greater_equal<>()) == ids.end() &&
           (ids.empty() || ids.front() != NodeId());
  };
  for (const Configuration::Ids* ids : {&c.voters, &c.old_voters, &c.learners, &c.joining}) {
    if (!ascending(*ids)) return false;
  }
  if (c.voters.empty() && !(c.old_voters.empty() && c.learners.empty())) return false;
  const Configuration::Ids members = c.Members();
  if (members.size() > kMaxMembers) return false;
  for (const NodeId id : c.learners) {
    if (Configuration::Has(c.voters, id)) return false;
  }
  for (const NodeId id : c.joining) {
    if (!Configuration::Has(c.learners, id)) return false;
  }
  for (const auto& [id, address] : c.addresses) {
    if (!Configuration::Has(members, id) || address.size() > kMaxAddressBytes) return false;
  }
  return IsValid(c.group, c.learners);
}

// Decodes all of `bytes`, or nothing. Hostile bytes are refused before anything is allocated.
inline std::optional<Configuration> DecodeConfiguration(std::string_view bytes) {
  Reader in(bytes);
  Configuration c;
  const uint8_t version = in.U8();
  if (bytes.size() > kMaxConfigurationBytes || version < kConfigurationVersion ||
      version > kConfigurationWithGeneration) {
    return std::nullopt;
  }
  for (Configuration::Ids* ids : {&c.voters, &c.old_voters, &c.learners, &c.joining}) {
    const uint64_t count = in.Varint();
    if (count > kMaxMembers) return std::nullopt;
    for (uint64_t i = 0; in.ok() && i < count; ++i) ids->push_back(NodeId(in.U64()));
  }
  c.removed_up_to = NodeId(in.U64());
  const uint64_t count = in.Varint();
  if (count > kMaxMembers) return std::nullopt;
  for (uint64_t i = 0; in.ok() && i < count; ++i) {
    const NodeId id(in.U64());
    if (!c.addresses.empty() && id <= c.addresses.rbegin()->first) return std::nullopt;
    c.addresses.emplace(id, in.String());
  }
  if (version >= kConfigurationWithGroup) c.group = ReadGroup(in);
  if (version == kConfigurationWithGroup && !c.group.InUse()) return std::nullopt;
  if (version == kConfigurationWithGeneration) {
    c.group.generation = in.U16();
    c.group.rejoining = static_cast<Rejoining>(in.U8());
    if (!c.group.IsRestored()) return std::nullopt;
  }
  if (!in.Done() || !IsValid(c)) return std::nullopt;
  return c;
}

}  // namespace kvorum::raft
