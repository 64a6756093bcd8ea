// SPDX-License-Identifier: Apache-2.0
#include "server/import/import_files.h"

#include <fcntl.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <map>
#include <vector>

#include "base/status.h"
#include "resp/quoted.h"
#include "server/import/command_stream.h"
#include "server/import/rdb_file.h"

namespace kvorum::server {
namespace {

namespace fs = std::filesystem;
using Kind = PieceWriter::Kind;

constexpr size_t kReadBytes = size_t{256} << 10;

// An import that a power loss interrupts starts again, and must find the same bytes. A file that
// cannot be synced is usually on a read-only mount.
void MakeDurable(const fs::path& path) {
  for (const fs::path& name : {path, path.parent_path() / "."}) {
    const int file = ::open(name.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (file < 0) continue;
    (void)::fsync(file);
    ::close(file);
  }
}

// A line is pairs of words: "file a.1.base.rdb seq 1 type b". The base (b) comes first, then the
// increments (i) in their order. History (h) is in the base already.
Result<std::vector<fs::path>> ReadManifest(const fs::path& manifest) {
  const Status wrong(StatusCode::kCorrupt, manifest.string() + " is not an AOF manifest");
  std::vector<fs::path> parts;
  std::ifstream file(manifest);
  for (std::string line; std::getline(file, line);) {
    if (line.empty() || line.starts_with('#')) continue;
    std::string text;
    std::vector<size_t> ends;
    if (!resp::SplitQuoted(line, text, ends)) return wrong;
    std::map<std::string, std::string> fields;
    for (size_t i = 0, begin = 0; i + 1 < ends.size(); begin = ends[i + 1], i += 2) {
      fields[text.substr(begin, ends[i] - begin)] = text.substr(ends[i], ends[i + 1] - ends[i]);
    }
    const std::string& type = fields["type"];
    const std::string& name = fields["file"];
    if (type == "h") continue;
    if ((type != "b" && type != "i") || name.find('/') != std::string::npos) return wrong;
    parts.insert(type == "b" ? parts.begin() : parts.end(), manifest.parent_path() / name);
  }
  if (parts.empty() || !file.eof()) return wrong;
  MakeDurable(manifest);
  return parts;
}

Result<std::vector<fs::path>> PartsOf(const fs::path& path) {
  if (path.extension() == ".manifest") return ReadManifest(path);
  std::error_code error;
  if (!fs::is_directory(path, error)) return std::vector{path};
  std::vector<fs::path> manifests;
  for (fs::directory_iterator at(path, error), end; !error && at != end; at.increment(error)) {
    const bool unfinished = at->path().filename().string().starts_with("temp-");
    if (at->path().extension() == ".manifest" && !unfinished) manifests.push_back(at->path());
  }
  if (manifests.size() == 1) return ReadManifest(manifests[0]);
  return Status(StatusCode::kInvalid, path.string() +
                                          " must have exactly one AOF manifest, and has " +
                                          std::to_string(manifests.size()));
}

// Returns a remark for people, or "".
Result<std::string> ReadPart(const fs::path& path, bool last, const PieceSink& sink,
                             PieceWriter& out) {
  const Status unreadable(StatusCode::kIo, path.string() + " cannot be read");
  std::error_code error;
  if (!fs::is_regular_file(path, error)) return unreadable;
  std::ifstream file(path, std::ios::binary);
  if (!file) return unreadable;
  SourceBytes in([&](std::string& to) {
    const size_t had = to.size();
    to.resize(had + kReadBytes);
    file.read(to.data() + had, kReadBytes);
    to.resize(had + static_cast<size_t>(file.gcount()));
    return to.size() > had && sink.wanted();
  });
  out.Begin(Kind::kCopy, path.string());
  const bool only_rdb = path.extension() == ".rdb";
  if (only_rdb || BeginsWithRdb(in)) ReadRdb(in, out);
  const bool has_commands = in.ok() && !only_rdb;
  if (has_commands) ReadCommands(in, 0, out);
  if (file.bad()) return unreadable;
  if (in.ok()) return std::string();
  const std::string fault = path.string() + ", " + in.fault();
  // Redis has died while it wrote this command. It would cut it off, too.
  if (last && has_commands && in.ended())
    return fault + "; the unfinished command or transaction is left out";
  const char* const advice = "; redis-check-aof --fix cuts off a damaged end";
  return Status(StatusCode::kCorrupt, last && has_commands ? fault + advice : fault);
}

}  // namespace

void ImportFiles(const std::string& path, PieceSink& sink) {
  PieceWriter out(sink);
  const Result<std::vector<fs::path>> parts = PartsOf(path);
  if (!parts.ok()) return out.Say(Kind::kFailure, parts.status().message());
  for (const fs::path& part : parts.value()) MakeDurable(part);
  out.Say(Kind::kBegin);
  for (const fs::path& part : parts.value()) {
    const bool last = &part == &parts.value().back();
    const Result<std::string> remark = ReadPart(part, last, sink, out);
    if (!remark.ok()) return out.Say(Kind::kFailure, remark.status().message());
    if (last) out.Say(Kind::kEnd, remark.value());
  }
}

}  // namespace kvorum::server
