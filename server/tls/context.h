// SPDX-License-Identifier: Apache-2.0
//
// Certificate, key, authorities and options, checked and ready for connections. A context never
// changes: new files make a new one. Cached sessions and the keys of tickets end with the old
// context, so a client of an authority that was removed cannot resume its session.
#pragma once

#include <openssl/types.h>

#include <memory>

#include "base/status.h"
#include "server/tls/files.h"
#include "server/tls/settings.h"

namespace kvorum::server {

// Copies share one context. Any thread.
class TlsContext {
 public:
  // An error names the file and the reason.
  static Result<TlsContext> ForServer(const TlsSettings& settings, const TlsFiles& files);
  // Reads the files. A client needs no certificate. Without authorities it believes the system's.
  static Result<TlsContext> ForClient(const TlsSettings& settings);

  [[nodiscard]] SSL_CTX* get() const { return context_.get(); }
  [[nodiscard]] const TlsFacts& facts() const { return facts_; }

 private:
  TlsContext();
  Status Fill(const TlsSettings& settings, const TlsFiles& files);

  std::shared_ptr<SSL_CTX> context_;
  TlsFacts facts_;
};

// After a server's handshake: whether the client's certificate, or a CA above it, has expired since
// the session was verified.
[[nodiscard]] bool ClientChainHasExpired(const SSL* ssl);

}  // namespace kvorum::server
