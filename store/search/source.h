// SPDX-License-Identifier: Apache-2.0
//
// Reads the fields of an index from a hash or a JSON document. Whether a document is fit for an
// index decides what FT.DROPINDEX ... DD deletes. So it is replicated behaviour, and depends on no
// library.
#pragma once

#include <absl/container/inlined_vector.h>
#include <absl/functional/function_ref.h>

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "store/geo/earth.h"
#include "store/hashes/hash_value.h"
#include "store/json/evaluator.h"
#include "store/keyspace/record.h"
#include "store/search/limits.h"
#include "store/search/schema.h"
#include "store/search/vectors.h"

namespace kvorum::store::search {

struct FieldValues {
  bool is_present = false;
  absl::InlinedVector<std::string_view, 2> texts;
  Vector numbers;  // also a vector's elements, or longitudes and latitudes in turn
};

// Why a document is left out.
struct Unfit {
  FieldId field = 0;
  std::string_view why;

  // Redis would index it.
  [[nodiscard]] bool ExceedsLimit() const;
};

// Of the form "longitude,latitude".
[[nodiscard]] std::optional<Position> ParsePosition(std::string_view text);

// Valid until the database changes.
class Source {
 public:
  // Nothing: the record is null, has expired by `now`, or has another type than the index.
  static std::optional<Source> Of(const Schema& schema, const Record* record, UnixMs now);

  // Reads all fields. `values` is resized, and its memory is reused.
  [[nodiscard]] std::optional<Unfit> ReadAll(std::vector<FieldValues>& values);
  // Returns why the field is unfit, or "".
  [[nodiscard]] std::string_view Read(const Field& field, FieldValues& values);

  // One of these two is null.
  [[nodiscard]] const HashValue* hash() const { return hash_; }
  [[nodiscard]] const json::Document* document() const { return document_; }
  [[nodiscard]] UnixMs now() const { return now_; }
  // For a JSON document. Nothing: the paths have taken too much work.
  [[nodiscard]] std::optional<json::Matches> Find(const json::Path& path);
  // Visits the matches of a field of a fit JSON document, with an array's elements in its place.
  void ForEachElement(const Field& field, absl::FunctionRef<void(json::Node)> visit);
  // The numbers of a field of a fit document, as they are stored.
  [[nodiscard]] std::vector<std::string> DigitsOf(const Field& field);
  // Of all reads so far.
  [[nodiscard]] Work work() const;

 private:
  Source(const Schema& schema, UnixMs now);

  const Schema* schema_;
  UnixMs now_;
  const HashValue* hash_ = nullptr;
  const json::Document* document_ = nullptr;
  json::Evaluator evaluator_;
  size_t bytes_ = 0;
  size_t reads_ = 0;
};

}  // namespace kvorum::store::search
