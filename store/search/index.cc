// SPDX-License-Identifier: Apache-2.0
#include "store/search/index.h"

#include <xxhash.h>

#include <algorithm>

#include "base/deduct.h"

namespace kvorum::store::search {
namespace {

constexpr size_t kPostingBytes = 6;
constexpr size_t kNumberBytes = sizeof(RowNumber) + 22;
constexpr size_t kKeptScratchBytes = size_t{16} << 10;

constexpr double kLengthUnits = 1 << 20;

__uint128_t LengthInUnits(const Row& row) {
  return static_cast<__uint128_t>(static_cast<double>(row.length) * kLengthUnits);
}

Name NameOfKey(std::string_view key) { return {XXH3_64bits(key.data(), key.size()), key}; }

// With its entries in the trees.
size_t BytesOfRow(const Row& row) {
  return sizeof(Row) + 64 + row.key.size() + row.terms.size() * sizeof(TermId) +
         row.postings * kPostingBytes + row.numbers.size() * kNumberBytes;
}

std::optional<UnixMs> DeadlineAfter(UnixMs now, const Record& record, const Source& source) {
  std::optional<UnixMs> next = record.deadline();
  const auto consider = [&next](std::optional<UnixMs> deadline) {
    if (deadline && (!next || *deadline < *next)) next = deadline;
  };
  const std::optional<UnixMs> of_field = record.collection()->NextDeadline();
  if (of_field && *of_field <= now) {
    source.hash()->ForEach(now, [&](const HashField& field) { consider(field.deadline); });
  } else {
    consider(of_field);
  }
  return next;
}

}  // namespace

Index::Index(std::shared_ptr<const Schema> schema)
    : schema_(std::move(schema)), dictionary_(*schema_) {
  for (const Field& field : schema_->fields) {
    const bool has_codes = field.type == FieldType::kVector;
    vectors_.push_back(has_codes ? std::make_unique<VectorCodes>(field.vector) : nullptr);
  }
}

double Index::MeanLength() const {
  return length_ == 0
             ? 0
             : static_cast<double>(length_) / kLengthUnits / static_cast<double>(documents_);
}

std::optional<RowId> Index::FindRow(std::string_view key) const {
  const auto found = by_key_.find(NameOfKey(key));
  return found == by_key_.end() ? std::nullopt : std::optional(found->second);
}

bool Index::Update(std::string_view key, const Record* record, UnixMs now, size_t most_bytes,
                   Work& work) {
  work += 2 * kLookupWork;
  std::optional<Source> source = Source::Of(*schema_, record, now);
  const uint64_t fingerprint = source ? record->collection()->Fingerprint() : 0;
  const std::optional<UnixMs> deadline =
      source ? DeadlineAfter(now, *record, *source) : std::nullopt;
  if (const std::optional<RowId> old = FindRow(key)) {
    // An expired field is absent although the hash still has it.
    const bool is_due = rows_[*old].deadline && *rows_[*old].deadline <= now;
    if (source && rows_[*old].fingerprint == fingerprint && !is_due) {
      SetDeadline(*old, deadline);
      return true;
    }
    Remove(*old);
  }
  if (!source) return true;
  const std::optional<Unfit> unfit = source->ReadAll(values_);
  work += source->work();
  const RowId id = rows_.Take();
  Row& row = rows_[id];
  row.key = key;
  row.fingerprint = fingerprint;
  by_key_.emplace(NameOfKey(row.key), id);
  SetDeadline(id, deadline);
  if (unfit) last_failure_ = {std::string(key.substr(0, kMaxNameBytes)), *unfit};
  if (unfit && unfit->ExceedsLimit()) beyond_limit_.emplace(row.key, *unfit);
  if (!unfit && !Fill(id, most_bytes, work)) return false;
  row_bytes_ += BytesOfRow(row);
  if (source->work() > static_cast<Work>(kKeptScratchBytes / 8)) {
    values_ = std::vector<FieldValues>();
    terms_ = std::vector<TermId>();
    word_.shrink_to_fit();
  }
  // Only now, so that the terms which the old row shares with the new one survive.
  for (const size_t before = garbage_bytes_;
       has_garbage() && before - garbage_bytes_ < BytesOfRow(row);)
    CollectOneRow(work);
  return bytes() <= most_bytes;
}

void Index::SetDeadline(RowId id, std::optional<UnixMs> deadline) {
  const std::optional<UnixMs> old = std::exchange(rows_[id].deadline, deadline);
  if (old == deadline) return;
  if (old) deadlines_.erase({*old, id});
  if (deadline) deadlines_.emplace(*deadline, id);
}

bool Index::Fill(RowId id, size_t most_bytes, Work& work) {
  Row& row = rows_[id];
  terms_.clear();
  for (size_t i = 0; i < values_.size(); ++i) {
    const auto field = static_cast<FieldId>(i);
    const Field& spec = schema_->fields[field];
    const Vector& numbers = values_[field].numbers;
    if (!values_[field].is_present && spec.indexes_missing) {
      word_.clear();
      AddTerm(id, MissingField(field), /*stems=*/false, work);
    }
    if (spec.is_indexed && !AddTexts(id, field, most_bytes, work)) return false;
    if (numbers.empty()) continue;
    if (spec.type == FieldType::kVector) {
      vectors_[field]->Add(id, numbers);
      vector_bytes_ += vectors_[field]->bytes_per_vector();
      work += kLookupWork + 4 * std::ssize(numbers);
      continue;
    }
    if (bytes() + (row.numbers.size() + numbers.size()) * kNumberBytes > most_bytes) return false;
    for (const double value : numbers) {
      row.numbers.push_back({value, field});
      if (spec.type == FieldType::kNumeric) numbers_.insert({value, id, field});
      work += kLookupWork;
    }
  }
  row.terms = terms_;
  live_.Add(id);
  ++documents_;
  length_ += LengthInUnits(row);
  postings_ += row.postings;
  for (Watcher* const watcher : watchers_) watcher->RowAdded(id);
  return true;
}

bool Index::AddTexts(RowId id, FieldId field, size_t most_bytes, Work& work) {
  const Field& spec = schema_->fields[field];
  const bool is_text = spec.type == FieldType::kText;
  const auto add = [&] {
    AddTerm(id, field, is_text && spec.stems, work);
    // The list of terms exists twice, and the first one doubles when it grows.
    return bytes() + terms_.size() * (3 * sizeof(TermId) + kPostingBytes) <= most_bytes;
  };
  double words = 0;
  for (std::string_view text : values_[field].texts) {
    if (is_text) {
      word_.clear();
      if (text.empty() && spec.indexes_empty && !add()) return false;
      for (WordReader reader(text); reader.Next(word_);) {
        if (schema_->IsStopWord(word_)) continue;
        ++words;
        if (!add()) return false;
      }
      terms_.push_back(kNoId);
      continue;
    }
    for (size_t end = 0; end != std::string_view::npos; text.remove_prefix(end + 1)) {
      end = spec.separator ? text.find(*spec.separator) : std::string_view::npos;
      word_ = Trimmed(text.substr(0, end));
      spec.is_case_sensitive ? Compose(word_) : Fold(word_);
      if ((!word_.empty() || spec.indexes_empty) && !add()) return false;
    }
  }
  rows_[id].length += static_cast<float>(words * spec.weight);
  return true;
}

void Index::AddTerm(RowId id, FieldId field, bool stems, Work& work) {
  const Dictionary::Posted posted = dictionary_.Post(field, word_, stems, id);
  // A repeated tag counts once.
  if (posted.is_new_row || schema_->fields[field].type == FieldType::kText)
    terms_.push_back(posted.id);
  if (posted.is_new_row) ++rows_[id].postings;
  work += (posted.is_new_term ? 3 : 1) * kLookupWork + std::ssize(word_);
  if (!posted.is_new_term) return;
  for (Watcher* const watcher : watchers_) watcher->TermAdded(posted.id);
}

void Index::Remove(RowId id) {
  const Row& row = rows_[id];
  if (live_.Has(id)) {
    for (Watcher* const watcher : watchers_) watcher->RowRemoved(id);
    live_.Remove(id);
    Deduct(documents_, 1);
    length_ -= LengthInUnits(row);
    Deduct(postings_, row.postings);
  } else {
    beyond_limit_.erase(row.key);
  }
  for (const auto& codes : vectors_) {
    if (codes != nullptr && codes->Remove(id)) Deduct(vector_bytes_, codes->bytes_per_vector());
  }
  SetDeadline(id, std::nullopt);
  const size_t erased = by_key_.erase(NameOfKey(row.key));
  Deduct(row_bytes_, BytesOfRow(row));
  KV_CHECK(erased == 1 && documents_ <= by_key_.size());
  KV_CHECK(!by_key_.empty() ||
           (row_bytes_ + vector_bytes_ + length_ + postings_ == 0 && deadlines_.empty()));
  garbage_bytes_ += BytesOfRow(row);
  removed_.push_back(id);
}

void Index::CollectOneRow(Work& work) {
  const RowId id = removed_.front();
  removed_.pop_front();
  const Row& row = rows_[id];
  for (const TermId term : row.terms) dictionary_.Unpost(term, id);
  for (const RowNumber& number : row.numbers) numbers_.erase({number.value, id, number.field});
  work += (1 + std::ssize(row.terms) + std::ssize(row.numbers)) * kLookupWork;
  Deduct(garbage_bytes_, BytesOfRow(row));
  rows_.Release(id);
  KV_CHECK(has_garbage() == (garbage_bytes_ > 0));
  KV_CHECK(has_garbage() || !by_key_.empty() || (bytes() == 0 && numbers_.empty()));
}

void Index::EndWatchers() {
  for (Watcher* const watcher : std::exchange(watchers_, {})) watcher->IndexEnds();
}

bool Index::DestroySome(Work& work) {
  work += kLookupWork;
  return EraseSome(by_key_) || EraseSome(deadlines_) || EraseSome(numbers_) ||
         dictionary_.DestroySome() || rows_.DestroyLast() ||
         std::ranges::any_of(vectors_, [&work](const auto& codes) {
           constexpr Work kChunkWork = 5000;
           const bool frees = codes != nullptr && codes->DestroySome();
           work += frees ? kChunkWork : 0;
           return frees;
         });
}

}  // namespace kvorum::store::search
