// SPDX-License-Identifier: Apache-2.0
//
// Turns the plain counters of base/stats.h into Prometheus series. The catalog has pointers to the
// counters. A scrape reads them from the HTTP thread, which their relaxed atomics allow. Nothing on
// the hot path knows the catalog.
//
// Names follow Prometheus's conventions: kvorum_ first, base units (seconds, bytes), _total on
// counters. `promtool check metrics` is part of the tests.
#pragma once

#include <cstdint>
#include <functional>
#include <limits>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/stats.h"

namespace kvorum::metrics {

using Labels = std::vector<std::pair<std::string, std::string>>;

// While a gauge has this value, its series is absent.
inline constexpr int64_t kUnknown = std::numeric_limits<int64_t>::min();

// Counters must outlive the catalog, or be removed before they are destroyed. Any thread: series
// come and go with members while others scrape.
class Catalog {
 public:
  Catalog();
  ~Catalog();

  void Add(const std::string& name, const std::string& help, const Counter& counter,
           const Labels& labels = {});
  // `unit` is the value of one step, for example 1e-6 to show microseconds as seconds.
  void Add(const std::string& name, const std::string& help, const Gauge& gauge,
           const Labels& labels = {}, double unit = 1);
  // Shown in seconds.
  void Add(const std::string& name, const std::string& help, const Histogram& histogram,
           const Labels& labels = {});
  // Removes all series with this label. When it returns, no scrape reads them any more.
  void Remove(const std::string& label, const std::string& value);
  // `read` is called at each scrape, on the HTTP thread.
  void AddGauge(const std::string& name, const std::string& help, std::function<double()> read);
  void AddCounter(const std::string& name, const std::string& help, std::function<double()> read,
                  const Labels& labels = {});
  // A constant 1, whose labels have the information.
  void AddInfo(const std::string& name, const std::string& help, const Labels& labels);
  // CPU, memory, descriptors and start time of this process, under their usual names.
  void AddProcess();

  // The text format. Any thread.
  [[nodiscard]] std::string Text() const;

 private:
  struct Registry;
  std::unique_ptr<Registry> registry_;
};

}  // namespace kvorum::metrics
