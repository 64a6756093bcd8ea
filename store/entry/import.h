// SPDX-License-Identifier: Apache-2.0
//
// Data of Redis enter through the log, in pieces that the leader proposes
// (server/node/redis_sync/importer.h).
//
//   replicaof     host port [CLUSTER] | NO ONE | ABORT       a client's command
//   import-files  node path
//   import        head steps
//   head        = run varint, number varint, kind u8, offset varint, database u8, text bytes
//   steps       = (place varint, step bytes)*      a step as in EXEC; its place is for errors
//
// A piece counts only if it is the next one of the present run. So none is applied twice, or behind
// a gap, or behind REPLICAOF NO ONE.
//
// From a Redis Cluster, the text of kBegin and kStream is ImportState::masters. A second line, also
// of kCopy, says why the link to one of them is down.
//
// While an import is active, nothing expires and nothing is evicted. The source may have renewed a
// deadline in bytes that have not come yet, and it sends a DEL for each key that it removes.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "store/command/command.h"
#include "store/entry/envelope.h"

namespace kvorum::store {

struct ImportPiece {
  // Append-only.
  enum class Kind : uint8_t {
    kBegin,     // removes all keys and functions
    kCopy,      // steps; `text` names their file
    kStream,    // steps; the data are whole at `offset` of the stream with the id `text`
    kEnd,       // of the files
    kLinkLost,  // `text` says why; the leader tries again
    kFailure,   // `text` says why
  };

  Kind kind = Kind::kBegin;
  std::string text{};
  uint64_t offset = 0;
  uint8_t database = 0;
  std::string steps{};
  std::string warning{};  // for the server log; not in the Raft log

  void AddTo(EnvelopeWriter& writer, uint64_t run, uint64_t number) const;
};

void AppendImportStep(std::string& steps, uint64_t place, uint8_t database, Argv argv);
// Foreign bytes for one line of a log or of INFO: cut, and with '?' for what cannot be printed.
[[nodiscard]] std::string PlainLine(std::string_view bytes, size_t most = 100);

// With several shards, REPLICAOF first goes to each with this argument, which changes nothing.
inline constexpr std::string_view kImportQuestion = "readiness";
// The error for the REPLICAOF `argv` after these replies, or "".
[[nodiscard]] std::string_view ReadinessRefusal(Argv argv, const std::vector<std::string>& answers);

}  // namespace kvorum::store
