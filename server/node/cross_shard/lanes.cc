// SPDX-License-Identifier: Apache-2.0
#include "server/node/cross_shard/lanes.h"

#include <algorithm>
#include <utility>

#include "resp/reply_reader.h"

namespace kvorum::server {

Destination Lanes::Here() const {
  return {.kind = Destination::Kind::kLanes, .configuration = Index(ownership_.Version())};
}

bool Lanes::Admits(const Session& session, bool by_shard) const {
  return replies_.Admits(session, Here()) && !(by_shard && session.Owed()) &&
         session.queue.in_flight() < replies_.Allowed(session);
}

void Lanes::Prepare(Lane& lane, const Session& client, const LanePart& part, bool by_shard) {
  if (lane.session == nullptr) lane.session = inner_.Open({}, std::nullopt);
  Session& session = *lane.session;
  session.peer_address = client.peer_address;
  session.name = client.name;
  session.no_touch = client.no_touch;
  session.no_evict = client.no_evict;
  session.hung_up = client.hung_up;
  session.input_at = std::max(client.input_at, client.replied_at);
  session.authenticated = true;
  if (!part.as_node) session.login = client.login;
  session.across.only = by_shard ? std::optional(part.shard) : std::nullopt;
}

void Lanes::Take(Session& session, const Request& request, const store::CommandRow& row,
                 LanePlan plan) {
  const auto kind = row.route == store::Route::kWrite ? RequestQueue::Kind::kWrite
                                                      : RequestQueue::Kind::kRemoteRead;
  const auto task = std::make_shared<Task>(Task{
      replies_.Add(session, kind, request, &row, Here(), request.bytes()),
      std::vector<std::string>(plan.parts.size()), plan.parts.size(), std::move(plan.combine)});
  if (plan.by_shard) {
    task->argv.assign(request.argv.begin(), request.argv.end());
    session.queue.Seal();
  }
  Client& client = clients_[session.id];
  client.session = &session;
  busy_.insert(session.id);
  for (size_t i = 0; i < plan.parts.size(); ++i) {
    LanePart& part = plan.parts[i];
    Lane& lane = client.lanes[{part.shard, part.as_node}];
    if (lane.open.empty()) Prepare(lane, session, part, plan.by_shard);
    lane.session->across.refuses_partial = session.across.refuses_partial;
    if (row.route == store::Route::kWrite) session.across.written.insert(part.shard);
    lane.open.emplace_back(task, i);
    inner_.Send(*lane.session, {.argv = std::move(part.argv),
                                .database = request.database,
                                .protocol = request.protocol,
                                .form = part.form});
  }
}

// A relay host sends its shard map before any reply that it has computed with that map.
void Lanes::Finish(Session& client, Task& task) {
  if (!task.argv.empty() && client.queue.destination() != Here())
    return replies_.NotExecuted(client, task.place, std::move(task.argv));
  std::string bytes = task.combine ? "" : std::move(task.replies.front());
  if (task.combine) {
    resp::Reply reply(&bytes, client.queue[task.place].request.protocol);
    task.combine(task.replies, reply);
  }
  const bool has_keys = client.queue[task.place].row->TakesKeys();
  replies_.ExecutedElsewhere(client, task.place, std::move(bytes), {}, /*untracked=*/has_keys);
}

void Lanes::Read(Session& client, Lane& lane) {
  Session& session = *lane.session;
  // Its output may lack replies.
  if (session.killed()) return sessions_.Close(client, Closing::kNow);
  // While the client does not read, replies wait in their lanes, which then execute nothing more.
  const bool is_next = !lane.open.empty() && lane.open.front().first->place == client.queue.head();
  const bool has_room = client.queue.bytes() + client.output.size() < sessions_.OutputLimit();
  if (session.output.empty() || !(is_next || has_room)) return;
  const std::string output = std::exchange(session.output, {});
  sessions_.memory().Count(session);
  if (session.HasWork() || session.queue.holds_reply()) sessions_.MarkDirty(session);
  if (session.closing()) sessions_.Close(client, Closing::kWhenIdle);
  if (session.login.confirmed && !session.login.name.empty()) client.Confirm();
  client.last_write = std::max(client.last_write, session.last_write);
  for (std::string_view rest = output; !rest.empty() && !lane.open.empty();) {
    const auto [task, part] = std::move(lane.open.front());
    lane.open.pop_front();
    task->replies[part] = rest.substr(0, resp::ReplyLength(rest));
    rest.remove_prefix(task->replies[part].size());
    if (--task->missing == 0) Finish(client, *task);
  }
}

void Lanes::Collect() {
  std::erase_if(busy_, [this](uint64_t id) {
    Client& client = clients_.at(id);
    // Each reply may make that of another lane the next one.
    for (QueuePlace head = kNotQueued; head != client.session->queue.head();) {
      head = client.session->queue.head();
      for (auto& [name, lane] : client.lanes) Read(*client.session, lane);
    }
    return std::ranges::all_of(client.lanes,
                               [](const auto& lane) { return lane.second.open.empty(); });
  });
}

void Lanes::ForEachLane(const Session& session, const std::function<void(Session&)>& visit) const {
  const auto client = clients_.find(session.id);
  if (client == clients_.end()) return;
  for (const auto& [name, lane] : client->second.lanes) visit(*lane.session);
}

// The queue of a session that has ended is only emptied.
void Lanes::Forget(Session& session) {
  const auto client = clients_.extract(session.id);
  if (client.empty()) return;
  busy_.erase(session.id);
  for (auto& [name, lane] : client.mapped().lanes) {
    for (const auto& [task, part] : lane.open) {
      if (--task->missing == 0) replies_.NotExecuted(session, task->place);
    }
  }
}

}  // namespace kvorum::server
