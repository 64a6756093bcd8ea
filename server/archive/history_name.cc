// SPDX-License-Identifier: Apache-2.0
#include "server/archive/history_name.h"

#include <algorithm>

namespace kvorum::server {

std::string HistoryName::OwnerFileOf(const store::Timeline& timeline) const {
  return usual_.Name() + "-" + disk::Hex16(timeline.id) + ".owner";
}

// A claim counts only if it is the only one when the folder is listed again. So no lock is needed.
Result<std::optional<History>> HistoryName::Choose(const store::Timeline& timeline) {
  const auto names = files_.List(dir_);
  if (!names.ok()) return names.status();
  const History own{timeline.id, usual_.branch};
  const std::string claim = OwnerFileOf(timeline);
  const std::string usual_name = usual_.Name();
  const std::string own_name = own.Name();
  bool has_claimed = false;
  bool has_other_owner = false;
  bool has_files = false;
  bool has_conflict = false;
  for (const std::string& name : names.value()) {
    has_left_ |= timeline.id != 0 && name.starts_with(own_name);
    if (!name.starts_with(usual_name)) continue;
    has_claimed |= name == claim;
    has_other_owner |= name != claim && name.ends_with(".owner");
    has_files |= name.ends_with(".log") || name.ends_with(".snap");
    has_conflict |= name.ends_with(".conflict");
  }
  if (timeline.id == 0)
    return has_other_owner || timeline.restored ? std::nullopt : std::optional(usual_);
  has_left_ |= has_other_owner || has_conflict || (timeline.restored && has_files && !has_claimed);
  if (has_left_ && has_claimed) Leave(timeline);
  if (has_left_ || has_claimed) return std::optional(has_left_ ? own : usual_);
  const auto file = files_.Open(disk::JoinPath(dir_, claim), disk::OpenMode::kCreate);
  if (Status status = file.ok() ? files_.SyncDir(dir_) : file.status(); !status.ok()) return status;
  return Choose(timeline);
}

void HistoryName::Leave(const store::Timeline& timeline) {
  has_left_ = true;
  (void)files_.Remove(disk::JoinPath(dir_, OwnerFileOf(timeline)));
}

}  // namespace kvorum::server
