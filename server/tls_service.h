// SPDX-License-Identifier: Apache-2.0
//
// TLS in a server's process: the certificates and when they are read again, the greeter, and what
// people learn of both.
#pragma once

#include "base/status.h"
#include "base/time.h"
#include "metrics/catalog.h"
#include "metrics/http_endpoint.h"
#include "server/config/config.h"
#include "server/net/tls_greeter.h"
#include "server/net/worker_thread.h"
#include "server/tls/certificates.h"

namespace kvorum::server {

// The main thread.
class TlsService {
 public:
  explicit TlsService(const Config& config) : config_(config) {}

  // Reads the certificates, and starts the greeter.
  Status Start();
  [[nodiscard]] TlsGreeter& greeter() { return greeter_; }
  [[nodiscard]] const Certificates& certificates() const { return certificates_; }
  // Makes the endpoint speak HTTPS, if metrics-tls says so.
  void Protect(metrics::HttpEndpoint& endpoint) const;
  void AddSeries(metrics::Catalog& catalog) const;

  // Call it a few times a second. Logs refused clients, and has the worker look at the files.
  void Tend(WorkerThread& worker);
  void RenewSoon() { told_to_renew_ = true; }

 private:
  void Report(const Certificates::Renewal& renewal) const;

  const Config& config_;
  Certificates certificates_;
  TlsGreeter greeter_{certificates_};
  std::string trusted_;     // the CAs that were last logged
  std::string peer_fault_;  // the one that was last logged
  std::string expired_;     // the certificates that were last logged
  Micros looked_at_ = 0;
  bool told_to_renew_ = false;
  bool renewing_ = false;
};

}  // namespace kvorum::server
