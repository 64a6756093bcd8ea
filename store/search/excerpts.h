// SPDX-License-Identifier: Apache-2.0
//
// HIGHLIGHT and SUMMARIZE of FT.SEARCH. They read the stored text, so the index needs no offsets.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "store/search/arguments.h"
#include "store/search/matcher.h"

namespace kvorum::store::search {

class Excerpts {
 public:
  // False: the next argument is neither of the two.
  bool TakeOption(Arguments& in, const Schema& schema);
  [[nodiscard]] bool is_wanted() const { return !fields_.empty(); }

  // For the text of a hash's field, or of a path. Nothing: it is returned as it is.
  [[nodiscard]] std::optional<std::string> Of(std::string_view identifier, std::string_view text,
                                              const Index& index, const Matcher& matcher,
                                              Slice& slice) const;

 private:
  struct Treatment {
    std::vector<FieldId> fields;  // with this identifier
    bool marks = false;
    bool summarizes = false;
  };
  struct Word {
    std::string_view text;
    TermId sought;  // kNoId: the query does not look for it
  };
  using Words = std::span<const Word>;

  void TakeFields(Arguments& in, const Schema& schema, bool Treatment::* flag);
  [[nodiscard]] std::vector<Words> BestFragments(Words words) const;
  // The words lie within the text.
  void Append(std::string_view text, Words words, bool marks, std::string& out) const;

  absl::flat_hash_map<std::string, Treatment> fields_;  // by identifier
  std::string open_ = "<b>";
  std::string close_ = "</b>";
  std::string separator_ = "... ";
  size_t most_fragments_ = 3;
  size_t fragment_words_ = 20;
};

}  // namespace kvorum::store::search
