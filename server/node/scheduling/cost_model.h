// SPDX-License-Identifier: Apache-2.0
//
// Predicts the execution time of a request from earlier ones of its kind. The same command can be
// cheap for one client and expensive for another, so a session's own experience comes first.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include "server/node/scheduling/limits.h"

namespace kvorum::server {

// The resources for which a request can wait.
enum class Resource : uint8_t {
  kTurn,  // it runs at once, on this node's thread
  kLog,   // it runs when its entry is committed
  kLink,  // it is sent to another node
};

struct RequestCost {
  uint32_t kind = 0;
  bool is_new_script = false;
  Nanos ns = 0;
};

// The mean time of the recent requests of one kind.
class CostEstimate {
 public:
  CostEstimate() = default;
  // The first measurement outweighs `prior`.
  CostEstimate(uint32_t kind, Nanos prior)
      : kind_(kind), sum_(static_cast<float>(prior) * kPriorWeight) {}

  [[nodiscard]] uint32_t kind() const { return kind_; }
  [[nodiscard]] Nanos ns() const { return static_cast<Nanos>(sum_ / count_); }
  // True for an isolated long measurement, which probably includes a preemption.
  [[nodiscard]] bool Doubts(Nanos measured);
  void Add(Nanos measured);

 private:
  static constexpr float kPriorWeight = 1.0F / 16;

  uint32_t kind_ = 0;     // 0: unused
  uint32_t trusted_ = 0;  // so many more measurements are believed, however long they are
  float sum_ = 0;
  float count_ = kPriorWeight;
};

struct SessionCosts {
  std::array<CostEstimate, 8> kinds;
  // Some clients put their values into the script's text, so that each call is a new script.
  Nanos new_script_ns = kUnknownWriteNs;
};

class CostModel {
 public:
  // nullptr: no request of this kind has been measured lately.
  [[nodiscard]] const CostEstimate* Find(const SessionCosts& own, uint32_t kind) const {
    for (const CostEstimate* const known :
         {&own.kinds[kind % own.kinds.size()], &kinds_[kind % kinds_.size()]}) {
      if (known->kind() == kind) return known;
    }
    return nullptr;
  }
  // Returns the cost that the session is charged.
  Nanos Learn(SessionCosts& own, const RequestCost& expected, Nanos measured);

 private:
  std::array<CostEstimate, 4096> kinds_;
};

}  // namespace kvorum::server
