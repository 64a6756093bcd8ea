// SPDX-License-Identifier: Apache-2.0
#include "server/tls/certificates.h"

#include <utility>

namespace kvorum::server {

std::shared_ptr<const Certificates::Loaded> Certificates::InForce() const {
  const std::lock_guard lock(mutex_);
  KV_CHECK(loaded_ != nullptr);
  return loaded_;
}

TlsFacts Certificates::facts() const {
  const std::lock_guard lock(mutex_);
  TlsFacts facts = loaded_ == nullptr ? TlsFacts() : loaded_->context.facts();
  facts.reload_failed = reload_failed_;
  return facts;
}

Status Certificates::Use(const TlsSettings& settings) {
  const Result<TlsFiles> files = ReadTlsFiles(settings);
  if (!files.ok()) return files.status();
  const Result<TlsContext> context = TlsContext::ForServer(settings, files.value());
  if (!context.ok()) return context.status();
  auto next = std::make_shared<const Loaded>(Loaded{settings, files.value(), context.value()});
  const std::lock_guard lock(mutex_);
  loaded_.swap(next);
  reload_failed_ = false;
  return Status::Ok();
}

Result<bool> Certificates::TryRenewal() {
  const std::shared_ptr<const Loaded> old = InForce();
  const Result<TlsFiles> files = ReadTlsFiles(old->settings);
  if (!files.ok()) return files.status();
  if (files.value() == old->files) return false;
  const Result<TlsContext> context = TlsContext::ForServer(old->settings, files.value());
  if (!context.ok()) return context.status();
  auto next = std::make_shared<const Loaded>(Loaded{old->settings, files.value(), context.value()});
  const std::lock_guard lock(mutex_);
  if (loaded_ != old) return false;  // Use has brought newer settings meanwhile
  loaded_.swap(next);
  return true;
}

Certificates::Renewal Certificates::Renew() {
  const Result<bool> renewed = TryRenewal();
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
