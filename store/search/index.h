// SPDX-License-Identifier: Apache-2.0
//
// One node's index of the documents under some prefixes. It is a function of the keys and of the
// log's time, is never saved, and may be dropped at any time.
//
// Each document has a row with all that a query tests. Postings and the tree of numbers only say
// which rows are worth a test. A changed document gets a new row.
//
// A removed row leaves all results at once, but its postings are erased later, because one entry
// can expire a thousand documents. Its number stays taken until then.
#pragma once

#include <absl/container/btree_map.h>
#include <absl/container/btree_set.h>

#include <compare>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/time.h"
#include "store/search/dictionary.h"
#include "store/search/source.h"
#include "store/search/vector_codes.h"

namespace kvorum::store::search {

// A longitude is followed by its latitude.
struct RowNumber {
  double value;
  FieldId field;
};

struct Row {
  std::string key;
  std::vector<TermId> terms;  // in the order of the text, with kNoId after each text
  std::vector<RowNumber> numbers;
  uint64_t fingerprint = 0;
  std::optional<UnixMs> deadline;  // the next one of the key or of a field
  float length = 0;                // its words, each counted with the weight of its field
  uint32_t postings = 0;
};

struct NumberEntry {
  double value;
  RowId row;
  FieldId field;

  friend bool operator<(const NumberEntry& a, const NumberEntry& b) {
    return std::tie(a.field, a.value, a.row) < std::tie(b.field, b.value, b.row);
  }
};

class Index {
 public:
  // A running query. It must do little in these calls, because writes wait for them.
  class Watcher {
   public:
    virtual ~Watcher() = default;
    virtual void TermAdded(TermId id) = 0;
    virtual void RowAdded(RowId id) = 0;
    // The row can still be read.
    virtual void RowRemoved(RowId id) = 0;
    // The index must not be used any more.
    virtual void IndexEnds() = 0;
  };
  struct Failure {
    std::string key;
    Unfit unfit;
  };

  explicit Index(std::shared_ptr<const Schema> schema);
  Index(const Index&) = delete;
  Index& operator=(const Index&) = delete;
  ~Index() { EndWatchers(); }

  // Makes the key's row agree with `record`, which may be null. False: that would take the index
  // beyond `most_bytes`, and it may only be destroyed.
  [[nodiscard]] bool Update(std::string_view key, const Record* record, UnixMs now,
                            size_t most_bytes, Work& work);
  // The row with the earliest deadline, if any has one. After that time, it needs an update.
  [[nodiscard]] const Row* FirstToExpire() const {
    return deadlines_.empty() ? nullptr : &rows_[deadlines_.begin()->second];
  }
  [[nodiscard]] bool has_garbage() const { return !removed_.empty(); }
  void CollectOneRow(Work& work);

  void Watch(Watcher& watcher) { watchers_.push_back(&watcher); }
  void Unwatch(Watcher& watcher) { std::erase(watchers_, &watcher); }
  void EndWatchers();
  // For the end of its life. False: little is left.
  bool DestroySome(Work& work);

  // --- For queries.
  [[nodiscard]] const Schema& schema() const { return *schema_; }
  [[nodiscard]] const Dictionary& dictionary() const { return dictionary_; }
  // The rows of fit documents.
  [[nodiscard]] const Bits& live() const { return live_; }
  [[nodiscard]] RowId end_of_rows() const { return rows_.end(); }
  [[nodiscard]] const Row& row(RowId id) const { return rows_[id]; }
  [[nodiscard]] std::optional<RowId> FindRow(std::string_view key) const;
  [[nodiscard]] const absl::btree_set<NumberEntry>& numbers() const { return numbers_; }
  [[nodiscard]] const VectorCodes& vectors(FieldId field) const { return *vectors_[field]; }

  [[nodiscard]] size_t documents() const { return documents_; }
  [[nodiscard]] size_t failures() const { return by_key_.size() - documents_; }
  [[nodiscard]] const std::optional<Failure>& last_failure() const { return last_failure_; }
  // Of the unfit documents that exceed a limit, the one with the first key. Null: there is none.
  [[nodiscard]] const std::pair<const std::string_view, Unfit>* FirstBeyondLimit() const {
    return beyond_limit_.empty() ? nullptr : &*beyond_limit_.begin();
  }
  // Of the rows. 0: there is no word.
  [[nodiscard]] double MeanLength() const;
  [[nodiscard]] size_t postings() const { return postings_; }
  // An estimate, without removed rows.
  [[nodiscard]] size_t bytes() const { return row_bytes_ + vector_bytes_ + dictionary_.bytes(); }
  [[nodiscard]] size_t vector_bytes() const { return vector_bytes_; }
  [[nodiscard]] size_t garbage_bytes() const { return garbage_bytes_; }

 private:
  void SetDeadline(RowId id, std::optional<UnixMs> deadline);
  void Remove(RowId id);
  bool Fill(RowId id, size_t most_bytes, Work& work);
  bool AddTexts(RowId id, FieldId field, size_t most_bytes, Work& work);
  void AddTerm(RowId id, FieldId field, bool stems, Work& work);

  std::shared_ptr<const Schema> schema_;
  Dictionary dictionary_;
  Slots<Row> rows_;
  Bits live_;
  absl::btree_map<Name, RowId> by_key_;  // unfit documents too
  absl::btree_set<std::pair<UnixMs, RowId>> deadlines_;
  absl::btree_set<NumberEntry> numbers_;
  std::vector<std::unique_ptr<VectorCodes>> vectors_;  // by field
  std::deque<RowId> removed_;
  std::vector<Watcher*> watchers_;
  std::optional<Failure> last_failure_;
  size_t documents_ = 0;
  absl::btree_map<std::string_view, Unfit> beyond_limit_;
  __uint128_t length_ = 0;  // of all rows, in fixed point, so that a removal leaves no trace
  size_t postings_ = 0;
  size_t row_bytes_ = 0;
  size_t vector_bytes_ = 0;
  size_t garbage_bytes_ = 0;
  // Of the document that is being added.
  std::vector<FieldValues> values_;
  std::vector<TermId> terms_;
  std::string word_;
};

}  // namespace kvorum::store::search
