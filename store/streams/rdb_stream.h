// SPDX-License-Identifier: Apache-2.0
//
// Writes a stream as an RDB value, a slice at a time. rdb_stream.cc describes the format.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "store/rdb/rdb_value_writer.h"
#include "store/streams/stream_value.h"

namespace kvorum::store {

class RdbStreamSlices final : public RdbValueWriter {
 public:
  // The stream must outlive this object, and must not change.
  explicit RdbStreamSlices(const StreamValue& stream) : stream_(stream), groups_(stream.Groups()) {}

  [[nodiscard]] RdbType type() const override { return RdbType::kStreamListpacks2; }
  bool Next(size_t budget, std::string& out) override;

 private:
  enum class Stage : uint8_t { kBegin, kBlocks, kGroup, kPending, kConsumer, kOwned, kEnd };

  // Each appends one piece of bounded size, and chooses the next stage.
  void AppendBlock(std::string& out);
  void AppendNumbers(std::string& out);
  void AppendGroup(std::string& out);
  void AppendPending(std::string& out);
  void AppendConsumer(std::string& out);
  void AppendOwned(std::string& out);

  [[nodiscard]] const StreamValue::Group& group() const { return groups_[group_]; }

  const StreamValue& stream_;
  std::vector<StreamValue::Group> groups_;
  std::vector<StreamValue::Consumer> consumers_;  // of group()
  size_t group_ = 0;
  size_t consumer_ = 0;
  // Whose pending entries kOwned lists under the current consumer, from the back.
  std::vector<StreamValue::Consumer> owners_;
  Stage stage_ = Stage::kBegin;
  StreamId next_;  // where the stage continues; 0-0 between stages
};

}  // namespace kvorum::store
