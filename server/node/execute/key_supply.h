// SPDX-License-Identifier: Apache-2.0
//
// How many elements a key will have behind the last write that the leader has admitted. That is its
// applied state, and then the effects of the writes that are not applied yet.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "server/node/execute/key_effects.h"

namespace kvorum::server {

class KeySupply {
 public:
  // At least so many elements will be there.
  [[nodiscard]] size_t least() const { return least_; }
  // There may be more.
  [[nodiscard]] bool is_open() const { return is_open_; }
  [[nodiscard]] bool has_writes() const { return !steps_.empty(); }

  [[nodiscard]] bool MayLoseTo(const KeyEffect& effect) const {
    if (effect.kind == KeyEffect::Kind::kTrims) return is_open_ || least_ > effect.count;
    return !effect.IsPush();
  }

  // `write`: its number, as Batches counts them.
  void Add(uint64_t write, const KeyEffect& effect) {
    Follow(steps_.emplace_back(Step{write, {effect.kind, effect.count}}).effect);
  }
  // The applied state has the writes up to `ended`, and so many elements. `takes_pushes`: it has no
  // value that would make a push fail.
  void Rebase(uint64_t ended, size_t elements, bool takes_pushes) {
    std::erase_if(steps_, [ended](const Step& step) { return step.write <= ended; });
    least_ = elements;
    is_open_ = false;
    takes_pushes_ = takes_pushes;
    for (const Step& step : steps_) Follow(step.effect);
  }

 private:
  struct Step {
    uint64_t write;
    KeyEffect effect;
  };

  void Follow(const KeyEffect& effect) {
    using Kind = KeyEffect::Kind;
    if (effect.IsPush() && (is_open_ || !takes_pushes_ || effect.kind == Kind::kMayAdd)) {
      is_open_ = true;
    } else if (effect.kind == Kind::kAdds) {
      least_ += effect.count;
    } else if (effect.kind == Kind::kFills) {
      is_open_ = least_ > 0 || effect.count > 1;
      least_ = std::max<size_t>(least_, 1);
    } else if (effect.kind == Kind::kTakes) {
      least_ -= std::min(least_, effect.count);
    } else if (effect.kind == Kind::kTrims) {
      least_ = std::min(least_, effect.count);
    } else {
      is_open_ |= least_ > 0 || effect.kind == Kind::kUnknown;
      least_ = 0;
    }
  }

  std::vector<Step> steps_;
  size_t least_ = 0;
  bool is_open_ = false;
  bool takes_pushes_ = true;
};

}  // namespace kvorum::server
