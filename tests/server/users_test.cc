// SPDX-License-Identifier: Apache-2.0
//
// Users and their rights, at the leader and at followers.
#include <cstdlib>
#include <fstream>
#include <sstream>

#include "store/command/description.h"
#include "store/command/keys.h"
#include "tests/base/paths.h"
#include "tests/server/three_nodes.h"

namespace kvorum::server {
namespace {

constexpr std::string_view kOk = "+OK\r\n";
constexpr std::string_view kNoKey = "-NOPERM No permissions to access a key\r\n";

class Users : public ThreeNodes {
 protected:
  Client App(uint64_t id, const std::string& rules = "~app:* &news +@all") {
    EXPECT_EQ(admin("ACL SETUSER app reset on >secret " + rules), kOk);
    Client client = At(id);
    EXPECT_EQ(client("AUTH app secret"), kOk);
    return client;
  }
  Client admin = At(leader);
};

TEST_F(Users, HaveTheSameRightsAtEachNode) {
  for (const uint64_t id : {leader, follower}) {
    const Client app = App(id, "~app:* %R~shared &news +@all -flushall");
    EXPECT_EQ(app("SET app:1 x\nGET shared\nPUBLISH news x"), "+OK\r\n$-1\r\n:0\r\n");
    EXPECT_EQ(app("SET shared x"), kNoKey);
    EXPECT_EQ(app("MGET app:1 other"), kNoKey);
    EXPECT_EQ(app("XREADGROUP NOACK NOACK GROUP g streams STREAMS other >"), kNoKey);
    EXPECT_EQ(app("RAFT LOG"), kNoKey);
    EXPECT_EQ(app("PSUBSCRIBE n*"), "-NOPERM No permissions to access a channel\r\n");
    EXPECT_EQ(app("FLUSHALL"),
              "-NOPERM User app has no permissions to run the 'flushall' command\r\n");
    EXPECT_EQ(app("SORT app:l GET other*"),
              "-ERR GET option of SORT denied due to insufficient ACL permissions.\r\n");
  }
}

TEST_F(Users, CannotEscapeThroughScriptsOrFunctions) {
  admin("SET other hidden");
  admin(
      R"lua(FUNCTION LOAD "#!lua name=l\nredis.register_function('f', function() return redis.call('get', 'other') end)")lua");
  const std::string get = " \"return redis.call('get', 'other')\" 0";
  for (const uint64_t id : {leader, follower}) {
    const Client app = App(id);
    for (const std::string& request : std::vector<std::string>{
             "EVAL" + get, "EVAL" + get, "EVAL_RO" + get, "MULTI\nEVAL_RO" + get + "\nEXEC",
             "SET app:1 x\nEVAL_RO" + get, "FCALL f 0",
             "EVAL \"return redis.call('publish', 'other', 1)\" 0"}) {
      EXPECT_NE(app(request).find("-ERR ACL failure in script"), std::string::npos) << request;
    }
    EXPECT_EQ(app("EVAL \"return redis.call('set', 'app:1', 1)\" 0"), kOk);
  }
}

TEST_F(Users, LoseARightInTheMiddleOfAPipeline) {
  for (const uint64_t id : {leader, follower}) {
    for (const std::string next : {"GET app:1", "SET app:1 x"}) {
      EXPECT_EQ(App(id)("ACL SETUSER app resetkeys\n" + next), std::string(kOk).append(kNoKey));
    }
  }
}

TEST_F(Users, LoseARightWhileTheyWait) {
  const Client worker = App(leader);
  const Client queued = App(follower);
  const Client listener = App(follower);
  worker("BLPOP app:q 0");
  queued("MULTI\nSET app:1 x");
  listener("SUBSCRIBE news");
  admin("ACL SETUSER app resetkeys resetchannels\nRPUSH app:q job");
  group.Advance(100'000);
  EXPECT_EQ(worker.Heard(), kNoKey);
  EXPECT_TRUE(queued("EXEC").starts_with("*1\r\n-NOPERM ACLs rules changed"));
  EXPECT_TRUE(listener.socket.closed);
  EXPECT_EQ(admin("LLEN app:q\nEXISTS app:1"), ":1\r\n:0\r\n");
}

TEST_F(Users, ARevokedPasswordAtANodeThatIsCutOffReachesNoData) {
  const Client before = App(follower);
  group.Cut({NodeId(follower)});
  group.Advance(2'000'000);
  admin("ACL SETUSER app resetpass >new");
  const Client late = At(follower);
  EXPECT_EQ(late("AUTH app secret\nSET app:1 x"), kOk) << "this node cannot know better";
  group.Heal();
  group.Advance(2'000'000);
  EXPECT_TRUE(late.socket.closed);
  EXPECT_EQ(before("EXISTS app:1"), ":0\r\n") << "as in Redis, earlier clients stay";
}

TEST_F(Users, AreLimitedToTheirDatabases) {
  const Client app = App(follower, "~* +@all db=1");
  const std::string refused = "-NOPERM No permissions to access database\r\n";
  EXPECT_EQ(app("GET k"), refused);
  EXPECT_TRUE(app("MULTI\nSELECT 1\nSET k v\nEXEC").ends_with("*2\r\n+OK\r\n+OK\r\n"));
  for (const char* const request :
       {"SELECT 0", "MOVE k 2", "COPY k l DB 2", "SWAPDB 1 2", "FLUSHALL"})
    EXPECT_EQ(app(request), refused) << request;
}

TEST_F(Users, AndSettingsChangeInsideATransaction) {
  EXPECT_TRUE(At(follower)("MULTI\nACL SETUSER new on >pw\nCONFIG SET maxmemory 1gb\nEXEC")
                  .ends_with("*2\r\n+OK\r\n+OK\r\n"));
  EXPECT_EQ(At(leader)("AUTH new pw"), kOk);
}

TEST_F(Users, EachStepOfATransactionRunsAsTheUserThatIsLoggedInAtIt) {
  admin("ACL SETUSER reader on >pw ~* +@all -@write\nSET other hidden");
  const std::string get = "EVAL \"return redis.call('get', 'other')\" 0\n";
  const std::string transaction = "MULTI\nSET app:1 x\n" + get + "AUTH reader pw\nSET app:1 y\n" +
                                  get +
                                  "AUTH app wrong\nGET app:1\nAUTH app secret\nDEL app:1\nEXEC";
  for (const uint64_t id : {leader, follower}) {
    const std::string replies = App(id)(transaction);
    EXPECT_NE(replies.find("*9\r\n+OK\r\n-ERR ACL failure in script"), std::string::npos)
        << replies;
    EXPECT_NE(replies.find("+OK\r\n-NOPERM"), std::string::npos) << replies;
    EXPECT_NE(replies.find("hidden\r\n-WRONGPASS"), std::string::npos) << replies;
    EXPECT_TRUE(replies.ends_with("$1\r\nx\r\n+OK\r\n:1\r\n")) << replies;
  }
  EXPECT_TRUE(At(follower)("MULTI\nACL SETUSER new on\nSET k v\nAUTH app secret\nEXEC")
                  .ends_with("*3\r\n+OK\r\n+OK\r\n+OK\r\n"));
  EXPECT_TRUE(App(follower)("MULTI\nACL SETUSER app -set\nSET app:1 v\nAUTH reader pw\nEXEC")
                  .ends_with("*3\r\n+OK\r\n+OK\r\n+OK\r\n"));
}

TEST_F(Users, AWrongPasswordInATransactionIsLoggedWithItsContext) {
  admin("MULTI\nAUTH nobody pw\nEXEC");
  EXPECT_NE(admin("ACL LOG").find("context\r\n$5\r\nmulti"), std::string::npos);
}

TEST_F(Users, ALoginInATransactionStaysOnlyIfItRuns) {
  admin("ACL SETUSER reader on >pw ~* +@all -@write");
  const std::string login = "MULTI\nSET app:1 x\nAUTH reader pw\nEXEC\nACL WHOAMI";
  for (const uint64_t id : {leader, follower}) {
    admin("CONFIG SET maxmemory 0");
    EXPECT_TRUE(App(id)(login).ends_with("*2\r\n+OK\r\n+OK\r\n$6\r\nreader\r\n"));
    const Client app = App(id);
    app("MULTI\nSET app:1 x\nAUTH reader pw");
    admin("CONFIG SET maxmemory 1");
    const std::string replies = app.Patiently("EXEC\nACL WHOAMI");
    EXPECT_TRUE(replies.starts_with("-EXECABORT") && replies.ends_with("$3\r\napp\r\n")) << replies;
  }
}

TEST_F(Users, AnUndoneLoginHidesNoChangeOfTheSender) {
  admin("ACL SETUSER reader on >pw ~* &* +@all");
  for (const std::string change : {"ACL SETUSER app resetchannels", "ACL DELUSER app"}) {
    const Client app = App(follower);
    app("HELLO 3\nSUBSCRIBE news\nWATCH app:1\nMULTI\nSET app:1 x\nAUTH reader pw");
    // The client's node has asked for the newest users, and then the changes overtake its EXEC.
    app.node.Push(app.socket, "EXEC\r\n");
    for (int turns = 0; turns < 100 && app.socket.session->login.name != "reader"; ++turns) {
      group.at(leader).Turn();
      app.node.Turn();
    }
    ASSERT_EQ(app.socket.session->login.name, "reader");
    admin.node.Push(admin.socket, "SET app:1 y\r\n" + change + "\r\n");
    group.Advance(100'000);
    EXPECT_EQ(app.Heard(), "_\r\n(closed)") << change;
    EXPECT_TRUE(admin.Heard().starts_with(kOk));
  }
}

TEST_F(Users, ARevokedPasswordReachesNoDataFromInsideATransaction) {
  App(leader);
  group.Advance(100'000);
  group.Cut({NodeId(follower)});
  group.Advance(2'000'000);
  admin("ACL SETUSER app resetpass >new");
  const Client late = At(follower);
  late("MULTI\nAUTH app secret\nSET app:1 x\nAUTH default any");
  EXPECT_TRUE(late("EXEC").starts_with("-CLUSTERDOWN"));
  EXPECT_TRUE(At(follower)("MULTI\nAUTH default any\nEXEC").ends_with("*1\r\n+OK\r\n"));
  group.Heal();
  group.Advance(2'000'000);
  EXPECT_EQ(admin("EXISTS app:1"), ":0\r\n");
}

TEST_F(Users, PasswordsStandNowhere) {
  const Client monitor = At(leader);
  monitor("MONITOR");
  admin("CONFIG SET slowlog-log-slower-than 0");
  App(leader);
  admin(
      "ACL SETUSER app secret\nMULTI\nACL SETUSER app >secret2\nEXEC\nAUTH app secret3\nCONFIG SET "
      "requirepass secret4");
  const std::string all =
      admin("SLOWLOG GET 100\nRAFT LOG\nRAFT EVENTS\nACL LOG\nACL LIST") + monitor.Heard();
  EXPECT_NE(all.find("acl|setuser"), std::string::npos);
  EXPECT_EQ(all.find("secret"), std::string::npos) << all;
}

class NodePasswords : public ThreeNodes {
 protected:
  NodePasswords()
      : ThreeNodes([](Config& config) {
          config.requirepass = "pw" + std::to_string(config.node_id.value());
        }) {}
};

TEST_F(NodePasswords, CountUntilTheGroupHasOne) {
  const Client at_port{group, group.at(1), group.at(1).Connect()};
  EXPECT_EQ(at_port("AUTH pw1\nCONFIG SET requirepass one\nACL SETUSER app"),
            "+OK\r\n+OK\r\n+OK\r\n");
  EXPECT_EQ(At(1)("AUTH one\nINCR n"), "+OK\r\n:1\r\n");
  EXPECT_EQ(At(2)("AUTH pw2\nINCR n"), "+OK\r\n:2\r\n");
  EXPECT_TRUE(At(3)("AUTH pw2").starts_with("-WRONGPASS"));
  EXPECT_TRUE(At(3)("AUTH \"\"").starts_with("-WRONGPASS"));
  EXPECT_EQ(At(2)("AUTH pw2\nCONFIG SET requirepass all"), "+OK\r\n+OK\r\n");
  EXPECT_TRUE(At(3)("AUTH pw3").starts_with("-WRONGPASS"));
  EXPECT_EQ(At(3)("AUTH all"), kOk);
}

std::string RightsLine(const store::CommandRow& row) {
  store::NameList words;
  store::AclCategories(row, words);
  if (row.TakesKeys()) {
    store::KeyFlagNames(store::KeyUseOfRow(row).first, words);
    store::KeyFlagNames(store::KeyUseOfRow(row).others, words);
  }
  std::string line(row.name);
  for (const std::string_view word : words) line.append(" ").append(word);
  return line + " reach=" + std::to_string(static_cast<int>(row.reach)) + "\n";
}

// Two releases that differ in one line would come to different states. Lines may only be added,
// except those of commands that run in neither scripts nor transactions.
TEST(Rights, AreThoseOfTheGoldenFile) {
  std::string lines;
  const store::CommandIndex commands = AllCommands(LocalFamilies());
  for (const store::CommandRow* const row : commands.rows()) {
    lines += RightsLine(*row);
    for (const store::CommandRow& below : row->subcommands()) lines += RightsLine(below);
  }
  const std::string path = SourcePath("tests/server/rights.golden");
  if (std::getenv("KVORUM_REWRITE") != nullptr) std::ofstream(path) << lines;
  std::stringstream golden;
  golden << std::ifstream(path).rdbuf();
  EXPECT_EQ(lines, golden.str());
}

}  // namespace

}  // namespace kvorum::server
