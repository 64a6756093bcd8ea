// SPDX-License-Identifier: Apache-2.0
#include "server/net/outside_calls.h"

#include <algorithm>
#include <chrono>
#include <deque>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/thread.h"
#include "server/net/blocking_client.h"
#include "server/net/clocks.h"

namespace kvorum::server {
namespace {

constexpr size_t kMostIdleConnections = 16;
constexpr Micros kIdleConnectionUs = 10'000'000;
// A server may stop reading while its replies are unread.
constexpr size_t kCommandsInFlight = 256;

using Link = std::unique_ptr<BlockingClient>;

// A connection has its login and database, so it serves only calls that ask for the same.
std::string PurposeOf(const OutsideCall& call) {
  std::string purpose =
      RequestOf(std::vector{call.host, std::to_string(call.port), std::to_string(call.timeout_ms)});
  for (const std::vector<std::string>& command : call.setup) purpose += RequestOf(command);
  return purpose;
}

Status IoError(std::string_view doing, const Status& cause) {
  return {StatusCode::kIo,
          "IOERR error or timeout " + std::string(doing) + " target instance: " + cause.message()};
}

OutsideCall::Replies Exchange(BlockingClient& link,
                              std::span<const std::vector<std::string>> commands) {
  std::vector<std::string> replies;
  while (replies.size() < commands.size()) {
    const size_t end = std::min(commands.size(), replies.size() + kCommandsInFlight);
    for (size_t i = replies.size(); i < end; ++i) {
      if (const Status sent = link.Send(RequestOf(commands[i])); !sent.ok())
        return IoError("writing to", sent);
    }
    while (replies.size() < end) {
      Result<std::string> reply = link.NextReply();
      if (!reply.ok()) return IoError("reading from", reply.status());
      replies.push_back(std::move(reply.value()));
    }
  }
  return replies;
}

Result<Link> Open(const OutsideCall& call, const std::optional<TlsSettings>& tls) {
  auto link = std::make_unique<BlockingClient>(std::chrono::milliseconds(call.timeout_ms));
  Status status = link->Connect(call.host, call.port);
  if (status.ok() && tls) {
    const Result<TlsContext> context = TlsContext::ForClient(*tls);
    status = context.ok() ? link->StartTls(context.value(), call.host) : context.status();
    if (!status.ok())
      status = {
          status.code(),
          status.message() + " (MIGRATE uses TLS, because tls-cluster or tls-replication is on)"};
  }
  if (!status.ok()) return IoError("connecting to", status);
  const OutsideCall::Replies replies = Exchange(*link, call.setup);
  if (!replies.ok()) return replies.status();
  for (const std::string& reply : replies.value()) {
    if (reply != "+OK\r\n") return Status(StatusCode::kInvalid, OutsideCall::ErrorFor(reply));
  }
  return link;
}

}  // namespace

struct OutsideCalls::Shared {
  struct Idle {
    std::string purpose;
    Link link;
    Micros since;
  };

  // Null: there is none. A connection that speaks unasked was closed by the server.
  Link Take(const std::string& purpose) {
    const std::scoped_lock lock(mutex);
    const auto found = std::ranges::find(idle, purpose, &Idle::purpose);
    if (found == idle.end()) return nullptr;
    Link link = std::move(found->link);
    idle.erase(found);
    return link->Speaks(std::chrono::milliseconds(0)) ? nullptr : std::move(link);
  }

  OutsideCall::Replies Run(const OutsideCall& call, const std::optional<TlsSettings>& tls) {
    std::string purpose = PurposeOf(call);
    Link link = Take(purpose);
    if (link == nullptr) {
      Result<Link> opened = Open(call, tls);
      if (!opened.ok()) return opened.status();
      link = std::move(opened.value());
    }
    OutsideCall::Replies replies = Exchange(*link, call.commands);
    const std::scoped_lock lock(mutex);
    if (replies.ok()) idle.push_back({std::move(purpose), std::move(link), BootMicros()});
    if (idle.size() > kMostIdleConnections) idle.pop_front();
    return replies;
  }

  std::mutex mutex;       // guards the rest
  std::deque<Idle> idle;  // the oldest first
};

OutsideCalls::OutsideCalls(EventLoop& loop, const Config& config)
    : loop_(loop.handle()), config_(config), shared_(std::make_shared<Shared>()) {}

void OutsideCalls::Start(OutsideCall call, const std::function<void(OutsideCall::Replies)>& done) {
  std::optional<TlsSettings> tls;
  if (config_.MigratesWithTls()) tls = TlsAsClient(config_);
  const Status started = Thread::StartDetached("kvorum-migrate", [loop = loop_, shared = shared_,
                                                                  call = std::move(call),
                                                                  tls = std::move(tls), done] {
    loop->Post([done, replies = shared->Run(call, tls)]() mutable { done(std::move(replies)); });
  });
  if (!started.ok()) loop_->Post([done, started] { done(IoError("connecting to", started)); });
}

void OutsideCalls::CloseUnused() {
  const std::scoped_lock lock(shared_->mutex);
  std::erase_if(shared_->idle, [now = BootMicros()](const Shared::Idle& idle) {
    return now - idle.since > kIdleConnectionUs;
  });
}

size_t OutsideCalls::idle_connections() const {
  const std::scoped_lock lock(shared_->mutex);
  return shared_->idle.size();
}

}  // namespace kvorum::server
