// SPDX-License-Identifier: Apache-2.0
//
// Capture rules rely on the events that handlers report. So every generated write that changes a
// key must report one.
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <string>

#include "resp/format.h"
#include "store/command/families.h"
#include "tests/bounds/calls.h"
#include "tests/store/fixture.h"

namespace kvorum::store {
namespace {

constexpr const char* kCallKeys[] = {"{t}a", "{t}b", "{t}new"};
// These change only the bookkeeping of a stream's consumer groups or producers.
constexpr std::string_view kWithoutEvents[] = {"xreadgroup", "xack",  "xackdel", "xclaim",
                                               "xautoclaim", "xnack", "xcfgset", "xidmprecord"};

void FillKey(Store& store, const std::string& key, size_t type) {
  const std::vector<Words> writes[] = {
      {{"set", key, "1"}},
      {{"set", key, "12", "ex", "100"}},
      {{"pfadd", key, "2"}},
      {{"rpush", key, "1", "2", "3"}},
      {{"sadd", key, "1", "2", "3"}},
      {{"zadd", key, "1", "1", "2", "2", "3", "3"}},
      {{"hset", key, "1", "1", "2", "2"}, {"hexpire", key, "100", "fields", "1", "2"}},
      {{"xadd", key, "1-0", "f", "v"}, {"xgroup", "create", key, "name", "0"}}};
  for (const Words& words : writes[type]) store.Run(words);
}

bool IsSmallCall(const Words& words) {
  return words.size() < 20 && std::ranges::all_of(
                                  words,
                                  [](const std::string& word) {
                                    const int64_t number = resp::ParseInteger(word).value_or(0);
                                    return word.size() < 1000 && number > -1000 && number < 1000;
                                  });
}

bool PassesCheck(const CommandRow& row, const Words& words) {
  resp::Reply ignored = resp::Reply::Discard();
  return row.check == nullptr ||
         row.check(std::vector<std::string_view>(words.begin(), words.end()), kFeatureLevel,
                   ignored);
}

void ExpectEvents(Store& store, const Words& call, size_t type, size_t& changes) {
  const auto state = [&](const char* key) {
    return store.Bytes({"dump", key}) + store.Bytes({"pexpiretime", key});
  };
  store.Run({"del", kCallKeys[0], kCallKeys[1], kCallKeys[2]});
  for (const char* const key : {kCallKeys[0], kCallKeys[1]}) FillKey(store, key, type);
  std::map<std::string, std::string> before;
  for (const char* const key : kCallKeys) before[key] = state(key);
  store.Run({"xtrim", "events", "maxlen", "0"});
  store.Run(call);
  const std::string events = store.Bytes({"xrange", "events", "-", "+"});
  for (const char* const key : kCallKeys) {
    if (state(key) == before[key]) continue;
    ++changes;
    EXPECT_NE(events.find(key), std::string::npos) << testing::PrintToString(call) << " on " << key;
  }
}

TEST(Events, EveryWriteReportsTheKeysThatItChanges) {
  constexpr size_t kTypes = 8;
  Store store;
  store.Run({"xcapture", "events"});
  size_t changes = 0;
  const auto try_row = [&](const CommandRow& row) {
    if (row.effect <= Effect::kNone || !row.TakesKeys() ||
        std::ranges::count(kWithoutEvents, row.name) != 0)
      return;
    for (const Words& call : CallsOf(row)) {
      if (!IsSmallCall(call) || !PassesCheck(row, call)) continue;
      for (size_t type = 0; type < kTypes; ++type) ExpectEvents(store, call, type, changes);
    }
  };
  for (const CommandRow* const row : StoreIndex().rows()) {
    try_row(*row);
    std::ranges::for_each(row->subcommands(), try_row);
  }
  EXPECT_GT(changes, 500U) << "the calls must have an effect";
}

}  // namespace
}  // namespace kvorum::store
