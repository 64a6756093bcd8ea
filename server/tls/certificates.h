// SPDX-License-Identifier: Apache-2.0
//
// The server's context that is in force, and its renewal. A new context is built and checked as a
// whole before it takes the place of the old one. So files that are half written change nothing.
// Open connections keep the context that they began with.
//
// Peer links have contexts of their own. Unless they verify certificates, they work with any. Files
// that they cannot use are then no error, and they present another certificate.
#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "base/stats.h"
#include "base/status.h"
#include "server/tls/context.h"
#include "server/tls/peer_session.h"

namespace kvorum::server {

// Any thread.
class Certificates {
 public:
  // Reads the files of these settings. After an error, all stays as it was.
  Status Use(const NodeTls& settings, PeerTls mode);

  struct Renewal {
    bool renewed = false;
    std::string fault;  // only the first time that it is found
  };
  // Reads the same files again, and takes them if their contents differ. One caller at a time.
  Renewal Renew(PeerTls mode);

  // Needs a successful Use with a TLS port.
  [[nodiscard]] TlsContext context() const { return *InForce()->context; }
  [[nodiscard]] PeerContexts::Shared peer_contexts() const;
  [[nodiscard]] TlsFacts facts() const;
  [[nodiscard]] const Counter& renewals() const { return renewals_; }
  [[nodiscard]] const Counter& failures() const { return failures_; }

 private:
  struct Files {
    TlsFiles server;
    TlsFiles client;
    std::string fault;  // in reading a file that only peer links need

    friend bool operator==(const Files&, const Files&) = default;
  };
  struct Loaded {
    NodeTls settings;
    Files files;
    std::optional<TlsContext> context;
    PeerContexts::Shared peers;  // null: they use a generated certificate
    std::string peer_fault;
  };

  [[nodiscard]] std::shared_ptr<const Loaded> InForce() const;
  static Result<Files> Read(const NodeTls& settings);
  Result<std::shared_ptr<const Loaded>> Load(const NodeTls& settings, const Files& files,
                                             PeerTls mode) const;
  Result<bool> TryRenewal(PeerTls mode);

  mutable std::mutex mutex_;  // guards loaded_ only
  std::shared_ptr<const Loaded> loaded_ = std::make_shared<Loaded>();
  std::string last_fault_;
  std::atomic<bool> reload_failed_ = false;
  Counter renewals_;
  Counter failures_;
};

}  // namespace kvorum::server
