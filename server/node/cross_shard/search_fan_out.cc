// SPDX-License-Identifier: Apache-2.0
#include "server/node/cross_shard/search_fan_out.h"

#include <algorithm>
#include <array>
#include <limits>
#include <memory>
#include <utility>

#include "resp/reply_reader.h"
#include "server/config/limits.h"
#include "store/command/opcode.h"
#include "store/search/shards.h"

namespace kvorum::server {
namespace {

constexpr Micros kFirstRepeatUs = 2'000;
constexpr Micros kLongestRepeatUs = 200'000;

// Empty: it has not come yet.
resp::ReplyView ReplyOfInner(const Session& inner) {
  constexpr std::string_view kEvicted = "-OOM the shards' results do not fit into this node\r\n";
  return resp::ReplyView(inner.killed() ? kEvicted : inner.output);
}

// All shards must read a query alike, also while a change of the setting spreads. A DIALECT of the
// client comes later, and so counts.
void AddDefaultDialect(const store::Settings& settings, OwnedRequest& request) {
  using enum store::Opcode;
  const int64_t dialect = settings.Get(store::Setting::kSearchDefaultDialect);
  if (dialect != 1 &&
      std::ranges::contains(std::array{kFtSearchPart, kFtAggregatePart, kFtSpellcheckPart},
                            request.form))
    request.argv.insert(request.argv.begin() + 3, {"DIALECT", std::to_string(dialect)});
}

Wait::Answer ReplyWithError(resp::Reply& reply, std::string_view error) {
  reply.Error(error);
  return Wait::Answer::kReplied;
}

}  // namespace

// The parts of all shards for one request. Only a request without an effect may be repeated.
class SearchFanOut::Parts {
 public:
  Parts(SearchFanOut& owner, const Session& client, OwnedRequest request, bool may_repeat)
      : owner_(owner), client_(client), request_(std::move(request)), may_repeat_(may_repeat) {
    Send();
  }

  // True: the parts agree, or there is an error.
  bool Advance() {
    if (!error_.empty()) return true;
    if (askers_.empty() && owner_.now() >= repeat_at_) Send();
    bool is_open = askers_.empty();
    std::string_view error;
    parts_.clear();
    for (const auto& [shard, asker] : askers_) {
      const resp::ReplyView reply = ReplyOfInner(*asker);
      is_open |= reply.bytes().empty();
      if (!reply.IsError()) parts_.push_back(reply.Text());
      if (reply.IsError() && IsNeeded(shard)) error = reply.Text();
    }
    // A write must have ended before its client goes on.
    if (is_open && (error.empty() || !may_repeat_)) return false;
    error_ = error;
    if (error_.empty() && !store::search::PartsAgree(parts_)) Repeat();
    return !error_.empty() || !askers_.empty();
  }

  void Repeat() {
    const Micros now = owner_.now();
    differ_since_ = differ_since_.value_or(now);
    const Micros waited = now - *differ_since_;
    if (!may_repeat_ || waited >= Micros{owner_.around_.config().election_park_timeout_ms} * 1000)
      error_ = store::search::kErrPartsDiffer;
    repeat_at_ = now + std::clamp(waited, kFirstRepeatUs, kLongestRepeatUs);
    Release();
  }

  void Release() {
    parts_.clear();
    askers_.clear();
  }

  [[nodiscard]] const std::string& error() const { return error_; }
  [[nodiscard]] const std::vector<std::string_view>& all() const { return parts_; }

 private:
  void Send() { askers_ = owner_.AskShards(client_, request_, /*also_empty_ones=*/false); }

  // The other shard may have given its slots away, and retired.
  [[nodiscard]] bool IsNeeded(Branch shard) const {
    const store::GroupRecords& records = owner_.groups_.records();
    const auto record = records.find(shard);
    return shard == owner_.groups_.branch() ||
           (record != records.end() && !record->second.slots.empty());
  }

  SearchFanOut& owner_;
  const Session& client_;
  OwnedRequest request_;
  bool may_repeat_;
  Askers askers_;  // empty between two attempts
  std::vector<std::string_view> parts_;
  std::optional<Micros> differ_since_;
  Micros repeat_at_ = 0;
  std::string error_;
};

class SearchFanOut::Query {
 public:
  Query(SearchFanOut& owner, const Session& client, OwnedRequest request)
      : owner_(owner),
        client_(client),
        request_(std::move(request)),
        parts_(owner, client, ForPart(), /*may_repeat=*/true) {}

  Wait::Answer Advance(resp::Reply& reply) {
    if (merger_ != nullptr) {
      const resp::ReplyView merged = ReplyOfInner(*merger_);
      if (merged.bytes().empty()) return Wait::Answer::kNotYet;
      if (!merged.IsError() || merged.Text() != store::search::kErrPartsDiffer) {
        reply.Raw(merged.bytes());
        return Wait::Answer::kReplied;
      }
      merger_.reset();
      parts_.Repeat();
    }
    if (!parts_.Advance()) return Wait::Answer::kNotYet;
    if (!parts_.error().empty()) return ReplyWithError(reply, parts_.error());
    size_t bytes = 0;
    for (const std::string_view part : parts_.all()) bytes += part.size();
    for (const std::string& word : request_.argv) bytes += word.size();
    if (bytes > store::search::kMaxPartsBytes)
      return ReplyWithError(reply, store::search::kErrPartsTooLarge);
    merger_ = owner_.Ask(client_, std::nullopt, With(parts_.all()));
    parts_.Release();
    return Wait::Answer::kNotYet;
  }

 private:
  [[nodiscard]] OwnedRequest ForPart() const {
    OwnedRequest request = request_;
    request.argv.push_back(std::to_string(owner_.MostPartBytes()));
    request.argv.emplace_back("0");
    return request;
  }

  [[nodiscard]] OwnedRequest With(store::Argv parts) const {
    OwnedRequest request = request_;
    request.argv.insert(request.argv.end(), parts.begin(), parts.end());
    request.argv.push_back(std::to_string(parts.size()));
    return request;
  }

  SearchFanOut& owner_;
  const Session& client_;
  OwnedRequest request_;
  Parts parts_;
  InnerClients::Handle merger_;
};

class SearchFanOut::CursorLookup {
 public:
  CursorLookup(SearchFanOut& owner, const Session& client, OwnedRequest request)
      : owner_(owner), client_(client), request_(std::move(request)) {
    Send();
  }

  // A shard that is down delays only the cursors that no other one has.
  Wait::Answer Advance(resp::Reply& reply) {
    std::string_view error = store::search::kErrNoCursor;
    bool is_open = false;
    for (const auto& [shard, asker] : askers_) {
      const resp::ReplyView one = ReplyOfInner(*asker);
      if (one.bytes().empty()) {
        is_open = true;
      } else if (!one.IsError()) {
        reply.Raw(one.bytes());
        return Wait::Answer::kReplied;
      } else if (one.Text() != store::search::kErrNoCursor) {
        error = one.Text();
      }
    }
    if (is_open) return Wait::Answer::kNotYet;
    // A founder of the first split belongs to its new shard before it has a record of the old one.
    const auto was_asked = [this](const auto& record) { return askers_.contains(record.first); };
    if (std::ranges::all_of(owner_.groups_.records(), was_asked))
      return ReplyWithError(reply, error);
    Send();
    return Wait::Answer::kNotYet;
  }

 private:
  void Send() { askers_ = owner_.AskShards(client_, request_, /*also_empty_ones=*/true); }

  SearchFanOut& owner_;
  const Session& client_;
  OwnedRequest request_;
  Askers askers_;
};

class SearchFanOut::Deletion {
 public:
  Deletion(SearchFanOut& owner, Session& client, OwnedRequest request, const store::CommandRow& row)
      : owner_(owner),
        client_(client),
        row_(row),
        request_(std::move(request)),
        began_at_(owner.now()),
        checks_(owner, client, InOneShard(store::search::kOnlyCheck), /*may_repeat=*/true) {}

  Wait::Answer Advance(resp::Reply& reply, bool last) {
    if (!deletions_) {
      if (last || owner_.HasLeft(client_, began_at_)) return ReplyWithError(reply, kClusterDown);
      if (!checks_.Advance()) return Wait::Answer::kNotYet;
      if (!checks_.error().empty()) return ReplyWithError(reply, checks_.error());
      const store::search::CheckedIndex index = store::search::CheckedIndexOf(checks_.all()[0]);
      request_.argv[1] = index.name;
      deletions_.emplace(owner_, client_, InOneShard(index.definition), /*may_repeat=*/false);
    }
    if (!drop_) {
      if (last) return ReplyInDoubt(reply, "a shard has not answered");
      if (!deletions_->Advance()) return Wait::Answer::kNotYet;
      if (!deletions_->error().empty()) return ReplyInDoubt(reply, deletions_->error());
      const BorrowedArgv argv = request_.arguments();
      drop_ = owner_.broadcast_.Begin(client_, request_.With(store::Argv(argv).first(2)), row_,
                                      /*elsewhere=*/false);
    }
    std::string bytes;
    resp::Reply dropped(&bytes, request_.protocol);
    if (drop_(dropped, last) == Wait::Answer::kNotYet) return Wait::Answer::kNotYet;
    const resp::ReplyView outcome(bytes);
    if (!outcome.IsError() || outcome.Text() == store::search::kErrNoIndexToChange) {
      reply.Ok();  // another client may have dropped it meanwhile
    } else if (outcome.Text().starts_with("INDOUBT")) {
      reply.Raw(bytes);
    } else {
      ReplyInDoubt(reply, outcome.Text());
    }
    return Wait::Answer::kReplied;
  }

 private:
  [[nodiscard]] OwnedRequest InOneShard(std::string_view last_word) const {
    OwnedRequest request = request_;
    request.form = store::search::PartFormOf(row_);
    request.argv.back() = last_word;
    return request;
  }

  static Wait::Answer ReplyInDoubt(resp::Reply& reply, std::string_view why) {
    return ReplyWithError(
        reply,
        "INDOUBT some documents may be deleted, and the index may remain: " + std::string(why));
  }

  SearchFanOut& owner_;
  Session& client_;
  const store::CommandRow& row_;
  OwnedRequest request_;
  Micros began_at_;
  Parts checks_;
  std::optional<Parts> deletions_;
  Wait::Check drop_;
};

bool SearchFanOut::HasLeft(const Session& client, Micros began_at) const {
  const bool has_closed = client.hung_up || client.account.may_have_timed_out;
  return client.killed() || (has_closed && now() - began_at >= kPausedUs);
}

// All parts arrive at once, and the node holds a few copies of each until they are merged.
size_t SearchFanOut::MostPartBytes() const {
  const size_t all = std::clamp<size_t>(sessions_.memory().MostReplyBytes() / 3, kAlwaysFitsBytes,
                                        store::search::kMaxPartsBytes);
  return all / std::max<size_t>(groups_.records().size(), 1);
}

InnerClients::Handle SearchFanOut::Ask(const Session& client, std::optional<Branch> shard,
                                       OwnedRequest request) {
  InnerClients::Handle asker = inner_.Ask(client.login, shard, std::move(request));
  asker->peer_address = client.peer_address;
  asker->name = client.name;
  asker->no_touch = client.no_touch;
  asker->no_evict = client.no_evict;
  return asker;
}

SearchFanOut::Askers SearchFanOut::AskShards(const Session& client, const OwnedRequest& request,
                                             bool also_empty_ones) {
  Askers askers;
  askers[groups_.branch()] = Ask(client, groups_.branch(), request);
  for (const auto& [branch, record] : groups_.records()) {
    if (branch != groups_.branch() && (also_empty_ones || !record.slots.empty()))
      askers[branch] = Ask(client, branch, request);
  }
  return askers;
}

Verdict SearchFanOut::Run(Session& session, const Request& request, const store::CommandRow& row) {
  using store::search::Spread;
  if (session.Owed()) return sessions_.Stalled(session, Stall::kOrder);
  // A read has no deadline. With 0, the wait would end at the client's half-close.
  const auto await_read = [&](const auto& read) {
    waits_.Begin(session, WithoutArguments(request), std::numeric_limits<Micros>::max(),
                 [this, &session, read, began_at = now()](resp::Reply& reply, bool last) {
                   return last || HasLeft(session, began_at)
                              ? ReplyWithError(reply,
                                               "ERR the query was ended, because its "
                                               "client has left or was unblocked")
                              : read->Advance(reply);
                 });
  };
  OwnedRequest owned = Own(request);
  const Spread spread = store::search::SpreadOf(row, request.argv);
  if (spread == Spread::kCursor) {
    await_read(std::make_shared<CursorLookup>(*this, session, std::move(owned)));
  } else if (spread == Spread::kQuery) {
    owned.form = store::search::PartFormOf(row);
    AddDefaultDialect(around_.machine().settings(), owned);
    await_read(std::make_shared<Query>(*this, session, std::move(owned)));
  } else {
    const auto deletion = std::make_shared<Deletion>(*this, session, std::move(owned), row);
    waits_.Begin(
        session, WithoutArguments(request), now() + 2 * broadcast_.PatienceUs(),
        [deletion](resp::Reply& reply, bool last) { return deletion->Advance(reply, last); });
  }
  return Verdict::kDone;
}

}  // namespace kvorum::server
