// SPDX-License-Identifier: Apache-2.0
#include "server/tls_service.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <ctime>
#include <memory>
#include <utility>

#include <limits>
#include "base/time_text.h"
#include "server/net/clocks.h"

namespace kvorum::server {
namespace {

class HttpsStream final : public metrics::HttpStream {
 public:
  HttpsStream(const TlsContext& context, int socket)
      : channel_(TlsChannel::FromAnybody(context, socket)) {}
  ~HttpsStream() override { channel_->SayGoodbye(); }

  ssize_t Receive(std::string& to) override {
    return channel_->Receive(metrics::HttpEndpoint::kMaxRequestBytes, to);
  }
  ssize_t Send(std::string_view bytes) override { return channel_->Send(bytes); }
  [[nodiscard]] bool WantsToWrite() const override { return channel_->has_unsent(); }

 private:
  std::unique_ptr<TlsChannel> channel_;
};

double SecondsLeft(const CertificateFacts& certificate) {
  if (certificate.serial.empty()) return std::numeric_limits<double>::infinity();
  return static_cast<double>(certificate.expires_s - std::time(nullptr));
}

// Empty while all certificates are valid.
std::string ExpiredCertificates(const TlsFacts& facts) {
  std::string list;
  for (const auto& [name, certificate] :
       {std::pair("tls-cert-file", &facts.own), std::pair("tls-client-cert-file", &facts.client),
        std::pair("a CA", &facts.authority)}) {
    if (SecondsLeft(*certificate) > 0) continue;
    list += fmt::format("{}{} at {}", list.empty() ? "" : ", ", name,
                        TimeText(certificate->expires_s * 1000));
  }
  return list;
}

}  // namespace

Status TlsService::Start() {
  looked_at_ = BootMicros();
  const Status status = certificates_.Use(NodeTlsOf(config_), config_.peer_tls);
  if (!status.ok()) return {status.code(), "TLS: " + status.message()};
  return config_.UsesGreeter() ? greeter_.Start() : Status::Ok();
}

void TlsService::Protect(metrics::HttpEndpoint& endpoint) const {
  if (!config_.metrics_tls) return;
  endpoint.WrapWith([this](int socket) {
    return std::make_unique<HttpsStream>(certificates_.context(), socket);
  });
}

void TlsService::AddSeries(metrics::Catalog& catalog) const {
  catalog.AddGauge(
      "kvorum_tls_certificate_expiry_seconds",
      "Seconds until this node's certificate, or one in its chain, expires. +Inf if there is none.",
      [this] {
        const TlsFacts facts = certificates_.facts();
        return std::min(SecondsLeft(facts.own), SecondsLeft(facts.client));
      });
  catalog.AddGauge("kvorum_tls_authority_expiry_seconds",
                   "Seconds until the first CA certificate for client authentication expires. +Inf "
                   "if there is none.",
                   [this] { return SecondsLeft(certificates_.facts().authority); });
  catalog.Add("kvorum_tls_reloads_total", "Successful reloads of changed certificate files.",
              certificates_.renewals());
  catalog.Add("kvorum_tls_reload_failures_total", "Failed reloads of changed certificate files.",
              certificates_.failures());
  catalog.Add("kvorum_tls_handshakes_total", "Completed TLS handshakes with clients.",
              greeter_.handshakes());
  catalog.Add("kvorum_tls_handshake_failures_total",
              "TLS handshakes with clients that failed or timed out.", greeter_.failures());
  catalog.AddGauge("kvorum_tls_handshakes_pending", "Client TLS handshakes in progress.",
                   [this] { return static_cast<double>(greeter_.held()); });
}

void TlsService::Tend(WorkerThread& worker) {
  for (const std::string& line : greeter_.TakeComplaints()) spdlog::warn("{}", line);
  if (config_.tls.cert_file.empty()) return;
  TlsFacts facts = certificates_.facts();
  if (std::exchange(peer_fault_, facts.peer_fault) != facts.peer_fault && !peer_fault_.empty())
    spdlog::warn("peer links fall back to tls-cert-file, or else to a generated certificate: {}",
                 peer_fault_);
  const std::string expired = ExpiredCertificates(facts);
  if (std::exchange(expired_, expired) != expired && !expired.empty())
    spdlog::warn("expired TLS certificates: {}. New connections that verify them fail", expired);
  if (facts.trusted != trusted_) {
    trusted_ = std::move(facts.trusted);
    spdlog::info("TLS trusts these CAs: {}", trusted_.empty() ? "none" : trusted_);
  }
  const Micros now = BootMicros();
  const Micros every = Micros{config_.tls_reload_s} * 1'000'000;
  const bool due = told_to_renew_ || (every != 0 && now - looked_at_ >= every);
  if (!due || renewing_) return;
  looked_at_ = now;
  told_to_renew_ = false;
  renewing_ = true;
  const auto renewal = std::make_shared<Certificates::Renewal>();
  worker.Run([this, renewal, mode = config_.peer_tls] { *renewal = certificates_.Renew(mode); },
             [this, renewal] {
               renewing_ = false;
               Report(*renewal);
             });
}

// The first words are Valkey's, for those who search logs for them.
void TlsService::Report(const Certificates::Renewal& renewal) const {
  if (renewal.renewed) {
    const CertificateFacts own = certificates_.facts().own;
    spdlog::info("TLS materials reloaded successfully: certificate {}, valid until {}", own.serial,
                 TimeText(own.expires_s * 1000));
  } else if (!renewal.fault.empty()) {
    spdlog::warn("TLS materials not reloaded, the old ones stay in force: {}", renewal.fault);
  } else {
    spdlog::debug("TLS materials unchanged");
  }
}

}  // namespace kvorum::server
