// SPDX-License-Identifier: Apache-2.0
#include "server/config/config_load.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "server/config/cluster_nodes.h"
#include "server/config/config_change.h"
#include "server/config/directives.h"
#include "tests/server/config_fixture.h"

namespace kvorum::server {
namespace {

TEST_F(ConfigLoad, DefaultsAreOneNode) {
  EXPECT_EQ(Load({}), "ok");
  ASSERT_EQ(config_.cluster_nodes.size(), 1U);
  EXPECT_EQ(config_.cluster_nodes[0], (NodeAddress{NodeId(1), "127.0.0.1", 6379, 0}));
  EXPECT_EQ(Load({"--port", "7000", "--node-id", "5"}), "ok");
  EXPECT_EQ(config_.cluster_nodes[0], (NodeAddress{NodeId(5), "127.0.0.1", 7000, 0}));
}

TEST_F(ConfigLoad, CommandLineWinsOverEnvironmentOverFile) {
  const std::string file = Write("a.conf", "maxclients 1\ntimeout 1\ndatabases 1\n");
  EXPECT_EQ(Load({file, "--maxclients", "3"}, {"KVORUM_MAXCLIENTS=2", "KVORUM_TIMEOUT=2"}), "ok");
  EXPECT_EQ(config_.maxclients, 3U);
  EXPECT_EQ(config_.timeout_s, 2U);
  EXPECT_EQ(config_.databases, 1U);
  EXPECT_EQ(config_.tcp_backlog, 511U);
  EXPECT_EQ(config_.config_file, file);
}

TEST_F(ConfigLoad, FileGrammar) {
  EXPECT_EQ(
      LoadFile("# comment\n\n  \t# another\r\nPORT 7001\r\n\trequirepass  \"a b\\x41\\\"\"  \n"
               "dir 'some where'\nbind 10.0.0.1 -::1\nport 7002\nsave \"\"\n"
               "protected-mode NO\nlogfile \"\""),
      "ok");
  EXPECT_EQ(config_.port, 7002);  // the last line counts
  EXPECT_EQ(config_.requirepass, "a bA\"");
  EXPECT_EQ(config_.dir, "some where");
  EXPECT_EQ(config_.bind, (std::vector<std::string>{"10.0.0.1", "-::1"}));
  EXPECT_FALSE(config_.protected_mode);
}

// As in Redis, whose own example has three lines.
TEST_F(ConfigLoad, SaveLinesAddUp) {
  const auto saves = [this](const std::string& text, std::vector<std::string> more = {}) {
    std::vector<std::string> arguments = {Write("a.conf", text)};
    arguments.insert(arguments.end(), more.begin(), more.end());
    EXPECT_EQ(Load(arguments), "ok");
    return FindDirective("save")->get(config_);
  };
  EXPECT_EQ(saves("save 3600 1\nsave 300 100\nsave 60 10000\n"), "3600 1 300 100 60 10000");
  EXPECT_EQ(saves("save 3600 1\nsave \"\"\nsave 60 5\n"), "60 5");
  EXPECT_EQ(saves("save 3600 1\n", {"--save", "60", "5"}), "60 5");
  EXPECT_EQ(saves("save 3600 1\n", {"--save", "60", "5", "--save", "300", "1"}), "60 5 300 1");
  EXPECT_EQ(saves("save 3600 1\n", {"--save"}), "");
}

TEST_F(ConfigLoad, ErrorsNameFileAndLine) {
  EXPECT_EQ(LoadFile("port 1\n\nprot 2\n"), "a.conf:3: unknown directive 'prot'");
  EXPECT_EQ(LoadFile("port abc\n"),
            "a.conf:1: 'port abc': argument couldn't be parsed into an integer");
  EXPECT_EQ(LoadFile("port 0\n"),
            "port is 0, and no client could connect: give tls-port or unixsocket");
  EXPECT_EQ(LoadFile("port 65536\n"),
            "a.conf:1: 'port 65536': argument must be between 0 and 65535 inclusive");
  EXPECT_EQ(LoadFile("port -1\n"),
            "a.conf:1: 'port -1': argument must be between 0 and 65535 inclusive");
  EXPECT_EQ(LoadFile("port\n"), "a.conf:1: 'port' needs a value");
  EXPECT_EQ(LoadFile("port 1 2\n"), "a.conf:1: 'port' takes one value");
  EXPECT_EQ(LoadFile("dir \"x\n"), "a.conf:1: unbalanced quotes");
  EXPECT_EQ(LoadFile("protected-mode maybe\n"),
            "a.conf:1: 'protected-mode maybe': argument must be 'yes' or 'no'");
  EXPECT_TRUE(LoadFile("maxmemory-policy all\n")
                  .starts_with("a.conf:1: 'maxmemory-policy all': argument(s) must be one of the "
                               "following: noeviction, allkeys-lru, "));
  EXPECT_EQ(Load({(folder_ / "missing.conf").string()}), "missing.conf: cannot be read");
  EXPECT_EQ(Load({folder_.string() + "/."}), ".: is a directory");
}

TEST_F(ConfigLoad, PortsWithTls) {
  const std::string files = "tls-cert-file c\ntls-key-file k\ntls-auth-clients no\n";
  EXPECT_EQ(LoadFile("tls-port 6380\n"), "TLS needs tls-cert-file and tls-key-file");
  EXPECT_EQ(LoadFile(files + "tls-port 6379\n"),
            "port and tls-port are both 6379: for TLS alone, write 'port 0'");
  EXPECT_EQ(LoadFile(files + "port 0\ntls-port 6379\n"), "ok");
  EXPECT_EQ(LoadFile(files + "port 0\ntls-port 6380\ncluster-nodes 1=localhost:6379\n"),
            "tls-port (6380) is not what cluster-nodes says of node 1 (6379)");
  EXPECT_EQ(LoadFile("port 0\nunixsocket s\n"), "ok");
  EXPECT_EQ(LoadFile("port 0\nunixsocket s\nraft-port 1\n"),
            "port is 0: a member of a cluster needs port or tls-port");
  EXPECT_NE(LoadFile(files + "tls-port 6380\ntls-auth-clients optional\n"), "ok");
  EXPECT_EQ(LoadFile("tls-protocols \"TLSv1.1 TLSv1.2\"\n"), "ok");
  EXPECT_NE(LoadFile("tls-protocols TLSv1.1\n"), "ok");
}

TEST_F(ConfigLoad, PasswordsAreNotRepeated) {
  EXPECT_EQ(LoadFile("requirepass one two\n"), "a.conf:1: 'requirepass' takes one value");
  EXPECT_EQ(Load({"--requirepass", "one", "two"}), "--requirepass: 'requirepass' takes one value");
}

TEST_F(ConfigLoad, Units) {
  const std::pair<const char*, uint64_t> sizes[] = {
      {"0", 0},          {"100b", 100},    {"1k", 1'000},         {"1KB", 1'024},
      {"2m", 2'000'000}, {"2mb", 2 << 20}, {"3G", 3'000'000'000}, {"1gb", 1ULL << 30},
  };
  for (const auto& [text, bytes] : sizes) {
    EXPECT_EQ(Load({"--maxmemory", text}), "ok") << text;
    const auto maxmemory = static_cast<size_t>(store::Setting::kMaxmemory);
    EXPECT_EQ(config_.settings[maxmemory], static_cast<int64_t>(bytes)) << text;
  }
  for (const char* text : {"", "kb", "1 kb", "1kib", "-1", "1.5mb", "99999999999gb", "0x10"}) {
    EXPECT_EQ(Load({"--maxmemory=" + std::string(text)}),
              "--maxmemory: 'maxmemory " + std::string(text) + "': argument must be a memory value")
        << text;
  }
}

TEST_F(ConfigLoad, IncludeIsRelativeToTheIncludingFile) {
  Write("sub/b.conf", "timeout 5\ninclude c.conf\n");
  Write("sub/c.conf", "databases 3\n");
  EXPECT_EQ(LoadFile("timeout 1\ninclude sub/b.conf\nmaxclients 9\n"), "ok");
  EXPECT_EQ(config_.timeout_s, 5U);
  EXPECT_EQ(config_.databases, 3U);
  EXPECT_EQ(config_.maxclients, 9U);
  Write("sub/c.conf", "\nfoo 3\n");
  EXPECT_EQ(LoadFile("include sub/b.conf\n"),
            "sub/c.conf:2: unknown directive 'foo' (included from sub/b.conf:2) (included from "
            "a.conf:1)");
  EXPECT_NE(LoadFile("include a.conf\n").find("files include each other too deeply"),
            std::string::npos);
}

TEST_F(ConfigLoad, IncludeTakesWildcards) {
  Write("conf.d/20.conf", "timeout 20\n");
  Write("conf.d/10.conf", "timeout 10\ndatabases 3\n");
  EXPECT_EQ(LoadFile("include conf.d/*.conf\n"), "ok");
  EXPECT_EQ(config_.timeout_s, 20U) << "in alphabetical order";
  EXPECT_EQ(config_.databases, 3U);
  EXPECT_EQ(LoadFile("include " + folder_.string() + "/conf.d/1?.conf\n"), "ok");
  EXPECT_EQ(config_.timeout_s, 10U);
  EXPECT_EQ(LoadFile("include conf.d/*.local\n"), "ok") << "the folder may be empty";
  EXPECT_EQ(LoadFile("include conf.d/30.conf\n"),
            "conf.d/30.conf: cannot be read (included from a.conf:1)");
  Write("a[b]*/x.conf", "include *.more\n");
  Write("a[b]*/y.more", "timeout 30\n");
  EXPECT_EQ(Load({(folder_ / "a[b]*/x.conf").string()}), "ok");
  EXPECT_EQ(config_.timeout_s, 30U) << "the folder's own name is no pattern";
}

// Otherwise the first comment would swallow the password.
TEST_F(ConfigLoad, LineEndsOfAnySystem) {
  for (const std::string end : {"\n", "\r\n", "\r"}) {
    EXPECT_EQ(LoadFile("# mine" + end + end + "requirepass x" + end + "timeout 5" + end), "ok");
    EXPECT_EQ(config_.requirepass, "x");
    EXPECT_EQ(LoadFile("# mine" + end + end + "prot 1"), "a.conf:3: unknown directive 'prot'");
  }
}

// As editors of Windows save files.
TEST_F(ConfigLoad, ByteOrderMarks) {
  EXPECT_EQ(LoadFile("\xEF\xBB\xBFport 7001\r\n"), "ok");
  EXPECT_EQ(config_.port, 7001);
  EXPECT_EQ(LoadFile({"\xFF\xFEp\0o\0r\0t\0", 10}),
            "a.conf: this is not UTF-8 text: save the file as UTF-8");
}

TEST_F(ConfigLoad, AllFaultsAtOnce) {
  EXPECT_EQ(LoadFile("port abc\ntimeout 5\nprot 2\nreplicaof 10.0.0.1 6379\n"),
            "a.conf:1: 'port abc': argument couldn't be parsed into an integer\n"
            "a.conf:3: unknown directive 'prot'\n"
            "a.conf:4: 'replicaof 10.0.0.1 6379': " +
                std::string(FindDirective("replicaof")->why));
  std::string many;
  for (int i = 0; i < 60; ++i) many += "x\n";
  EXPECT_TRUE(LoadFile(many).ends_with("a.conf:50: unknown directive 'x'\nand 10 more"));
}

TEST_F(ConfigLoad, Options) {
  EXPECT_EQ(Load({"--port=7001", "--bind", "10.0.0.1", "10.0.0.2", "--requirepass", "-x",
                  "--PROTECTED-MODE", "no"}),
            "ok");
  EXPECT_EQ(config_.port, 7001);
  EXPECT_EQ(config_.bind.size(), 2U);
  EXPECT_EQ(config_.requirepass, "-x");
  EXPECT_EQ(Load({"--requirepass="}), "ok");
  EXPECT_EQ(config_.requirepass, "");
  EXPECT_EQ(Load({"--requirepass", "a=b \"c"}),
            "ok");  // an argument is one value, exactly as given
  EXPECT_EQ(config_.requirepass, "a=b \"c");
  EXPECT_EQ(Load({"--save 60 1", "--loglevel warning"}), "ok") << "as arrays of compose files";
  EXPECT_EQ(FindDirective("save")->get(config_), "60 1");
  EXPECT_EQ(config_.loglevel, "warning");
  EXPECT_EQ(Load({"--requirepass 'a b'"}), "ok");
  EXPECT_EQ(config_.requirepass, "a b");
  EXPECT_EQ(Load({"--requirepass 'a b"}), "--requirepass: unbalanced quotes");
  EXPECT_EQ(Load({"--foo", "1"}), "--foo: unknown option; try --help all");
  EXPECT_EQ(Load({"--port"}), "--port: 'port' needs a value");
  EXPECT_EQ(Load({"--port", "1", "2"}), "--port: 'port' takes one value");
  EXPECT_EQ(Load({"-x"}), "-x: an option begins with '--'; try --help");
  EXPECT_EQ(Load({"--"}), "--: an option begins with '--'; try --help");
}

TEST_F(ConfigLoad, HelpAndVersion) {
  EXPECT_EQ(Load({"--help"}), "ok");
  EXPECT_TRUE(line_.help);
  for (const char* option : {"--version", "-v"}) {
    EXPECT_EQ(Load({option}), "ok");
    EXPECT_TRUE(line_.version);
  }
}

TEST_F(ConfigLoad, Environment) {
  EXPECT_EQ(Load({}, {"HOME=/x", "KVORUM_ELECTION_TIMEOUT=500", "KVORUM_BIND=10.0.0.1 10.0.0.2",
                      "KVORUM_REQUIREPASS=a b\"", "KVORUM_COMPILER_LAUNCHER=ccache",
                      "KVORUM_REWRITE=1", "NOT_KVORUM_FOO=1"}),
            "ok");
  EXPECT_EQ(config_.election_timeout_ms, 500U);
  EXPECT_EQ(config_.bind.size(), 2U);
  EXPECT_EQ(config_.requirepass, "a b\"");
  // The variables that Kubernetes sets for services named kvorum and kvorum-metrics.
  EXPECT_EQ(Load({}, {"KVORUM_SERVICE_HOST=10.0.0.1", "KVORUM_SERVICE_PORT_CLIENT=6379",
                      "KVORUM_PORT=tcp://10.0.0.1:6379", "KVORUM_PORT_6379_TCP_ADDR=10.0.0.1",
                      "KVORUM_METRICS_PORT=tcp://10.0.0.2:9121", "KVORUM_TCP_BACKLOG=77"}),
            "ok");
  EXPECT_EQ(config_.tcp_backlog, 77U);
  EXPECT_EQ(Load({}, {"KVORUM_PROT=1"}),
            "KVORUM_PROT: there is no directive 'PROT' for this variable");
  EXPECT_EQ(Load({}, {"KVORUM_PORT=x"}),
            "KVORUM_PORT: 'port x': argument couldn't be parsed into an integer");
}

TEST_F(ConfigLoad, ClusterNodes) {
  const std::string three = "2=b:7002@17002,1=a:7001@17001 3=[::1]:7003@17003";
  EXPECT_EQ(Load({"--cluster-nodes", three, "--node-id", "2"}), "ok");
  ASSERT_EQ(config_.cluster_nodes.size(), 3U);
  EXPECT_EQ(config_.cluster_nodes[0], (NodeAddress{NodeId(1), "a", 7001, 17001}));
  EXPECT_EQ(config_.cluster_nodes[2], (NodeAddress{NodeId(3), "::1", 7003, 17003}));
  EXPECT_EQ(config_.port, 7002);  // from the entry of this node
  EXPECT_EQ(ConfigGet(config_, {}, "cluster-nodes")[0].second,
            "1=a:7001@17001 2=b:7002@17002 3=[::1]:7003@17003");
  EXPECT_EQ(Load({"--cluster-nodes", "1=a:1@2", "2=b:1@2", "--node-id", "1"}), "ok");
  EXPECT_EQ(Load({"--cluster-nodes", "4=a:1"}), "ok");
  EXPECT_EQ(config_.node_id, NodeId(4));
  EXPECT_EQ(LoadFile("cluster-nodes 1=a:1@2 \\\n"),
            "a.conf:1: 'cluster-nodes 1=a:1@2 \\': '\\' is not of the form "
            "id=host:port@peer-port");
}

TEST_F(ConfigLoad, ClusterNodesThatMakeNoSense) {
  for (const char* node : {"1", "1=", "1=a", "1=a:", "1=a:0", "0=a:1", "x=a:1", "1=:1", "1=a:1@",
                           "1=a:1@0", "1=a:65536", "1=::1:7", "1=a:1@2@3", "-1=a:1"}) {
    EXPECT_EQ(Load({"--cluster-nodes=" + std::string(node)}),
              "--cluster-nodes: 'cluster-nodes " + std::string(node) + "': '" + node +
                  "' is not of the form id=host:port@peer-port");
  }
  const auto with = [this](const std::string& nodes) {
    return Load({"--cluster-nodes", nodes, "--node-id", "1"});
  };
  EXPECT_EQ(Load({"--cluster-nodes", "1=a:1@2 2=b:1@2"}),
            "node-id must be given: cluster-nodes names several nodes");
  EXPECT_EQ(with("2=b:1@2 3=c:1@2"), "node-id 1 is not in cluster-nodes");
  EXPECT_EQ(with("1=a:1@2 1=b:1@2"), "node 1 in cluster-nodes is listed twice");
  EXPECT_EQ(with("1=a:1@2 2=b:1"), "node 2 in cluster-nodes has no peer port");
  EXPECT_EQ(with("1=a:1@2 2=a:1@3"), "node 1 in cluster-nodes has a port of node 2");
  EXPECT_EQ(with("1=a:1@2 2=a:3@2"), "node 1 in cluster-nodes has a port of node 2");
  EXPECT_EQ(with("1=a:1@2 2=a:2@3"), "node 1 in cluster-nodes has a port of node 2");
  EXPECT_EQ(with("1=a:1@1 2=b:1@2"), "port and the peer port of cluster-nodes are both 1");
  std::string many;
  for (int i = 1; i <= 16; ++i) many += std::to_string(i) + "=h" + std::to_string(i) + ":1@2 ";
  EXPECT_EQ(with(many), "cluster-nodes names 16 nodes, at most 15 are possible");
}

// Without a secret, anybody could join unnoticed.
TEST_F(ConfigLoad, PeersOnOtherMachinesNeedASecret) {
  const std::string far = "1=127.0.0.1:1@2 2=10.1.2.3:1@2";
  const std::string fault =
      " is another machine, and without a cluster-secret peers cannot be authenticated: give all "
      "nodes "
      "the same one (openssl rand -hex 32), or list trusted networks in "
      "cluster-trust";
  const auto with = [&](const std::string& nodes, const Arguments& more) {
    Arguments arguments{"--node-id", "1", "--cluster-nodes", nodes};
    arguments.insert(arguments.end(), more.begin(), more.end());
    return Load(arguments, {});
  };
  EXPECT_EQ(with("1=127.0.0.1:1@2 2=localhost:3@4 3=[::1]:5@6", {}), "ok");
  EXPECT_EQ(with("1=10.1.2.3:1@2", {}), "ok") << "there are no others";
  EXPECT_EQ(with(far, {}), "10.1.2.3" + fault);
  EXPECT_EQ(with("1=127.0.0.1:1@2 2=b:1@2", {}), "b" + fault);
  EXPECT_EQ(with(far, {"--cluster-secret", "0123456789abcdef"}), "ok");
  EXPECT_EQ(with(far, {"--cluster-trust", "10.1.0.0/16"}), "ok");
  EXPECT_EQ(with(far, {"--cluster-trust", "10.2.0.0/16", "fd00::/8"}), "10.1.2.3" + fault);
  EXPECT_EQ(Load({"--node-id", "4", "--join", "b:1", "--bind", "10.1.2.4"}, {}), "b" + fault);
}

TEST_F(ConfigLoad, ClusterSecret) {
  const std::string good = "0123456789abcdef";
  EXPECT_EQ(Load({"--cluster-secret", good, good + "x"}), "ok");
  EXPECT_EQ(config_.cluster_secrets, (Arguments{good, good + "x"}));
  EXPECT_EQ(ConfigGet(config_, {}, "cluster-secret")[0].second, "(hidden)");
  EXPECT_EQ(
      Load({"--cluster-secret", "short"}),
      "--cluster-secret: 'cluster-secret': a secret has 16 to 256 bytes: openssl rand -hex 32");
  EXPECT_EQ(Load({"--cluster-secret", good, good, good}),
            "--cluster-secret: 'cluster-secret': at most two secrets are known at a time");
  EXPECT_EQ(Load({"--cluster-trust", "10.1.0.0/33"}),
            "--cluster-trust: 'cluster-trust 10.1.0.0/33': '10.1.0.0/33' is neither an IP address "
            "nor a CIDR range "
            "such as 10.1.0.0/16");
}

// The same host can be spelled in different ways.
TEST_F(ConfigLoad, NearlyEqualAddressesAreEqual) {
  const auto share = [](const char* a, const char* b) {
    return ShareAPort(*ParseAddress(NodeId(1), a), *ParseAddress(NodeId(2), b));
  };
  EXPECT_TRUE(share("kv1.example:1@2", "KV1.Example.:1@3"));
  EXPECT_TRUE(share("localhost:1@2", "127.0.0.1:2@3"));
  EXPECT_TRUE(share("[::1]:1@2", "127.0.0.1:3@1"));
  EXPECT_TRUE(share("[fd00::0:1]:1@2", "[fd00::1]:1@3"));
  EXPECT_FALSE(share("kv1.example:1@2", "kv2.example:1@2"));
  EXPECT_FALSE(share("127.0.0.1:1@2", "127.0.0.1:3@4"));
  EXPECT_FALSE(share("127.0.0.11:1@2", "127.0.0.12:1@2"));
}

TEST_F(ConfigLoad, PortsMustNotContradict) {
  EXPECT_EQ(Load({"--cluster-nodes", "1=a:7001@17001", "--port", "7002"}),
            "port (7002) is not what cluster-nodes says of node 1 (7001)");
  EXPECT_EQ(Load({"--cluster-nodes", "1=a:7001@17001", "--port", "7001"}), "ok");
  EXPECT_EQ(Load({"--port", "7000", "--proxy-port", "7000"}), "port and proxy-port are both 7000");
  EXPECT_EQ(Load({"--proxy-port", "7000", "--metrics-port", "7000"}),
            "proxy-port and metrics-port are both 7000");
  EXPECT_EQ(Load({"--raft-port", "6379"}), "port and peer-port are both 6379");
}

TEST_F(ConfigLoad, TheWholeMustMakeSense) {
  EXPECT_EQ(Load({"--election-timeout", "100"}),
            "election-timeout (100 ms) must be more than twice heartbeat-interval (50 ms)");
  EXPECT_EQ(Load({"--lease-duration", "100"}),
            "lease-duration stretched by clock-drift-percent (150 ms) must be less than half of "
            "election-timeout (150 ms)");
  EXPECT_EQ(Load({"--output-soft-limit", "65mb"}),
            "output-soft-limit must not exceed output-hard-limit");
  EXPECT_EQ(Load({"--client-query-buffer-limit", "64mb", "--proto-max-bulk-len", "64mb"}),
            "client-query-buffer-limit must exceed proto-max-bulk-len by at least 1 MiB");
  EXPECT_EQ(Load({"--min-free-disk", "1mb"}),
            "min-free-disk must be 0 or at least four times wal-segment-size: compaction needs "
            "space for a new file");
  EXPECT_EQ(Load({"--snapshot-log-size", "16mb", "--keep-log-size", "16mb"}),
            "keep-log-size must be at most half of snapshot-log-size, or a snapshot is taken for "
            "every few entries");
}

TEST_F(ConfigLoad, AClientThatMaySendLessHasShorterArguments) {
  EXPECT_EQ(Load({"--client-query-buffer-limit", "64mb"}), "ok");
  EXPECT_EQ(config_.proto_max_bulk_len, uint64_t{63} << 20);
  EXPECT_EQ(Load({"--client-query-buffer-limit", "2gb"}), "ok");
  EXPECT_EQ(config_.proto_max_bulk_len, uint64_t{512} << 20);
}

TEST_F(ConfigLoad, UsageHasEveryDirective) {
  std::string usage = Usage();
  constexpr std::string_view kBreak = "\n      ";
  for (size_t at = usage.find(kBreak); at != std::string::npos; at = usage.find(kBreak, at)) {
    usage.replace(at, kBreak.size(), " ");
  }
  for (const Directive& directive : Directives()) {
    if (directive.fate != Fate::kTaken) continue;
    EXPECT_NE(usage.find("  --" + std::string(directive.name) + " "), std::string::npos)
        << directive.name;
    EXPECT_NE(usage.find(directive.doc), std::string::npos) << directive.name;
  }
}

// The text of CONFIG GET is valid in a configuration file.
TEST_F(ConfigLoad, EveryDirectiveReadsWhatItWrites) {
  Config defaults;
  defaults.settings[static_cast<size_t>(store::Setting::kBuiltinModules)] = 1;  // as in any shard
  for (const Directive& directive : Directives()) {
    Config config;
    const std::string text = directive.get(defaults);
    std::vector<std::string_view> words;
    for (size_t from = 0; from <= text.size();) {
      const size_t to = directive.list ? std::min(text.find(' ', from), text.size()) : text.size();
      words.push_back(std::string_view(text).substr(from, to - from));
      from = to + 1;
    }
    EXPECT_EQ(directive.set(config, words), "") << directive.name;
    EXPECT_EQ(directive.get(config), text) << directive.name;
    EXPECT_EQ(FindDirective(directive.name), &directive) << "a name given twice";
  }
}

TEST_F(ConfigLoad, GetMatchesPatterns) {
  const Config config;
  const auto get = [&](std::string_view pattern) { return ConfigGet(config, {}, pattern); };
  using Found = std::vector<std::pair<std::string, std::string>>;
  EXPECT_EQ(get("MAXMEMORY"), (Found{{"MAXMEMORY", "0"}}));
  EXPECT_EQ(get("Maxmemory*").size(), 6U);
  EXPECT_EQ(get("zset-max-*-value"),
            (Found{{"zset-max-listpack-value", "64"}, {"zset-max-ziplist-value", "64"}}));
  EXPECT_GT(get("*").size(), Directives().size());
  EXPECT_TRUE(get("foo").empty());
}

TEST_F(ConfigLoad, SetIsAllOrNothing) {
  Config config;
  ASSERT_TRUE(LoadConfig({}, {}, &config, &line_).ok());
  std::string why;
  using Pair = std::pair<std::string_view, std::string_view>;
  const auto set = [&](std::vector<Pair> pairs) {
    why.clear();
    return ConfigSet(config, pairs, &why) ? "ok" : why;
  };
  EXPECT_EQ(set({{"min-free-disk", "512mb"}, {"TIMEOUT", "7"}}), "ok");
  EXPECT_EQ(config.min_free_disk_bytes, uint64_t{512} << 20);
  EXPECT_EQ(config.timeout_s, 7U);
  EXPECT_EQ(set({{"min-free-disk", "1gb"}, {"timeout", "x"}}),
            "CONFIG SET failed (possibly related to argument 'timeout') - argument couldn't be "
            "parsed into an integer");
  EXPECT_EQ(config.min_free_disk_bytes, uint64_t{512} << 20);
  EXPECT_EQ(set({{"port", "1"}}),
            "CONFIG SET failed (possibly related to argument 'port') - can't set immutable config");
  EXPECT_EQ(set({{"foo", "1"}}), "Unknown option or number of arguments for CONFIG SET - 'foo'");
  EXPECT_EQ(set({{"timeout", "1"}, {"TIMEOUT", "2"}}),
            "CONFIG SET failed (possibly related to argument 'timeout') - duplicate parameter");
  EXPECT_EQ(set({{"output-soft-limit", "1gb"}}),
            "CONFIG SET failed (possibly related to argument 'output-soft-limit') - "
            "output-soft-limit must not exceed output-hard-limit");
  EXPECT_EQ(set({{"output-soft-limit", "1gb"}, {"output-hard-limit", "2gb"}}), "ok");
}

}  // namespace
}  // namespace kvorum::server
