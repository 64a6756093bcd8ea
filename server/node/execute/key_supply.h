// SPDX-License-Identifier: Apache-2.0
//
// Which elements a key will have after the last write that the leader has admitted. That is its
// applied state, and then the effects of the writes that are not applied yet.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "absl/container/btree_set.h"
#include "store/command/key_effects.h"

namespace kvorum::server {

class KeySupply {
 public:
  using Kind = store::KeyEffect::Kind;

  // At least so many elements will be there.
  [[nodiscard]] size_t least() const { return now_.least; }
  // There may be more.
  [[nodiscard]] bool is_open() const { return now_.most > now_.least; }
  [[nodiscard]] bool HasWriteUpTo(uint64_t write) const {
    return !steps_.empty() && steps_.front().write <= write;
  }

  // Whether the effect may remove or overwrite an element. `added`: by the same request before it.
  [[nodiscard]] bool MayLoseTo(const store::KeyEffect& effect, size_t added = 0) {
    if (effect.kind == Kind::kTrims) return now_.most + added > effect.count;
    if (effect.kind == Kind::kRemoves) return now_.has_unmarked || IsInRangeOf(effect);
    return effect.kind == Kind::kFills ? IsInRangeOf(effect) : !effect.IsPush();
  }

  // `write`: its number, as Batches counts them.
  void Add(uint64_t write, const store::KeyEffect& effect) {
    Kind kind = effect.kind;
    if (kind == Kind::kRemoves && !MayLoseTo(effect)) return;
    if (kind == Kind::kFills && !now_.has_unmarked && !MayLoseTo(effect)) kind = Kind::kAdds;
    steps_.push_back({write, kind, effect.count, effect.marks});
    Follow(steps_.size() - 1);
  }
  // The applied state has the writes up to `ended`, and so many elements. `takes_pushes`: it has no
  // value that would make a push fail.
  void Rebase(uint64_t ended, size_t elements, bool takes_pushes) {
    std::erase_if(steps_, [ended](const Step& step) { return step.write <= ended; });
    now_ = {elements, elements, elements, takes_pushes};
    for (size_t i = 0; i < steps_.size(); ++i) Follow(i);
  }

 private:
  struct Step {
    uint64_t write;
    Kind kind;
    size_t count;
    decltype(store::KeyEffect::marks) marks;
  };
  struct Elements {
    size_t least = 0;
    size_t most = 0;
    size_t applied = 0;  // at most so many of them are in the applied state
    bool takes_pushes = true;
    bool has_unmarked = false;
    size_t indexed_steps = 0;  // only a removal needs `marks`, so it adds those of later steps
    absl::btree_set<store::Mark> marks{};
  };

  bool IsInRangeOf(const store::KeyEffect& effect) {
    for (size_t& i = now_.indexed_steps; i < steps_.size(); ++i)
      now_.marks.insert(steps_[i].marks.begin(), steps_[i].marks.end());
    return now_.applied > effect.spared ||
           std::ranges::any_of(effect.ranges, [&](const auto& range) {
             const auto mark = now_.marks.lower_bound(range.first);
             return mark != now_.marks.end() && *mark <= range.second;
           });
  }

  void Follow(size_t at) {
    const Step& step = steps_[at];
    if (step.kind <= Kind::kMayAdd) {
      if (step.kind == Kind::kAdds && now_.takes_pushes) now_.least += step.count;
      now_.most += step.count;
      now_.has_unmarked |= step.marks.empty();
    } else if (step.kind == Kind::kTakes) {
      now_.least -= std::min(now_.least, step.count);
      now_.most -= std::min(now_.most, step.count);
    } else if (step.kind == Kind::kUnknown) {
      now_ = {
          .most = SIZE_MAX / 2, .takes_pushes = false, .has_unmarked = true, .indexed_steps = at};
    } else {
      now_.least = std::min(now_.least, step.count);
    }
    if (now_.most == 0) now_ = {.takes_pushes = now_.takes_pushes, .indexed_steps = at + 1};
  }

  std::vector<Step> steps_;
  Elements now_;
};

}  // namespace kvorum::server
