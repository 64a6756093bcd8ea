// SPDX-License-Identifier: Apache-2.0
#include "server/node/dispatch/route.h"

#include <gtest/gtest.h>

#include <array>
#include <string>

namespace kvorum::server::route {
namespace {

constexpr Branch kOwnShard(1);
constexpr Branch kOtherShard(2);

constexpr Client kCluster{};
constexpr Client kStandalone{.port = PortKind::kProxy};
constexpr Client kForwarded{.source = Source::kForwarded};
constexpr Client kRelayed{.source = Source::kRelayed, .port = PortKind::kProxy, .is_fenced = true};
constexpr Client kRelayedAtLevel8{.source = Source::kRelayed, .port = PortKind::kProxy};

constexpr Command kGet{.slots = {.slot = 7}};
constexpr Command kRename{.slots = {.slot = 7, .several = true}, .writes = true};
constexpr Command kMget{.slots = {.slot = 7, .several = true}, .splittable = true};
constexpr Command kDbSize{.slots = {.whole_database = true}};
constexpr Command kQuery{.search = store::search::Spread::kQuery};
constexpr Command kFlushAll{.slots = {.keyless_write = true, .whole_database = true},
                            .writes = true};

template <class Whole, class Field>
constexpr Whole With(Whole whole, Field Whole::* field, Field value = true) {
  whole.*field = value;
  return whole;
}

constexpr Ownership kSharded{
    .has_other_shards = true, .routes_by_slot = true, .own_shard = kOwnShard};
constexpr Ownership kFirstSplit{.routes_by_slot = true, .is_changing = true};
constexpr Ownership kRejoining{.has_place = false};
constexpr Ownership kElsewhere =
    With(kSharded, &Ownership::owner, {SlotOwner::Kind::kRemote, kOtherShard});

// An error is named by its first word, or by the setting that it suggests.
std::string RouteName(const Route& route) {
  constexpr std::array kNames{"local", "wait", "moved",  "relay", "lane",
                              "split", "all",  "search", "back"};
  const auto* const error = std::get_if<Error>(&route);
  if (error == nullptr) return kNames.at(route.index());
  const size_t setting = error->text.find("proxy-split-");
  const std::string text = error->text.substr(setting == std::string::npos ? 0 : setting);
  return text.substr(0, text.find(' '));
}

// One column for each kind of client.
std::string RoutesOf(const Command& command, const Ownership& ownership,
                     const Config& config = {}) {
  std::string names;
  for (const Client& client : {kCluster, kStandalone, kForwarded, kRelayed, kRelayedAtLevel8})
    names += " " + RouteName(Choose(command, client, config, ownership));
  return names.substr(1);
}

TEST(SlotRoutes, WithDefaultSettings) {
  const char* const all_local = "local local local local local";
  const char* const all_wait = "wait wait back wait wait";
  const struct {
    Command command;
    Ownership ownership;
    const char* routes;
  } rows[] = {
      {kRename, {}, all_local},
      {kFlushAll, {}, all_local},
      {kGet, kSharded, all_local},
      {kGet, kElsewhere, "moved relay back back relay"},
      {kGet, With(kSharded, &Ownership::owner, {SlotOwner::Kind::kFrozen}), all_wait},
      {kGet, With(kSharded, &Ownership::owner, {SlotOwner::Kind::kUnknown}), all_wait},
      {kGet, kFirstSplit, all_local},
      {kGet, With(kFirstSplit, &Ownership::is_leaving), all_wait},
      {kRename, kFirstSplit, all_wait},
      {kDbSize, kFirstSplit, all_wait},
      {{.slots = {.keyless_write = true}}, kFirstSplit, all_wait},
      {kGet, kRejoining, all_wait},
      {{.needs_shard = false}, kRejoining, all_local},
      {{.merges_metadata = true}, kRejoining, all_local},
      {kRename, kSharded, "CROSSSLOT CROSSSLOT CROSSSLOT CROSSSLOT CROSSSLOT"},
      {kMget, kSharded, "CROSSSLOT proxy-split-commands CROSSSLOT CROSSSLOT CROSSSLOT"},
      {kDbSize, kSharded, "local all local local ERR"},
      {kDbSize, With(kSharded, &Ownership::coverage, Coverage::kUnknown),
       "local wait local local ERR"},
      {kDbSize, With(kSharded, &Ownership::awaits_slots, true), "wait all back wait ERR"},
      {With(kDbSize, &Command::form, Command::Form::kExec), kSharded, "local ERR local local ERR"},
      {kFlushAll, kSharded, "local proxy-split-commands local local ERR"},
      {{.asks_all_shards = true}, kSharded, "local all local local local"},
      {kQuery, {}, all_local},
      {kQuery, kSharded, "search search back wait wait"},
      {With(kQuery, &Command::form, Command::Form::kQueued), kSharded, "ERR ERR ERR ERR ERR"},
      {{.search = store::search::Spread::kCursor}, kSharded, "search search local local local"},
  };
  for (const auto& row : rows)
    EXPECT_EQ(RoutesOf(row.command, row.ownership), row.routes) << "row " << &row - rows;
}

TEST(SlotRoutes, EachSettingAllowsOnlyItsOwnForm) {
  const Command exec = With(kMget, &Command::form, Command::Form::kExec);
  const Command queued = With(kMget, &Command::form, Command::Form::kQueued);
  const struct {
    bool Config::* setting;
    Command command;
    Ownership ownership;
    const char* route;
  } rows[] = {
      {&Config::strict_slots, kRename, {}, "CROSSSLOT"},
      {&Config::proxy_split_commands, kMget, {}, "local"},
      {&Config::proxy_split_commands, kMget, kSharded, "split"},
      {&Config::proxy_split_commands, kRename, kSharded, "CROSSSLOT"},
      {&Config::proxy_split_commands, kFlushAll, kSharded, "all"},
      {&Config::proxy_split_commands, exec, kSharded, "proxy-split-transactions"},
      {&Config::proxy_split_commands, kGet, kElsewhere, "relay"},
      {&Config::proxy_split_transactions, exec, kSharded, "split"},
      {&Config::proxy_split_transactions, queued, kElsewhere, "relay"},
      {&Config::proxy_split_transactions, kMget, kSharded, "proxy-split-commands"},
      {&Config::proxy_parallel_pipelines, kGet, kElsewhere, "lane"},
      {&Config::proxy_parallel_pipelines, kGet, {}, "local"},
  };
  const Client client = With(kStandalone, &Client::fits_lane);
  for (const auto& row : rows) {
    EXPECT_EQ(RouteName(Choose(row.command, client, With(Config(), row.setting), row.ownership)),
              row.route)
        << "row " << &row - rows;
  }
}

TEST(SlotRoutes, NameTheShard) {
  const auto moved = std::get<Redirect>(Choose(kGet, kCluster, {}, kElsewhere));
  EXPECT_EQ(moved.shard, kOtherShard);
  EXPECT_EQ(moved.slot, 7);
  Client part{.source = Source::kFanOut, .port = PortKind::kProxy, .only_shard = kOtherShard};
  EXPECT_EQ(std::get<Relay>(Choose(kDbSize, part, {}, kSharded)).shard, kOtherShard);
  part.only_shard = kOwnShard;
  EXPECT_EQ(RouteName(Choose(kDbSize, part, {}, kSharded)), "local");
}

TEST(SlotRoutes, NothingOvertakesAReturnedCommand) {
  for (const Client& client : {kForwarded, kRelayed}) {
    for (const Command& command : {kGet, kRename, Command{.needs_shard = false}})
      EXPECT_EQ(RouteName(Choose(command, With(client, &Client::must_return), {}, kSharded)),
                "back");
  }
}

}  // namespace
}  // namespace kvorum::server::route
