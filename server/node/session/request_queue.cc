// SPDX-License-Identifier: Apache-2.0
#include "server/node/session/request_queue.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "server/config/limits.h"

namespace kvorum::server {

QueuePlace RequestQueue::Push(Kind kind, const Request& request, const store::CommandRow* row,
                              size_t bytes) {
  KV_CHECK(is_open());
  // A client that always has requests open never lets the queue become empty.
  if (items_.size() == items_.capacity() && head_ > items_.size() / 2) {
    items_.erase(items_.begin(), items_.begin() + static_cast<ptrdiff_t>(head_));
    first_ += std::exchange(head_, 0);
  }
  const QueuePlace place = first_ + items_.size();
  Item& item = items_.emplace_back(kind, row, request);
  item.bytes = bytes;
  if (!item.IsSent() && kind != Kind::kImmediate) {
    if (!item.short_arguments.Keep(request.argv))
      item.request.argv.assign(request.argv.begin(), request.argv.end());
    item.bytes += request.bytes();
  }
  run_.bytes += item.bytes;
  if (item.IsSent()) ++run_.in_flight;
  if (item.IsUnansweredRead() && run_.reads++ == 0) run_.first_read = place;
  run_.had_write |= kind == Kind::kWrite;
  if (kind == Kind::kWrite) run_.largest_write = std::max(run_.largest_write, request.bytes());
  if (kind == Kind::kWrite) run_.new_read_ns = 0;
  run_.had_tentative |= kind == Kind::kTentative;
  return place;
}

void RequestQueue::Release() {
  KV_CHECK(holds_ > 0);
  --holds_;
}

RequestQueue::Item& RequestQueue::At(QueuePlace place) {
  KV_CHECK(place >= head() && place - first_ < items_.size());
  return items_[place - first_];
}

void RequestQueue::SetAnswer(QueuePlace place, Answer answer) {
  Item& item = At(place);
  NoteAnswered(place, answer.position);
  if (answer.bytes.capacity() - answer.bytes.size() > kAlwaysFitsBytes)
    answer.bytes.shrink_to_fit();
  item.bytes += answer.bytes.size();
  run_.bytes += answer.bytes.size();
  if (answer.ran) run_.last_ran = std::max(run_.last_ran, place);
  item.answer = std::move(answer);
}

void RequestQueue::NoteAnswered(QueuePlace place, Position position) {
  Item& item = items_[place - first_];
  KV_CHECK(item.state != State::kAnswered);
  const bool read = item.IsUnansweredRead();
  if (item.IsSent() && item.state == State::kOpen) --run_.in_flight;
  item.state = State::kAnswered;
  if (item.kind == Kind::kWrite) run_.newest_write = std::max(run_.newest_write, position.index);
  if (!read) return;
  KV_CHECK(place == run_.first_read);
  if (--run_.reads == 0) run_.cost = {};
  while (run_.reads > 0 && !At(run_.first_read).IsUnansweredRead()) ++run_.first_read;
}

void RequestQueue::SetRetry(QueuePlace place, std::vector<std::string> argv) {
  Item& item = At(place);
  KV_CHECK(item.state == State::kOpen);
  item.state = State::kRetry;
  run_.sealed = true;
  if (!item.IsSent()) return;
  --run_.in_flight;
  item.request.argv = std::move(argv);
}

void RequestQueue::RetryReads() {
  for (QueuePlace place = head(); place - first_ < items_.size(); ++place) {
    if (At(place).IsUnansweredRead() && At(place).state == State::kOpen) SetRetry(place);
  }
}

void RequestQueue::TruncateAnswers() {
  for (size_t i = head_; i < items_.size(); ++i) {
    std::string& bytes = items_[i].answer.bytes;
    const size_t kept = std::min(bytes.find('\n'), bytes.size());
    items_[i].bytes -= bytes.size() - kept;
    run_.bytes -= bytes.size() - kept;
    bytes.resize(kept);
    bytes.shrink_to_fit();
  }
}

RequestQueue::Answer RequestQueue::PopAnswered() {
  KV_CHECK(holds_reply());
  Answer answer = std::move(items_[head_].answer);
  DropHead();
  return answer;
}

void RequestQueue::PopExecuted(Position position) {
  KV_CHECK(!empty());
  NoteAnswered(head(), position);
  DropHead();
}

void RequestQueue::DropHead() {
  Item& item = items_[head_];
  run_.bytes -= item.bytes;
  item.request.argv = std::vector<std::string>();
  sliced_read_.reset();
  if (++head_ == items_.size()) Clear();
}

std::vector<OwnedRequest> RequestQueue::TakeAll() {
  KV_CHECK(run_.in_flight == 0 && !AnyRanBehindHead());
  std::vector<OwnedRequest> requests;
  for (size_t i = head_; i < items_.size(); ++i) {
    Item& item = items_[i];
    OwnedRequest& request = requests.emplace_back(std::move(item.request));
    request.tried |= item.kind == Kind::kTentative;
    for (const std::string_view word : item.short_arguments.View()) request.argv.emplace_back(word);
    if (item.state != State::kAnswered) continue;
    request.argv.clear();
    request.reply = std::move(item.answer.bytes);
  }
  Clear();
  return requests;
}

void RequestQueue::Clear() {
  first_ += items_.size();
  head_ = 0;
  items_.clear();
  if (items_.capacity() > kKeptQueueItems) items_.shrink_to_fit();
  run_ = {};
  sliced_read_.reset();
}

}  // namespace kvorum::server
