// SPDX-License-Identifier: Apache-2.0
//
// The queue of the audit log, and the thread that writes it. The reactor never waits for the file.
//
//   less than half full             requests run
//   half full, and the file works   the sink is congested, so requests stall and nothing is lost
//   the file fails or blocks        requests run, and events that find no room are dropped
//
// The thread numbers the lines, including those that are lost. Only it knows what has reached the
// file, so it can follow each gap in the numbers with a `dropped` line of exactly that count.
#pragma once

#include <memory>
#include <string_view>

#include "base/stats.h"
#include "base/status.h"
#include "base/thread.h"
#include "server/config/config.h"
#include "server/net/disk_reserve.h"
#include "server/node/context/seams.h"

namespace kvorum::server {

// The reactor's thread. Any thread may read the counters.
class AuditFile final : public AuditSink {
 public:
  AuditFile(const Config& config, const DiskReserve& reserve);
  // Waits at most a second for the remaining events.
  ~AuditFile() override;
  AuditFile(const AuditFile&) = delete;
  AuditFile& operator=(const AuditFile&) = delete;

  // Finds most errors of Open without creating the file, for --check-config.
  static Status Check(const Config& config);
  // Does nothing without audit-file.
  Status Open();
  // Starts the thread, once the node has its id. Does nothing without audit-file.
  Status Start();
  [[nodiscard]] AuditSink* IfWanted() { return config_.audit_file.empty() ? nullptr : this; }
  // Tells the server log when the file begins to fail and when it works again. Call it regularly.
  void ReportErrors();

  void Append(UnixMs at, std::string_view fields) override;
  [[nodiscard]] bool IsCongested() const override;
  [[nodiscard]] bool IsFailing() const override { return is_failing_; }
  [[nodiscard]] const Counter& written() const;
  [[nodiscard]] const Counter& dropped() const;

 private:
  struct Shared;
  class Writer;

  const Config& config_;
  std::shared_ptr<Shared> shared_;  // outlives this object if the thread hangs in a write
  Thread thread_;
  bool is_failing_ = false;
  bool is_unrotated_ = false;
};

}  // namespace kvorum::server
