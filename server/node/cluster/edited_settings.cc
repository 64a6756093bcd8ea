// SPDX-License-Identifier: Apache-2.0
#include "server/node/cluster/edited_settings.h"

#include <sstream>
#include <utility>

#include "disk/files.h"
#include "store/command/opcode.h"

namespace kvorum::server {
namespace {

constexpr const char* kSettingsFile = "settings";

const store::SettingRow& SettingAt(size_t index) {
  return store::RowOf(static_cast<store::Setting>(index));
}

}  // namespace

// Without the file, nothing counts as edited: the node is new, restored or from an older release.
EditedSettings::EditedSettings(Surroundings& around, Sessions& sessions)
    : around_(around), client_(around, sessions), told_(around.config().settings) {
  if (around.directory() == nullptr) return;
  const Result<std::string> text = disk::ReadWhole(*around.directory(), kSettingsFile);
  if (!text.ok()) {
    Remember();
    return;
  }
  told_ = {};
  std::istringstream lines(text.value());
  std::string name;
  for (int64_t value = 0; lines >> name >> value;) {
    if (const store::SettingRow* const row = store::FindSetting(name))
      told_[static_cast<size_t>(row->setting)] = value;
  }
  pending_ = told_ != around.config().settings;
}

void EditedSettings::Remember() {
  if (around_.directory() == nullptr) return;
  std::string text;
  for (size_t i = 0; i < told_.size(); ++i) {
    if (const std::optional<int64_t> value = told_[i])
      text += std::string(SettingAt(i).name) + " " + std::to_string(*value) + "\n";
  }
  const Status status = disk::ReplaceFile(*around_.directory(), "", kSettingsFile, text);
  if (status.ok()) return;
  around_.host().Log(Host::Level::kWarning,
                     "the next start may misjudge which settings were edited: " + status.message());
}

std::vector<size_t> EditedSettings::Due() const {
  std::vector<size_t> due;
  const Values& values = around_.config().settings;
  for (size_t i = 0; i < values.size(); ++i) {
    const store::FeatureLevel level =
        store::LevelOf(SettingAt(i), values[i].value_or(SettingAt(i).by_default));
    if (values[i] != told_[i] && level <= around_.machine().feature_level()) due.push_back(i);
  }
  return due;
}

bool EditedSettings::IsUnderWay() const {
  const Micros patience = Micros{around_.config().indoubt_timeout_ms} * 1000;
  return around_.member().core().leader() != NodeId() && !Due().empty() &&
         (!first_sent_at_ || around_.now().boot_us - *first_sent_at_ < patience);
}

void EditedSettings::TellIfDue() {
  if (!pending_ || !client_.IsReady()) return;
  const Values& values = around_.config().settings;
  if (client_.TakeReply().starts_with('+')) {
    std::string names;
    for (const size_t i : sent_) {
      told_[i] = values[i];
      names.append(" ").append(SettingAt(i).name);
    }
    around_.host().Log(Host::Level::kNotice, "edited settings are now in force:" + names);
    Remember();
    pending_ = told_ != values;
  }
  sent_ = Due();
  if (sent_.empty()) return;
  std::vector<std::string> words{"config", "edited"};
  for (const size_t i : sent_) {
    words.emplace_back(SettingAt(i).name);
    words.push_back(store::SettingText(SettingAt(i), values[i].value_or(SettingAt(i).by_default)));
  }
  if (!first_sent_at_) first_sent_at_ = around_.now().boot_us;
  client_.SendIfDue(std::move(words), store::Opcode::kConfigSet);
}

void EditedSettings::FileWasRewritten() {
  Config& config = around_.config();
  for (size_t i = 0; i < told_.size(); ++i) {
    if (!config.changed.contains(SettingAt(i).name)) continue;
    told_[i] = config.settings[i] = around_.machine().settings().Get(SettingAt(i).setting);
  }
  Remember();
}

}  // namespace kvorum::server
