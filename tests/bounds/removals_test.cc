// SPDX-License-Identifier: Apache-2.0
//
// What a command removes reaches its client, or stays: for every row of the command table, alone,
// in a script, and before a deletion in a transaction.
#include <algorithm>
#include <format>
#include <utility>

#include "store/command/families.h"
#include "store/command/keys.h"
#include "tests/bounds/bounded_pair.h"
#include "tests/bounds/calls.h"
#include "tests/bounds/measured_machine.h"

namespace kvorum::store {
namespace {

constexpr std::string_view kTooLarge = "-ERR reply too large";

std::string Head(const Words& words, const ValueKind& kind) {
  std::string text;
  for (const std::string& word : std::span(words).first(std::min<size_t>(words.size(), 12)))
    text += word.substr(0, 20) + " ";
  return text + "on " + std::string(kind.name);
}

bool ReadsFirstKey(const CommandRow& row, const Words& words) {
  const std::vector<std::string_view> argv(words.begin(), words.end());
  KeyList keys;
  KeyFlagsList flags;
  KeysOf(row, argv, keys);
  KeyFlagsOf(row, argv, flags);
  return !keys.empty() && keys[0] == kFirstKey && (flags[0] & kKeyAccess) != 0;
}

class GeneratedRemovals : public testing::Test {
 protected:
  // A pending entry can be read again, but one that was delivered with NOACK cannot.
  void ExpectNoLoss(const Words& request, const Words& words, const ValueKind& kind) {
    const uint64_t before = pair_.DigestOfKeys();
    const BoundedPair::Outcome outcome = pair_.Run(request);
    EXPECT_TRUE(outcome.replicas_agree) << "replicas differ: " << Head(request, kind);
    const bool has_changed = pair_.DigestOfKeys() != before;
    if (outcome.reply.starts_with(kTooLarge)) {
      const bool is_gone = outcome.growth < 0 || std::ranges::count(words, "NOACK") > 0;
      EXPECT_FALSE(has_changed && is_gone) << "removed, but not delivered: " << Head(request, kind);
    }
    if (outcome.reply.contains("was not executed")) {
      ++refused_;
      EXPECT_FALSE(has_changed) << "refused, but changed: " << Head(request, kind);
      EXPECT_FALSE(kind.name.starts_with("short-") && words.size() < 100)
          << "it fits, but was refused: " << Head(request, kind);
    }
    if (has_changed) pair_.Reset(kind);
  }

  // `request` is the call itself, or a script that makes it.
  void ExpectKeptOrDelivered(const CommandRow& row, const Words& words, const ValueKind& kind,
                             const Words& request) {
    const std::string key(kFirstKey);
    const BoundedPair::Outcome outcome = pair_.RunInExec({request, {"DEL", key}, {"LAST-STEP"}});
    EXPECT_TRUE(outcome.replicas_agree) << "replicas differ, before DEL: " << Head(words, kind);
    const std::string_view first = std::string_view(outcome.reply).substr(4);
    const bool is_refused = first.starts_with(kTooLarge) || first.starts_with("-OOM");
    EXPECT_TRUE(outcome.reply.starts_with("*3\r\n") && outcome.reply.contains("unknown command"))
        << "the other steps have no reply: " << Head(words, kind);
    if (!is_refused) {
      EXPECT_FALSE(pair_.Has(key)) << "DEL did not run: " << Head(words, kind);
    } else if (ReadsFirstKey(row, words)) {
      ++spared_;
      EXPECT_TRUE(pair_.Has(key)) << "deleted, but not read: " << Head(words, kind);
    }
    pair_.Reset(kind);
  }

  void Check(const CommandRow& row, const Words& words, const ValueKind& kind) {
    pair_.OweReplies(++calls_ % 2 == 0 ? resp::Protocol::kResp2 : resp::Protocol::kResp3);
    if (row.route == Route::kWrite) {
      ExpectNoLoss(words, words, kind);
      Words eval{"EVAL", "return redis.pcall(unpack(ARGV))", "0"};
      eval.insert(eval.end(), words.begin(), words.end());
      if (!row.Has(kFlagNoScript)) ExpectNoLoss(eval, words, kind);
    }
    ExpectKeptOrDelivered(row, words, kind, words);
    if (row.Has(kFlagNoScript) || calls_ % 3 != 0) return;
    Words eval{row.route == Route::kRead ? "EVAL_RO" : "EVAL", "return redis.pcall(unpack(ARGV))",
               "1", std::string(kFirstKey)};
    eval.insert(eval.end(), words.begin(), words.end());
    ExpectKeptOrDelivered(row, words, kind, eval);
  }

  BoundedPair pair_;
  int calls_ = 0;
  int refused_ = 0;
  int spared_ = 0;
};

TEST_F(GeneratedRemovals, ReachTheClientOrStay) {
  for (const CommandRow* const top : StoreIndex().rows()) {
    for (const CommandRow& row :
         top->subcommand_count > 0 ? top->subcommands() : std::span(top, 1)) {
      if (row.Has(kFlagAdmin) || !row.TakesKeys()) continue;
      const std::vector<Words> calls = CallsOf(row);
      for (const ValueKind& kind : BoundedPair::Kinds(row)) {
        pair_.Reset(kind);
        if (pair_.Run(calls.front()).reply.starts_with("-WRONGTYPE")) continue;
        pair_.Reset(kind);
        for (const Words& words : calls) Check(row, words, kind);
      }
    }
  }
  EXPECT_TRUE(pair_.DigestsAgree());
  EXPECT_GT(refused_, 50);
  EXPECT_GT(spared_, 200);
}

// The buffer of a reply must not double at the limit.
TEST(ReadsInScripts, NeedLessThanTwiceTheLimit) {
  constexpr int64_t kLimit = MeasuredMachine::kHeadroom;
  for (int bytes = 100; bytes < kLimit / 4; bytes += bytes / 2) {
    MeasuredMachine store;
    store.Write({"EVAL",
                 std::format("local v = string.rep('x', {}) for i = 1, {} do "
                             "redis.call('RPUSH', 'k', v) end",
                             bytes, 2 * kLimit / bytes),
                 "0"});
    store.Settle();
    const Words read{"EVAL", "return #redis.call('LRANGE', 'k', 0, -1)", "0"};
    EXPECT_LE(store.Run(read).peak_bytes, 2 * kLimit + (2 << 20)) << "elements of " << bytes;
  }
}

// A value takes several times its size in Lua. The script leaves 10 MiB of that memory free.
TEST(RemovalsInScripts, FitIntoLuaOrAreRefused) {
  const std::pair<const char*, const char*> kinds[] = {
      {"'RPUSH', 'k', i", "'LPOP', 'k', n"},
      {"'SADD', 'k', 'm' .. i", "'SPOP', 'k', n"},
      {"'ZADD', 'k', i + 0.5, i", "'ZPOPMIN', 'k', n"},
      {"'XADD', 'k', i, 'a' .. i, 'b' .. i",
       "'XREADGROUP', 'GROUP', 'g', 'c', 'COUNT', n, 'NOACK', 'STREAMS', 'k', '>'"}};
  for (const auto& [add, remove] : kinds) {
    for (const char* const protocol : {"2", "3"}) {
      MeasuredMachine store;
      auto fill = [&, added = 0](int count) mutable {
        const int first = std::exchange(added, added + count) + 1;
        store.Write(
            {"EVAL", std::format("for i = {}, {} do redis.call({}) end", first, added, add), "0"});
      };
      fill(130'000);
      store.Run({"XGROUP", "CREATE", "k", "g", "0"});
      const std::string script = std::format(
          "local n, held, block = ARGV[1], {{}}, string.rep('x', 65000) "
          "for i = 1, 860 do held[i] = i .. block end "
          "redis.setresp(ARGV[2]) return redis.pcall({}).err or 'done'",
          remove);
      int served = 0;
      for (int count = 10'000; count < 130'000; count += count / 8) {
        const std::string reply =
            store.Run({"EVAL", script, "0", std::to_string(count), protocol}).reply;
        if (reply.contains("done")) fill(served = count);
        EXPECT_TRUE(reply.contains("done") || reply.contains("was not executed"))
            << remove << " of " << count << " in RESP" << protocol << ": " << reply;
      }
      EXPECT_GE(served, 10'000) << remove;
    }
  }
}

}  // namespace
}  // namespace kvorum::store
