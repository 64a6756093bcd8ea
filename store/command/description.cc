// SPDX-License-Identifier: Apache-2.0
#include "store/command/description.h"

#include <algorithm>

#include "resp/format.h"

namespace kvorum::store {

namespace {

struct NamedFlag {
  CommandFlag flag;
  std::string_view name;
};

constexpr NamedFlag kFlagNames[] = {
    {kFlagWrite, "write"},
    {kFlagReadonly, "readonly"},
    {kFlagDenyOom, "denyoom"},
    {kFlagAdmin, "admin"},
    {kFlagPubsub, "pubsub"},
    {kFlagNoScript, "noscript"},
    {kFlagBlocking, "blocking"},
    {kFlagLoading, "loading"},
    {kFlagStale, "stale"},
    {kFlagSkipMonitor, "skip_monitor"},
    {kFlagSkipSlowlog, "skip_slowlog"},
    {kFlagAsking, "asking"},
    {kFlagFast, "fast"},
    {kFlagNoAuth, "no_auth"},
    {kFlagMayReplicate, "may_replicate"},
    {kFlagNoMandatoryKeys, "no_mandatory_keys"},
    {kFlagMovableKeys, "movablekeys"},
    {kFlagAllowBusy, "allow_busy"},
    {kFlagNoMulti, "no_multi"},
};

struct NamedKeyFlag {
  KeyFlag flag;
  std::string_view name;
};

constexpr NamedKeyFlag kKeyFlagNames[] = {
    {kKeyRo, "RO"},
    {kKeyRw, "RW"},
    {kKeyOw, "OW"},
    {kKeyRm, "RM"},
    {kKeyAccess, "access"},
    {kKeyUpdate, "update"},
    {kKeyInsert, "insert"},
    {kKeyDelete, "delete"},
    {kKeyNotKey, "not_key"},
    {kKeyIncomplete, "incomplete"},
    {kKeyVariableFlags, "variable_flags"},
};

}  // namespace

void FlagNames(const CommandRow& row, NameList& out) {
  for (const NamedFlag& named : kFlagNames) {
    const bool derived = named.flag == kFlagMovableKeys && row.MovesKeys();
    // EVAL and similar commands go through the log, but need not write.
    if (named.flag == kFlagWrite && row.Has(kAclNoData)) continue;
    if (named.flag == kFlagDenyOom && row.Has(kFlagDrains)) continue;
    if (row.Has(named.flag) || derived) out.push_back(named.name);
  }
}

void AclCategories(const CommandRow& row, NameList& out) {
  if (row.subcommand_count != 0 && row.local == nullptr) return out.push_back("@slow");
  if (row.Has(kAclCollections)) out.insert(out.end(), {"@set", "@sortedset", "@list"});
  const std::string_view of_group = row.docs.group.row().category;
  if (!of_group.empty() && !row.Has(kAclCollections)) out.push_back(of_group);
  const auto add = [&](bool wanted, std::string_view category) {
    if (wanted && std::find(out.begin(), out.end(), category) == out.end()) {
      out.push_back(category);
    }
  };
  add(row.Has(kAclKeyspace), "@keyspace");
  add(row.Has(kAclConnection), "@connection");
  add(row.Has(kFlagWrite) && !row.Has(kAclNoData), "@write");
  add(row.Has(kFlagReadonly) && !row.Has(kAclNoData), "@read");
  const bool admin = row.Has(kFlagAdmin) || row.Has(kAclAdmin);
  add(admin, "@admin");
  add(admin || row.Has(kAclDangerous), "@dangerous");
  add(row.Has(kFlagPubsub), "@pubsub");
  // Administrative commands may wait, too. But +@blocking is a permission for queue workers.
  add(row.Has(kFlagBlocking) && !admin, "@blocking");
  add(row.Has(kFlagFast), "@fast");
  add(!row.Has(kFlagFast), "@slow");
}

void KeyFlagNames(KeyFlags flags, NameList& out) {
  for (const NamedKeyFlag& named : kKeyFlagNames) {
    if ((flags & named.flag) != 0) out.push_back(named.name);
  }
}

std::vector<std::string_view> WithoutSecrets(const CommandRow& row, Argv argv) {
  std::vector<std::string_view> shown(argv.begin(), argv.end());
  const SecretArguments& secrets = row.secrets;
  const auto hide = [&](size_t from, size_t count) {
    for (size_t i = from; i < std::min(from + count, shown.size()); ++i) shown[i] = "(redacted)";
  };
  if (secrets.from != 0) hide(secrets.from, shown.size());
  for (size_t i = 1; i < argv.size() && !secrets.pair_word.empty(); ++i) {
    if (resp::EqualsIgnoreCase(argv[i], secrets.pair_word)) hide(i + 1, 2);
  }
  for (std::string_view words = secrets.word; !words.empty();) {
    const std::string_view word = words.substr(0, words.find(' '));
    words.remove_prefix(std::min(word.size() + 1, words.size()));
    for (size_t i = 1; i < argv.size(); ++i) {
      if (resp::EqualsIgnoreCase(argv[i], word)) hide(i + 1, secrets.count);
    }
  }
  return shown;
}

}  // namespace kvorum::store
