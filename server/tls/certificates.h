// SPDX-License-Identifier: Apache-2.0
//
// The server's context that is in force, and its renewal. A new context is built and checked as a
// whole before it takes the place of the old one. So files that are half written change nothing.
// Open connections keep the context that they began with.
#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <string>

#include "base/stats.h"
#include "base/status.h"
#include "server/tls/context.h"

namespace kvorum::server {

// Any thread.
class Certificates {
 public:
  // Reads the files of these settings. After an error, all stays as it was.
  Status Use(const TlsSettings& settings);

  struct Renewal {
    bool renewed = false;
    std::string fault;  // only the first time that it is found
  };
  // Reads the same files again, and takes them if their contents differ. One caller at a time.
  Renewal Renew();

  // Needs a successful Use.
  [[nodiscard]] TlsContext context() const { return InForce()->context; }
  [[nodiscard]] TlsFacts facts() const;
  [[nodiscard]] const Counter& renewals() const { return renewals_; }
  [[nodiscard]] const Counter& failures() const { return failures_; }

 private:
  struct Loaded {
    TlsSettings settings;
    TlsFiles files;
    TlsContext context;
  };

  [[nodiscard]] std::shared_ptr<const Loaded> InForce() const;
  Result<bool> TryRenewal();

  mutable std::mutex mutex_;  // guards loaded_ only
  std::shared_ptr<const Loaded> loaded_;
  std::string last_fault_;
  std::atomic<bool> reload_failed_ = false;
  Counter renewals_;
  Counter failures_;
};

}  // namespace kvorum::server
