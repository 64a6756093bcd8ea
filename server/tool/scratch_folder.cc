// SPDX-License-Identifier: Apache-2.0
#include "server/tool/scratch_folder.h"

#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <string>

namespace kvorum::server {
namespace {

[[noreturn]] void DeleteWhenClosed(int pipe, const std::filesystem::path& path) {
  // Terminals and supervisors signal all processes of a command.
  ::setsid();
  for (const int number : {SIGINT, SIGTERM, SIGHUP}) std::signal(number, SIG_IGN);
  for (char byte = 0; ::read(pipe, &byte, 1) < 0 && errno == EINTR;) {
  }
  std::error_code ignored;
  std::filesystem::remove_all(path, ignored);
  ::_exit(0);
}

}  // namespace

Status ScratchFolder::Create() {
  std::error_code error;
  std::string path = std::filesystem::temp_directory_path(error) / "kvorum-tool-XXXXXX";
  if (error || ::mkdtemp(path.data()) == nullptr)
    return {StatusCode::kInvalid, "set TMPDIR to a writable directory"};
  path_ = path;
  std::array<int, 2> ends{-1, -1};
  if (::pipe(ends.data()) == 0) cleaner_ = ::fork();
  if (cleaner_ < 0) {
    const std::string why = std::generic_category().message(errno);
    std::filesystem::remove(path_, error);
    return {StatusCode::kIo, "cannot start a process: " + why};
  }
  if (cleaner_ == 0) {
    ::close(ends[1]);
    DeleteWhenClosed(ends[0], path_);
  }
  ::close(ends[0]);
  pipe_ = ends[1];
  return Status::Ok();
}

ScratchFolder::~ScratchFolder() {
  if (cleaner_ < 0) return;
  ::close(pipe_);
  ::waitpid(cleaner_, nullptr, 0);
}

}  // namespace kvorum::server
