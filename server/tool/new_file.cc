// SPDX-License-Identifier: Apache-2.0
#include "server/tool/new_file.h"

#include <unistd.h>

#include <filesystem>
#include <iostream>

#include "server/tool/spool.h"

namespace kvorum::server {

NewFile::~NewFile() {
  if (draft_.empty() || IsStandardOutput()) return;
  (void)files_.Remove(draft_);
  (void)files_.Remove(draft_ + ".lock");
}

Status NewFile::ChooseDraft() {
  if (IsStandardOutput()) {
    if (::isatty(STDOUT_FILENO) != 0)
      return {StatusCode::kInvalid, "standard output is a terminal: redirect it, or name a file"};
    const Result<std::string> spool = NewSpoolFile();
    if (spool.ok()) draft_ = spool.value();
    return spool.status();
  }
  std::error_code ignored;
  if (std::filesystem::is_other(path_, ignored))
    return {StatusCode::kInvalid, path_ + " is a pipe or a device: give the name of a file, or -"};
  auto lock = files_.LockFile(path_ + ".partial.lock");
  if (lock.status().code() == StatusCode::kBusy)
    return {StatusCode::kBusy, path_ + ": another kvorum-tool is writing this file"};
  // Other errors do not stop the run: some file systems have no locks.
  if (lock.ok()) lock_ = std::move(lock).value();
  draft_ = path_ + ".partial";
  return Status::Ok();
}

Status NewFile::Begin() {
  if (draft_.empty()) {
    if (Status status = ChooseDraft(); !status.ok()) return status;
  }
  auto opened = files_.Open(draft_, disk::OpenMode::kCreate);
  if (!opened.ok()) return opened.status();
  file_ = std::move(opened).value();
  size_ = 0;
  return Status::Ok();
}

Status NewFile::Append(std::string_view bytes) {
  Status status = file_->Write(size_, bytes);
  size_ += bytes.size();
  failed_ |= !status.ok();
  return status;
}

Status NewFile::Publish() {
  Status status = file_->SyncData();
  if (status.ok()) status = files_.Rename(draft_, path_);
  return status.ok() ? files_.SyncDir(std::filesystem::absolute(path_).parent_path()) : status;
}

Status NewFile::Keep() {
  Status status = IsStandardOutput() ? CopyToStandardOutput(draft_) : Publish();
  failed_ |= !status.ok();
  return status;
}

std::ostream& NewFile::report() const { return IsStandardOutput() ? std::cerr : std::cout; }

}  // namespace kvorum::server
