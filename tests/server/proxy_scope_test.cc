// SPDX-License-Identifier: Apache-2.0
//
// Sends every command to the proxy port of a follower in a sharded cluster with default settings,
// and checks the scope that its row states. A single node says what one server would do.
//
// The manual lists the scopes. With KVORUM_REWRITE=1 the test rewrites that table.
#include <algorithm>
#include <cstdlib>
#include <format>
#include <fstream>
#include <map>
#include <ranges>
#include <sstream>

#include "resp/format.h"
#include "resp/reply_reader.h"
#include "store/keyspace/script_cache.h"
#include "tests/base/paths.h"
#include "tests/server/sharded_nodes.h"

namespace kvorum::server {
namespace {

using store::CommandRow;
using store::Scope;

std::vector<const CommandRow*> RowsWith(std::initializer_list<Scope> scopes) {
  std::vector<const CommandRow*> rows;
  const auto add = [&](const CommandRow& row) {
    if (std::ranges::contains(scopes, row.scope == Scope::kUnset ? Scope::kKeys : row.scope))
      rows.push_back(&row);
  };
  const store::CommandIndex index = AllCommands(LocalFamilies());
  for (const CommandRow* const row : index.rows()) {
    if (row->subcommand_count == 0) add(*row);
    std::ranges::for_each(row->subcommands(), add);
  }
  std::ranges::sort(rows, {}, &CommandRow::name);
  return rows;
}

// The shortest request of that arity. Its keys are in the shard of {a}.
std::string ShortestRequest(const CommandRow& row, const std::string& filler) {
  auto words = std::ranges::to<std::vector<std::string>>(std::views::split(row.name, '|'));
  const std::string key = std::format("{{a}}{}", row.name);
  words.resize(static_cast<size_t>(std::abs(row.arity)), filler);
  const int last = row.keys.last < 0 ? std::abs(row.arity) + row.keys.last : row.keys.last;
  for (int at = row.keys.first; at != 0 && at <= last; at += row.keys.step)
    words.at(static_cast<size_t>(at)) = key;
  if (const auto at = static_cast<size_t>(row.movable_keys.count_at); at != 0) {
    words.resize(std::max(words.size(), at + 2));
    words[at + 1] = key;
  }
  if (!row.movable_keys.word.empty()) {
    words.resize(static_cast<size_t>(row.movable_keys.word_from));
    words.insert(words.end(), {std::string(row.movable_keys.word), key, "0"});
  }
  return std::ranges::to<std::string>(std::views::join_with(words, ' '));
}

// Shards list in another order than one server.
std::vector<std::string> SortedValues(const std::string& replies) {
  std::vector<std::string> values = resp::ValuesIn(replies);
  std::ranges::sort(values);
  return values;
}

class ProxyScope : public ShardedNodes {
 protected:
  ProxyScope() { one.group().Advance(500'000); }

  Client AtOne() { return {one.group(), one.node(), one.Connect(PortKind::kProxy)}; }
  static std::string Patiently(const Client& client, const std::string& lines) {
    const std::string first = client(lines);
    return first.empty() ? client.After(1'100'000) : first;
  }
  size_t RelayedBytes() {
    size_t bytes = 0;
    for (const uint64_t id : {4U, 5U, 6U, 7U}) bytes += group.at(id).relayed_reply_bytes();
    return bytes;
  }

  OneNode one;
};

TEST_F(ProxyScope, ACommandWithKeysRunsInTheirShard) {
  for (const CommandRow* const row : RowsWith({Scope::kKeys})) {
    // The client's own node finds the shard of their keys later, or needs none.
    if (row->Has(store::kFlagAnySlot)) continue;
    const std::string request = ShortestRequest(*row, "1");
    const size_t before = RelayedBytes();
    const std::string reply = Patiently(At(Follower()), request);
    // SSUBSCRIBE needs the node's own shard, and XCAPTURE without a prefix needs all.
    if (row->Has(store::kFlagWhileSubscribed) || row->name == "xcapture") {
      EXPECT_TRUE(reply.contains("another group") || reply.starts_with("-CROSSSLOT")) << reply;
      continue;
    }
    EXPECT_GT(RelayedBytes(), before) << request << ": " << reply;
    EXPECT_EQ(reply, Patiently(AtOne(), request)) << request;
  }
}

TEST_F(ProxyScope, ACommandForTheConnectionIsAnsweredAsByOneServer) {
  group.Cut({NodeId(1), NodeId(2), NodeId(3)});
  for (const CommandRow* const row : RowsWith({Scope::kConnection})) {
    const std::string request = ShortestRequest(*row, "1");
    const std::string reply = Patiently(At(Follower()), request);
    const std::string wanted = Patiently(AtOne(), request);
    const bool varies = std::ranges::contains(
        std::to_array<std::string_view>({"acl|genpass", "client|id", "client|info", "hello"}),
        row->name);
    EXPECT_EQ(reply.substr(0, varies ? 1 : reply.npos), wanted.substr(0, varies ? 1 : reply.npos))
        << request;
  }
}

TEST_F(ProxyScope, ACommandForTheNodeOrItsShardNeedsNoOtherShard) {
  group.Cut({NodeId(1), NodeId(2), NodeId(3)});
  for (const CommandRow* const row : RowsWith({Scope::kNode, Scope::kShard})) {
    if (row->name == "shutdown") continue;  // its only reply is the end of the connection
    const std::string reply = Patiently(At(Follower()), ShortestRequest(*row, "x"));
    EXPECT_FALSE(reply.empty() || reply.starts_with("-CLUSTERDOWN") ||
                 reply.starts_with("-INDOUBT"))
        << row->name << ": " << reply;
  }
}

TEST_F(ProxyScope, ACommandThatCannotCoverTheClusterIsRefused) {
  for (const CommandRow* const row : RowsWith({Scope::kOnlyShard, Scope::kClusterPort})) {
    const std::string reply = Patiently(At(Follower()), ShortestRequest(*row, "1"));
    const bool says_why =
        row->scope == Scope::kClusterPort
            ? reply.contains("cluster support disabled")
            : reply.contains("only one shard") || reply.contains("several groups");
    EXPECT_TRUE(reply.starts_with("-ERR") && says_why) << row->name << ": " << reply;
  }
}

// ---- commands for the whole cluster -------------------------------------------------------------

struct WideExample {
  std::string request;
  enum class Reply : uint8_t {
    kSame,
    kOtherText,  // only the effect is the same
    kRefused,    // without an effect
  } reply = Reply::kSame;
};

std::string LibraryCode(std::string_view name) {
  return std::format("\"#!lua name={0}\\nredis.register_function('{0}', function() end)\"", name);
}

// For the commands whose shortest request would fail, or show nothing. WAITER is a client's id.
WideExample ExampleOf(const CommandRow& row) {
  using enum WideExample::Reply;
  const std::string sha = store::ScriptName("return 1");
  const std::map<std::string_view, WideExample> examples = {
      {"acl|deluser", {"ACL DELUSER app"}},
      {"acl|dryrun", {"ACL DRYRUN app GET a"}},
      {"acl|getuser", {"ACL GETUSER app"}},
      {"acl|load", {"ACL LOAD", kRefused}},
      {"acl|setuser", {"ACL SETUSER app -get"}},
      {"client|kill", {"CLIENT KILL USER app"}},
      {"client|list", {"CLIENT LIST USER app", kOtherText}},
      {"client|pause", {"CLIENT PAUSE 60000 WRITE"}},
      {"client|tracking", {"CLIENT TRACKING ON BCAST", kRefused}},
      {"client|unblock", {"CLIENT UNBLOCK WAITER"}},
      {"client|unpause", {"CLIENT PAUSE 60000\nCLIENT UNPAUSE"}},
      {"config|set", {"CONFIG SET requirepass secret maxmemory-policy allkeys-lfu"}},
      {"flushall", {"FLUSHALL", kRefused}},
      {"flushdb", {"FLUSHDB", kRefused}},
      {"ft.aggregate", {"FT.AGGREGATE i * GROUPBY 0 REDUCE SUM 1 @n"}},
      {"ft.aliasadd", {"FT.ALIASADD new i"}},
      {"ft.aliasdel", {"FT.ALIASDEL old"}},
      {"ft.aliasupdate", {"FT.ALIASUPDATE new i"}},
      {"ft.alter", {"FT.ALTER i SCHEMA ADD later NUMERIC"}},
      {"ft.create", {"FT.CREATE new SCHEMA n NUMERIC"}},
      {"ft.cursor|del", {"FT.CURSOR DEL i 1", kRefused}},
      {"ft.cursor|read", {"FT.CURSOR READ i 1", kRefused}},
      {"ft.dropindex", {"FT.DROPINDEX i DD"}},
      {"ft.explain", {"FT.EXPLAIN i @n:[1,2]"}},
      {"ft.explaincli", {"FT.EXPLAINCLI i @n:[1,2]"}},
      {"ft.hybrid", {"FT.HYBRID i SEARCH * VSIM @none x", kRefused}},
      {"ft.info", {"FT.INFO i", kOtherText}},
      {"ft.search", {"FT.SEARCH i *"}},
      {"ft.spellcheck", {"FT.SPELLCHECK i word"}},
      {"ft.syndump", {"FT.SYNDUMP i"}},
      {"ft.synupdate", {"FT.SYNUPDATE i group a b"}},
      {"ft.tagvals", {"FT.TAGVALS i t"}},
      {"function|delete", {"FUNCTION DELETE old"}},
      {"function|load", {"FUNCTION LOAD " + LibraryCode("new")}},
      {"function|restore", {"FUNCTION RESTORE DUMPED FLUSH"}},
      {"keys", {"KEYS *"}},
      {"publish", {"PUBLISH news text"}},
      {"pubsub|numsub", {"PUBSUB NUMSUB news"}},
      {"pubsub|shardnumsub", {"PUBSUB SHARDNUMSUB c"}},
      {"psubscribe", {"PSUBSCRIBE ne*"}},
      {"randomkey", {"SELECT 1\nSET a 1\nRANDOMKEY"}},
      {"replicaof", {"REPLICAOF NO ONE"}},
      {"scan", {"SCAN 0", kOtherText}},
      {"script|cache", {"SCRIPT CACHE 'return 2'", kOtherText}},
      {"script|exists", {"SCRIPT EXISTS " + sha}},
      {"script|load", {"SCRIPT LOAD 'return 2'"}},
      {"script|show", {"SCRIPT SHOW " + sha}},
      {"slaveof", {"SLAVEOF NO ONE"}},
      {"subscribe", {"SUBSCRIBE news"}},
      {"wait", {"SET c 1\nWAIT 0 0"}},
      {"waitaof", {"SET c 1\nWAITAOF 1 0 0"}},
      {"xcaptures", {"XCAPTURES", kOtherText}}};
  const auto found = examples.find(row.name);
  return found != examples.end() ? found->second : WideExample{ShortestRequest(row, "1")};
}

class WideScope : public ProxyScope, public testing::WithParamInterface<const CommandRow*> {
 protected:
  // `connect` takes the number of a node.
  using Connect = std::function<Client(uint64_t)>;

  // Gives each shard data and each node clients, and returns the reply and what they show then.
  static std::pair<std::string, std::string> Play(const Connect& connect, uint64_t at,
                                                  std::string request) {
    const Client admin = connect(at);
    std::string setup = admin("FUNCTION LOAD " + LibraryCode("new"));
    std::string dump;
    for (const std::string values = resp::ValuesIn(admin("FUNCTION DUMP")).at(0);
         const char byte : values)
      dump += std::format("\\x{:02x}", static_cast<uint8_t>(byte));
    setup += admin("FUNCTION FLUSH\nFUNCTION LOAD " + LibraryCode("old") +
                   "\nSCRIPT LOAD 'return 1'\nACL SETUSER app on nopass ~* &* +@all\n"
                   "FT.CREATE i SCHEMA n NUMERIC t TAG\nFT.ALIASADD old i");
    for (const std::string_view key : {"a", "b", "c"})
      setup +=
          admin(std::format("HSET {0} n 1 t {0} later 1\nXCAPTURE {{{0}}}s PREFIX {{{0}}}x", key));
    EXPECT_FALSE(setup.starts_with('-') || setup.contains("\n-")) << setup;
    std::vector<Client> bystanders;
    for (uint64_t node = 1; node <= 7; ++node)
      bystanders.emplace_back(connect(node))("AUTH app x\nSUBSCRIBE news");
    bystanders.emplace_back(connect(7))("SSUBSCRIBE c");
    bystanders.emplace_back(connect(5))("BLPOP {a}queue 0");
    const auto replace = [&request](std::string_view word, const std::string& by) {
      if (request.contains(word)) request.replace(request.find(word), word.size(), by);
    };
    replace("WAITER", std::to_string(bystanders.back().socket.session->id));
    replace("DUMPED", '"' + dump + '"');
    (void)admin.After(300'000);

    std::string reply = admin(request);
    reply += admin.After(50'000);
    std::string seen;
    for (const Client& client : bystanders) seen += client.After(0);
    for (uint64_t node = 1; node <= 7; ++node) {
      const Client client = connect(node);
      seen += client(std::format(
          "DBSIZE\nACL LIST\nFUNCTION LIST\nSCRIPT EXISTS {} {}\nCONFIG GET maxmemory-policy\n"
          "PUBSUB NUMSUB news\nPUBSUB NUMPAT\nFT.SEARCH new * LIMIT 0 0\nFT.SEARCH old * LIMIT 0 "
          "0\n"
          "FT.SEARCH i '@later:[1 1]' LIMIT 0 0\nINCR {{b}}writes",
          store::ScriptName("return 1"), store::ScriptName("return 2")));
      seen += client.After(20'000);
    }
    return {reply, seen};
  }
};

TEST_P(WideScope, CoversTheClusterOrIsRefused) {
  const WideExample example = ExampleOf(*GetParam());
  const bool is_refused = example.reply == WideExample::Reply::kRefused;
  const auto [reply, seen] =
      Play([this](uint64_t node) { return At(node); }, Follower(), example.request);
  const auto [wanted_reply, wanted_seen] =
      Play([this](uint64_t) { return AtOne(); }, 1, is_refused ? "PING" : example.request);
  ASSERT_FALSE(reply.empty());
  EXPECT_EQ(reply.starts_with('-'), is_refused) << reply;
  if (example.reply == WideExample::Reply::kSame)
    EXPECT_EQ(SortedValues(reply), SortedValues(wanted_reply));
  EXPECT_EQ(seen, wanted_seen);
}

INSTANTIATE_TEST_SUITE_P(
    Commands, WideScope,
    testing::ValuesIn(RowsWith({Scope::kAllShards, Scope::kAllSubscribers, Scope::kAllClients})),
    [](const auto& row) {
      std::string name(row.param->name);
      std::ranges::replace_if(name, [](char c) { return c == '|' || c == '.'; }, '_');
      return name;
    });

// ---- the manual ---------------------------------------------------------------------------------

// A container stands for its subcommands if all but HELP have the scope.
std::string NamesWith(Scope scope) {
  const store::CommandIndex index = AllCommands(LocalFamilies());
  std::vector<std::string> names;
  for (const CommandRow* const row : RowsWith({scope})) {
    const CommandRow& top = *index.Find(row->name.substr(0, row->name.find('|')));
    const bool is_whole = std::ranges::all_of(top.subcommands(), [&](const CommandRow& other) {
      return other.scope == scope || other.ShortName() == "help";
    });
    if (row->ShortName() == "help") continue;
    std::string name(is_whole ? top.name : row->alias.empty() ? row->name : row->alias);
    if (!is_whole && !name.contains('|')) name = std::format("{}|{}", top.name, name);
    for (char& c : name) c = c == '|' ? ' ' : resp::ToUpper(c);
    if (names.empty() || names.back() != "`" + name + "`") names.push_back("`" + name + "`");
  }
  return std::ranges::to<std::string>(std::views::join_with(names, std::string_view(", ")));
}

TEST(ProxyScopePage, ListsTheScopeOfEachCommand) {
  constexpr std::string_view kHead = "| scope | commands |\n|---|---|\n";
  constexpr std::pair<Scope, std::string_view> kScopes[] = {
      {Scope::kAllShards, "[all shards](#data)"},
      {Scope::kAllSubscribers, "[the subscribers of all nodes](#subscribers)"},
      {Scope::kAllClients, "[the clients of all nodes](#clients)"},
      {Scope::kConnection, "the connection"},
      {Scope::kNode, "[the node that answers](#the-node-that-answers)"},
      {Scope::kShard, "that node's shard"},
      {Scope::kOnlyShard, "refused if there are several shards"},
      {Scope::kClusterPort, "refused: use `port`"}};
  std::string table = std::string(kHead) + "| the shard of its keys | each command with keys |\n";
  for (const auto& [scope, text] : kScopes)
    table += std::format("| {} | {} |\n", text, NamesWith(scope));
  const std::string path = SourcePath("docs/reference/proxy-port.md");
  std::stringstream file;
  file << std::ifstream(path).rdbuf();
  std::string page = file.str();
  const size_t begin = page.find(kHead);
  ASSERT_NE(begin, std::string::npos);
  const size_t size = page.find("\n\n", begin) + 1 - begin;
  if (std::getenv("KVORUM_REWRITE") != nullptr) {
    std::ofstream(path) << page.replace(begin, size, table);
    return;
  }
  EXPECT_EQ(page.substr(begin, size), table)
      << "KVORUM_REWRITE=1 server_test --gtest_filter='ProxyScopePage*' rewrites it";
}

}  // namespace
}  // namespace kvorum::server
