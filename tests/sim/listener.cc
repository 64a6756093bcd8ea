// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/listener.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "tests/sim/sim_node.h"
#include "tests/sim/workload.h"
#include "tests/sim/world.h"

namespace kvorum::sim {
namespace {

constexpr Micros kPatienceUs = 3'000'000;
constexpr Micros kRetryUs = 20'000;
constexpr Micros kGoodbyeUs = 100'000;
constexpr std::string_view kNil = "(nil)";
constexpr std::string_view kGoodbye = "goodbye ";

// A key that is written once, for its events, and the text of the message behind it.
struct Note {
  std::string publisher;
  uint64_t number = 0;
  Micros begun = 0;  // the write

  [[nodiscard]] std::string Text() const {
    return "note " + publisher + " " + std::to_string(number) + " " + std::to_string(begun);
  }
  static Note Of(const std::string& text) {
    Note note;
    const size_t number = text.find(' ', 5) + 1;
    const size_t begun = text.find(' ', number) + 1;
    note.publisher = text.substr(5, number - 6);
    note.number = std::stoull(text.substr(number));
    note.begun = std::stoll(text.substr(begun));
    return note;
  }
};

std::string NewsOf(const std::string& publisher) { return "news " + publisher; }

}  // namespace

Listener::Listener(World& world, int number, uint64_t seed, bool wild)
    : world_(world), number_(number), rng_(seed), wild_(wild) {}

void Listener::Trace(const std::string& line) const {
  world_.Trace("listener " + std::to_string(number_) + " " + line);
}

void Listener::Fail(const std::string& what) {
  world_.Fail("listener " + std::to_string(number_) + " at " + world_.node(node_).Name() + ": " +
              what);
}

// ---- the connection ---------------------------------------------------------------------------

void Listener::Connect() {
  const std::vector<NodeId> members = world_.Members().Members();
  node_ = members[rng_.Below(members.size())];
  const uint64_t generation = ++generation_;
  connection_ = world_.node(node_).Connect(
      server::PortKind::kProxy,
      [this, generation](const std::string& bytes) {
        if (generation == generation_) OnBytes(bytes);
      },
      [this, generation] {
        if (generation != generation_) return;
        connection_ = 0;
        Disconnect();
      });
  if (connection_ == 0) return Later(kRetryUs, &Listener::Connect);
  name_ = std::to_string(number_) + "." + std::to_string(++names_);
  Trace("at " + world_.node(node_).Name());
  const auto ignore = [](const model::Reply&) {};
  Send({"HELLO", "3"}, ignore);
  std::vector<std::string> track = {"CLIENT", "TRACKING", "ON"};
  if (rng_.OneIn(1, 3)) {
    track.insert(track.end(), {"BCAST", "PREFIX", "news", "PREFIX", "key", "PREFIX", "ttl"});
  }
  Send(track, ignore);
  // Their replies are pushes.
  world_.node(node_).SendBytes(
      connection_, Encode({"SUBSCRIBE", "news"}) + Encode({"PSUBSCRIBE", "__keyevent@0__:*"}));
}

// Everything that was known belongs to the connection.
void Listener::Disconnect() {
  if (connection_ != 0) world_.node(node_).Disconnect(connection_);
  connection_ = 0;
  ++generation_;
  input_.clear();
  sent_.clear();
  since_ = kNever;
  copies_.clear();
  told_.clear();
  newest_.clear();
  goodbyes_.clear();
  Later(kRetryUs, &Listener::Connect);
}

// The node is subscribed. Changes are told from the entry on that has switched notifications on.
void Listener::Begin() {
  const store::Settings& settings = world_.node(node_).node().machine().settings();
  if (!settings.IsSet(store::Setting::kNotifyKeyspaceEvents)) {
    return Later(kRetryUs, &Listener::Begin);
  }
  since_ = world_.events().now();
  leaving_ ? SayGoodbye() : Next();
}

// Unless the connection has changed meanwhile.
void Listener::Later(Micros delay, void (Listener::*next)()) {
  world_.events().After(delay, [this, next, generation = generation_] {
    if (generation == generation_) (this->*next)();
  });
}

void Listener::Send(const std::vector<std::string>& argv, Done done) {
  Trace("-> " + argv[0] + (argv.size() > 1 ? " " + argv[1] : ""));
  sent_.push_back(std::move(done));
  world_.node(node_).SendBytes(connection_, Encode(argv));
  world_.events().After(kPatienceUs, [this, generation = generation_, replies = replies_] {
    if (generation == generation_ && replies == replies_) Disconnect();
  });
}

// ---- what it does -------------------------------------------------------------------------------

void Listener::Next() {
  if (!stopped_) Later(rng_.Between(500, 2 * world_.plan().think_most_us), &Listener::Act);
}

void Listener::Act() {
  if (stopped_) return;
  const uint64_t dice = rng_.Below(10);
  if (dice < 4) {
    rng_.OneIn(1, 3) ? WriteInTransaction() : Write();
    if (dice < 2)
      Send({"GET", "key0"}, [this](const model::Reply& reply) { Check("key0", reply); });
    return;
  }
  if (dice < 5) return Read("ttl" + std::to_string(rng_.Below(2)));
  if (dice < 7 || newest_.empty()) {
    return Read("key" + std::to_string(rng_.Below(static_cast<uint64_t>(world_.plan().keys))));
  }
  const auto publisher =
      std::next(newest_.begin(), static_cast<ptrdiff_t>(rng_.Below(newest_.size())));
  Read(NewsOf(publisher->first));
}

void Listener::Read(const std::string& key) {
  Send({"GET", key}, [this, key](const model::Reply& reply) {
    Check(key, reply);
    if (!leaving_) Next();
  });
}

void Listener::Check(const std::string& key, const model::Reply& reply) {
  if (reply.type == '-') return;
  const std::string value = reply.null ? std::string(kNil) : reply.text;
  const auto [copy, added] = copies_.try_emplace(key, value);
  if (copy->second == value) return;
  Fail("GET " + key + " says " + value + ", but the copy " + copy->second + " is valid");
}

void Listener::Write() {
  const uint64_t number = ++count_;
  Send({"SET", NewsOf(name_), std::to_string(number)}, [this, number](const model::Reply& news) {
    if (!Succeeded(news)) return Next();
    const std::string note = Note{name_, number, world_.events().now()}.Text();
    Send({"SET", note, "x", "PX", "30"}, [this, note](const model::Reply& reply) {
      if (!Succeeded(reply)) return Next();
      Send({"PUBLISH", "news", note}, [this](const model::Reply&) { Next(); });
    });
  });
}

// The message must not come before the writes, nor without them.
void Listener::WriteInTransaction() {
  const uint64_t number = ++count_;
  const std::string note = Note{name_, number, world_.events().now()}.Text();
  const auto ignore = [](const model::Reply&) {};
  Send({"MULTI"}, ignore);
  Send({"PUBLISH", "news", note}, ignore);
  Send({"SET", NewsOf(name_), std::to_string(number)}, ignore);
  Send({"SET", note, "x", "PX", "30"}, ignore);
  Send({"EXEC"}, [this](const model::Reply& reply) {
    Succeeded(reply);
    Next();
  });
}

bool Listener::Succeeded(const model::Reply& reply) {
  if (reply.text.starts_with("INDOUBT")) {
    name_ = std::to_string(number_) + "." + std::to_string(++names_);
  }
  return reply.type == '+';
}

void Listener::TakeLeave() {
  leaving_ = true;
  // A node that was removed hears nothing.
  if (!world_.Members().Contains(node_)) return Disconnect();
  if (since_ == kNever) return;  // Begin does the rest
  for (const auto& [key, value] : copies_) Read(key);
  // A key may live long, if a clock was set back after it was written.
  for (auto& [key, told] : told_) {
    if (wild_ || told.gone > 0) continue;
    Send({"GET", key}, [&told](const model::Reply& reply) { told.missed = reply.null; });
  }
  SayGoodbye();
}

void Listener::SayGoodbye() {
  Send({"PUBLISH", "news", std::string(kGoodbye) + name_}, [](const model::Reply&) {});
  Later(kGoodbyeUs, &Listener::SayGoodbye);
}

std::string Listener::Missing() const {
  if (since_ == kNever) return "its subscription";
  for (const auto& other : world_.listeners()) {
    if (!goodbyes_.contains(other->name_)) return "the last message of " + other->name_;
  }
  for (const auto& [key, told] : told_) {
    if (told.missed && told.gone == 0 && Note::Of(key).begun > since_) {
      return "the expiry of " + key;
    }
  }
  if (!sent_.empty()) return "a reply";
  return {};
}

// ---- what it hears ------------------------------------------------------------------------------

void Listener::OnBytes(const std::string& bytes) {
  input_ += bytes;
  const uint64_t generation = generation_;
  std::string_view rest = input_;
  for (auto reply = model::TakeReply(rest); reply; reply = model::TakeReply(rest)) {
    input_.erase(0, input_.size() - rest.size());
    Trace("<- " + (reply->type == '>' ? reply->elements[0].text + " " + reply->elements.back().text
                                      : reply->type + reply->text));
    if (reply->type == '>') {
      OnPush(*reply);
    } else if (sent_.empty()) {
      // A removed node refuses SUBSCRIBE, and closes the connection.
      if (reply->text == server::kRemoved) return;
      return Fail("a reply to nothing: " + reply->text);
    } else {
      ++replies_;
      const Done done = std::move(sent_.front());
      sent_.pop_front();
      done(*reply);
    }
    if (generation != generation_) return;
    rest = input_;
  }
}

void Listener::OnPush(const model::Reply& push) {
  const std::string& kind = push.elements[0].text;
  if (kind == "psubscribe") return Begin();
  if (kind == "invalidate") return OnInvalidate(push.elements[1]);
  if (kind == "message") return OnMessage(push.elements[2].text);
  if (kind != "pmessage") return;
  const std::string& channel = push.elements[2].text;
  OnEvent(channel.substr(channel.find(':') + 1), push.elements[3].text);
}

void Listener::OnInvalidate(const model::Reply& keys) {
  if (keys.null) {
    copies_.clear();
    if (since_ != kNever) since_ = world_.events().now();
    return;
  }
  for (const model::Reply& key : keys.elements) {
    if (copies_.erase(key.text) != 0) world_.watcher().Hit(Mark::kCopyInvalidated);
  }
}

void Listener::OnMessage(const std::string& text) {
  if (text.starts_with(kGoodbye)) {
    goodbyes_.insert(text.substr(kGoodbye.size()));
    return;
  }
  const Note note = Note::Of(text);
  uint64_t& newest = newest_[note.publisher];
  if (note.number <= newest) Fail("message " + text + " after " + std::to_string(newest));
  newest = note.number;
  if (wild_) return;
  // A node that was removed gets messages, and no entries any more.
  if (note.begun > since_ && !told_.contains(text) && world_.Members().Contains(node_)) {
    Fail("message " + text + ", but its write was not told");
  }
  const auto copy = copies_.find(NewsOf(note.publisher));
  if (copy == copies_.end()) return;
  // A full cache may have removed the value.
  const bool old =
      copy->second == kNil ? !world_.plan().full_cache : std::stoull(copy->second) < note.number;
  if (old) Fail("message " + text + ", but the copy " + copy->second + " is valid");
  world_.watcher().Hit(Mark::kMessageHeard);
}

void Listener::OnEvent(const std::string& event, const std::string& key) {
  if (!key.starts_with("note ")) return;
  Told& told = told_[key];
  if (event == "set") {
    if (++told.written > 1 || told.gone > 0) Fail("twice or too late: " + event + " of " + key);
  } else if (event == "expired" || event == "evicted") {
    if (event == "expired") world_.watcher().Hit(Mark::kExpiryHeard);
    const bool known = told.written > 0 || Note::Of(key).begun <= since_;
    if (++told.gone > 1 || !known) Fail("twice or too early: " + event + " of " + key);
  }
}

}  // namespace kvorum::sim
