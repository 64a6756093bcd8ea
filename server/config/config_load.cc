// SPDX-License-Identifier: Apache-2.0
#include "server/config/config_load.h"

#include <glob.h>

#include <algorithm>
#include <bit>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <iterator>
#include <optional>
#include <set>
#include <utility>

#include "replica/limits.h"
#include "resp/format.h"
#include "resp/quoted.h"
#include "server/config/byte_order_mark.h"
#include "server/config/cluster_nodes.h"
#include "server/config/first_groups.h"
#include "server/config/machine_memory.h"
#include "server/config/peer_trust.h"
#include "server/config/secrets.h"
#include "server/config/service_dir.h"

namespace kvorum::server {
namespace {

constexpr int kMaxIncludeDepth = 8;
constexpr size_t kMaxFileBytes = size_t{1} << 20;
constexpr size_t kMaxFaults = 50;
constexpr std::string_view kVariablePrefix = "KVORUM_";
// Variables of build and test tools, which are no directives.
constexpr std::string_view kOtherVariables[] = {"KVORUM_COMPILER_LAUNCHER", "KVORUM_REWRITE"};

// Kubernetes sets these variables for each container if a service is called kvorum or
// kvorum-something: KVORUM_SERVICE_HOST, KVORUM_PORT=tcp://10.0.0.1:6379, KVORUM_PORT_6379_TCP_ADDR
// ...
bool IsServiceLink(std::string_view name, std::string_view value) {
  const auto behind = [name](std::string_view part) {
    const size_t at = name.find(part);
    return at == std::string_view::npos ? std::string_view() : name.substr(at + part.size());
  };
  return !behind("_SERVICE_").empty() || value.starts_with("tcp://") ||
         value.starts_with("udp://") || behind("_PORT_").find_first_of("0123456789") == 0;
}

std::vector<std::string_view> SplitBlanks(std::string_view text) {
  std::vector<std::string_view> words;
  for (;;) {
    const size_t from = text.find_first_not_of(" \t");
    if (from == std::string_view::npos) return words;
    text.remove_prefix(from);
    const size_t size = std::min(text.find_first_of(" \t"), text.size());
    words.push_back(text.substr(0, size));
    text.remove_prefix(size);
  }
}

// Splits a line with quotes and escapes. False: a quote is not closed.
bool SplitLine(std::string_view line, std::vector<std::string>* words) {
  std::string text;
  std::vector<size_t> ends;
  if (!resp::SplitQuoted(line, text, ends)) return false;
  size_t begin = 0;
  for (const size_t end : ends) {
    words->push_back(text.substr(begin, end - begin));
    begin = end;
  }
  return true;
}

// Relative paths begin at the working directory, and in Redis at `dir`.
void LookForInputsInDir(Config& config) {
  for (std::string* const path :
       {&config.tls.cert_file, &config.tls.key_file, &config.tls.ca_cert_file,
        &config.tls.ca_cert_dir, &config.tls_client_cert_file, &config.tls_client_key_file}) {
    const std::filesystem::path in_dir = std::filesystem::path(config.dir) / *path;
    std::error_code ignored;
    if (!path->empty() && !std::filesystem::exists(*path, ignored) &&
        std::filesystem::exists(in_dir, ignored)) {
      *path = in_dir;
    }
  }
}

// Collects directives from all places. Later ones win. Goes on after a fault, so that people see
// all of them at once.
class Loader {
 public:
  Loader(Config& config, CommandLine& line) : config_(config), line_(line) {}

  void File(const std::filesystem::path& path, int depth);
  void Stream(std::istream& in, const std::string& name, const std::filesystem::path& folder,
              int depth);
  void Environment(std::span<const std::string> environment);
  void Options(std::span<const std::string> arguments);
  Status Finish();

 private:
  struct Fault {
    const Directive* directive;  // nullptr: no later value can mend it
    std::string text;
  };

  void Line(const std::string& line, const std::string& where, const std::filesystem::path& folder,
            int depth);
  void Include(const std::string& pattern, const std::string& where,
               const std::filesystem::path& folder, int depth);
  void Apply(const Directive& directive, Words words, const std::string& where);
  // `text` is the whole value. Only lists are split.
  void ApplyText(const Directive& directive, std::string_view text, const std::string& where);
  void ApplyWords(const Directive& directive, std::vector<std::string_view> words,
                  const std::string& where);
  void Wrong(const std::string& where, const std::string& what) {
    faults_.push_back({nullptr, where + ": " + what + included_});
  }
  void Note(Finding finding);
  Status FinishJoiner();
  void FitDefaultsIntoTmpfs();
  void ChooseKindOfPort();
  Status Faults() const;
  [[nodiscard]] bool Given(std::string_view name) const { return given_.contains(name); }

  Config& config_;
  CommandLine& line_;
  std::set<std::string_view> given_;
  std::set<std::string_view> given_here_;  // in the file, the environment or the options
  std::vector<Fault> faults_;
  std::string included_;  // " (included from ...)" while an included file is read
};

// A later value replaces what was found about an earlier one.
void Loader::Note(Finding finding) {
  const Directive* const directive = finding.directive;
  if (!directive->adds) {
    std::erase_if(line_.findings, [&](const Finding& old) { return old.directive == directive; });
    std::erase_if(faults_, [&](const Fault& old) { return old.directive == directive; });
  }
  if (finding.differs && directive->fate == Fate::kRefused) {
    faults_.push_back({directive, finding.where + ": '" + finding.given +
                                      "': " + std::string(directive->why) + included_});
  }
  line_.findings.push_back(std::move(finding));
}

void Loader::Apply(const Directive& directive, Words words, const std::string& where) {
  const std::string name(directive.name);
  if (words.empty()) return Wrong(where, "'" + name + "' needs a value");
  if (words.size() > 1 && !directive.list) return Wrong(where, "'" + name + "' takes one value");
  const std::string given = directive.secret ? name : name + " " + Joined(words);
  const std::string fault = directive.set(config_, words);
  if (!fault.empty()) return Wrong(where, "'" + given + "': " + fault);
  given_.insert(directive.name);
  given_here_.insert(directive.name);
  Note({&directive, where, given, Differs(directive, config_, words)});
}

void Loader::ApplyText(const Directive& directive, std::string_view text,
                       const std::string& where) {
  if (!directive.list) return Apply(directive, {&text, 1}, where);
  std::vector<std::string_view> words = SplitBlanks(text);
  if (words.empty()) words.emplace_back();
  Apply(directive, words, where);
}

// A list may also be one word, in quotes.
void Loader::ApplyWords(const Directive& directive, std::vector<std::string_view> words,
                        const std::string& where) {
  const bool adds = directive.adds && directive.fate == Fate::kTaken;
  const bool anew = words.empty() || words.front().empty();
  const std::string before =
      adds && !anew && given_here_.contains(directive.name) ? directive.get(config_) : "";
  if (!before.empty()) words.insert(words.begin(), before);
  if (directive.list && words.size() == 1) return ApplyText(directive, words[0], where);
  Apply(directive, words, where);
}

void Loader::File(const std::filesystem::path& path, int depth) {
  std::error_code ignored;
  if (std::filesystem::is_directory(path, ignored)) return Wrong(path.string(), "is a directory");
  std::ifstream file(path, std::ios::binary);
  if (!file) return Wrong(path.string(), "cannot be read");
  Stream(file, path.string(), path.parent_path(), depth);
}

void Loader::Stream(std::istream& in, const std::string& name, const std::filesystem::path& folder,
                    int depth) {
  std::string text(kMaxFileBytes + 1, '\0');
  in.read(text.data(), static_cast<std::streamsize>(text.size()));
  text.resize(static_cast<size_t>(in.gcount()));
  if (text.size() > kMaxFileBytes) return Wrong(name, "the file is too long");
  // UTF-16 has zeros between the letters.
  if (text.find('\0') != std::string::npos) {
    return Wrong(name, "this is not UTF-8 text: save the file as UTF-8");
  }
  std::string_view rest = WithoutUtf8Mark(text);
  // A line ends with \n, \r\n, or \r alone, as some old editors write. Otherwise such a file would
  // be one long comment.
  for (int number = 1; !rest.empty(); ++number) {
    const size_t size = std::min(rest.find_first_of("\r\n"), rest.size());
    Line(std::string(rest.substr(0, size)), name + ":" + std::to_string(number), folder, depth);
    rest.remove_prefix(size);
    rest.remove_prefix(rest.starts_with("\r\n") ? 2 : std::min<size_t>(rest.size(), 1));
  }
}

void Loader::Line(const std::string& line, const std::string& where,
                  const std::filesystem::path& folder, int depth) {
  const size_t from = line.find_first_not_of(" \t");
  if (from == std::string::npos || line[from] == '#') return;
  std::vector<std::string> words;
  if (!SplitLine(line, &words) || words.empty()) return Wrong(where, "unbalanced quotes");
  const std::string& name = words.front();
  if (resp::EqualsIgnoreCase(name, "include")) {
    if (words.size() != 2) return Wrong(where, "'include' takes one file");
    return Include(words[1], where, folder, depth);
  }
  const Directive* directive = FindDirective(name);
  if (directive == nullptr) return Wrong(where, "unknown directive '" + name + "'");
  ApplyWords(*directive, {words.begin() + 1, words.end()}, where);
}

// With wildcards, the files in alphabetical order. No file is no error then: the folder for local
// changes may be empty.
void Loader::Include(const std::string& pattern, const std::string& where,
                     const std::filesystem::path& folder, int depth) {
  if (depth >= kMaxIncludeDepth) return Wrong(where, "files include each other too deeply");
  std::vector<std::string> paths{(folder / pattern).string()};
  if (pattern.find_first_of("*?[") != std::string::npos) {
    std::string start;  // the folder's own name is no pattern
    for (const char c : pattern.starts_with('/') ? std::string() : folder.string()) {
      if (std::string_view("*?[\\").find(c) != std::string_view::npos) start += '\\';
      start += c;
    }
    glob_t found{};
    const std::string full = start.empty() ? pattern : start + "/" + pattern;
    const bool some = ::glob(full.c_str(), 0, nullptr, &found) == 0;
    paths.assign(found.gl_pathv, found.gl_pathv + (some ? found.gl_pathc : 0));
    ::globfree(&found);
  }
  const std::string before = included_;
  included_ = " (included from " + where + ")" + before;
  for (const std::string& path : paths) File(path, depth + 1);
  included_ = before;
}

// A wrong variable name is an error. Otherwise the directive would silently keep its default.
void Loader::Environment(std::span<const std::string> environment) {
  given_here_.clear();
  // In this order, KVORUM_REQUIREPASS_FILE comes behind KVORUM_REQUIREPASS, and wins.
  std::vector<std::string> sorted(environment.begin(), environment.end());
  std::sort(sorted.begin(), sorted.end());
  for (const std::string& text : sorted) {
    if (!text.starts_with(kVariablePrefix)) continue;
    const size_t equals = std::min(text.find('='), text.size());
    const std::string variable = text.substr(0, equals);
    if (std::find(std::begin(kOtherVariables), std::end(kOtherVariables), variable) !=
        std::end(kOtherVariables)) {
      continue;
    }
    const std::string value = text.substr(std::min(equals + 1, text.size()));
    if (IsServiceLink(variable, value)) continue;
    std::string name = variable.substr(kVariablePrefix.size());
    std::replace(name.begin(), name.end(), '_', '-');
    const Directive* directive = FindDirective(name);
    if (directive == nullptr) {
      Wrong(variable, "there is no directive '" + name + "' for this variable");
      continue;
    }
    config_.environment.push_back(text);
    ApplyText(*directive, value, variable);
  }
}

// An option is `--name value ...`, `--name=value`, or a line of a file: "--save 60 1".
void Loader::Options(std::span<const std::string> arguments) {
  given_here_.clear();
  size_t i = 0;
  while (i < arguments.size()) {
    std::string_view option = arguments[i++];
    if (!option.starts_with("--") || option.size() == 2) {
      Wrong(std::string(option), "an option begins with '--'; try --help");
      continue;
    }
    option.remove_prefix(2);
    const size_t end = std::min(option.find_first_of("= "), option.size());
    const std::string_view name = option.substr(0, end);
    const std::string where = "--" + std::string(name);
    std::vector<std::string> inside;
    if (end < option.size() && option[end] == ' ' && !SplitLine(option.substr(end), &inside)) {
      Wrong(where, "unbalanced quotes");
      continue;
    }
    std::vector<std::string_view> words(inside.begin(), inside.end());
    const bool whole = end < option.size() && option[end] == '=';
    if (i < arguments.size() && IsPasswordAfter(arguments[i - 1], arguments[i]))
      words.push_back(arguments[i++]);
    while (!whole && i < arguments.size() && !arguments[i].starts_with("--")) {
      words.push_back(arguments[i++]);
    }
    if (whole) words = {option.substr(end + 1)};
    const Directive* directive = FindDirective(name);
    if (resp::EqualsIgnoreCase(name, "include")) {
      words.size() == 1 ? Include(std::string(words[0]), where, {}, 0)
                        : Wrong(where, "'include' takes one file");
    } else if (directive == nullptr) {
      Wrong(where, name == "check-config" ? "it must be the first argument"
                                          : "unknown option; try --help all");
    } else if (whole) {
      ApplyText(*directive, words[0], where);
    } else {
      // `--save` alone means no save points. Compose files also pass the quotes.
      if (directive->adds && (words.empty() || words == std::vector<std::string_view>{R"("")"}))
        words = {""};
      ApplyWords(*directive, std::move(words), where);
    }
  }
}

Status Loader::Faults() const {
  std::string text;
  for (size_t i = 0; i < std::min(faults_.size(), kMaxFaults); ++i) {
    text += (i == 0 ? "" : "\n") + faults_[i].text;
  }
  if (faults_.size() > kMaxFaults) {
    text += "\nand " + std::to_string(faults_.size() - kMaxFaults) + " more";
  }
  return faults_.empty() ? Status::Ok() : Status(StatusCode::kInvalid, text);
}

// cluster-nodes of a node that joins names only that node, at the address that the others are told.
// If it is missing, the address is made of other directives. The leader tells the node who the
// others are.
Status Loader::FinishJoiner() {
  if (!Given("node-id")) {
    return {StatusCode::kInvalid, "node-id must be given: a joining node needs an unused id"};
  }
  if (!ParseAddress(NodeId(1), config_.join)) {
    return {StatusCode::kInvalid, "join: '" + config_.join + "' is not of the form host:port"};
  }
  const std::string fault = TrustFaultOf(config_, ParseAddress(NodeId(1), config_.join)->host);
  if (!fault.empty()) return {StatusCode::kInvalid, fault};
  if (!config_.cluster_nodes.empty()) return Status::Ok();
  std::string host = "127.0.0.1";
  const std::string& bound = config_.bind.front();
  if (!bound.starts_with('-') && bound != "*" && bound != "0.0.0.0") host = bound;
  if (!config_.cluster_announce_ip.empty()) host = config_.cluster_announce_ip;
  if (!config_.cluster_announce_hostname.empty()) host = config_.cluster_announce_hostname;
  if (host == "127.0.0.1" && !IsLoopback(ParseAddress(NodeId(1), config_.join)->host)) {
    return {StatusCode::kInvalid,
            "cluster-announce-ip must be given, or an address in bind: the others, at " +
                config_.join + ", have to reach this node"};
  }
  // The same distance as in Redis Cluster.
  constexpr uint32_t kPeerPortAbove = 10'000;
  uint32_t peer_port = config_.raft_port;
  if (peer_port == 0) peer_port = NamedPortOf(config_) + kPeerPortAbove;
  if (peer_port > UINT16_MAX) {
    return {StatusCode::kInvalid, "peer-port must be given: there is no port 10000 above port"};
  }
  config_.cluster_nodes = {
      {config_.node_id, host, NamedPortOf(config_), static_cast<uint16_t>(peer_port)}};
  return Status::Ok();
}

// Sets values that depend on other directives, and checks the whole.
// The usual sizes fit from 1 GiB on.
void Loader::FitDefaultsIntoTmpfs() {
  config_.tmpfs_bytes = TmpfsBytes(config_.dir);
  if (config_.tmpfs_bytes == 0) return;
  const uint64_t room = std::max(MemoryForFiles(config_.tmpfs_bytes), uint64_t{64} << 20);
  const auto lower = [this](std::string_view name, uint64_t& bytes, uint64_t most) {
    if (!Given(name)) bytes = std::min(bytes, std::bit_floor(most));
  };
  lower("wal-segment-size", config_.wal_segment_bytes, room / 64);
  lower("min-free-disk", config_.min_free_disk_bytes, room / 16);
  if (!Given("keep-log-size")) lower("snapshot-log-size", config_.snapshot_log_bytes, room / 8);
}

// Whether cluster-enabled has its effect is known only after the last line.
void Loader::ChooseKindOfPort() {
  if (!config_.IsAlone()) return;
  config_.is_standalone = !config_.cluster_enabled;
  for (Finding& finding : line_.findings)
    finding.differs &= finding.directive->name != "cluster-enabled";
}

Status Loader::Finish() {
  if (Status status = Faults(); !status.ok()) return status;
  if (config_.learner && config_.join.empty() && !config_.auto_id)
    return {StatusCode::kInvalid,
            "learner needs join: the initial members of a cluster are voters"};
  for (const FirstGroup& line : config_.first_groups)
    config_.shard_seeds.insert(config_.shard_seeds.end(), line.nodes.begin(), line.nodes.end());
  if (config_.auto_id) {
    if (Given("cluster-id") && config_.cluster_id != 0)
      return {StatusCode::kInvalid, "node-id auto cannot be combined with cluster-id"};
  } else if (!config_.join.empty()) {
    config_.first_groups.clear();  // the leader tells this node of all groups
    if (Status status = FinishJoiner(); !status.ok()) return status;
  } else if (!config_.first_groups.empty()) {
    const std::string fault = Given("node-id") ? ChooseOwnGroup(config_) : "node-id must be given";
    if (!fault.empty()) return {StatusCode::kInvalid, "cluster-shard: " + fault};
  } else if (config_.cluster_nodes.empty()) {
    config_.cluster_nodes = {
        {config_.node_id, "127.0.0.1", NamedPortOf(config_), config_.raft_port}};
  } else if (!Given("node-id")) {
    // If two nodes both believed to be node 1, they would break each other's promises.
    if (config_.cluster_nodes.size() > 1) {
      return {StatusCode::kInvalid, "node-id must be given: cluster-nodes names several nodes"};
    }
    config_.node_id = config_.cluster_nodes.front().id;
  }
  const NodeAddress* self =
      config_.node_address ? &*config_.node_address : config_.Find(config_.node_id);
  if (self != nullptr && !Given("port")) config_.port = self->port;
  if (!config_.service_dir.empty()) {
    if (Status status = ChooseDirOfService(config_); !status.ok()) return status;
  } else if (!given_here_.contains("dir")) {
    FollowService(config_);
  }
  if (config_.dir_given) LookForInputsInDir(config_);
  FitDefaultsIntoTmpfs();
  ChooseKindOfPort();
  // Defaults that depend on given values.
  if (Given("lease-duration")) config_.lease_most_ms = 0;
  config_.snapshot_log_entries_is_default = !Given("snapshot-log-entries");
  config_.keep_log_is_default = !Given("keep-log-size");
  if (Given("snapshot-log-size") && !Given("snapshot-log-percentage"))
    config_.snapshot_log_percentage = replica::kShortLogPercent;
  if (config_.keep_log_is_default) {
    config_.keep_log_bytes = std::min(config_.keep_log_bytes, config_.snapshot_log_bytes / 4);
  }
  if (!Given("min-free-disk")) {
    config_.min_free_disk_bytes =
        std::max(config_.min_free_disk_bytes, 4 * config_.wal_segment_bytes);
  }
  if (Given("client-query-buffer-limit") && !Given("proto-max-bulk-len"))
    FitBulkIntoQueryBuffer(config_);
  const std::string fault = FaultOf(config_);
  return fault.empty() ? Status::Ok() : Status(StatusCode::kInvalid, fault);
}

bool Contains(std::span<const std::string> arguments, std::initializer_list<std::string_view> any) {
  for (size_t i = 0; i < arguments.size(); ++i) {
    if (i > 0 && IsPasswordAfter(arguments[i - 1], arguments[i])) continue;
    if (std::ranges::count(any, arguments[i]) > 0) return true;
  }
  return false;
}

}  // namespace

Status LoadConfig(std::span<const std::string> arguments, std::span<const std::string> environment,
                  Config* config, CommandLine* line) {
  line->help = Contains(arguments, {"--help", "-h"});
  line->version = Contains(arguments, {"--version", "-v"});
  if (line->help || line->version) return Status::Ok();
  Loader loader(*config, *line);
  line->check = !arguments.empty() && arguments[0] == "--check-config";
  if (line->check) arguments = arguments.subspan(1);
  if (!arguments.empty() && (arguments[0] == "-" || !arguments[0].starts_with('-'))) {
    const std::string& file = arguments[0];
    if (file == "-") {
      config->config_from_stdin = true;
      loader.Stream(std::cin, "standard input", {}, 0);
    } else {
      config->config_file = file;
      loader.File(file, 0);
    }
    arguments = arguments.subspan(1);
  }
  config->arguments.assign(arguments.begin(), arguments.end());
  loader.Environment(environment);
  loader.Options(arguments);
  return loader.Finish();
}

}  // namespace kvorum::server
