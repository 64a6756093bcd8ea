// SPDX-License-Identifier: Apache-2.0
//
// kvorum-rounds: load of what needs several commands or connections. A round is
//
//   transaction  MULTI, ten SETs and EXEC, in one write
//   queue        BRPOP of one client, which waits, and LPUSH of another
//   channel      PUBLISH, until each subscriber has the message
//   pipeline     the inline commands of --commands, so many --times, in one write
//   keys         the same in RESP, with other keys each time (benchmark/rounds/template.h)
//
// The next round of a group begins when the last one has ended. Any error ends the program, because
// the figures would mean something else.
#include <sys/epoll.h>

#include <algorithm>
#include <charconv>
#include <cstdio>
#include <cstdlib>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "benchmark/load/histogram.h"
#include "benchmark/load/keys.h"
#include "benchmark/load/link.h"
#include "benchmark/load/replies.h"
#include "benchmark/load/request.h"
#include "benchmark/load/worker.h"
#include "benchmark/rounds/template.h"

namespace kvorum::load {
namespace {

constexpr std::string_view kUsage =
    "kvorum-rounds --port P --kind transaction|queue|channel|pipeline|keys [--groups 50]\n"
    "              [--subscribers 100] [--duration 3] [--value-size 64]\n"
    "              [--commands 'GET k;SET k v'] [--times 1] [--rounds 0]\n"
    "              [--keys 100000] [--first 0] [--stride 0]\n"
    "Prints one JSON object: rounds a second, and latencies in microseconds.\n";
constexpr std::string_view kKinds[] = {"transaction", "queue", "channel", "pipeline", "keys"};
constexpr size_t kWritesOfTransaction = 10;
constexpr int kPatienceMs = 5000;

[[noreturn]] void Fail(std::string_view why) {
  std::fprintf(stderr, "kvorum-rounds: %.*s\n", static_cast<int>(why.size()), why.data());
  std::exit(1);
}

struct Shape {
  std::string kind;
  uint64_t subscribers = 0;  // of each group
  std::string value;
  std::string pipeline;  // inline commands, one in each line
  Template* with_keys = nullptr;
};

std::string PipelineOf(std::string commands, size_t times) {
  std::ranges::replace(commands, ';', '\n');
  std::string all;
  for (size_t i = 0; i < times; ++i) all += commands + "\n";
  return all;
}

// The connections of one round. The last one begins the round; the others wait for what it does.
class Group {
 public:
  Group(int epoll, const Address& address, const Shape& shape, size_t number)
      : shape_(shape), name_("round:" + std::to_string(number)), next_key_(number * 7919) {
    size_t others = 0;
    if (shape.kind == "queue") others = 1;
    if (shape.kind == "channel") others = shape.subscribers;
    for (size_t i = 0; i <= others; ++i) {
      links_.push_back(std::make_unique<Link>(number, 0));
      if (!links_.back()->Open(epoll, address)) Fail("nobody listens there");
    }
    if (shape.kind != "channel") return;
    for (size_t i = 0; i < others; ++i) AppendRequest(links_[i]->out(), {"SUBSCRIBE", name_});
    owed_ = others;
  }

  // The client that waits is asked first, so that it really waits.
  void Begin(int64_t now_ns) {
    began_ns_ = now_ns;
    std::string& out = links_.back()->out();
    if (shape_.kind == "transaction") {
      AppendRequest(out, {"MULTI"});
      for (size_t i = 0; i < kWritesOfTransaction; ++i) {
        std::string key;
        AppendKey(key, next_key_++ % 100'000);
        AppendRequest(out, {"SET", key, shape_.value});
      }
      AppendRequest(out, {"EXEC"});
      owed_ = kWritesOfTransaction + 2;
    } else if (shape_.kind == "pipeline") {
      out += shape_.pipeline;
      owed_ = static_cast<uint64_t>(std::ranges::count(shape_.pipeline, '\n'));
    } else if (shape_.kind == "keys") {
      out += shape_.with_keys->Next();
      owed_ = shape_.with_keys->commands();
    } else if (shape_.kind == "queue") {
      AppendRequest(links_[0]->out(), {"BRPOP", name_, "0"});
      AppendRequest(out, {"LPUSH", name_, shape_.value});
      owed_ = 2;
    } else {
      AppendRequest(out, {"PUBLISH", name_, shape_.value});
      owed_ = shape_.subscribers + 1;
    }
  }
  void Flush() {
    for (const auto& link : links_) {
      if (!link->out().empty() && !link->Flush()) Fail("the connection is lost");
    }
  }
  // True: the round has ended.
  bool Read(Link& link) {
    if (!link.Fill()) Fail("the connection is lost");
    Reply reply;
    size_t done = 0;
    while (ScanReply(link.in().substr(done), reply) == ReplyState::kComplete) {
      if (reply.kind == '-' || (reply.null && shape_.kind != "pipeline" && shape_.kind != "keys"))
        Fail(reply.line);
      if (owed_ == 0) Fail("more replies than commands");
      done += reply.bytes;
      --owed_;
    }
    link.DropIn(done);
    return owed_ == 0;
  }
  [[nodiscard]] int64_t began_ns() const { return began_ns_; }
  [[nodiscard]] bool ready() const { return owed_ == 0; }

 private:
  const Shape& shape_;
  std::string name_;  // of its list or channel
  uint64_t next_key_;
  std::vector<std::unique_ptr<Link>> links_;
  uint64_t owed_ = 0;  // replies and messages until the round has ended
  int64_t began_ns_ = 0;
};

double NumberIn(const std::string& text) {
  double value = 0;
  const auto [end, failure] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (failure != std::errc() || end != text.data() + text.size() || value < 0) {
    Fail("no number: " + text);
  }
  return value;
}

int Run(std::map<std::string, std::string, std::less<>>& options) {
  const auto number = [&](const char* name) { return NumberIn(options.at(name)); };
  const auto whole = [&](const char* name) { return static_cast<uint64_t>(number(name)); };
  Shape shape{.kind = options["--kind"],
              .subscribers = whole("--subscribers"),
              .value = std::string(whole("--value-size"), 'v'),
              .pipeline = PipelineOf(options["--commands"], whole("--times"))};
  Template with_keys(shape.pipeline, {whole("--keys"), whole("--first"), whole("--stride")});
  shape.with_keys = &with_keys;
  if (std::ranges::count(kKinds, shape.kind) == 0) Fail(kUsage);
  const Address address{"127.0.0.1", static_cast<uint16_t>(number("--port"))};
  const int epoll = epoll_create1(EPOLL_CLOEXEC);
  std::vector<std::unique_ptr<Group>> groups;
  for (size_t i = 0; i < static_cast<size_t>(number("--groups")); ++i) {
    groups.push_back(std::make_unique<Group>(epoll, address, shape, i));
  }
  if (groups.empty()) Fail("--groups: at least 1");

  const int64_t start_ns = NowNs();
  const int64_t end_ns = start_ns + static_cast<int64_t>(number("--duration") * 1e9);
  auto latencies = std::make_unique<Histogram>();
  int64_t last_ns = start_ns;
  size_t running = 0;
  uint64_t rounds_left = whole("--rounds") == 0 ? UINT64_MAX : whole("--rounds");
  const auto begin = [&](Group& group, int64_t now_ns) {
    if (now_ns >= end_ns || rounds_left == 0) return;
    --rounds_left;
    group.Begin(now_ns);
    ++running;
  };
  for (const auto& group : groups) {
    if (group->ready())
      begin(*group, start_ns);
    else
      ++running;  // it subscribes
  }
  while (running > 0) {
    for (const auto& group : groups) group->Flush();
    epoll_event events[256];
    const int count = epoll_wait(epoll, events, 256, kPatienceMs);
    if (count == 0) Fail("no reply for five seconds");
    const int64_t now_ns = NowNs();
    for (int i = 0; i < count; ++i) {
      auto* link = static_cast<Link*>(events[i].data.ptr);
      Group& group = *groups[link->client()];
      if ((events[i].events & EPOLLOUT) != 0 && !link->Flush()) Fail("the connection is lost");
      if ((events[i].events & (EPOLLIN | EPOLLERR | EPOLLHUP)) == 0 || !group.Read(*link)) continue;
      if (group.began_ns() != 0) {
        latencies->Record(static_cast<uint64_t>(now_ns - group.began_ns()));
        last_ns = now_ns;
      }
      --running;
      begin(group, now_ns);
    }
  }
  const auto us = [&](double share) {
    return static_cast<double>(latencies->Quantile(share)) / 1e3;
  };
  const double seconds = static_cast<double>(last_ns - start_ns) / 1e9;
  std::printf(
      "{\"completed\": %llu, \"per_s\": %.1f, \"p50_us\": %.1f, \"p99_us\": %.1f, "
      "\"p99.9_us\": %.1f}\n",
      static_cast<unsigned long long>(latencies->Count()),
      static_cast<double>(latencies->Count()) / seconds, us(0.5), us(0.99), us(0.999));
  return latencies->Count() > 0 ? 0 : 1;
}

}  // namespace
}  // namespace kvorum::load

int main(int argc, char** argv) {
  std::map<std::string, std::string, std::less<>> options{{"--port", ""},
                                                          {"--kind", ""},
                                                          {"--groups", "50"},
                                                          {"--subscribers", "100"},
                                                          {"--duration", "3"},
                                                          {"--value-size", "64"},
                                                          {"--commands", "GET k;SET k v"},
                                                          {"--times", "1"},
                                                          {"--rounds", "0"},
                                                          {"--keys", "100000"},
                                                          {"--first", "0"},
                                                          {"--stride", "0"}};
  for (int i = 1; i + 1 < argc; i += 2) {
    const auto option = options.find(std::string_view(argv[i]));
    if (option == options.end()) kvorum::load::Fail(kvorum::load::kUsage);
    option->second = argv[i + 1];
  }
  if (argc % 2 == 0 || options["--port"].empty()) kvorum::load::Fail(kvorum::load::kUsage);
  return kvorum::load::Run(options);
}
