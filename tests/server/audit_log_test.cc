// SPDX-License-Identifier: Apache-2.0
//
// What the audit log records. tests/e2e/audit_test.py covers the file.
#include <gtest/gtest.h>

#include <string>

#include "tests/server/three_nodes.h"

namespace kvorum::server {
namespace {

class Audit : public ThreeNodes {
 protected:
  Audit() : ThreeNodes([](Config& config) { config.audit_file = "memory"; }) {
    group.Advance(1'000'000);
    At(leader)("ACL SETUSER app on >pw ~k* +@all -swapdb");
    group.Advance(100'000);
    Take(leader);
  }

  // The node's new events, one on a line, without quotes and without the fields that vary.
  std::string Take(uint64_t id) {
    std::string text;
    for (std::string event : std::exchange(group.at(id).audit().events, {})) {
      std::erase(event, '"');
      for (const char* const field : {",client:", ",addr:", ",request:", ",db:0", ",position:"}) {
        if (const size_t at = event.find(field); at != std::string::npos)
          event.erase(at, event.find(',', at + 1) - at);
      }
      text += event.substr(event.find(':') + 1) + "\n";
    }
    return text;
  }
  std::string EventsOf(const std::string& lines) {
    (void)client.Patiently(lines);
    return Take(follower);
  }
  // The lists in the request's first event.
  std::string Shown(const std::string& request) {
    const std::string events = EventsOf(request);
    const size_t begin = events.find_first_of(",\n", events.find("command:"));
    return events.substr(begin, events.find('\n') - begin).erase(0, 1);
  }
  // The leader refuses the transaction after its local steps have run.
  std::string EventsOfFailedExec(const std::string& step) {
    At(leader)("CONFIG SET maxmemory 0\nSET k v");
    EventsOf("MULTI\nSET k v\n" + step);
    At(leader)("CONFIG SET maxmemory 1");
    return EventsOf("EXEC");
  }
  void SetLevel(AuditLevel level) { client.node.config().audit_level = level; }

  Client client = At(follower);
};

TEST_F(Audit, AdministrationIsRecordedOnceAtTheClientsNode) {
  EXPECT_EQ(EventsOf("SET k v\nROLE\nSLOWLOG LEN\nSENTINEL MASTERS\nNOSUCH\nCONFIG SET"), "");
  EXPECT_EQ(EventsOf("CONFIG SET maxmemory 1gb"),
            "command,user:default,command:config|set,args:[maxmemory,1gb]\nresult,result:OK\n");
  EXPECT_EQ(Take(leader), "");
}

TEST_F(Audit, LevelsAddWritesAndReadsExceptForExemptUsers) {
  SetLevel(AuditLevel::kWrite);
  EXPECT_EQ(EventsOf("GET k\nSET k v\nLPOP k"),
            "command,user:default,command:set,keys:[k]\n"
            "command,user:default,command:lpop,keys:[k]\nresult,result:WRONGTYPE\n");
  EXPECT_EQ(EventsOf("BLPOP q 0.01"), "command,user:default,command:blpop,keys:[q]\n");
  SetLevel(AuditLevel::kAll);
  EXPECT_EQ(EventsOf("GET k"), "command,user:default,command:get,keys:[k]\n");
  client.node.config().audit_exempt_users = {"default"};
  EXPECT_EQ(EventsOf("SET k v\nFLUSHDB"),
            "command,user:default,command:flushdb\nresult,result:OK\n");
  EXPECT_EQ(EventsOf("MULTI\nSET a v\nAUTH app pw\nSET k v"),
            "command,user:default,in:multi,command:auth,args:[app]\n"
            "command,user:default,in:multi,command:set,keys:[k]\n");
}

TEST_F(Audit, LoginsNameOnlyUsersThatExist) {
  EXPECT_EQ(EventsOf("HELLO 3 AUTH app pw\nGET other\nRESET"),
            "auth,user:app,method:password,result:OK\n"
            "denied,user:app,reason:key,object:other,context:toplevel\n"
            "auth,user:default,method:reset,result:OK\n");
  EXPECT_EQ(EventsOf("AUTH pw app"), "auth,method:password,result:WRONGPASS\n");
  EXPECT_EQ(EventsOf("AUTH app wrong"), "auth,user:app,method:password,result:WRONGPASS\n");
}

TEST_F(Audit, ATransactionEndsWithTheResultOfExecOrDiscard) {
  EXPECT_EQ(EventsOf("MULTI\nSET k v\nEXEC"), "");
  const std::string queued = "command,user:default,in:multi,command:flushdb\ncommand,user:default,";
  EXPECT_EQ(EventsOf("MULTI\nFLUSHDB\nDISCARD"), queued + "command:discard\nresult,result:OK\n");
  EXPECT_EQ(EventsOf("MULTI\nFLUSHDB\nEXEC IFEQ k value"),
            queued + "command:exec,keys:[k]\nresult,result:ABORTED\n");
  EXPECT_EQ(EventsOf("MULTI\nSELECT 2\nFLUSHDB"),
            "command,user:default,db:2,in:multi,command:flushdb\n");
}

TEST_F(Audit, ChangesOfCaptureRulesAreAdministration) {
  for (const std::string name : {"xcapture", "xuncapture"}) {
    EXPECT_EQ(EventsOf(name + " s\nXCAPTURES"),
              "command,user:default,command:" + name + ",keys:[s]\nresult,result:OK\n");
  }
}

TEST_F(Audit, AFailedTransactionSaysWhetherItHasAdministeredTheNode) {
  EXPECT_TRUE(EventsOfFailedExec("CONFIG SET slowlog-max-len 77")
                  .ends_with("result:EXECABORT,partial:true\n"));
  EXPECT_TRUE(client("CONFIG GET slowlog-max-len").ends_with("77\r\n"));
  for (const char* const step : {"ACL SETUSER new", "CONFIG SET nosuch 1", "FLUSHDB"})
    EXPECT_TRUE(EventsOfFailedExec(step).ends_with("result:EXECABORT\n")) << step;
}

TEST_F(Audit, EachLoginInATransactionIsRecordedWithItsSender) {
  const std::string queued = "command,user:default,in:multi,command:auth,args:[app]\n";
  EXPECT_EQ(EventsOf("MULTI\nAUTH app a\nAUTH app b\nAUTH app pw\nEXEC"),
            queued + queued + queued +
                "command,user:default,command:exec\n"
                "auth,user:app,method:password,result:WRONGPASS\n"
                "auth,user:app,method:password,result:OK\nresult,result:OK\n");
}

TEST_F(Audit, AQueuedLoginNamesOnlyAUserThatExists) {
  EXPECT_EQ(Shown("MULTI\nAUTH pw app"), "");
  EXPECT_EQ(Shown("AUTH app"), "args:[default]");
}

TEST_F(Audit, AnUndoneLoginIsRecorded) {
  const std::string events = EventsOfFailedExec("AUTH app pw");
  EXPECT_NE(events.find("auth,user:default,method:rollback,result:OK\n"), std::string::npos)
      << events;
}

TEST_F(Audit, ALaterLoginInATransactionDoesNotTakeTheBlame) {
  const std::string script = "EVAL \"redis.call('flushall') redis.pcall('get', 'x')\" 0\n";
  EventsOf("MULTI\nAUTH app pw\n" + script + "AUTH default any\n" + script + "EXEC");
  EXPECT_EQ(Take(leader),
            "command,user:app,in:lua,command:flushall\n"
            "denied,user:app,reason:key,object:x,context:lua\n"
            "command,user:default,in:lua,command:flushall\n");
}

TEST_F(Audit, AHarmlessSwapInAScriptHidesNoOther) {
  EventsOf("EVAL \"for i = 1, 9 do redis.call('swapdb', 7, 7) redis.call('swapdb', 0, 1) end\" 0");
  const std::string swap = "command,user:default,in:lua,command:swapdb,args:";
  EXPECT_EQ(Take(leader), swap + "[7,7]\n" + swap + "[0,1]\n");
}

TEST_F(Audit, ALoopInAScriptIsRecordedOnceAtTheLeader) {
  EventsOf("AUTH app pw");
  EXPECT_EQ(EventsOf("EVAL \"for i = 1, 99 do redis.call('flushall') "
                     "redis.pcall('get', i) redis.pcall('swapdb', 0, 1) end\" 0"),
            "");
  EXPECT_EQ(Take(leader),
            "command,user:app,in:lua,command:flushall\n"
            "denied,user:app,reason:key,object:1,context:lua\n"
            "denied,user:app,reason:command,object:swapdb,context:lua\n");
}

TEST_F(Audit, SecretsAreHiddenAlsoInMistypedCommands) {
  SetLevel(AuditLevel::kAll);
  EXPECT_EQ(Shown("ACL SETUSER u on \">a b\" \"(~x +get)\" #" + std::string(64, 'a')),
            "args:[u,on,>,(~x,+get),#]");
  EXPECT_EQ(Shown("ACL SETUSER u on secret"), "args:[u,(redacted)]");
  EXPECT_EQ(Shown("ACL SETUSER \"u on >secret\""), "args:[(redacted)]");
  EXPECT_EQ(Shown("ACL SETUSER u>secret"), "args:[u(redacted)]");
  EXPECT_EQ(Shown("CONFIG GET max* requirepass secret"), "args:[max*,requirepass,(redacted)]");
  EXPECT_EQ(Shown("XCAPTURE s PREFIX p VALUES"), "args:[PREFIX,p,VALUES],keys:[s]");
  EXPECT_EQ(Shown("FT.DROPINDEX i DD"), "args:[i,DD]");
  EXPECT_EQ(Shown("FT.SEARCH i secret"), "");
  EXPECT_EQ(Shown("FUNCTION LOAD REPLACE \"return 1\""),
            "args:[e0e1f9fabfc9d4800c877a703b823ac0578ff8db]");
  EXPECT_EQ(Shown("ACL DRYRUN u SET k secret"), "args:[u]");
  EXPECT_EQ(Shown("CONFIG SET requirepas secret PRIMARYAUTH secret"),
            "args:[(redacted),(redacted),masterauth,(redacted)]");
  EXPECT_EQ(Shown("MIGRATE host 0 \"\" 0 1 AUTH2 u secret KEYS a b"), "keys:[a,b]");
  EXPECT_EQ(Shown("HELLO 2 AUTH default secret"), "");
  EXPECT_EQ(Shown("EVAL \"return 1\" 1 k secret"),
            "args:[e0e1f9fabfc9d4800c877a703b823ac0578ff8db],keys:[k]");
  EXPECT_EQ(Shown("EVALSHA \"return 'secret'\" 0"), "args:[(redacted)]");
  EXPECT_TRUE(EventsOf("EVAL \"return {err = 'SECRET x'}\" 0").ends_with("result,result:ERR\n"));
}

TEST_F(Audit, CongestionStallsOnlyRequestsThatMayCauseEvents) {
  EventsOf("AUTH app pw");
  for (const char* const request :
       {"FLUSHALL", "GET other", "AUTH app pw", "EVAL \"return 1\" 0"}) {
    client.node.audit().is_congested = true;
    EXPECT_EQ(client.Patiently("SET k v"), "+OK\r\n");
    EXPECT_EQ(client.Patiently(request), "") << request;
    client.node.audit().is_congested = false;
    EXPECT_NE(client.Patiently(""), "") << request;
  }
  group.at(leader).audit().is_congested = true;
  EXPECT_EQ(client.Patiently("FLUSHALL"), "+OK\r\n");
}

TEST_F(Audit, ANodeWithoutAQuorumStillRecords) {
  group.Cut({NodeId(follower)});
  EXPECT_EQ(EventsOf("FLUSHALL"), "command,user:default,command:flushall\n");
  group.Advance(Micros{client.node.config().indoubt_timeout_ms} * 2000);
  EXPECT_EQ(Take(follower), "result,result:INDOUBT\ndisconnect,user:default\n");
}

TEST_F(Audit, ConfigSetCannotChangeIt) {
  for (const std::string change : {"file other", "level all", "exempt-users app"})
    EXPECT_TRUE(client.Patiently("CONFIG SET audit-" + change).starts_with("-ERR")) << change;
}

}  // namespace
}  // namespace kvorum::server
