// SPDX-License-Identifier: Apache-2.0
//
// A run travels to its target, and through the target's log, in numbered pieces
// (docs/formats/migration.md). Only the next piece of the present run counts.
#pragma once

#include <cstdint>
#include <string>

namespace kvorum::store {

struct MigrationPiece {
  // Append-only.
  enum class Kind : uint8_t {
    kBegin,  // a RunHeader
    kSteps,  // store/migration/steps.h
    kLast,   // SlotExport::Last
    kAbort,  // ends a run that is not ready. A body says why the job must fail
    kProbe,  // only asks for an acknowledgement, and is never logged
    kDrop,   // ends a run whose range the source has kept. It is never sent
  };

  uint64_t run = 0;
  uint64_t number = 0;
  Kind kind = Kind::kProbe;
  std::string body{};
};

}  // namespace kvorum::store
