// SPDX-License-Identifier: Apache-2.0
//
// Configurations that people bring from Redis and Valkey.
#include <string>
#include <vector>

#include "server/config/directives.h"
#include "server/config/user_files.h"
#include "store/command/families.h"
#include "tests/server/config_fixture.h"

namespace kvorum::server {
namespace {

// What the configuration files of Redis 7.0, Redis 8 and Valkey 9 set as they are delivered.
constexpr std::string_view kAll = R"(
bind 127.0.0.1 -::1
protected-mode yes
port 6379
tcp-backlog 511
timeout 0
tcp-keepalive 300
loglevel notice
databases 16
always-show-logo no
set-proc-title yes
proc-title-template "{title} {listen-addr} {server-mode}"
stop-writes-on-bgsave-error yes
rdbcompression yes
rdbchecksum yes
dbfilename dump.rdb
rdb-del-sync-files no
replica-serve-stale-data yes
replica-read-only yes
repl-diskless-sync yes
repl-diskless-sync-delay 5
repl-diskless-sync-max-replicas 0
repl-diskless-load disabled
repl-disable-tcp-nodelay no
replica-priority 100
acllog-max-len 128
oom-score-adj no
oom-score-adj-values 0 200 800
disable-thp yes
appendonly no
appendfilename "appendonly.aof"
appenddirname "appendonlydir"
appendfsync everysec
no-appendfsync-on-rewrite no
auto-aof-rewrite-percentage 100
auto-aof-rewrite-min-size 64mb
aof-load-truncated yes
aof-use-rdb-preamble yes
aof-timestamp-enabled no
latency-monitor-threshold 0
notify-keyspace-events ""
hash-max-listpack-entries 512
hash-max-listpack-value 64
list-max-listpack-size -2
list-compress-depth 0
set-max-intset-entries 512
zset-max-listpack-entries 128
zset-max-listpack-value 64
hll-sparse-max-bytes 3000
stream-node-max-bytes 4096
stream-node-max-entries 100
activerehashing yes
client-output-buffer-limit normal 0 0 0
client-output-buffer-limit replica 256mb 64mb 60
client-output-buffer-limit pubsub 32mb 8mb 60
hz 10
dynamic-hz yes
aof-rewrite-incremental-fsync yes
rdb-save-incremental-fsync yes
jemalloc-bg-thread yes
)";
constexpr std::string_view kDebian = R"(
daemonize yes
pidfile /run/redis/redis-server.pid
logfile /var/log/redis/redis-server.log
dir /var/lib/redis
lazyfree-lazy-eviction no
lazyfree-lazy-expire no
lazyfree-lazy-server-del no
replica-lazy-flush no
lazyfree-lazy-user-del no
lazyfree-lazy-user-flush no
slowlog-log-slower-than 10000
slowlog-max-len 128
)";
constexpr std::string_view kRedis8 = R"(
daemonize no
pidfile /var/run/redis_6379.pid
logfile ""
locale-collate ""
dir ./
set-max-listpack-entries 128
set-max-listpack-value 64
array-slice-size 4096
array-sparse-kmax 10
array-sparse-kmin 5
slowlog-log-slower-than 10000
slowlog-max-len 128
)";
constexpr std::string_view kValkey9 = R"(
daemonize no
pidfile /var/run/valkey_6379.pid
logfile ""
tcp-keepalive-probes 3
hide-user-data-from-log yes
locale-collate ""
rdb-version-check strict
dir ./
dual-channel-replication-enabled no
lazyfree-lazy-eviction yes
lazyfree-lazy-expire yes
lazyfree-lazy-server-del yes
replica-lazy-flush yes
lazyfree-lazy-user-del yes
lazyfree-lazy-user-flush yes
commandlog-execution-slower-than 10000
commandlog-slow-execution-max-len 128
commandlog-request-larger-than 1048576
commandlog-large-request-max-len 128
commandlog-reply-larger-than 1048576
commandlog-large-reply-max-len 128
set-max-listpack-entries 128
set-max-listpack-value 64
)";

constexpr std::string_view kWarning =
    "appendonly no (every write always goes to the Raft log on disk); appendfsync everysec (every "
    "write is synced to disk on a majority of the nodes before it is acknowledged); "
    "client-output-buffer-limit normal 0 0 0 (use output-hard-limit and output-soft-limit, which "
    "apply to all kinds of clients)";

class RedisConfig : public ConfigLoad {};

TEST_F(RedisConfig, DeliveredFilesAreTaken) {
  const std::string all(kAll);
  const std::string warning(kWarning);
  EXPECT_EQ(LoadFile(all + std::string(kRedis8)), "ok");
  EXPECT_EQ(WhatDiffers(line_), "not as in Redis: " + warning);
  EXPECT_EQ(LoadFile(all + std::string(kValkey9)), "ok");
  EXPECT_EQ(WhatDiffers(line_), "not as in Redis: " + warning);
  const std::string debian = Write("redis.conf", all + std::string(kDebian));
  EXPECT_EQ(Load({debian}), "ok");
  EXPECT_EQ(WhatDiffers(line_), "not as in Redis: " + warning +
                                    "; daemonize yes (the server always runs in the foreground. "
                                    "Use systemd or another service manager)");
  EXPECT_EQ(config_.dir, "/var/lib/redis");
  EXPECT_EQ(config_.pidfile, "/run/redis/redis-server.pid");
  // The unit of Debian's package.
  EXPECT_EQ(Load({debian, "--supervised", "systemd", "--daemonize", "no"}), "ok");
  EXPECT_EQ(WhatDiffers(line_), "not as in Redis: " + warning);
}

// `command:` of compose files, behind "redis-server".
TEST_F(RedisConfig, CommandLinesOfComposeFiles) {
  const auto maxmemory = [this] {
    return config_.settings[static_cast<size_t>(store::Setting::kMaxmemory)].value_or(0);
  };
  const Arguments silent[] = {
      {"--appendonly", "yes"},
      {"--save", "60", "1", "--loglevel", "warning"},
      {"--save", "20", "1", "--loglevel", "warning", "--requirepass", "eYVX7EwVmmxKPCDm"},
      {"--requirepass", "x"},
      {"--requirepass", "x", "--appendonly", "yes", "--port", "6380"},
      {"--maxmemory", "256mb", "--maxmemory-policy", "allkeys-lru"},
      {"--save", "", "--appendonly", "yes"},
      {"--bind", "0.0.0.0", "--protected-mode", "no"},
      {"--cluster-enabled", "yes", "--cluster-config-file", "nodes.conf", "--cluster-node-timeout",
       "5000", "--appendonly", "yes"},
      {"--io-threads", "4", "--io-threads-do-reads", "yes", "--tcp-keepalive", "60"},
      {"--notify-keyspace-events", "Ex", "--databases", "16"},
      {"--save 60 1", "--maxmemory-policy noeviction"},
  };
  for (const Arguments& arguments : silent) {
    EXPECT_EQ(Load(arguments), "ok") << arguments[0];
    EXPECT_EQ(WhatDiffers(line_), "") << arguments[0];
  }
  EXPECT_EQ(Load({"--maxmemory", "256mb", "--maxmemory-policy", "allkeys-lru"}), "ok");
  EXPECT_EQ(maxmemory(), 256 << 20);
  EXPECT_EQ(Load({"--save", "", "--appendonly", "no"}), "ok");
  EXPECT_EQ(WhatDiffers(line_),
            "not as in Redis: appendonly no (every write always goes to the Raft log on disk)");
}

// Their value cannot be had here, but the server can serve.
TEST_F(RedisConfig, ValuesThatOnlyRedisHas) {
  EXPECT_EQ(LoadFile("databases 64\nloglevel nothing\nmaxmemory-policy allkeys-lrm\n"
                     "maxmemory-clients 0\ncommandlog-reply-larger-than 1mb\n"),
            "ok");
  EXPECT_EQ(config_.databases, 16U);
  EXPECT_EQ(FindDirective("maxmemory-policy")->get(config_), "allkeys-lru");
  EXPECT_EQ(
      WhatDiffers(line_),
      "not as in Redis: databases 64 (there are 16: SELECT takes 0 to 15); loglevel nothing "
      "(warnings are always written); maxmemory-policy allkeys-lrm (keys without recent reads "
      "go first, as with lru)");
}

// Each would let in more clients than before, or lose the data that clients expect.
TEST_F(RedisConfig, WhatIsRefused) {
  for (const char* line :
       {"rename-command CONFIG other", "slaveof 10.0.0.1 6379", "sentinel monitor m 1 2 3",
        "preload-file rdb:/a.rdb", "tls-expected-peer-name db"}) {
    const std::string answer = LoadFile(std::string(line) + "\n");
    EXPECT_TRUE(answer.starts_with("a.conf:1: '")) << line << ": " << answer;
  }
  for (const char* line : {"aclfile \"\"", "tls-port 0", "tls-cluster no", "replicaof no one"}) {
    EXPECT_EQ(LoadFile(std::string(line) + "\n"), "ok") << line;
  }
  // The command line has the last word.
  const std::string file = Write("a.conf", "replicaof 10.0.0.1 6379\n");
  EXPECT_EQ(Load({file, "--replicaof", "no", "one"}), "ok");
}

// CONFIG REWRITE of Redis adds the user "default" to each file.
TEST_F(RedisConfig, TheUserThatRedisWrites) {
  const std::string open = "user default on nopass sanitize-payload ~* &* +@all\n";
  const std::string closed =
      "user default on sanitize-payload #" + std::string(64, 'a') + " ~* &* alldbs +@all\n";
  const auto users = [this](const std::string& text) {
    EXPECT_EQ(LoadFile(text), "ok");
    const Result<store::UserFile> read = ReadUsers(config_, store::StoreIndex());
    return read.ok() ? read.value().size() : 0;
  };
  EXPECT_EQ(users(open), 1U);
  EXPECT_EQ(users("requirepass abc\n" + closed), 1U);
  EXPECT_EQ(users("requirepass abc\n" + open), 0U) << "two opinions";
  EXPECT_EQ(users(open + closed), 0U) << "two opinions";
  EXPECT_EQ(users("user bob on nopass ~* +@all\n" + open), 2U);
}

TEST_F(RedisConfig, CheckConfigComesFirst) {
  EXPECT_EQ(Load({Write("a.conf", ""), "--check-config"}, {}),
            "--check-config: it must be the first argument");
}

TEST_F(RedisConfig, AReportForPeople) {
  const std::string file =
      Write("a.conf", "port 7000\nhz 10\nappendonly no\nrequirepass x\nhz 20\n");
  EXPECT_EQ(Load({"--check-config", file}, {}), "ok");
  EXPECT_TRUE(line_.check);
  const auto report = [this](const Status& status) {
    std::string text = Report(line_, config_, status);
    const std::string folder = folder_.string() + "/";
    while (text.find(folder) != std::string::npos) text.erase(text.find(folder), folder.size());
    return text;
  };
  EXPECT_EQ(report(Status::Ok()),
            "taken:\n  port requirepass\n"
            "without effect here:\n  hz\n"
            "not as in Redis:\n"
            "  a.conf:3: appendonly no: every write always goes to the Raft log on disk\n"
            "The server starts with this configuration.\n");
  EXPECT_EQ(report(Status(StatusCode::kInvalid, "a.conf:9: unknown directive 'x'")),
            "taken:\n  port requirepass\n"
            "without effect here:\n  hz\n"
            "not as in Redis:\n"
            "  a.conf:3: appendonly no: every write always goes to the Raft log on disk\n"
            "wrong:\n"
            "a.conf:9: unknown directive 'x'\n"
            "The server does not start with this configuration.\n");
}

}  // namespace
}  // namespace kvorum::server
