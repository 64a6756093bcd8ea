// SPDX-License-Identifier: Apache-2.0
#include "tests/judge/release.h"

#include <array>
#include <cstdio>
#include <sstream>

namespace kvorum::judge {

namespace {

bool ReadVersion(std::istream& text, std::pair<int, int>& version) {
  char dot = 0;
  return text >> version.first >> dot >> version.second && dot == '.';
}

}  // namespace

std::optional<Release> Release::Of(const std::string& program) {
  if (program.find('\'') != std::string::npos) return std::nullopt;
  FILE* const out = popen(("'" + program + "' --version 2>/dev/null").c_str(), "r");
  if (out == nullptr) return std::nullopt;
  std::array<char, 200> bytes{};
  const std::string line(bytes.data(), std::fread(bytes.data(), 1, bytes.size(), out));
  pclose(out);
  const size_t at = line.find(" v=");
  if (at == std::string::npos) return std::nullopt;
  Release release{program, line.starts_with("Redis") ? "redis" : "valkey", {}};
  std::istringstream text(line.substr(at + 3));
  if (!ReadVersion(text, release.version) || release.version.first < 7) return std::nullopt;
  return release;
}

std::optional<Release> Release::Installed() {
  if (auto redis = Of("redis-server")) return redis;
  return Of("valkey-server");
}

std::string Release::Name() const {
  return product + " " + std::to_string(version.first) + "." + std::to_string(version.second);
}

std::optional<bool> Release::IsIn(std::string_view list) const {
  bool found = false;
  std::istringstream items{std::string(list)};
  for (std::string item; std::getline(items, item, ',');) {
    std::istringstream words(item);
    std::string name;
    std::string relation;
    std::pair<int, int> border;
    if (!ReadVersion(words >> name >> relation, border)) return std::nullopt;
    if (name != "redis" && name != "valkey") return std::nullopt;
    if (relation != "<" && relation != "=" && relation != ">=") return std::nullopt;
    const bool fits = relation == "=" ? version == border : (version < border) == (relation == "<");
    found = found || (name == product && fits);
  }
  return found;
}

}  // namespace kvorum::judge
