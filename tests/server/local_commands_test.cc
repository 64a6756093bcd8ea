// SPDX-License-Identifier: Apache-2.0
//
// Local commands whose replies are too long for a script, or differ from run to run.
#include <gtest/gtest.h>

#include <map>
#include <set>
#include <string>

#include "server/commands/families.h"
#include "server/config/directives.h"
#include "store/command/families.h"
#include "tests/server/node_fixture.h"

namespace kvorum::server {
namespace {

class LocalCommands : public ::testing::Test {
 protected:
  std::string Send(std::string_view line) {
    return node_.Send(client_, std::string(line) + "\r\n");
  }
  // The lines "name:value" of INFO.
  std::map<std::string, std::string> Info(const std::string& arguments = "") {
    const std::string text = Send("INFO " + arguments);
    std::map<std::string, std::string> fields;
    size_t from = 0;
    while (from < text.size()) {
      const size_t to = std::min(text.find("\r\n", from), text.size());
      const std::string line = text.substr(from, to - from);
      const size_t colon = line.find(':');
      if (colon != std::string::npos) fields[line.substr(0, colon)] = line.substr(colon + 1);
      from = to + 2;
    }
    return fields;
  }

  OneNode node_;
  TestClient& client_ = node_.Connect();
};

// The fields that ioredis, BullMQ, Sidekiq, lettuce and redis_exporter read.
TEST_F(LocalCommands, InfoHasWhatClientsParse) {
  Send("SET k v");
  Send("GET k");
  Send("GET nosuch");
  const auto fields = Info();
  const std::pair<const char*, const char*> expected[] = {
      {"loading", "0"},
      {"redis_version", "7.4.0"},
      {"redis_mode", "cluster"},
      {"role", "master"},
      {"connected_slaves", "0"},
      {"maxmemory_policy", "noeviction"},
      {"cluster_enabled", "1"},
      {"connected_clients", "1"},
      {"master_repl_offset", "3"},
      {"keyspace_hits", "1"},
      {"keyspace_misses", "1"},
      {"db0", "keys=1,expires=0,avg_ttl=0,subexpiry=0"},
      {"kvorum_role", "leader"},
      {"kvorum_node_id", "1"},
      {"kvorum_read_mode", "quorum"},
      {"kvorum_term", "1"},
      {"kvorum_leader", "1"},
      {"kvorum_commit_index", "3"},
      {"tcp_port", "7001"},
      {"blocked_clients", "0"},
      {"kvorum_applied_index", "3"}};
  for (const auto& [name, value] : expected) {
    ASSERT_TRUE(fields.contains(name)) << name;
    EXPECT_EQ(fields.at(name), value) << name;
  }
  for (const char* name : {"used_memory", "used_memory_rss", "uptime_in_seconds", "process_id",
                           "total_commands_processed", "used_cpu_user", "kvorum_version"}) {
    EXPECT_TRUE(fields.contains(name)) << name;
  }
  EXPECT_FALSE(fields.contains("cmdstat_get"));  // not by default
}

TEST_F(LocalCommands, InfoSections) {
  EXPECT_EQ(Info("CLUSTER").size(), 1U);
  EXPECT_EQ(Info("cluster memory").count("used_memory"), 1U);
  EXPECT_EQ(Info("all").count("cmdstat_info"), 1U);
  EXPECT_EQ(Info("everything").size(), Info("all").size());
  EXPECT_EQ(Info("default").size(), Info().size());
}

TEST_F(LocalCommands, CommandstatsCountSubcommandsApart) {
  Send("GET k");
  Send("CLIENT ID");
  Send("CLIENT ID");
  auto fields = Info("commandstats");
  EXPECT_TRUE(fields["cmdstat_get"].starts_with("calls=1,usec=")) << fields["cmdstat_get"];
  EXPECT_TRUE(fields["cmdstat_client|id"].starts_with("calls=2,usec="));
  EXPECT_FALSE(fields.contains("cmdstat_client"));
}

TEST_F(LocalCommands, CommandstatsCountWhatTransactionsAndScriptsCall) {
  Send("MULTI\r\nSET a 1\r\nLPUSH a 1\r\nEXEC");
  Send("EVAL \"redis.call('SET', 'a', 2) redis.call('PUBLISH', 'c', 'm')\" 0");
  Send("EVAL_RO \"return redis.call('GET', 'a')\" 0");
  Send("RPUSH l 1");
  Send("BLPOP l 1");
  auto fields = Info("commandstats");
  EXPECT_TRUE(fields["cmdstat_set"].starts_with("calls=2,")) << fields["cmdstat_set"];
  EXPECT_TRUE(fields["cmdstat_lpush"].starts_with("calls=1,"));
  EXPECT_TRUE(fields["cmdstat_lpush"].ends_with(",failed_calls=1")) << fields["cmdstat_lpush"];
  EXPECT_TRUE(fields["cmdstat_publish"].starts_with("calls=1,"));
  EXPECT_TRUE(fields["cmdstat_get"].starts_with("calls=1,"));
  EXPECT_FALSE(fields.contains("cmdstat_lpop"));
}

TEST_F(LocalCommands, ErrorsAreCountedByKindAndCommand) {
  Send("GET");               // refused before it runs
  Send("CLIENT KILL ID x");  // runs and fails
  Send("SET k v EX x");      // also, as a write that never enters the log
  Send("SET k v");
  Send("INCR k");  // fails when it is applied
  Send("NOSUCH");
  auto fields = Info("everything");
  EXPECT_EQ(fields["total_error_replies"], "5");
  EXPECT_EQ(fields["errorstat_ERR"], "count=5");
  EXPECT_TRUE(fields["cmdstat_get"].ends_with(",rejected_calls=1,failed_calls=0"));
  EXPECT_TRUE(fields["cmdstat_client|kill"].ends_with(",rejected_calls=0,failed_calls=1"));
  EXPECT_TRUE(fields["cmdstat_set"].starts_with("calls=2,"));
  EXPECT_TRUE(fields["cmdstat_set"].ends_with(",rejected_calls=0,failed_calls=1"));
  EXPECT_TRUE(fields["cmdstat_incr"].ends_with(",rejected_calls=0,failed_calls=1"));
  Send("CONFIG RESETSTAT");
  fields = Info("everything");
  EXPECT_EQ(fields["total_error_replies"], "0");
  EXPECT_FALSE(fields.contains("errorstat_ERR"));
}

TEST_F(LocalCommands, WritesThatReadCountAsHits) {
  for (const char* line : {"SET k v GET", "GETSET k v", "GETEX k", "TTL k", "TYPE k", "GETDEL k",
                           "GETDEL k", "SET k v"}) {
    Send(line);
  }
  auto fields = Info("stats");
  EXPECT_EQ(fields["keyspace_hits"], "5");
  EXPECT_EQ(fields["keyspace_misses"], "2");
}

TEST_F(LocalCommands, InfoSaysWhatHappensNow) {
  for (int i = 0; i < 20; ++i) {
    for (int n = 0; n < 10; ++n) Send("SET k v PX 60000");
    node_.group().Advance(100'000);
  }
  EXPECT_NEAR(std::stod(Info("stats")["instantaneous_ops_per_sec"]), 100, 15);
  EXPECT_EQ(Info("keyspace")["db0"], "keys=1,expires=1,avg_ttl=60000,subexpiry=0");
  Send("SET large " + std::string(50'000, 'x'));
  node_.group().Advance(200'000);
  const double peak = std::stod(Info("memory")["used_memory_peak"]);
  Send("DEL large");
  node_.group().Advance(200'000);
  EXPECT_EQ(std::stod(Info("memory")["used_memory_peak"]), peak);
  EXPECT_LT(std::stod(Info("memory")["used_memory"]), peak - 45'000);
  node_.group().Advance(10'000'000);
  EXPECT_EQ(Info("stats")["instantaneous_ops_per_sec"], "0");
}

TEST_F(LocalCommands, EverythingThatConfigGetGivesCanBeSet) {
  for (const Directive& directive : Directives()) {
    if (!directive.runtime) continue;
    const std::string pair = Send("CONFIG GET " + std::string(directive.name));
    ASSERT_TRUE(pair.starts_with("*2\r\n")) << directive.name;
    const std::string request = "*4\r\n$6\r\nCONFIG\r\n$3\r\nSET" + pair.substr(2);
    EXPECT_EQ(node_.Send(client_, request), "+OK\r\n") << pair;
  }
}

TEST_F(LocalCommands, AChangedPasswordSaysHowLongItLasts) {
  Send("CONFIG SET requirepass x");
  const std::string event = Send("RAFT EVENTS 1");
  EXPECT_NE(event.find("password-changed"), std::string::npos) << event;
  EXPECT_NE(event.find("the next start: there is no configuration file"), std::string::npos);
  Send("CONFIG SET requirepass x timeout 5");
  EXPECT_EQ(Send("RAFT EVENTS 1"), event) << "the same password again is no change";
}

TEST_F(LocalCommands, ASavePointAsksForSnapshots) {
  Send("CONFIG SET save \"60 5\"");
  Send("SET k v");
  node_.group().Advance(61'000'000);
  EXPECT_EQ(Info("persistence")["rdb_saves"], "0");
  Send("SET k w");
  Send("SET k x");
  node_.group().Advance(1'000'000);
  EXPECT_EQ(Info("persistence")["rdb_saves"], "1");
}

TEST_F(LocalCommands, ResetstatCountsFromThere) {
  Send("SET k v");
  Send("GET k");
  EXPECT_EQ(Send("CONFIG RESETSTAT"), "+OK\r\n");
  auto fields = Info("all");
  EXPECT_EQ(fields["keyspace_hits"], "0");
  EXPECT_FALSE(fields.contains("cmdstat_get"));
  EXPECT_EQ(Send("LATENCY HISTOGRAM get"), "*0\r\n");
  Send("GET k");
  EXPECT_TRUE(
      Send("LATENCY HISTOGRAM get").starts_with("*2\r\n$3\r\nget\r\n*4\r\n$5\r\ncalls\r\n:1\r\n"));
  EXPECT_EQ(Info("stats")["keyspace_hits"], "1");
  // The exporter's counters do not go back.
  EXPECT_EQ(node_.node().node().machine().stats().keyspace_hits.Get(), 2U);
}

TEST_F(LocalCommands, ExpiredFieldsAreNoKeys) {
  Send("SET k v PX 10");
  Send("HSET h a 1 b 2 c 3");
  Send("HPEXPIRE h 10 FIELDS 2 a b");
  node_.group().Advance(1'000'000);
  auto fields = Info("stats");
  EXPECT_EQ(fields["expired_keys"], "1");
  EXPECT_EQ(fields["expired_fields"], "2");
}

// While nobody writes, the state's own time stands still.
TEST_F(LocalCommands, ScriptsThatReadKnowTheTime) {
  const std::string eval = "EVAL_RO \"return redis.call('TIME')[1]\" 0";
  const std::string before = Send(eval);
  node_.group().Advance(5'000'000);
  const auto seconds = [](const std::string& reply) { return std::stod(reply.substr(5)); };
  EXPECT_NEAR(seconds(Send(eval)), seconds(before) + 5, 1);
}

TEST_F(LocalCommands, ClientListShowsEveryConnection) {
  TestClient& other = node_.Connect();
  node_.Send(other,
             "HELLO 3 SETNAME worker\r\nCLIENT SETINFO LIB-NAME lib\r\nSELECT 3\r\n"
             "READONLY\r\n");
  node_.group().Advance(2'500'000);
  const std::string list = Send("CLIENT LIST");
  EXPECT_NE(list.find("id=1 addr=127.0.0.1:50001 laddr=127.0.0.1:7001 fd=9 name= age=2 idle=0 "
                      "flags=N db=0 sub=0 psub=0 ssub=0 multi=-1 qbuf=0 qbuf-free="),
            std::string::npos)
      << list;
  EXPECT_NE(list.find(" cmd=client|list user=default redir=-1 resp=2 lib-name= lib-ver= watch=0 "
                      "capa= tot-net-in="),
            std::string::npos)
      << list;
  EXPECT_NE(list.find("\nid=2 addr=127.0.0.1:50002 laddr=127.0.0.1:7001 fd=9 name=worker age=2 "
                      "idle=2 flags=r db=3 "),
            std::string::npos)
      << list;
  EXPECT_NE(list.find(" cmd=readonly user=default redir=-1 resp=3 lib-name=lib lib-ver= watch=0 "
                      "capa= tot-net-in="),
            std::string::npos)
      << list;
  EXPECT_EQ(Send("CLIENT LIST ID 2").find("id=1 "), std::string::npos);
  EXPECT_NE(Send("CLIENT LIST TYPE normal").find("id=2 "), std::string::npos);
  EXPECT_EQ(Send("CLIENT INFO").find("id=2 "), std::string::npos);
}

TEST_F(LocalCommands, AWaitingClientIsBlocked) {
  TestClient& other = node_.Connect();
  node_.Send(other, "WAIT 1 0\r\n");
  EXPECT_NE(Send("CLIENT LIST ID 2").find(" flags=b "), std::string::npos);
  EXPECT_EQ(Info("clients")["blocked_clients"], "1");
  EXPECT_EQ(Send("CLIENT KILL ID 2"), ":1\r\n");
  EXPECT_TRUE(other.closed);
}

// COMMAND, COMMAND DOCS and COMMAND LIST are well formed: they have as many elements as announced.
class Walk {
 public:
  explicit Walk(std::string_view bytes) : bytes_(bytes) {}

  // Skips one reply. False: the reply is incomplete.
  bool Skip() {
    const size_t end = bytes_.find("\r\n");
    if (end == std::string_view::npos) return false;
    const char type = bytes_[0];
    const long count = std::atol(std::string(bytes_.substr(1, end - 1)).c_str());
    bytes_.remove_prefix(end + 2);
    if (type == '+' || type == '-' || type == ':' || type == '_') return true;
    if (type == '$' || type == '=') {
      if (count < 0) return true;
      if (bytes_.size() < static_cast<size_t>(count) + 2) return false;
      bytes_.remove_prefix(static_cast<size_t>(count) + 2);
      return true;
    }
    if (type != '*' && type != '~' && type != '%') return false;
    for (long i = 0; i < count * (type == '%' ? 2 : 1); ++i) {
      if (!Skip()) return false;
    }
    return true;
  }
  [[nodiscard]] bool done() const { return bytes_.empty(); }

 private:
  std::string_view bytes_;
};

TEST_F(LocalCommands, RepliesAreWhole) {
  for (const char* protocol : {"2", "3"}) {
    Send("HELLO " + std::string(protocol));
    for (const char* command :
         {"COMMAND", "COMMAND INFO", "COMMAND DOCS", "COMMAND LIST", "RAFT INFO", "RAFT NODES",
          "RAFT LOG", "CLUSTER SHARDS", "CLUSTER SLOTS", "CONFIG GET *", "INFO all", "CLIENT LIST",
          "CLIENT INFO", "CLUSTER HELP", "RAFT HELP", "OBJECT HELP", "ROLE", "HELLO"}) {
      const std::string reply = Send(command);
      EXPECT_NE(reply[0], '-') << command << ": " << reply;
      Walk walk(reply);
      EXPECT_TRUE(walk.Skip() && walk.done()) << command << " in RESP" << protocol;
    }
  }
}

TEST_F(LocalCommands, CommandCountsAllRows) {
  size_t rows = 0;
  for (const auto family : store::StoreFamilies()) rows += family.size();
  for (const auto family : LocalFamilies()) rows += family.size();
  EXPECT_EQ(Send("COMMAND COUNT"), ":" + std::to_string(rows) + "\r\n");
  EXPECT_TRUE(Send("COMMAND").starts_with("*" + std::to_string(rows) + "\r\n"));
}

// Clients and tools ask for these commands by name. Some fail if one is missing.
TEST_F(LocalCommands, WhatClientsNeedIsThere) {
  for (const char* name : {"ping",
                           "echo",
                           "hello",
                           "auth",
                           "quit",
                           "reset",
                           "select",
                           "client",
                           "client|id",
                           "client|getname",
                           "client|setname",
                           "client|setinfo",
                           "client|info",
                           "client|list",
                           "client|kill",
                           "client|reply",
                           "client|no-evict",
                           "client|no-touch",
                           "command",
                           "command|count",
                           "command|info",
                           "command|docs",
                           "command|list",
                           "command|getkeys",
                           "command|getkeysandflags",
                           "info",
                           "config",
                           "config|get",
                           "config|set",
                           "config|resetstat",
                           "config|rewrite",
                           "cluster",
                           "cluster|slots",
                           "cluster|shards",
                           "cluster|nodes",
                           "cluster|info",
                           "cluster|myid",
                           "cluster|myshardid",
                           "cluster|keyslot",
                           "cluster|countkeysinslot",
                           "cluster|getkeysinslot",
                           "readonly",
                           "readwrite",
                           "asking",
                           "role",
                           "time",
                           "wait",
                           "waitaof",
                           "shutdown",
                           "raft",
                           "raft|info",
                           "raft|nodes",
                           "raft|log",
                           "raft|snapshot",
                           "raft|add",
                           "raft|remove",
                           "raft|promote",
                           "raft|demote"}) {
    EXPECT_TRUE(Send("COMMAND INFO " + std::string(name)).starts_with("*1\r\n*10\r\n")) << name;
  }
  // Each container has HELP.
  for (const auto family : LocalFamilies()) {
    for (const store::CommandRow& row : family) {
      if (row.subcommand_count == 0) continue;
      EXPECT_NE(store::CommandIndex::FindSubcommand(row, "help"), nullptr) << row.name;
    }
  }
}

TEST_F(LocalCommands, ConfigSetTakesEffect) {
  EXPECT_EQ(Send("CONFIG SET proto-max-bulk-len 1mb"), "+OK\r\n");
  TestClient& next = node_.Connect();
  EXPECT_EQ(node_.Send(next, "*2\r\n$3\r\nGET\r\n$1048577\r\n"),
            "-ERR Protocol error: invalid bulk length\r\n(closed)");
  EXPECT_EQ(Send("SET k v"), "+OK\r\n");
  EXPECT_EQ(Send("CONFIG SET maxmemory 1"), "+OK\r\n");
  EXPECT_TRUE(Send("SET k v").starts_with("-OOM "));
  EXPECT_EQ(Send("CONFIG SET maxmemory 0 read-mode quorum"), "+OK\r\n");
  const uint64_t before = node_.node().node().member().stats().reads_by_quorum.Get();
  EXPECT_EQ(Send("GET k"), "$1\r\nv\r\n");
  EXPECT_EQ(node_.node().node().member().stats().reads_by_quorum.Get(), before + 1);
}

TEST_F(LocalCommands, ShutdownAsksTheHostOnce) {
  EXPECT_FALSE(node_.node().shutdown_requested());
  EXPECT_EQ(Send("SET k v\r\nSHUTDOWN\r\nSET k w"), "+OK\r\n(closed)");
  EXPECT_TRUE(node_.node().shutdown_requested());
}

TEST_F(LocalCommands, RaftSnapshotIsTaken) {
  Send("SET k v");
  EXPECT_EQ(Send("RAFT SNAPSHOT"), "+Background saving started\r\n");
  node_.group().Advance(10'000);
  EXPECT_EQ(node_.node().node().member().core().snapshot().index, Index(3));
  EXPECT_EQ(Info("persistence")["rdb_saves"], "1");
}

}  // namespace
}  // namespace kvorum::server
