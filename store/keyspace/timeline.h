// SPDX-License-Identifier: Apache-2.0
//
// Tells apart clusters that have the same cluster id, so that their archives do not mix
// (docs/formats/archive.md). It is no part of the digest, because no reply depends on it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/coding.h"

namespace kvorum::store {

struct Timeline {
  uint64_t id = 0;        // from the first entry with a seed at kTimelineLevel; 0: none yet
  bool restored = false;  // an archive under this cluster id may belong to the source

  [[nodiscard]] bool exists() const { return id != 0 || restored; }
  void Save(std::string& out) const {
    PutU64(out, id);
    PutU8(out, restored ? 1 : 0);
  }
  [[nodiscard]] bool Load(std::string_view bytes) {
    Reader in(bytes);
    id = in.U64();
    restored = in.U8() != 0;
    return in.Done() && exists();
  }
};

}  // namespace kvorum::store
