// SPDX-License-Identifier: Apache-2.0
#include "server/tls/certificates.h"

#include <ctime>
#include <utility>

#include "base/time_text.h"

namespace kvorum::server {

std::shared_ptr<const Certificates::Loaded> Certificates::InForce() const {
  const std::lock_guard lock(mutex_);
  return loaded_;
}

PeerContexts::Shared Certificates::peer_contexts() const {
  const PeerContexts::Shared peers = InForce()->peers;
  return peers != nullptr ? peers : PeerContexts::SelfSigned();
}

TlsFacts Certificates::facts() const {
  const std::shared_ptr<const Loaded> loaded = InForce();
  const PeerContexts* const peers = loaded->peers.get();
  TlsFacts facts;
  if (loaded->context) {
    facts = loaded->context->facts();
  } else if (peers != nullptr) {
    facts = peers->listener.facts();
  }
  if (peers != nullptr && peers->dialler.get() != peers->listener.get())
    facts.client = peers->dialler.facts().own;
  facts.peer_fault = loaded->peer_fault;
  facts.reload_failed = reload_failed_;
  return facts;
}

Result<Certificates::Files> Certificates::Read(const NodeTls& settings) {
  const Result<TlsFiles> server = ReadTlsFiles(settings.server);
  if (!server.ok() && settings.has_tls_port) return server.status();
  if (!server.ok()) return Files{.fault = server.status().message()};
  if (settings.client.key_file.empty())
    return Files{server.value(), {}, settings.client.cert_file + " has no key file"};
  const Result<TlsFiles> client = settings.client.cert_file == settings.server.cert_file
                                      ? server
                                      : ReadTlsFiles(settings.client);
  return Files{server.value(), client.ok() ? client.value() : TlsFiles(),
               client.status().message()};
}

Result<std::shared_ptr<const Certificates::Loaded>> Certificates::Load(const NodeTls& settings,
                                                                       const Files& files,
                                                                       PeerTls mode) const {
  Loaded next{settings, files};
  if (settings.has_tls_port) {
    const Result<TlsContext> context = TlsContext::ForServer(settings.server, files.server);
    if (!context.ok()) return context.status();
    next.context = context.value();
    // A start accepts such a chain, because clients may know another path to their CA.
    const int64_t until = context.value().facts().own.expires_s;
    if (const int64_t now = std::time(nullptr); until < now && facts().own.expires_s >= now)
      return Status(StatusCode::kInvalid, settings.server.cert_file +
                                              ": an intermediate certificate has expired at " +
                                              TimeText(until * 1000));
  }
  if (!settings.server.cert_file.empty()) {
    const bool verifies = mode == PeerTls::kVerify;
    Result<PeerContexts::Shared> peers =
        files.fault.empty() ? PeerContexts::From(settings, files.server, files.client, verifies)
                            : Status(StatusCode::kIo, files.fault);
    next.peer_fault = peers.status().message();
    if (!peers.ok() && verifies)
      return Status(peers.status().code(), next.peer_fault + " (needed for peer-tls verify)");
    // A bad client certificate must not keep a renewed server certificate from the peers.
    if (!peers.ok() && files.client != files.server)
      peers = PeerContexts::From(settings, files.server, files.server, /*verifies=*/false);
    if (peers.ok()) next.peers = peers.value();
  }
  return std::make_shared<const Loaded>(std::move(next));
}

Status Certificates::Use(const NodeTls& settings, PeerTls mode) {
  const Result<Files> files = Read(settings);
  if (!files.ok()) return files.status();
  auto next = Load(settings, files.value(), mode);
  if (!next.ok()) return next.status();
  const std::lock_guard lock(mutex_);
  loaded_.swap(next.value());
  reload_failed_ = false;
  return Status::Ok();
}

Result<bool> Certificates::TryRenewal(PeerTls mode) {
  const std::shared_ptr<const Loaded> old = InForce();
  const Result<Files> files = Read(old->settings);
  if (!files.ok()) return files.status();
  if (files.value() == old->files) return false;
  auto next = Load(old->settings, files.value(), mode);
  if (!next.ok()) return next.status();
  // Without a TLS port, nothing would be renewed.
  if (const std::string& fault = next.value()->peer_fault; !fault.empty() && !old->context)
    return Status(StatusCode::kInvalid, fault);
  const std::lock_guard lock(mutex_);
  if (loaded_ != old) return false;  // Use has brought newer settings meanwhile
  loaded_.swap(next.value());
  if (!loaded_->peer_fault.empty()) failures_.Add();
  return true;
}

Certificates::Renewal Certificates::Renew(PeerTls mode) {
  const Result<bool> renewed = TryRenewal(mode);
  reload_failed_ = !renewed.ok();
  const std::string before = std::exchange(last_fault_, renewed.status().message());
  if (!renewed.ok()) {
    failures_.Add();
    return {.fault = before == last_fault_ ? "" : last_fault_};
  }
  if (renewed.value()) renewals_.Add();
  return {.renewed = renewed.value()};
}

}  // namespace kvorum::server
