// SPDX-License-Identifier: Apache-2.0
#include "server/run.h"

#include <spdlog/sinks/base_sink.h>
#include <spdlog/spdlog.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <string>
#include <vector>

#include "base/entropy.h"
#include "disk/posix_files.h"
#include "metrics/http_endpoint.h"
#include "server/archive_service.h"
#include "server/commands/families.h"
#include "server/commands/problem_log.h"
#include "server/config/cluster_id.h"
#include "server/config/config_load.h"
#include "server/config/descriptors.h"
#include "server/config/machine_memory.h"
#include "server/config/old_data.h"
#include "server/config/secrets.h"
#include "server/config/service_dir.h"
#include "server/config/supervisor.h"
#include "server/config/user_files.h"
#include "server/config/version.h"
#include "server/crash_loop_guard.h"
#include "server/crash_report.h"
#include "server/exporter.h"
#include "server/health.h"
#include "server/net/audit_file.h"
#include "server/net/clocks.h"
#include "server/net/disk_reserve.h"
#include "server/net/event_file.h"
#include "server/net/log_lines.h"
#include "server/net/reactor.h"
#include "server/net/source_thread.h"
#include "server/net/wal_thread.h"
#include "server/net/worker_thread.h"
#include "server/node/acl/access.h"
#include "server/node/audit/audit_log.h"
#include "server/node/capacity/room.h"
#include "server/start.h"
#include "server/startup/auto_id.h"
#include "server/startup/boot.h"
#include "server/startup_log.h"
#include "server/tls_service.h"
#include "server/undo_service.h"
#include "store/lua/lua_check.h"
#include "store/lua/lua_region.h"

extern char** environ;

namespace kvorum::server {
namespace {

// In place of an exit code.
constexpr int kRestart = -1;

class BootStopwatch final : public replica::Stopwatch {
 public:
  Micros Read() override { return BootMicros(); }
  Micros Worked() override { return ThreadMicros(); }
};

// The sink of the main thread, which never waits for the file.
class LineSink final : public spdlog::sinks::base_sink<spdlog::details::null_mutex> {
 public:
  explicit LineSink(LogLines& lines) : lines_(lines) {}

 private:
  void sink_it_(const spdlog::details::log_msg& message) override {
    spdlog::memory_buf_t line;
    formatter_->format(message, line);
    lines_.Add({line.data(), line.size()});
  }
  void flush_() override { lines_.Drain(); }

  LogLines& lines_;
};

void StartLogging(const Config& config, LogLines& lines) {
  auto logger = std::make_shared<spdlog::logger>("kvorum", std::make_shared<LineSink>(lines));
  logger->set_pattern("%Y-%m-%dT%H:%M:%S.%e %L %v");
  spdlog::set_default_logger(logger);
  SetLogLevel(config.loglevel);
}

void MakeRoomForClients(Config& config) {
  const uint32_t room = RoomForClients(config.maxclients);
  if (room == config.maxclients) return;
  spdlog::warn("maxclients is {} and not {}: the system allows no more open files (ulimit -n)",
               room, config.maxclients);
  config.maxclients = room;
}

// Prints the reason for the end, after the lines of the log.
int Fail(const Status& status) {
  spdlog::default_logger()->flush();
  std::fprintf(stderr, "kvorum-server: %s\n", WithSandboxAdvice(status.message()).c_str());
  return 1;
}

// After a failed write or sync nothing on the disk can be trusted. So the process ends at once, and
// open writes stay unacknowledged.
void DiskFailed(const Status& status) {
  const bool full = status.code() == StatusCode::kNoSpace;
  spdlog::default_logger()->flush();
  SayLast(
      "kvorum-server: the disk " +
      std::string(full ? "is full (free some disk space and restart this node)" : "has failed") +
      ", stopping: " + status.message() + "\n");
  std::_Exit(3);
}

WalThread::Events WalEventsFor(Reactor& reactor) {
  const auto persisted = [&reactor](BatchNumber number) {
    reactor.Post([&reactor, number] { reactor.Persisted(number); });
  };
  return {.persisted = persisted, .failed = DiskFailed};
}

constexpr std::string_view kMemoryAdvice =
    ", stopping. A node holds all data and the newest part of the log in memory: give it more "
    "(ulimit -v, the container's limit), or set maxmemory so that writes are refused in time. "
    "Nothing that was acknowledged is lost";

// The health check of a container asks here, from the first moment to the last.
class Health {
 public:
  Health() {
    endpoint_.Handle("/livez", [this] {
      const ReactorWatch* const watch = watch_;
      const bool lives = watch == nullptr || watch->Look() != ReactorWatch::Finding::kStandsStill;
      return lives ? metrics::HttpReply{200, "ok\n"}
                   : metrics::HttpReply{503, "main thread is stuck\n"};
    });
    const Status status = endpoint_.Start({HealthAddress(getpid())}, 0);
    if (!status.ok()) spdlog::warn("no health check: {}", status.message());
  }
  // Until Stop, the reactor behind it must live.
  void Follow(const ReactorWatch& watch) { watch_ = &watch; }
  void Stop() { endpoint_.Stop(); }

 private:
  std::atomic<const ReactorWatch*> watch_ = nullptr;
  metrics::HttpEndpoint endpoint_;
};

void RecordStart(Node& node, const Booted& booted) {
  const raft::Core& core = node.member().core();
  replica::Event starts{"starts",
                        core.term(),
                        {{"version", std::string(VersionWithCommit())},
                         {"last_index", core.log().last_index().value()}}};
  if (!booted.note.empty()) starts.details.emplace_back("recovery", booted.note);
  node.Happened(std::move(starts));
  node.audit().RecordProcess("start");
}

int Serve(Config& config, const LogLines& lines, AuditFile& audit, Started& started,
          LoadingDoor& door, Health& health, TlsService& tls, DiskReserve& reserve) {
  reserve.SetDataDir(config.dir);
  Booted& booted = started.booted;
  CrashLoopGuard guard(config.dir, booted.restart.last_index());
  if (Status status = guard.Arm(); !status.ok()) return Fail(status);
  Reactor reactor(config, ClusterIdOf(config), tls.greeter());
  const auto post = [&reactor](std::function<void()> work) { reactor.Post(std::move(work)); };
  WorkerThread log_reader(post);
  WalThread wal(*booted.wal, log_reader, WalEventsFor(reactor));
  disk::PosixFiles event_files(config.dir);
  EventFile event_file(event_files, reserve);
  WorkerThread worker(post);
  for (const Status& status : {reactor.StartThreads(), log_reader.Start("kvorum-log-read"),
                               wal.Start(), worker.Start("kvorum-worker"), audit.Start()}) {
    if (!status.ok()) return Fail(status);
  }
  SourceThread source(config, [&reactor] { reactor.Post([] {}); });
  BootStopwatch stopwatch;
  disk::PosixFiles directory(config.dir);
  ArchiveService archive(config, wal.stored(), reserve);
  UndoService undo(config, worker, wal.stored());
  const uint64_t start = static_cast<uint64_t>(ReadClocks().wall_ms) << 20 | (Entropy() & 0xFFFFF);
  Node node(config, std::move(booted.restart), *booted.machine, *booted.snapshots,
            {wal, worker, stopwatch, reactor.links(), reactor, LocalFamilies(), &source,
             archive.IfWanted(), &directory, &*booted.acquaintances, &undo, audit.IfWanted()},
            start, Entropy(), ReadClocks(), std::move(started.result));
  reactor.SetNode(&node, &*booted.acquaintances);
  if (Status status = archive.Start(node); !status.ok()) return Fail(status);
  undo.Start(node);
  reactor.OnRecord([&](std::string_view line) {
    event_file.Add(line);
    worker.Run([&event_file] { (void)event_file.Write(); }, [] {});
  });
  RecordStart(node, booted);
  if (Status status = reactor.Listen(door.HandOver()); !status.ok()) return Fail(status);
  Exporter exporter(config, node, wal, *booted.wal, reactor.links(), reactor.watch(), lines);
  if (Status status = exporter.Start(tls, archive, audit); !status.ok()) return Fail(status);
  ProblemLog problems(node);
  reactor.OnCron([&] {
    guard.DisarmIfCaughtUp(node.member());
    const Diagnosis diagnosis = Diagnose(node);
    exporter.Publish(diagnosis);
    problems.Follow(diagnosis);
    node.room().LookAtMachine();
    reserve.SetBytes(node.member().disk_room().protected_bytes());
    tls.Tend(worker);
    archive.Tend();
    undo.Tend();
    audit.ReportErrors();
  });
  reactor.OnHangup([&tls] { tls.RenewSoon(); });
  InviteClients(config, /*needs_password=*/!node.access().IsOpen());
  TellReady();
  health.Follow(reactor.watch());
  const int code = reactor.Run();
  node.notifications().outbox().LogUnconfirmed();
  node.audit().RecordProcess("stop");
  health.Stop();
  worker.Stop();
  log_reader.Stop();
  wal.Stop();
  (void)event_file.Write();
  exporter.Stop();
  spdlog::info("shutdown complete");
  if (code != 0 || !reactor.restarts()) return code;
  const Status noted = NoteRemoval(directory, node.member().core(), Entropy());
  return noted.ok() ? kRestart : Fail(noted);
}

// Process 1 of a container has no default action for signals.
void StopWhileStarting(int /*signal*/) {
  SayLast("kvorum-server: asked to stop while starting\n");
  std::_Exit(0);
}

void LimitFilesInMemory(Config& config, disk::PosixFiles& files) {
  const uint64_t whole = MachineMemory();
  config.memory_of_files = whole - std::min(whole, config.machine_memory);
  files.SetQuota([size = config.tmpfs_bytes] { return MemoryForFiles(size); });
  spdlog::warn(
      "the data directory is on a tmpfs, so a reboot loses this node's data; its files may use {} "
      "MiB of memory, which leaves {} MiB for the process",
      MemoryForFiles(config.tmpfs_bytes) >> 20, config.machine_memory >> 20);
}

int RunOnce(const std::vector<std::string>& arguments) {
  // Scripts run at fixed addresses. Later, other mappings may have taken them.
  store::LuaRegion::Get();
  ReportCrashes("kvorum-server", kMemoryAdvice);
  std::signal(SIGPIPE, SIG_IGN);
  std::signal(SIGHUP, SIG_IGN);  // until the reactor runs: it announces new files, and ends nothing
  std::signal(SIGTERM, StopWhileStarting);
  std::signal(SIGINT, StopWhileStarting);
  // A name that cannot be resolved now is tried again soon. Waiting ten seconds for it is too long.
  ::setenv("RES_OPTIONS", "timeout:1 attempts:2", /*replace=*/0);
  std::vector<std::string> environment;
  for (char** variable = environ; *variable != nullptr; ++variable) {
    environment.emplace_back(*variable);
  }
  Config config;
  CommandLine line;
  Status loaded = LoadConfig(arguments, environment, &config, &line);
  TlsService tls(config);
  if (loaded.ok()) loaded = tls.Start();
  if (loaded.ok() && !line.help && !line.version) loaded = store::CheckLuaBuild();
  if (loaded.ok()) loaded = LoadUsers(config, AllCommands(LocalFamilies()));
  if (loaded.ok()) loaded = AuditFile::Check(config);
  if (line.check) {
    std::fputs(Report(line, config, loaded).c_str(), stdout);
    return loaded.ok() ? 0 : 1;
  }
  if (!loaded.ok()) return Fail(loaded);
  if (line.help) {
    std::fputs((arguments.back() == "all" ? Usage() : ShortUsage()).c_str(), stdout);
    return 0;
  }
  if (line.version) {
    std::printf("kvorum-server %s\n", std::string(VersionWithCommit()).c_str());
    return 0;
  }
  DiskReserve reserve;
  const Result<std::unique_ptr<LogLines>> lines = LogLines::Open(config.logfile, reserve);
  if (!lines.ok()) return Fail(lines.status());
  StartLogging(config, *lines.value());
  if (const std::string text = WhatDiffers(line); !text.empty()) spdlog::warn("{}", text);
  for (const std::string& text : CredentialWarnings(config)) spdlog::warn("{}", text);
  if (const std::string text = IgnoredDirWarning(config); !text.empty()) spdlog::warn("{}", text);
  AuditFile audit(config, reserve);
  if (Status status = audit.Open(); !status.ok()) return Fail(status);
  NoteDirOfService(config);
  MakeRoomForClients(config);
  config.machine_memory = MachineMemory("", config.tmpfs_bytes);
  disk::PosixFiles files(config.dir);
  if (config.tmpfs_bytes != 0) LimitFilesInMemory(config, files);
  if (Status status = FindOldData(files, config); !status.ok()) return Fail(status);
  const PidFile pid_file(config.pidfile);
  if (!pid_file.fault().empty()) spdlog::info("pidfile: {}", pid_file.fault());
  Health health;
  LoadingDoor door(tls.greeter());
  Result<Started> started = StartNode(files, config, door, tls);
  if (!started.ok()) return Fail(started.status());
  Welcome(config, started.value().booted);
  return Serve(config, *lines.value(), audit, started.value(), door, health, tls, reserve);
}

}  // namespace

int RunServer(int argc, char** argv) {
  std::vector<std::string> arguments(argv + 1, argv + argc);
  HideSecrets({argv + 1, argv + argc});
  const int code = RunOnce(arguments);
  if (code != kRestart) return code;
  // A configuration from standard input cannot be read twice, so a supervisor must restart that.
  if (!arguments.empty() && arguments.front() == "-") return 1;
  std::vector<char*> again{argv[0]};
  for (std::string& argument : arguments) again.push_back(argument.data());
  again.push_back(nullptr);
  ::execvp(argv[0], again.data());
  std::perror("kvorum-server: cannot restart");
  return 1;
}

}  // namespace kvorum::server
