// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include "base/time.h"
#include "store/rdb/rdb.h"
#include "store/rdb/rdb_form.h"

namespace kvorum::store {

struct RdbPurpose {
  RdbForm form = RdbForm::kCommon;
  // DUMP leaves out the elements that have expired by then. A file has them all.
  std::optional<UnixMs> now{};
  // A command's output is replicated behaviour.
  FeatureLevel level = kFeatureLevel;
};

// Writes one collection as an RDB value, and can pause.
class RdbValueWriter {
 public:
  virtual ~RdbValueWriter() = default;

  [[nodiscard]] virtual RdbType type() const = 0;
  // Appends about `budget` bytes of the value, without its type. False: they are the last ones.
  virtual bool Next(size_t budget, std::string& out) = 0;
};

// For a value that is its size and then its elements, each as a string.
template <class Value, RdbType kType>
class RdbStringsWriter final : public RdbValueWriter {
 public:
  explicit RdbStringsWriter(const Value& value) : value_(value) {}

  [[nodiscard]] RdbType type() const override { return kType; }
  bool Next(size_t budget, std::string& out) override {
    const size_t begin = out.size();
    if (rank_ == 0) PutRdbLength(out, value_.size());
    for (auto at = value_.At(rank_); !at.AtEnd();) {
      PutRdbString(out, *at);
      at.Next();
      ++rank_;
      if (out.size() - begin >= budget) return !at.AtEnd();
    }
    return false;
  }

 private:
  const Value& value_;
  size_t rank_ = 0;
};

}  // namespace kvorum::store
