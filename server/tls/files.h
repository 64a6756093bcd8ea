// SPDX-License-Identifier: Apache-2.0
//
// The contents of the files that the settings name. They are read first and parsed later, so what
// was compared is what gets used, however the files change meanwhile.
#pragma once

#include <map>
#include <string>

#include "base/status.h"
#include "server/tls/settings.h"

namespace kvorum::server {

struct TlsFiles {
  std::string chain;
  std::string key;
  std::map<std::string, std::string> authorities;  // by path

  friend bool operator==(const TlsFiles&, const TlsFiles&) = default;
};

Result<TlsFiles> ReadTlsFiles(const TlsSettings& settings);

}  // namespace kvorum::server
