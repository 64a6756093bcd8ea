// SPDX-License-Identifier: Apache-2.0
#include "store/users/stamped_users.h"

#include <xxhash.h>
#include <algorithm>
#include <utility>

#include "store/command/opcode.h"
#include "store/users/user.h"
#include "store/users/user_changes.h"

namespace kvorum::store {
namespace {

// A shard that is further behind checks the password of a login again.
constexpr size_t kMostFormerVersions = 8;

// A rule that no longer applies, such as the second removal of a password, is skipped.
void ApplyRules(User& user, Argv rules, const RuleOptions& options) {
  for (size_t first = 0, last = 0; first < rules.size(); first = ++last) {
    const bool is_selector = rules[first].starts_with('(');
    while (is_selector && !rules[last].ends_with(')') && last + 1 < rules.size()) ++last;
    User changed = user;
    if (changed.Apply(rules.subspan(first, last + 1 - first), options).empty())
      user = std::move(changed);
  }
}

// `rules`: the user before the changes; nothing: there is none.
std::optional<std::string> Replay(std::string_view name, std::optional<std::string> rules,
                                  std::span<const StampedChange> changes) {
  for (const StampedChange& change : changes) {
    if (change.whole) {
      rules = change.words.front();
      continue;
    }
    const RuleOptions options = RuleOptions::OfWord(change.words.front());
    User user(name, 0, options.all_channels && !rules);
    if (rules) ApplyRules(user, WordsOf(*rules), {});
    const std::vector<std::string_view> words(change.words.begin() + 1, change.words.end());
    ApplyRules(user, words, options);
    rules = user.Text();
  }
  return rules;
}

std::optional<std::string> RulesBefore(const SharedChanges& shared, std::string_view name) {
  const StampedItems& items = shared.of(SharedKind::kUsers);
  const StampedItem* const item = items.Find(name);
  const UserPast* const past = shared.PastOf(name);
  const bool is_void = items.cleared() != Stamp() || item == nullptr || item->deleted != Stamp();
  if (!is_void && past != nullptr && past->unstamped) return past->unstamped;
  return name == kDefaultUser ? std::optional(FirstDefaultRules()) : std::nullopt;
}

// Replaces the changes that all shards have by their result.
void Compact(const SharedChanges& shared, const std::string& name, StampedItems& into) {
  const StampedItem* const item = shared.of(SharedKind::kUsers).Find(name);
  if (item == nullptr) return;
  const auto end = std::ranges::find_if(
      item->changes, [&](const StampedChange& one) { return one.stamp.time > shared.agreed; });
  const std::span<const StampedChange> agreed(item->changes.begin(), end);
  if (const auto rules = Replay(name, RulesBefore(shared, name), agreed); rules && !agreed.empty())
    into.Add(name, {agreed.back().stamp, true, {*rules}});
}

// Equal rules are not enough. If two shards revoke one password, the login that a shard accepted
// between the two changes must not look current.
uint64_t VersionOf(std::string_view rules, const StampedItem& item) {
  std::string bytes(rules);
  for (const StampedChange& change : item.changes) {
    PutU64(bytes, change.stamp.time);
    PutU64(bytes, change.stamp.branch);
  }
  return XXH3_64bits(bytes.data(), bytes.size()) | 1;
}

void NoteVersion(UserPast& past, uint64_t version, uint64_t changed_at, bool continues) {
  for (UserPast::Former& one : past.former) one.until = std::min(one.until, changed_at);
  if (past.version != version) past.former.push_back({past.version, changed_at});
  if (past.former.size() > kMostFormerVersions) past.former.erase(past.former.begin());
  if (!continues) past.former.clear();
  past.version = version;
}

void Follow(UserTable& table, SharedChanges& shared, const std::string& name,
            const StampedItems::Effect& effect) {
  const auto old = table.users.find(name);
  const bool existed = old != table.users.end();
  const auto [past, is_first] = shared.pasts.try_emplace(name);
  if (is_first && existed) past->second.unstamped = old->second.rules;
  const StampedItem* const found = shared.of(SharedKind::kUsers).Find(name);
  const StampedItem item = found == nullptr ? StampedItem() : *found;
  const std::optional<std::string> rules = Replay(name, RulesBefore(shared, name), item.changes);
  if (effect.deleted || !rules) table.users.erase(name);
  if (!rules) return (void)shared.pasts.erase(name);
  PutUser(table, name, *rules);
  if (!item.changes.empty() && item.changes.front().whole) past->second.unstamped.reset();
  NoteVersion(past->second, VersionOf(*rules, item), effect.oldest, existed && !effect.deleted);
}

// The stamped form of a command that has made `after` out of `before`.
StampedItems ChangesOf(const UserTable& before, const UserTable& after, Stamp stamp, Opcode opcode,
                       Argv argv) {
  if (opcode == Opcode::kAclLoad) return AllUsersAt(after, stamp);
  StampedItems changes;
  if (opcode == Opcode::kAclSetuser) {
    StampedChange change{stamp, false, {std::string(argv[2])}};
    change.words.insert(change.words.end(), argv.begin() + 4, argv.end());
    changes.Add(std::string(argv[3]), std::move(change));
  } else if (opcode == Opcode::kAclDeluser) {
    // Another shard may have a user that is unknown here.
    for (const std::string_view name : argv.subspan(2)) changes.Delete(std::string(name), stamp);
  } else if (opcode == Opcode::kConfigSet) {
    StampedChange change{stamp, false, {"resetchannels"}};
    for (size_t i = 2; i + 1 < argv.size(); i += 2) {
      if (argv[i] != kRequirepass) continue;
      const std::string rules = DefaultPasswordRules(argv[i + 1]);
      for (const std::string_view word : WordsOf(rules)) change.words.emplace_back(word);
    }
    if (change.words.size() > 1) changes.Add(std::string(kDefaultUser), std::move(change));
  } else {
    for (const auto& [name, entry] : before.users) {
      if (!after.users.contains(name)) changes.Delete(name, stamp);
    }
    for (const auto& [name, entry] : after.users) {
      const auto old = before.users.find(name);
      if (old == before.users.end() || old->second.rules != entry.rules)
        changes.Add(name, {stamp, true, {entry.rules}});
    }
  }
  return changes;
}

}  // namespace

StampedItems AllUsersAt(const UserTable& table, Stamp stamp) {
  StampedItems changes;
  changes.Clear(stamp);
  for (const auto& [name, entry] : table.users) changes.Add(name, {stamp, true, {entry.rules}});
  return changes;
}

void MergeUsers(UserTable& table, SharedChanges& shared, const StampedItems& changes) {
  StampedItems& items = shared.of(SharedKind::kUsers);
  const Stamp cleared = items.cleared();
  StampedItems::Effects effects = items.Merge(changes);
  if (effects.empty() && items.cleared() == cleared) return;
  BeginUserChange(table);
  if (items.cleared() != cleared) {
    for (const auto& [name, entry] : table.users)
      effects.try_emplace(name, StampedItems::Effect{.oldest = items.cleared().time});
  }
  for (const auto& [name, effect] : effects) Follow(table, shared, name, effect);
}

void ChangeStampedUsers(UserTable& table, SharedChanges& shared, Stamp stamp, Opcode opcode,
                        Argv argv, resp::Reply& reply) {
  // The first file of a shard says nothing about the users of other shards.
  if (!table.exists() && (opcode == Opcode::kAclStart || opcode == Opcode::kAclSave))
    return (void)ChangeUsers(table, opcode, argv, reply);
  UserTable after = table;
  if (!ChangeUsers(after, opcode, argv, reply)) return;
  StampedItems changes = ChangesOf(table, after, stamp, opcode, argv);
  if (opcode == Opcode::kAclSetuser) Compact(shared, std::string(argv[3]), changes);
  if (opcode == Opcode::kConfigSet && !changes.all().empty())
    Compact(shared, std::string(kDefaultUser), changes);
  table.files = std::move(after.files);
  MergeUsers(table, shared, changes);
}

}  // namespace kvorum::store
