// SPDX-License-Identifier: Apache-2.0
//
// A client cannot choose its node behind a load balancer, so a follower must serve it like the
// leader.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "tests/server/three_nodes.h"

namespace kvorum::server {
namespace {

size_t CountOf(std::string_view part, std::string_view text) {
  size_t count = 0;
  for (size_t at = text.find(part); at != text.npos; at = text.find(part, at + 1)) ++count;
  return count;
}

// The value of a field of INFO.
std::string FieldIn(const std::string& info, const std::string& name) {
  const size_t at = info.find("\n" + name + ":");
  if (at == std::string::npos) return "missing";
  const size_t begin = at + name.size() + 2;
  return info.substr(begin, info.find('\r', begin) - begin);
}

class FollowerClients : public ThreeNodes {
 protected:
  FollowerClients() { group.Advance(300'000); }
  Client AtPort(uint64_t id) { return {group, group.at(id), group.at(id).Connect()}; }
  static std::string IdOf(const Client& client) {
    return std::to_string(client.socket.session->id);
  }
  Client From(const std::string& address, uint64_t id) {
    const Client client = At(id);
    client.socket.session->peer_address = address;
    return client;
  }

  uint64_t third = follower % 3 + 1;
};

TEST_F(FollowerClients, ADebuggingSessionRunsNoScript) {
  const std::string script = "EVAL \"return redis.call('INCR', 'n')\" 0";
  for (const uint64_t id : {leader, follower}) {
    const Client client = At(id);
    const std::string replies =
        client.Patiently(absl::StrCat("DEL n\n", script, "\nSCRIPT DEBUG YES\n", script));
    EXPECT_NE(
        replies.find(":1\r\n-ERR SCRIPT DEBUG is not supported\r\n-ERR the script was not run"),
        std::string::npos)
        << replies;
    EXPECT_NE(client.Patiently("MULTI\n" + script + "\nEXEC").find("-EXECABORT"),
              std::string::npos);
    EXPECT_TRUE(client.Patiently("SCRIPT DEBUG NO\n" + script).ends_with(":2\r\n"));
    EXPECT_TRUE(client.Patiently("SCRIPT DEBUG SYNC\nRESET\n" + script).ends_with(":3\r\n"));
    EXPECT_TRUE(
        client.Patiently("SCRIPT DEBUG yes lua\n" + script + "\nGET n").ends_with("$1\r\n3\r\n"));
  }
}

TEST_F(FollowerClients, AQueuedUnwatchKeepsTheWatch) {
  const Client client = At(follower);
  client("WATCH k");
  At(leader)("SET k theirs");
  EXPECT_TRUE(
      client("MULTI\nUNWATCH\nSET k mine\nEXEC\nGET k").ends_with("*-1\r\n$6\r\ntheirs\r\n"));
}

TEST_F(FollowerClients, NoloopTracksAKeyThatATransactionWritesAndReads) {
  const Client client = At(follower);
  (void)client.Patiently("HELLO 3\nCLIENT TRACKING ON NOLOOP\nMULTI\nSET k 1\nGET k\nEXEC");
  (void)At(leader).Patiently("SET k 2");
  EXPECT_EQ(CountOf("invalidate", client.Heard()), 1U);
}

TEST_F(FollowerClients, ThePasswordChangesOnAllNodesButNotFromThePort) {
  EXPECT_EQ(AtPort(third).Patiently("CONFIG SET requirepass own"), "+OK\r\n");
  EXPECT_EQ(At(leader)("PING"), "+PONG\r\n");
  EXPECT_EQ(At(follower).Patiently("CONFIG SET requirepass new"), "+OK\r\n");
  for (uint64_t id = 1; id <= 3; ++id) {
    EXPECT_TRUE(At(id).Patiently("GET k").starts_with("-NOAUTH"));
    EXPECT_EQ(At(id).Patiently("AUTH new"), "+OK\r\n");
  }
  EXPECT_TRUE(At(third).Patiently("AUTH own").starts_with("-WRONGPASS"));
}

TEST_F(FollowerClients, ClientListCoversAllNodesOnlyOnTheProxyPort) {
  for (uint64_t id = 1; id <= 3; ++id) (void)At(id).Patiently("CLIENT SETNAME worker\nSET k v");
  EXPECT_EQ(CountOf("name=worker", At(follower)("CLIENT LIST")), 3U);
  EXPECT_EQ(CountOf("id=", At(leader)("CLIENT LIST NAME worker")), 3U);
  EXPECT_EQ(CountOf("name=worker", AtPort(leader)("CLIENT LIST")), 1U);
}

TEST_F(FollowerClients, ASilentNodeDoesNotBlockClientList) {
  for (uint64_t id = 1; id <= 3; ++id) At(id)("CLIENT SETNAME worker");
  group.Lose(NodeId(third), NodeId(follower));
  const Client client = At(follower);
  EXPECT_EQ(client("CLIENT LIST"), "");
  group.Advance(1'100'000);
  EXPECT_EQ(CountOf("name=worker", client.Heard()), 2U);
}

TEST_F(FollowerClients, ClientKillReachesOtherNodesOnlyFromTheProxyPort) {
  const Client by_id = At(third);
  const Client by_address = From("10.9.9.9:1", leader);
  const Client by_filter = From("10.9.9.9:2", third);
  const Client by_type = At(third);
  const Client client = At(follower);
  EXPECT_EQ(AtPort(follower)("CLIENT KILL ID " + IdOf(by_id)), ":0\r\n");
  EXPECT_EQ(client("CLIENT KILL ID " + IdOf(by_id) + " TYPE pubsub"), ":0\r\n");
  EXPECT_EQ(client("CLIENT KILL ID " + IdOf(by_id)), ":1\r\n");
  EXPECT_EQ(client("CLIENT KILL 10.9.9.9:1\nCLIENT KILL 10.9.9.9:1"),
            "+OK\r\n-ERR No such client\r\n");
  EXPECT_EQ(client("CLIENT KILL ADDR 10.9.9.9:2"), ":1\r\n");
  EXPECT_TRUE(by_id.socket.closed && by_address.socket.closed && by_filter.socket.closed);
  client("CLIENT KILL TYPE normal");
  EXPECT_TRUE(by_type.socket.closed);
}

TEST_F(FollowerClients, AnAddressThatSeveralNodesHaveKillsNoStranger) {
  const Client one = From("10.9.9.9:1", leader);
  const Client two = From("10.9.9.9:1", third);
  EXPECT_TRUE(At(follower)("CLIENT KILL ADDR 10.9.9.9:1").starts_with("-ERR clients of several"));
  EXPECT_EQ(At(leader)("CLIENT KILL ADDR 10.9.9.9:1"), ":1\r\n");
  EXPECT_TRUE(one.socket.closed);
  EXPECT_FALSE(two.socket.closed);
}

TEST_F(FollowerClients, OnlyAFollowerWithAStaleReaderHearsOfACommitAtOnce) {
  const auto has_applied_all = [&](uint64_t id) {
    return group.at(id).node().machine().applied() == group.at(leader).node().machine().applied();
  };
  const Client reader = AtPort(follower);
  reader("READONLY");
  group.Advance(10'000'000);
  At(leader)("SET k v");
  EXPECT_EQ(reader("GET k"), "$1\r\nv\r\n");
  EXPECT_FALSE(has_applied_all(third));
  reader("READWRITE");
  group.Advance(5'000'000);
  At(leader)("SET k w");
  EXPECT_FALSE(has_applied_all(follower));
}

TEST_F(FollowerClients, InvalidationsAndStreamEntriesComeAtOnce) {
  const Client tracker = At(follower);
  const Client reader = At(third);
  (void)tracker.Patiently("HELLO 3\nCLIENT TRACKING ON\nGET k");
  (void)reader.Patiently("XREAD BLOCK 0 STREAMS s $");
  At(leader)("SET k v\nXADD s 1-1 f v");
  EXPECT_NE(tracker.Heard().find("invalidate"), std::string::npos);
  EXPECT_NE(reader.Heard().find("1-1"), std::string::npos);
}

TEST_F(FollowerClients, AScriptSeesTheSameServerOnAllNodes) {
  for (uint64_t id = 1; id <= 3; ++id) group.at(id).config().proxy_role = ProxyRole::kStandalone;
  (void)At(leader).Patiently("SET k v\nCONFIG SET maxmemory-policy allkeys-lru");
  const Client client = At(follower);
  EXPECT_EQ(client.Patiently("EVAL \"return redis.call('SET', 'info', redis.call('INFO'))\" 0"),
            "+OK\r\n");
  const std::string info = client.Patiently("GET info");
  EXPECT_EQ(FieldIn(info, "role"), "master");
  EXPECT_EQ(FieldIn(info, "maxmemory_policy"), "allkeys-lru");
  EXPECT_EQ(FieldIn(info, "db0"), "keys=1,expires=0");
  EXPECT_EQ(FieldIn(info, "run_id"), FieldIn(client("INFO server"), "run_id"));
  EXPECT_EQ(At(leader).Patiently("GET info"), info);
  EXPECT_EQ(FieldIn(client.Patiently("EVAL \"return redis.call('INFO', 'MEMORY')\" 0"), "role"),
            "missing");
  EXPECT_EQ(
      client.Patiently(
          "EVAL \"return {redis.call('WAIT', 1, 0), redis.call('CLUSTER', 'KEYSLOT', 'foo')}\" 0"),
      "*2\r\n:0\r\n:12182\r\n");
  (void)client.Patiently("ACL SETUSER u on nopass ~* +@all -info");
  EXPECT_NE(
      At(third).Patiently("AUTH u x\nEVAL \"return redis.call('INFO')\" 0").find("ACL failure"),
      std::string::npos);
}

TEST_F(FollowerClients, AFollowerShowsItsOwnClientsWrites) {
  const Client client = At(follower);
  const Client monitor = At(follower);
  monitor("MONITOR");
  client("CLIENT SETNAME writer\nCONFIG SET slowlog-log-slower-than 0");
  (void)client.Patiently("EVAL \"redis.call('SET', 'own', 1, 'PX', 10)\" 0");
  (void)At(leader).Patiently("EVAL \"redis.call('SET', 'foreign', 1)\" 0");
  const std::string lines = monitor.Heard();
  EXPECT_EQ(CountOf("lua] \"SET\" \"own\"", lines), 1U) << lines;
  EXPECT_EQ(CountOf("foreign", lines), 0U);
  const std::string slow = client("SLOWLOG GET");
  EXPECT_EQ(CountOf("'own'", slow), 1U) << slow;
  EXPECT_EQ(CountOf("foreign", slow), 0U);
  group.Advance(500'000);
  EXPECT_EQ(FieldIn(client("INFO stats"), "expired_keys"), "1");
}

TEST_F(FollowerClients, AWritePauseLetsScriptsWithoutWritesPass) {
  const Client client = At(follower);
  (void)client.Patiently(
      "FUNCTION LOAD \"#!lua name=l\\nredis.register_function{function_name='f', "
      "callback=function() return 2 end, flags={'no-writes'}}\"");
  At(follower)("CLIENT PAUSE 100000 WRITE");
  EXPECT_EQ(client.Patiently("EVAL \"#!lua flags=no-writes\\nreturn 1\" 0\nFCALL f 0"),
            ":1\r\n:2\r\n");
  EXPECT_TRUE(client.Patiently("SCRIPT LOAD \"return 3\"").starts_with("$40"));
  EXPECT_EQ(client.Patiently("EVAL \"return 3\" 0"), "");
}

TEST_F(FollowerClients, WritesNeedAsManyFollowersAsTheLeaderDemands) {
  At(leader)("CONFIG SET min-replicas-to-write 2");
  const Client client = At(follower);
  EXPECT_EQ(client.Patiently("SET k 1"), "+OK\r\n");
  group.Cut({NodeId(third)});
  for (const std::string write :
       {"SET k 2", "MULTI\nDEL k\nEXEC", "EVAL \"redis.call('DEL', 'k')\" 0"})
    EXPECT_TRUE(client.Patiently(write).contains("NOREPLICAS")) << write;
  EXPECT_EQ(client.Patiently("EVAL 'return 1' 0\nACL SETUSER u\nCONFIG SET maxmemory 1gb\nGET k"),
            ":1\r\n+OK\r\n+OK\r\n$1\r\n1\r\n");
  EXPECT_EQ(At(leader).Patiently("EVAL \"return redis.call('GET', 'k')\" 0"), "$1\r\n1\r\n");
  At(leader)("CONFIG SET min-replicas-max-lag 0");
  EXPECT_EQ(client.Patiently("SET k 2"), "+OK\r\n");
}

TEST_F(FollowerClients, InfoHasTheFieldsOfMonitors) {
  const Client client = At(follower);
  At(follower)("SUBSCRIBE c");
  (void)At(follower).Patiently("WATCH k");
  EXPECT_EQ(FieldIn(client("INFO"), "rdb_last_bgsave_time_sec"), "-1");
  (void)client.Patiently("EVAL \"return 1\" 0\nSAVE");
  const std::string info = client("INFO");
  EXPECT_EQ(FieldIn(info, "pubsub_clients"), "1");
  EXPECT_EQ(FieldIn(info, "watching_clients"), "1");
  EXPECT_EQ(FieldIn(info, "rdb_last_bgsave_time_sec"), "0");
  EXPECT_EQ(FieldIn(info, "rdb_current_bgsave_time_sec"), "-1");
  EXPECT_GT(std::stoull(FieldIn(info, "used_memory_lua")), 0U);
  EXPECT_LE(std::stoull(FieldIn(info, "allocator_allocated")),
            std::stoull(FieldIn(info, "allocator_resident")));
}

}  // namespace
}  // namespace kvorum::server
