// SPDX-License-Identifier: Apache-2.0
//
// kvorum-cache: one client that uses a server as a cache. Like an application, it asks for keys and
// writes the missing ones. Prints how many requests were counted, and how many of them missed. The
// first request for a key misses in every cache, so it does not count.
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <charconv>
#include <cstdio>
#include <cstdlib>
#include <map>
#include <string>
#include <string_view>
#include <unordered_set>
#include <vector>

#include "benchmark/cache/streams.h"
#include "benchmark/load/keys.h"
#include "benchmark/load/replies.h"
#include "benchmark/load/request.h"

namespace kvorum::load {
namespace {

constexpr std::string_view kUsage =
    "kvorum-cache --port P [--stream zipf|scan|moving|recent|sizes|later] [--theta 0.99]\n"
    "             [--keys 200000] [--delay 1000] [--requests 1000000] [--warmup 1000000]\n"
    "             [--bytes 64] [--seed 1]\n"
    "kvorum-cache --port P --fill [--stream ...] [--keys ...]    writes every key once\n";

// the number of requests in flight
constexpr size_t kPipeline = 128;

[[noreturn]] void Fail(std::string_view why) {
  std::fprintf(stderr, "kvorum-cache: %.*s\n", static_cast<int>(why.size()), why.data());
  std::exit(1);
}

// A blocking connection. An error ends the program, because it makes the benchmark void.
class Client {
 public:
  explicit Client(uint16_t port) : socket_(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_port = htons(port);
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    if (connect(socket_, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) != 0) {
      Fail("nobody listens there");
    }
    const int on = 1;
    setsockopt(socket_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
  }
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;
  ~Client() { close(socket_); }

  void Add(std::initializer_list<std::string_view> words) {
    AppendRequest(out_, words);
    ++owed_;
  }
  // Sends the requests. Returns for each whether its reply was null.
  std::vector<bool> Ask() {
    for (std::string_view left = out_; !left.empty();) {
      const ssize_t sent = send(socket_, left.data(), left.size(), MSG_NOSIGNAL);
      if (sent <= 0) Fail("the connection is lost");
      left.remove_prefix(static_cast<size_t>(sent));
    }
    out_.clear();
    std::vector<bool> nulls;
    std::string in;
    size_t at = 0;
    while (nulls.size() < owed_) {
      Reply reply;
      if (ScanReply(std::string_view(in).substr(at), reply) == ReplyState::kComplete) {
        if (reply.kind == '-') Fail(reply.line);
        nulls.push_back(reply.null);
        at += reply.bytes;
        continue;
      }
      char buffer[64 << 10];
      const ssize_t got = recv(socket_, buffer, sizeof(buffer), 0);
      if (got <= 0) Fail("the connection is lost");
      in.append(buffer, static_cast<size_t>(got));
    }
    owed_ = 0;
    return nulls;
  }

 private:
  int socket_;
  std::string out_;
  size_t owed_ = 0;
};

void Write(Client& client, const Stream& stream, uint64_t key, size_t usual) {
  std::string name;
  std::string value;
  AppendKey(name, key);
  AppendValue(value, key, stream.BytesOf(key, usual));
  client.Add({"SET", name, value});
}

struct Counted {
  uint64_t requests = 0;
  uint64_t misses = 0;
};

Counted Use(Client& client, Stream& stream, uint64_t requests, size_t usual,
            std::unordered_set<uint64_t>& seen) {
  Counted counted;
  std::vector<uint64_t> keys(kPipeline);
  for (uint64_t done = 0; done < requests; done += keys.size()) {
    for (uint64_t& key : keys) {
      key = stream.Next();
      std::string name;
      AppendKey(name, key);
      client.Add({"GET", name});
    }
    const std::vector<bool> missed = client.Ask();
    std::unordered_set<uint64_t> written;
    for (size_t i = 0; i < keys.size(); ++i) {
      const bool first = seen.insert(keys[i]).second;
      const bool again = written.contains(keys[i]);  // an earlier request of this pipeline missed
      if (!first && !again) {
        ++counted.requests;
        if (missed[i]) ++counted.misses;
      }
      if (missed[i] && written.insert(keys[i]).second) Write(client, stream, keys[i], usual);
    }
    client.Ask();
  }
  return counted;
}

int Run(std::map<std::string, std::string, std::less<>>& options) {
  const auto number = [&](std::string_view name) {
    const std::string& text = options.at(std::string(name));
    uint64_t value = 0;
    const auto [end, failure] = std::from_chars(text.data(), text.data() + text.size(), value);
    if (failure != std::errc() || end != text.data() + text.size()) Fail("no number: " + text);
    return value;
  };
  const std::optional<StreamKind> kind = ParseStream(options["--stream"]);
  if (!kind) Fail("no such stream: " + options["--stream"]);
  const uint64_t keys = number("--keys");
  const size_t usual = number("--bytes");
  Stream stream(*kind, keys, std::strtod(options["--theta"].c_str(), nullptr), number("--delay"),
                number("--seed"));
  Client client(static_cast<uint16_t>(number("--port")));
  if (options.contains("--fill")) {
    for (uint64_t key = 0; key < keys; ++key) {
      Write(client, stream, key, usual);
      if (key % kPipeline == 0) client.Ask();
    }
    client.Ask();
    return 0;
  }
  std::unordered_set<uint64_t> seen;
  Use(client, stream, number("--warmup"), usual, seen);
  const Counted counted = Use(client, stream, number("--requests"), usual, seen);
  std::printf("{\"requests\": %llu, \"misses\": %llu}\n",
              static_cast<unsigned long long>(counted.requests),
              static_cast<unsigned long long>(counted.misses));
  return 0;
}

}  // namespace
}  // namespace kvorum::load

int main(int argc, char** argv) {
  std::map<std::string, std::string, std::less<>> options{
      {"--stream", "zipf"},      {"--theta", "0.99"}, {"--keys", "200000"},
      {"--requests", "1000000"}, {"--bytes", "64"},   {"--warmup", "1000000"},
      {"--seed", "1"},           {"--delay", "1000"}};
  for (int i = 1; i < argc; ++i) {
    const std::string_view word = argv[i];
    if (word == "--fill") {
      options["--fill"] = "";
    } else if (word == "--port" || (options.contains(word) && i + 1 < argc)) {
      options[std::string(word)] = argv[++i];
    } else {
      std::fputs(kvorum::load::kUsage.data(), word == "--help" ? stdout : stderr);
      return word == "--help" ? 0 : 2;
    }
  }
  if (!options.contains("--port")) {
    std::fputs(kvorum::load::kUsage.data(), stderr);
    return 2;
  }
  return kvorum::load::Run(options);
}
