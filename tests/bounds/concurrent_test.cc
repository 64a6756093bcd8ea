// SPDX-License-Identifier: Apache-2.0
//
// Many clients send a command that keeps state between its slices. All of them together stay within
// one limit, and each gets the reply that it would get alone.
#include <algorithm>
#include <list>

#include "store/command/families.h"
#include "tests/bounds/allocations.h"
#include "tests/bounds/measured_machine.h"

namespace kvorum::store {
namespace {

struct Crowd {
  Words command;
  int clients = 1000;
};

// The first kind of document has many words, and the second is small.
std::vector<Crowd> Crowds() {
  return {
      {{"FT.AGGREGATE", "posts", "*", "LOAD", "1", "@body", "GROUPBY", "1", "@topic", "REDUCE",
        "COUNT_DISTINCT", "1", "@body"}},
      {{"FT.SEARCH", "posts", "*", "SORTBY", "body", "LIMIT", "700", "10", "NOCONTENT"}},
      {{"FT.TAGVALS", "posts", "topic"}},
      {{"FT.SPELLCHECK", "posts", "word"}},
      {{"FT.HYBRID", "posts", "SEARCH", "*", "VSIM", "@v", "a", "COMBINE", "RRF", "2", "WINDOW",
        "700", "LOAD", "1", "@body"},
       100},
      // Each needs more than a third of the limit.
      {{"FT.AGGREGATE", "orders", "*", "GROUPBY", "1", "@state", "REDUCE", "SUM", "1", "@total"},
       8},
      {{"FT.AGGREGATE", "orders", "*", "LOAD", "1", "@total", "LIMIT", "0", "10"}, 8},
  };
}

// These reply in one slice, from a cursor that has its memory already.
constexpr std::string_view kKeepNothing[] = {"ft.cursor|read", "ft.cursor|del"};

class ConcurrentClients : public testing::Test {
 protected:
  ConcurrentClients() {
    store_.Write({"FT.CREATE",
                  "posts",
                  "PREFIX",
                  "1",
                  "p:",
                  "SCHEMA",
                  "topic",
                  "TAG",
                  "body",
                  "TEXT",
                  "v",
                  "VECTOR",
                  "FLAT",
                  "6",
                  "TYPE",
                  "INT8",
                  "DIM",
                  "1",
                  "DISTANCE_METRIC",
                  "L2"});
    store_.Write(
        {"FT.CREATE", "orders", "PREFIX", "1", "o:", "SCHEMA", "state", "TAG", "total", "NUMERIC"});
    store_.Write({"EVAL", R"(
      for i = 1, 800 do
        redis.call('HSET', 'p:' .. i, 'topic', i % 7, 'body', i .. string.rep('x', 900))
      end
      for i = 1, 60000 do redis.call('HSET', 'o:' .. i, 'state', i % 5, 'total', i) end)",
                  "0"});
    store_.Settle();
  }

  // The clients take turns. Returns how many have got this reply.
  int Serve(const Crowd& crowd, const std::string& expected) {
    const std::vector<std::string_view> argv(crowd.command.begin(), crowd.command.end());
    const CommandRow& row = *StoreIndex().FindFor(argv);
    std::list<std::unique_ptr<SlicedRead>> reads(crowd.clients);
    int served = 0;
    while (!reads.empty()) {
      reads.remove_if([&](std::unique_ptr<SlicedRead>& read) {
        std::string bytes;
        resp::Reply reply(&bytes);
        store_.machine().Read(row, argv, 0, MeasuredMachine::kNow, reply, nullptr, nullptr,
                              {.sliced = &read});
        if (read->needs != SlicedRead::Needs::kNothing) return false;
        read.reset();
        served += bytes == expected ? 1 : 0;
        return true;
      });
    }
    return served;
  }

  MeasuredMachine store_;
};

TEST_F(ConcurrentClients, ShareOneLimitAndAreAllServed) {
  for (const Crowd& crowd : Crowds()) {
    const std::string alone = store_.Run(crowd.command).reply;
    EXPECT_TRUE(alone.starts_with('*') || alone.starts_with('~')) << crowd.command[0] << alone;
    const AllocationPeak peak;
    EXPECT_EQ(Serve(crowd, alone), crowd.clients) << crowd.command[0];
    EXPECT_LE(peak.bytes(), 2 * MeasuredMachine::kHeadroom)
        << "allocated too many bytes: " << crowd.command[0];
  }
}

TEST(SlicedCommands, EachHasACrowd) {
  for (const CommandRow* const top : StoreIndex().rows()) {
    for (const CommandRow& row :
         top->subcommand_count > 0 ? top->subcommands() : std::span(top, 1)) {
      // The rows for a shard's part have an opcode, and run the same jobs.
      if (!row.Has(kFlagSliced) || row.opcode != kNoOpcode ||
          std::ranges::contains(kKeepNothing, row.name))
        continue;
      EXPECT_TRUE(std::ranges::any_of(Crowds(), [&row](const Crowd& crowd) {
        return StoreIndex().Find(crowd.command[0]) == &row;
      })) << row.name;
    }
  }
}

}  // namespace
}  // namespace kvorum::store
