// SPDX-License-Identifier: Apache-2.0
#include "server/commands/client_filter.h"

#include <algorithm>
#include <utility>

#include "absl/container/flat_hash_set.h"
#include "server/node/acl/access.h"
#include "server/node/acl/client_line.h"
#include "server/node/push/notifications.h"

namespace kvorum::server {
namespace {

constexpr std::string_view kNot = "not-";

std::string Echoed(std::string_view word) {
  return std::string(word.substr(0, store::kErrorEchoBytes));
}

// The type in Redis's sense. Other nodes are not clients here, so no client is a master.
std::string_view TypeOf(const Session& session) {
  if (session.replica.follows_by != nullptr) return "replica";
  return session.SubscriptionCount() > 0 ? "pubsub" : "normal";
}

// Without the port, and without the brackets of an IPv6 address.
std::string_view IpOf(const Session& session) {
  std::string_view address = session.peer_address;
  address = address.substr(0, address.rfind(':'));
  return address.starts_with('[') ? address.substr(1, address.size() - 2) : address;
}

// Null: no filter of this name compares a text.
std::string Session::* TextFieldOf(std::string_view name) {
  constexpr std::pair<std::string_view, std::string Session::*> kFields[] = {
      {"addr", &Session::peer_address},
      {"laddr", &Session::local_address},
      {"name", &Session::name},
      {"lib-name", &Session::library_name},
      {"lib-ver", &Session::library_version}};
  for (const auto& [known, field] : kFields) {
    if (name == known) return field;
  }
  return nullptr;
}

}  // namespace

bool ClientFilter::Parse() {
  store::Options options(call_.argv, 2);
  while (options.Next()) {
    std::string name = Echoed(options.word());
    std::ranges::transform(name, name.begin(), resp::ToLower);
    if (!options.HasMore()) {
      options.Syntax();
    } else if (name == "skipme") {
      const std::string_view word = options.Argument();
      skips_caller_ = resp::EqualsIgnoreCase(word, "yes");
      if (!skips_caller_ && !resp::EqualsIgnoreCase(word, "no")) options.Syntax();
    } else if (name == "maxage" || name == "idle") {
      tests_[name] =
          TakeSeconds(name, name == "idle" ? &Session::last_active : &Session::opened_at, options);
    } else if (name.starts_with(kNot)) {
      tests_[name] = std::not_fn(TakeTest(name.substr(kNot.size()), options));
    } else {
      tests_[name] = TakeTest(name, options);
    }
  }
  return options.Finish(call_.reply);
}

bool ClientFilter::Matches(const Session& session) const {
  if (skips_caller_ && &session == &call_.session) return false;
  return std::ranges::all_of(tests_, [&](const auto& test) { return test.second(session); });
}

// Options keeps only a view of its first error.
void ClientFilter::Fail(store::Options& options, std::string error) {
  if (!options.ok()) return;
  error_ = std::move(error);
  options.Fail(error_);
}

ClientFilter::Test ClientFilter::TakeTest(std::string_view name, store::Options& options) {
  if (name == "id") return TakeIds(options);
  if (name == "type") return TakeType(options);
  if (name == "flags" || name == "capa") return TakeLetters(name, options);
  const std::string_view word = options.Argument();
  if (const auto field = TextFieldOf(name)) {
    return [field, word](const Session& session) { return session.*field == word; };
  }
  if (name == "ip") return [word](const Session& session) { return IpOf(session) == word; };
  if (name == "user") {
    if (!call_.node.access().table().users.contains(word))
      Fail(options, "ERR No such user '" + Echoed(word) + "'");
    return [word](const Session& session) { return session.login.name == word; };
  }
  if (name != "db") options.Syntax();
  const int64_t database = options.ToInteger(word, "ERR DB is not an integer or out of range");
  if (database < 0 || database >= store::kDatabases)
    Fail(options, "ERR DB number should be between 0 and " + std::to_string(store::kDatabases - 1));
  return [database](const Session& session) { return session.database == database; };
}

// The ids end at the first word that is no number.
ClientFilter::Test ClientFilter::TakeIds(store::Options& options) {
  const std::string_view error =
      kills_ ? "ERR client-id should be greater than 0" : "ERR Invalid client ID";
  absl::flat_hash_set<uint64_t> ids;
  do {
    const int64_t id = options.Integer(error);
    if (kills_ && id < 1) options.Fail(error);
    ids.insert(static_cast<uint64_t>(id));
  } while (options.HasMore() && resp::ParseInteger(call_.argv[options.position()]));
  if (!kills_ && options.HasMore() && !options.HasMore(2)) options.Fail(error);
  id_count_ = std::max(id_count_, std::ssize(ids));
  return [ids = std::move(ids)](const Session& session) { return ids.contains(session.id); };
}

ClientFilter::Test ClientFilter::TakeSeconds(std::string_view name, Micros Session::* since,
                                             store::Options& options) {
  const std::optional<int64_t> seconds = resp::ParseInteger(options.Argument());
  if (!seconds) Fail(options, "ERR " + std::string(name) + " is not an integer or out of range");
  if (seconds < 1) Fail(options, "ERR " + std::string(name) + " should be greater than 0");
  return [since, seconds, now = call_.node.now().boot_us](const Session& session) {
    return (now - session.*since) / 1'000'000 >= seconds;
  };
}

ClientFilter::Test ClientFilter::TakeType(store::Options& options) {
  const std::string_view word = options.Argument();
  for (const std::string_view type :
       {"normal", "master", "primary", "slave", "replica", "pubsub"}) {
    if (!resp::EqualsIgnoreCase(word, type)) continue;
    const std::string_view wanted = type == "slave" ? "replica" : type;
    return [wanted](const Session& session) { return TypeOf(session) == wanted; };
  }
  Fail(options, "ERR Unknown client type '" + Echoed(word) + "'");
  return {};
}

// A client must have all the letters.
ClientFilter::Test ClientFilter::TakeLetters(std::string_view name, store::Options& options) {
  const bool flags = name == "flags";
  const std::string_view wanted = options.Argument();
  if (wanted.find_first_not_of(flags ? "OSMPxbtRBdcuAUreTIN" : "r") != std::string_view::npos) {
    Fail(options,
         "ERR Unknown " + std::string(name) + " found in the provided filter: " + Echoed(wanted));
  }
  return [flags, wanted, &node = call_.node](const Session& session) {
    std::string letters = session.takes_redirects ? "r" : "";
    if (flags) letters = ClientFlags(session, node.notifications().monitors().Has(session));
    return wanted.find_first_not_of(letters) == std::string_view::npos;
  };
}

}  // namespace kvorum::server
