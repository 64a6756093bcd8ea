// SPDX-License-Identifier: Apache-2.0
//
// What a client of `kvorum-tool init --tls` needs.
#pragma once

#include <fstream>
#include <string>

#include "base/status.h"
#include "server/tls/context.h"

namespace kvorum::load {

struct Credentials {
  server::TlsContext tls;
  std::string password;

  static Result<Credentials> Read(const std::string& folder) {
    const auto context = server::TlsContext::ForClient({.cert_file = folder + "/client.crt",
                                                        .key_file = folder + "/client.key",
                                                        .ca_cert_file = folder + "/ca.crt"});
    if (!context.ok()) return context.status();
    std::string line;
    if (!std::getline(std::ifstream(folder + "/password"), line))
      return Status(StatusCode::kInvalid, "cannot read " + folder + "/password");
    return Credentials{context.value(), line};
  }
};

}  // namespace kvorum::load
