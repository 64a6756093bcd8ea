// SPDX-License-Identifier: Apache-2.0
//
// MAXLEN and MINID of XADD and XTRIM. With '~' Redis removes whole nodes of its tree. A node has at
// most stream-node-max-entries entries and stream-node-max-bytes bytes. Here the entries are cut
// into such nodes, too, from the oldest one on, whenever a stream is trimmed. So replicas agree,
// whatever their trees look like.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "store/command/call.h"
#include "store/command/options.h"
#include "store/streams/entry_references.h"
#include "store/streams/stream_value.h"

namespace kvorum::store {

class StreamTrim {
 public:
  // Whether the current word was MAXLEN, MINID, LIMIT or one of References.
  bool Take(Options& options, FeatureLevel level);
  // Call it after the last option. In its stream for replicas, Redis turns "~" into "=" and leaves
  // LIMIT there, without effect.
  void Check(Options& options, bool imports) const;
  [[nodiscard]] bool given() const { return maxlen_.has_value() || minid_.has_value(); }
  // Call it before the stream is edited. False: the error was written.
  [[nodiscard]] bool Reserve(Call& call, const StreamValue* stream) const;
  // Also tells listeners and replicas. Returns how many entries were removed.
  size_t Apply(Call& call, StreamValue& stream) const;
  // See CommandRow::key_effects.
  void AddEffect(const Call& call, KeyEffects& effects) const;

 private:
  [[nodiscard]] size_t ByNodes(const Call& call, const StreamValue& stream, size_t count) const;
  [[nodiscard]] size_t MostLooks(const Call& call, const StreamValue& stream, size_t count) const;
  size_t TrimAcknowledged(Call& call, StreamValue& stream, size_t count) const;

  std::optional<uint64_t> maxlen_;
  std::optional<StreamId> minid_;
  std::optional<int64_t> limit_;
  std::optional<References> references_;
  bool about_ = false;  // '~'
};

}  // namespace kvorum::store
