// SPDX-License-Identifier: Apache-2.0
#include "server/tool/spool.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <string_view>
#include <system_error>

namespace kvorum::server {
namespace {

Status Failure(const std::string& what) {
  return {StatusCode::kIo, what + ": " + std::generic_category().message(errno)};
}

bool CopyAll(int from, int to) {
  std::string buffer(size_t{1} << 20, '\0');
  for (;;) {
    const ssize_t got = ::read(from, buffer.data(), buffer.size());
    if (got <= 0) return got == 0;
    for (std::string_view rest(buffer.data(), static_cast<size_t>(got)); !rest.empty();) {
      const ssize_t put = ::write(to, rest.data(), rest.size());
      if (put < 0) return false;
      rest.remove_prefix(static_cast<size_t>(put));
    }
  }
}

Result<int> OpenNamelessIn(const std::string& folder) {
  std::string path = folder + "/kvorum-tool-XXXXXX";
  const int file = ::mkstemp(path.data());
  if (file < 0 || ::unlink(path.c_str()) != 0) return Failure("a temporary file in " + folder);
  return file;
}

// In a container with a read-only root file system, the working directory is the data volume.
Result<int> OpenNameless() {
  const char* const chosen = std::getenv("TMPDIR");
  if (chosen != nullptr && *chosen != '\0') return OpenNamelessIn(chosen);
  Result<int> in_tmp = OpenNamelessIn("/tmp");
  if (in_tmp.ok()) return in_tmp;
  if (Result<int> here = OpenNamelessIn("."); here.ok()) return here;
  return Status(StatusCode::kIo,
                in_tmp.status().message() + "; set TMPDIR to a writable directory");
}

std::string PathOf(int file) { return "/proc/self/fd/" + std::to_string(file); }

}  // namespace

Result<std::string> NewSpoolFile() {
  const Result<int> file = OpenNameless();
  if (!file.ok()) return file.status();
  return PathOf(file.value());
}

Result<std::string> SpoolStandardInput() {
  const Result<int> file = OpenNameless();
  if (!file.ok()) return file.status();
  if (!CopyAll(STDIN_FILENO, file.value())) return Failure("copying standard input to $TMPDIR");
  return PathOf(file.value());
}

Status CopyToStandardOutput(const std::string& path) {
  const int file = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (file < 0) return Failure(path);
  Status status = CopyAll(file, STDOUT_FILENO) ? Status::Ok() : Failure("standard output");
  ::close(file);
  return status;
}

}  // namespace kvorum::server
