// SPDX-License-Identifier: Apache-2.0
//
// In a restored cluster, deadlines are compared with the moment of the restored state until an
// operator sends RAFT RESUME-EXPIRY. Otherwise the first entry would remove every key whose
// deadline has passed since.
#pragma once

#include <string>
#include <string_view>

#include "base/coding.h"
#include "base/time.h"

namespace kvorum::store {

struct ExpiryHold {
  UnixMs at = 0;

  [[nodiscard]] bool active() const { return at != 0; }
  void Save(std::string& out) const { PutFixed(out, at); }
  [[nodiscard]] bool Load(std::string_view bytes) {
    Reader in(bytes);
    at = in.Fixed<UnixMs>();
    return in.Done() && at > 0;
  }
};

}  // namespace kvorum::store
