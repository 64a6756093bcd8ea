// SPDX-License-Identifier: Apache-2.0
//
// The values of a match that a command can return, or can sort by.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "store/search/matcher.h"
#include "store/search/value.h"

namespace kvorum::store::search {

struct Property {
  enum class Kind : uint8_t {
    kKey,
    kScore,     // `number` is 0, or names one of the further scores of FT.HYBRID
    kWords,     // those that the query has found
    kDistance,  // of the vector clause `number`
    kField,     // the schema's field `number`
    kOther,     // a field or a path outside the schema
  };

  Kind kind = Kind::kOther;
  size_t number = 0;
  std::string identifier{};  // for kOther
  json::Path path{};
  std::string name{};  // in the reply
};

inline constexpr std::string_view kKeyProperty = "__key";
inline constexpr std::string_view kScoreProperty = "__score";

// A name that is no property of the schema or the query stands for a hash's field, or for a path.
// Sets `error`, without a code, if the path is invalid.
[[nodiscard]] Property FindProperty(std::string_view name, const Schema& schema, const Query& query,
                                    std::string& error);

// Turns the text of an array of matches into its first element, which keeps that text for replies.
void UnwrapArray(Value& value);

// Loads the properties of one live row. Valid during one slice.
class Loader {
 public:
  // With `as_arrays`, a JSON value is the text of an array of all its matches.
  Loader(const Index& index, RowId id, double score, Matcher& matcher, bool as_arrays, Slice& slice)
      : index_(index),
        id_(id),
        score_(score),
        matcher_(matcher),
        as_arrays_(as_arrays),
        slice_(slice) {}

  Value Load(const Property& property);
  // A field's first number or text, and the text in lower case if the field is sorted so.
  Value SortValue(const Property& property);
  // The distinct matches of a JSON field, with an array's elements in its place.
  std::vector<Value> Elements(FieldId field);
  [[nodiscard]] bool IsJsonContainer(const Property& property);
  // All fields of a hash, or the whole JSON document under the name "$".
  void LoadAll(absl::FunctionRef<void(std::string_view name, std::string_view value)> visit);
  // The most visits of LoadAll.
  size_t CountOfAll() { return source().hash() == nullptr ? 1 : source().hash()->size(); }

 private:
  Source& source();
  Value LoadStored(std::string_view identifier, const json::Path& path, bool as_arrays);
  Value FoundWords();
  Value ValueOf(json::Node node);
  void Print(json::Node node, std::string& out);

  const Index& index_;
  RowId id_;
  double score_;
  Matcher& matcher_;
  bool as_arrays_;
  Slice& slice_;
  std::optional<Source> source_;
};

}  // namespace kvorum::store::search
