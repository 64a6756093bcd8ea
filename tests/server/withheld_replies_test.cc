// SPDX-License-Identifier: Apache-2.0
//
// Local commands in a transaction: each has one reply, and no secret reaches the log.
#include "resp/reply_reader.h"
#include "tests/server/three_nodes.h"

namespace kvorum::server {
namespace {

class SecretsInMulti : public ThreeNodes {
 protected:
  SecretsInMulti() : ThreeNodes([](Config& config) { config.masterauth = "top-secret"; }) {}

  [[nodiscard]] bool InLog(std::string_view text) {
    const raft::Log& log = group.at(leader).node().member().core().log();
    for (Index index = log.base_index() + 1; index <= log.last_index(); ++index) {
      if (log.At(index).payload.view().find(text) != std::string_view::npos) return true;
    }
    return false;
  }
};

TEST_F(SecretsInMulti, StayAtTheClientsNode) {
  for (const uint64_t id : {leader, follower}) {
    for (const std::string watch : {"PING", "WATCH k"}) {
      const Client client = At(id);
      client("DEL list\n" + watch);
      const std::string replies = client.Patiently(
          "RPUSH list a\nMULTI\nLRANGE list 0 -1\nCONFIG GET masterauth\nSET k visible\n"
          "ACL SETUSER app top-secret\nEXEC\nECHO end");
      const std::string_view exec = std::string_view(replies).substr(replies.find("*4"));
      EXPECT_TRUE(
          exec.starts_with("*4\r\n*1\r\n$1\r\na\r\n*2\r\n$10\r\nmasterauth\r\n$10\r\n"
                           "top-secret\r\n+OK\r\n-ERR Error in ACL SETUSER modifier 'top-secret'"))
          << replies;
      EXPECT_EQ(exec.substr(resp::ReplyLength(exec)), "$3\r\nend\r\n");
    }
  }
  EXPECT_TRUE(InLog("visible"));
  EXPECT_FALSE(InLog("top-secret"));
}

TEST_F(SecretsInMulti, AreNotAddedToAnAbortedTransaction) {
  const Client client = At(follower);
  client("WATCH k\nMULTI\nSET k 1\nACL GENPASS");
  At(leader)("SET k 2");
  EXPECT_EQ(client("EXEC"), "*-1\r\n");
  EXPECT_EQ(client("MULTI\nSET k 1\nPING\nEXEC"),
            "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n+OK\r\n+PONG\r\n");
}

using LocalCommandsInMulti = ThreeNodes;

// A follower has the reply to a write before it has applied it.
TEST_F(LocalCommandsInMulti, HaveOneReplyEachBehindAWrite) {
  int answered = 0;
  for (const store::CommandRow* const top : group.at(leader).node().commands().rows()) {
    for (const store::CommandRow& row :
         top->subcommand_count > 0 ? top->subcommands() : std::span(top, 1)) {
      // These change what the connection is sent.
      if (row.route != store::Route::kLocal || row.name.ends_with("subscribe") ||
          row.topic() == store::Topic::kTransactions || row.name == "quit" || row.name == "reset") {
        continue;
      }
      std::string command(row.name);
      int words = 1 + static_cast<int>(std::ranges::count(command, '|'));
      std::ranges::replace(command, '|', ' ');
      for (; words < std::abs(row.arity); ++words) command += " 0";
      for (const uint64_t id : {leader, follower}) {
        const std::string replies =
            At(id).Patiently("SET k 1\nMULTI\n" + command + "\nINCR k\nEXEC\nECHO end");
        constexpr std::string_view kQueued = "+OK\r\n+OK\r\n+QUEUED\r\n+QUEUED\r\n";
        if (!replies.starts_with(kQueued)) continue;
        const std::string_view exec = std::string_view(replies).substr(kQueued.size());
        EXPECT_EQ(exec.substr(resp::ReplyLength(exec)), "$3\r\nend\r\n") << command;
        ++answered;
      }
    }
  }
  EXPECT_GT(answered, 150);
}

}  // namespace
}  // namespace kvorum::server
