// SPDX-License-Identifier: Apache-2.0
#include "server/commands/tracking.h"

#include <utility>
#include <vector>

#include "server/config/limits.h"
#include "server/node/push/notifications.h"
#include "server/node/push/tracking.h"
#include "server/node/session/client_tracking.h"
#include "server/node/session/sessions.h"
#include "server/node/session/split_risks.h"
#include "server/node/topology/slot_ownership.h"
#include "store/command/options.h"
#include "store/command/shard_scope.h"

namespace kvorum::server {
namespace {

using Mode = ClientTracking::Mode;

constexpr std::string_view kErrSwitchBroadcast =
    "ERR You can't switch BCAST mode on/off before disabling tracking for this client, and then "
    "re-enabling it with a different mode.";
constexpr std::string_view kErrSwitchOpt =
    "ERR You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and then "
    "re-enabling it with a different mode.";
constexpr std::string_view kErrPartialBroadcast =
    "ERR this cluster has several shards, and BCAST would cover only one: track without BCAST, or "
    "on the cluster port of each shard";

struct Asked {
  bool broadcast = false;
  bool opt_in = false;
  bool opt_out = false;
  ClientTracking tracking;
  std::vector<std::string> prefixes;
};

bool Parse(LocalCall& call, Asked& asked) {
  store::Options options(call.argv, 3);
  while (options.Next()) {
    if (options.Is("redirect")) {
      if (asked.tracking.redirect != 0) {
        options.Fail("ERR A client can only redirect to a single other client");
      }
      const int64_t id = options.Integer(store::kErrNotInteger);
      if (options.ok() && call.node.sessions().FindClient(static_cast<uint64_t>(id)) == nullptr) {
        options.Fail("ERR The client ID you want redirect to does not exist");
      }
      asked.tracking.redirect = static_cast<uint64_t>(id);
    } else if (options.Is("bcast")) {
      asked.broadcast = true;
    } else if (options.Is("optin")) {
      asked.opt_in = true;
    } else if (options.Is("optout")) {
      asked.opt_out = true;
    } else if (options.Is("noloop")) {
      asked.tracking.no_loop = true;
    } else if (options.Is("prefix")) {
      asked.prefixes.emplace_back(options.Argument());
    } else {
      options.Syntax();
    }
  }
  return options.Finish(call.reply);
}

// Why these options do not fit each other, or the options in force. Empty: they do.
std::string_view FaultOf(const Asked& asked, const ClientTracking* now) {
  if (!asked.broadcast && !asked.prefixes.empty()) {
    return "ERR PREFIX option requires BCAST mode to be enabled";
  }
  if (now != nullptr && (now->mode == Mode::kBroadcast) != asked.broadcast) {
    return kErrSwitchBroadcast;
  }
  if (asked.broadcast && (asked.opt_in || asked.opt_out)) {
    return "ERR OPTIN and OPTOUT are not compatible with BCAST";
  }
  if (asked.opt_in && asked.opt_out) {
    return "ERR You can't specify both OPTIN mode and OPTOUT mode";
  }
  if (now != nullptr && ((asked.opt_in && now->mode == Mode::kOptOut) ||
                         (asked.opt_out && now->mode == Mode::kOptIn))) {
    return kErrSwitchOpt;
  }
  return {};
}

bool Overlap(std::string_view a, std::string_view b) {
  return a.starts_with(b) || b.starts_with(a);
}

// The prefixes of a client must not overlap, or it would be told twice of a key.
std::string OverlapOf(const Asked& asked, const ClientTracking* now) {
  const auto error = [](const std::string& a, std::string_view kind, const std::string& b) {
    return "ERR Prefix '" + a + "' overlaps with " + std::string(kind) + " prefix '" + b +
           "'. Prefixes for a single client must not overlap.";
  };
  const std::vector<std::string>& prefixes = asked.prefixes;
  if (prefixes.size() + (now == nullptr ? 0 : now->prefixes.size()) > kTrackedPrefixes) {
    return "ERR too many prefixes for a single client";
  }
  for (size_t i = 0; i < prefixes.size(); ++i) {
    if (now != nullptr) {
      for (const std::string& held : now->prefixes) {
        if (Overlap(prefixes[i], held)) return error(prefixes[i], "an existing", held);
      }
    }
    for (size_t j = i + 1; j < prefixes.size(); ++j) {
      if (Overlap(prefixes[i], prefixes[j])) {
        return error(prefixes[i], "another provided", prefixes[j]);
      }
    }
  }
  return {};
}

}  // namespace

void TrackClient(LocalCall& call) {
  Asked asked;
  if (!Parse(call, asked)) return;
  if (resp::EqualsIgnoreCase(call.argv[2], "off")) {
    call.node.notifications().tracking().Stop(call.session);
    return call.reply.Ok();
  }
  if (!resp::EqualsIgnoreCase(call.argv[2], "on")) return call.reply.Error(store::kErrSyntax);
  const ClientTracking* const now = call.session.tracking.get();
  if (const std::string_view fault = FaultOf(asked, now); !fault.empty()) {
    return call.reply.Error(fault);
  }
  if (const std::string overlap = OverlapOf(asked, now); !overlap.empty()) {
    return call.reply.Error(overlap);
  }
  asked.tracking.mode = asked.broadcast ? Mode::kBroadcast
                        : asked.opt_in  ? Mode::kOptIn
                        : asked.opt_out ? Mode::kOptOut
                                        : Mode::kAll;
  if (asked.broadcast && asked.prefixes.empty())
    asked.prefixes.emplace_back();  // an empty prefix: all keys
  asked.tracking.prefixes.insert(asked.prefixes.begin(), asked.prefixes.end());
  if (call.session.IsStandalone() &&
      !store::OwnsPrefixes(call.node.ownership().own_shard(), asked.tracking.prefixes))
    return call.reply.Error(kErrPartialBroadcast);
  if (asked.broadcast && call.session.IsStandalone())
    call.node.split_risks().Note(SplitRisks::Kind::kBroadcastTracking, call.row.name,
                                 &call.session);
  call.node.notifications().tracking().Start(call.session, std::move(asked.tracking));
  call.reply.Ok();
}

// CLIENT CACHING is about the next request. Other subcommands of CLIENT may come between the two.
void TellTracking(LocalCall& call) {
  ClientTracking* const tracking = call.session.tracking.get();
  std::vector<std::string_view> flags;
  if (tracking == nullptr) {
    flags.emplace_back("off");
  } else {
    const bool excepts = !tracking->excepted.empty() && tracking->excepted.back() == call.sequence;
    if (excepts) ++tracking->excepted.back();
    flags.emplace_back("on");
    if (tracking->mode == Mode::kBroadcast) flags.emplace_back("bcast");
    if (tracking->mode == Mode::kOptIn) flags.emplace_back("optin");
    if (tracking->mode == Mode::kOptIn && excepts) flags.emplace_back("caching-yes");
    if (tracking->mode == Mode::kOptOut) flags.emplace_back("optout");
    if (tracking->mode == Mode::kOptOut && excepts) flags.emplace_back("caching-no");
    if (tracking->no_loop) flags.emplace_back("noloop");
    if (tracking->broken) flags.emplace_back("broken_redirect");
  }
  call.reply.Map(3);
  call.reply.Bulk("flags");
  call.reply.Set(flags.size());
  for (const std::string_view flag : flags) call.reply.Bulk(flag);
  call.reply.Bulk("redirect");
  TellRedirection(call);
  call.reply.Bulk("prefixes");
  call.reply.Array(tracking == nullptr ? 0 : tracking->prefixes.size());
  if (tracking == nullptr) return;
  for (const std::string& prefix : tracking->prefixes) call.reply.Bulk(prefix);
}

void TellRedirection(LocalCall& call) {
  const ClientTracking* const tracking = call.session.tracking.get();
  call.reply.Integer(tracking == nullptr ? -1 : static_cast<int64_t>(tracking->redirect));
}

void ExceptNextCommand(LocalCall& call) {
  ClientTracking* const tracking = call.session.tracking.get();
  if (tracking == nullptr) {
    return call.reply.Error(
        "ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or "
        "OPTOUT mode enabled");
  }
  const bool yes = resp::EqualsIgnoreCase(call.argv[2], "yes");
  if (!yes && !resp::EqualsIgnoreCase(call.argv[2], "no")) {
    return call.reply.Error(store::kErrSyntax);
  }
  if (yes && tracking->mode != Mode::kOptIn) {
    return call.reply.Error(
        "ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode.");
  }
  if (!yes && tracking->mode != Mode::kOptOut) {
    return call.reply.Error(
        "ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.");
  }
  if (!call.session.Owed()) tracking->excepted.clear();
  // Within a transaction, it is about the transaction.
  tracking->excepted.push_back(call.in_transaction ? call.sequence : call.sequence + 1);
  call.reply.Ok();
}

}  // namespace kvorum::server
