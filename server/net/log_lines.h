// SPDX-License-Identifier: Apache-2.0
//
// The log for people. A thread of its own writes the lines to a file or to standard output. A full
// pipe or a hanging mount must not stop a node. So lines wait here, and above kLogLinesBytes they
// are dropped and counted. So are lines that would use the disk's reserve.
//
// If the file was renamed or removed, it is opened again under its name before the next line. So
// logrotate needs neither a signal nor copytruncate.
#pragma once

#include <condition_variable>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>

#include "base/stats.h"
#include "base/status.h"
#include "base/thread.h"
#include "server/net/disk_reserve.h"

namespace kvorum::server {

class LogLines {
 public:
  // An empty `path` means standard output.
  static Result<std::unique_ptr<LogLines>> Open(const std::string& path,
                                                const DiskReserve& reserve = {});
  // Waits at most a second for the remaining lines.
  ~LogLines();
  LogLines(const LogLines&) = delete;
  LogLines& operator=(const LogLines&) = delete;

  // `line` includes its end. Any thread. Never waits for the file.
  void Add(std::string_view line);
  // Waits until all is written, for a second at most. Call it before a last word that goes
  // elsewhere.
  void Drain() const;
  [[nodiscard]] const Counter& dropped() const { return shared_->dropped; }

 private:
  // Outlives the object if its thread hangs in a write.
  struct Shared {
    std::string path;
    int file = -1;        // used by the thread alone
    DiskReserve reserve;  // likewise
    Counter dropped;
    std::mutex mutex;  // guards what follows
    std::condition_variable changed;
    std::string lines;
    uint64_t dropped_since = 0;  // since the last line that had room
    bool writing = false;
    bool stop = false;
  };

  explicit LogLines(std::shared_ptr<Shared> shared);
  static void Run(Shared& shared);
  static void FollowName(Shared& shared);

  std::shared_ptr<Shared> shared_;
  Thread thread_;
};

// Sets what the default logger leaves out. `loglevel` is the directive's value.
void SetLogLevel(std::string_view loglevel);

// Writes to standard error before the process ends, for a tenth of a second at most.
void SayLast(std::string_view text);

}  // namespace kvorum::server
