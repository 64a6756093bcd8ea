// SPDX-License-Identifier: Apache-2.0
//
// The syntax of MIGRATE. server/node/migration/key_transfers.h executes it.
#include <algorithm>
#include <limits>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "server/commands/families.h"
#include "server/commands/local_call.h"
#include "server/node/migration/key_transfers.h"
#include "server/node/session/split_risks.h"
#include "store/entry/slot_use.h"

namespace kvorum::server {
namespace {

constexpr size_t kMigrateKeyAt = 3;
constexpr size_t kMigrateOptionsAt = 6;

struct MigrateOptions {
  bool copies = false;
  bool replaces = false;
  store::Argv login{};
  store::Argv keys{};
  std::string_view error{};
};

MigrateOptions ParseMigrateOptions(store::Argv argv) {
  MigrateOptions options{.keys = argv.subspan(kMigrateKeyAt, 1)};
  for (size_t i = kMigrateOptionsAt; i < argv.size(); ++i) {
    const auto is = [&](std::string_view word) { return resp::EqualsIgnoreCase(argv[i], word); };
    const size_t login_words = is("auth2") ? 2 : 1;
    if (is("copy")) {
      options.copies = true;
    } else if (is("replace")) {
      options.replaces = true;
    } else if ((is("auth") || is("auth2")) && i + login_words < argv.size()) {
      options.login = argv.subspan(i + 1, login_words);
      i += login_words;
    } else if (!is("keys")) {
      options.error = store::kErrSyntax;
      break;
    } else if (argv[kMigrateKeyAt].empty()) {
      options.keys = argv.subspan(i + 1);
      break;
    } else {
      options.error =
          "ERR When using MIGRATE KEYS option, the key argument must be set to the empty string";
      break;
    }
  }
  return options;
}

void FindMigrateKeys(store::Argv argv, store::KeyList& keys) {
  if (argv.size() < kMigrateOptionsAt) return;
  const store::Argv found = ParseMigrateOptions(argv).keys;
  keys.insert(keys.end(), found.begin(), found.end());
}

// Nothing: the error was written.
std::optional<OutsideCall> TargetOf(LocalCall& call, store::Argv login) {
  constexpr int64_t kDefaultTimeoutMs = 1000;
  const std::optional<int64_t> timeout = IntegerArgument(call, 5);
  if (!timeout || !IntegerArgument(call, 4)) return std::nullopt;
  const std::string_view host = call.argv[1];
  const uint64_t port = resp::ParseUnsigned(call.argv[2]).value_or(0);
  if (port == 0 || port > std::numeric_limits<uint16_t>::max() || host.empty() ||
      !IsPlainName(host)) {
    call.reply.Error("IOERR error or timeout connecting to target instance: invalid address");
    return std::nullopt;
  }
  OutsideCall target{
      .host = std::string(host),
      .port = static_cast<uint16_t>(port),
      .timeout_ms = static_cast<int>(std::min<int64_t>(*timeout > 0 ? *timeout : kDefaultTimeoutMs,
                                                       std::numeric_limits<int>::max()))};
  if (!login.empty()) {
    std::vector<std::string>& auth = target.setup.emplace_back(login.begin(), login.end());
    auth.insert(auth.begin(), "AUTH");
  }
  target.setup.push_back({"SELECT", std::string(call.argv[4])});
  return target;
}

void Migrate(LocalCall& call) {
  const MigrateOptions options = ParseMigrateOptions(call.argv);
  if (!options.error.empty()) return call.reply.Error(options.error);
  std::optional<OutsideCall> target = TargetOf(call, options.login);
  if (!target) return;
  if (options.keys.empty()) return call.reply.Simple("NOKEY");
  store::SlotUse use;
  use.Add(call.row, call.argv);
  if (use.several && !call.node.ownership().IsSharded())
    call.node.split_risks().Note(SplitRisks::Kind::kSeveralSlots, call.row.name, &call.session);
  KeyTransfer transfer{
      .target = std::move(*target), .copies = options.copies, .replaces = options.replaces};
  absl::flat_hash_set<std::string_view> seen;
  for (const std::string_view key : options.keys) {
    if (seen.insert(key).second) transfer.keys.emplace_back(key);
  }
  call.node.key_transfers().Begin(call, std::move(transfer));
}

constexpr CommandRow kRows[] = {
    {.name = "migrate",
     .arity = -6,
     .flags = store::kFlagWrite | store::kFlagNoScript | store::kFlagNoMulti |
              store::kFlagMayReplicate | store::kFlagAnySlot | store::kAclDangerous,
     .key_use = {store::kKeyRw | store::kKeyAccess | store::kKeyDelete},
     .find_keys = FindMigrateKeys,
     .scope = Scope::kKeys,
     .docs = {"Moves or copies keys to a server outside of this cluster.", "2.6.0", "generic",
              "That of DUMP and DEL here, and of RESTORE at the target."},
     .syntax = "host port key destination-db timeout [COPY] [REPLACE] "
               "[AUTH password | AUTH2 username password] [KEYS key [key ...]]",
     .tips = "nondeterministic_output",
     .local = Migrate,
     .secrets = {.word = "auth", .count = 1, .pair_word = "auth2"}},
};
static_assert(store::ValidRows(kRows));

}  // namespace

std::span<const CommandRow> MigrateCommands() { return kRows; }

}  // namespace kvorum::server
