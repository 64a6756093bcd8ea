// SPDX-License-Identifier: Apache-2.0
#include "store/search/excerpts.h"

#include <absl/container/flat_hash_set.h>

#include <algorithm>
#include <utility>

namespace kvorum::store::search {

bool Excerpts::TakeOption(Arguments& in, const Schema& schema) {
  if (in.Take("HIGHLIGHT")) {
    // Clients send these two in either order.
    const auto take_tags = [&] {
      if (!in.Take("TAGS")) return;
      open_ = in.Next();
      close_ = in.Next();
    };
    take_tags();
    TakeFields(in, schema, &Treatment::marks);
    take_tags();
    return true;
  }
  if (!in.Take("SUMMARIZE")) return false;
  TakeFields(in, schema, &Treatment::summarizes);
  for (;;) {
    if (in.Take("FRAGS")) {
      most_fragments_ = in.Number(1, kMaxResults);
    } else if (in.Take("LEN")) {
      fragment_words_ = in.Number(1, kMaxResults);
    } else if (in.Take("SEPARATOR")) {
      separator_ = in.Next();
    } else {
      return true;
    }
  }
}

void Excerpts::TakeFields(Arguments& in, const Schema& schema, bool Treatment::* flag) {
  const auto treat = [&](FieldId id) {
    if (schema.fields[id].type != FieldType::kText) return;
    Treatment& treatment = fields_[schema.fields[id].identifier];
    treatment.*flag = true;
    if (!std::ranges::contains(treatment.fields, id)) treatment.fields.push_back(id);
  };
  const Argv names = in.Take("FIELDS") ? in.List(kMaxFields) : Argv();
  for (const std::string_view name : names) {
    const std::optional<FieldId> id = schema.Find(name);
    id ? treat(*id) : in.Fail("Unknown field " + Quoted(name));
  }
  for (size_t id = 0; names.empty() && id < schema.fields.size(); ++id)
    treat(static_cast<FieldId>(id));
}

std::optional<std::string> Excerpts::Of(std::string_view identifier, std::string_view text,
                                        const Index& index, const Matcher& matcher,
                                        Slice& slice) const {
  const auto found = fields_.find(std::string(identifier));
  if (found == fields_.end()) return std::nullopt;
  const Treatment& treatment = found->second;
  const size_t added_bytes = open_.size() + close_.size() + separator_.size();
  size_t bytes = text.size();
  std::vector<Word> words;
  const Work began_at = slice.work;
  WordReader reader(text);
  for (std::string word; reader.Next(word);) {
    words.push_back({reader.written(), kNoId});
    for (const FieldId field : treatment.fields) {
      const std::optional<TermId> term = index.dictionary().Find(field, word);
      if (term && matcher.Seeks(*term)) words.back().sought = *term;
      slice.work += kMissWork + std::ssize(word);
    }
    bytes += 2 * sizeof(Word) + (words.back().sought == kNoId ? 0 : added_bytes);
    if (!slice.HasRoomFor(bytes) || !slice.Allows(slice.work - began_at)) return std::nullopt;
  }
  std::string out;
  if (!treatment.summarizes) {
    Append(text, words, treatment.marks, out);
    return out;
  }
  const std::vector<Words> fragments = BestFragments(words);
  for (const Words fragment : fragments) {
    Append({fragment.front().text.begin(), fragment.back().text.end()}, fragment, treatment.marks,
           out);
    out += separator_;
  }
  if (!fragments.empty()) return out;
  return std::string(text.begin(), words.size() > fragment_words_
                                       ? words[fragment_words_ - 1].text.end()
                                       : text.end());
}

// Each has the sought words that lie close together, and some context on both sides. Those with
// more different words win, and they stay in the order of the text.
std::vector<Excerpts::Words> Excerpts::BestFragments(Words words) const {
  struct Fragment {
    size_t first;
    size_t end;
    size_t variety;
  };
  constexpr size_t kLeastContext = 2;
  std::vector<Fragment> all;
  for (size_t at = 0, used = 0; at < words.size(); ++at) {
    if (at < used || words[at].sought == kNoId) continue;
    absl::flat_hash_set<TermId> seen;
    size_t last = at;
    for (size_t i = at; i < std::min(words.size(), at + fragment_words_); ++i) {
      if (words[i].sought == kNoId) continue;
      seen.insert(words[i].sought);
      last = i;
    }
    const size_t context = std::max((fragment_words_ - (last - at)) / 2, kLeastContext);
    size_t end = last + 1;
    while (end < std::min(words.size(), last + 1 + context) && words[end].sought == kNoId) ++end;
    all.push_back({at - std::min(at - used, context), end, seen.size()});
    used = end;
  }
  std::ranges::stable_sort(all, std::greater(), &Fragment::variety);
  all.resize(std::min(all.size(), most_fragments_));
  std::ranges::sort(all, {}, &Fragment::first);
  std::vector<Words> best;
  best.reserve(all.size());
  for (const Fragment& one : all) best.push_back(words.subspan(one.first, one.end - one.first));
  return best;
}

void Excerpts::Append(std::string_view text, Words words, bool marks, std::string& out) const {
  for (const Word& word : words) {
    if (!marks || word.sought == kNoId) continue;
    out.append(text.begin(), word.text.begin()).append(open_).append(word.text).append(close_);
    text = {word.text.end(), text.end()};
  }
  out += text;
}

}  // namespace kvorum::store::search
