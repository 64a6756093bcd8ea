// SPDX-License-Identifier: Apache-2.0
#include "store/search/run.h"

#include <algorithm>

#include "store/search/shards.h"
#include "store/users/user.h"

namespace kvorum::store::search {
namespace {

// Null: the error was written.
Engine::ByName::value_type* IfReadable(Call& call, Engine::ByName::value_type& found) {
  const Schema* const schema = found.second.schema.get();
  if (schema == nullptr) call.reply.Error("ERR the definition of this index is invalid");
  return schema != nullptr && MayUsePrefixes(call, schema->prefixes, /*writes=*/false) ? &found
                                                                                       : nullptr;
}

Engine::ByName::value_type* FindLocal(const Call& call) {
  const auto* const definition = call.keyspace().indexes().Find(call.Arg(1));
  return definition == nullptr ? nullptr : &*call.context().search->all().find(definition->first);
}

class Run final : public SlicedRead {
 public:
  Run(const Call& call, std::string_view missing, bool may_wait)
      : began_at_(call.display_now()),
        missing_(missing),
        may_wait_(may_wait),
        memory_(call.context().search->query_memory()) {}

  // Writes the reply if it returns kNothing.
  Needs Continue(Call& call, absl::FunctionRef<std::unique_ptr<Job>()> make, Work most_work) {
    const bool runs = memory_.MayRun();
    Slice slice{.database = call.Db(),
                .now = call.now(),
                .began_at = began_at_,
                .most_bytes = memory_.most_bytes(),
                .most_work = most_work};
    const size_t begin = call.reply.size();
    Needs next = runs ? Step(call, make, slice) : Needs::kSlice;
    if (job_ != nullptr) {
      timeout_ms_ = job_->timeout_ms;
      if (!KeepsJob(next, slice)) {
        call.reply.Truncate(begin);
        next = Needs::kSlice;
      }
    }
    if (next != Needs::kNothing && timeout_ms_ != 0 &&
        call.display_now() - began_at_ > static_cast<UnixMs>(timeout_ms_))
      slice.Fail("ERR the query has exceeded its TIMEOUT");
    if (slice.error.empty()) return next;
    job_.reset();
    memory_.Hold(0);
    call.reply.Truncate(begin);
    call.reply.Error(slice.error);
    return Needs::kNothing;
  }

 private:
  // Counts the job's memory. False: the query waits for memory, and then starts again.
  bool KeepsJob(Needs next, Slice& slice) {
    const size_t bytes = job_->request_bytes + job_->bytes();
    const bool continues = next != Needs::kNothing && slice.HasRoomFor(bytes);
    if (!may_wait_ || (!continues && slice.refused_bytes == 0)) return memory_.Hold(bytes), true;
    if (continues ? memory_.Keep(bytes) : !memory_.MayHopeFor(slice.refused_bytes)) return true;
    job_.reset();
    memory_.Wait(std::max(bytes, slice.refused_bytes));
    slice.error.clear();
    return false;
  }

  Needs Step(Call& call, absl::FunctionRef<std::unique_ptr<Job>()> make, Slice& slice) {
    const Form form = FormOf(call);
    if (!form.parts.empty()) {
      if (job_ == nullptr && Bind(call, form, make, slice) == nullptr) return Needs::kNothing;
      return job_->Merge(call, form.parts, slice) ? Needs::kNothing : Needs::kSlice;
    }
    if (job_ == nullptr || !job_->has_left_index()) {
      LocalIndex* const local = Bind(call, form, make, slice);
      if (local == nullptr) return Needs::kNothing;
      if (!call.context().search->CatchUp(*local, call.keyspace(), job_->needs_exact_counts(),
                                          slice.work, slice.most_work) ||
          !job_->Advance(*local->index, slice))
        return Needs::kSlice;
      // Against the present time, steady expiry could hold a query for ever.
      const Row* const first = local->index->FirstToExpire();
      if (first != nullptr && call.keyspace().expires() &&
          *first->deadline <= std::min(began_at_, call.display_now()))
        return Needs::kEntry;
      // Redis would have it among the results.
      if (const auto* const beyond = local->index->FirstBeyondLimit()) {
        slice.Fail("ERR the index cannot hold the document " + Quoted(beyond->first) +
                   ", because " + std::string(beyond->second.why) + ": change or delete it");
        return Needs::kNothing;
      }
    }
    return job_->Finish(call, slice) ? Needs::kNothing : Needs::kSlice;
  }

  // Null: the slice has an error, or the reply was written.
  LocalIndex* Bind(Call& call, const Form& form, absl::FunctionRef<std::unique_ptr<Job>()> make,
                   Slice& slice) {
    auto* const found = FindToRead(call, form, missing_.empty() ? NoSuchIndex(call) : missing_);
    if (found == nullptr) return nullptr;
    LocalIndex& local = found->second;
    if (local.index == nullptr && form.parts.empty()) {
      slice.Fail("OOM this node has too little free memory for the index");
    } else if (job_ == nullptr || serial_ != local.serial) {
      if (form.parts.empty() && serial_ != local.serial) ++local.uses;
      serial_ = local.serial;
      job_ = make();
      job_->makes_part = form.makes_part;
      // With several shards, the client's node has added its default.
      if (!form.makes_part && form.parts.empty()) job_->options.dialect = DefaultDialect(call);
      if (const Parsed<> prepared = job_->Prepare(form.request, local.schema, slice); !prepared)
        slice.Fail("ERR " + prepared.error());
    }
    return slice.error.empty() ? &local : nullptr;
  }

  UnixMs began_at_;
  std::string_view missing_;
  bool may_wait_;
  size_t timeout_ms_ = 0;
  Admission memory_;
  uint64_t serial_ = 0;
  std::unique_ptr<Job> job_;
};

// In a transaction. No later step sees the reply, so nodes may differ.
void RunWithoutPause(Call& call, absl::FunctionRef<std::unique_ptr<Job>()> make,
                     std::string_view missing) {
  constexpr Work kParts = 4;
  Run run(call, missing, /*may_wait=*/false);
  SlicedRead::Needs needs = SlicedRead::Needs::kSlice;
  for (Work part = 0; part < kParts && needs == SlicedRead::Needs::kSlice; ++part)
    needs = run.Continue(call, make, kMaxUnslicedWork / kParts);
  if (needs == SlicedRead::Needs::kNothing) return;
  // The transaction was tried as a read, and now goes through the log.
  if (needs == SlicedRead::Needs::kEntry && !call.is_in_log()) *call.context().met_overdue = true;
  call.reply.Error(
      "ERR the query is too long for a transaction, or its index is being built: send it alone");
}

}  // namespace

bool QueryReader::Reserve(Argv words, Slice& slice) {
  constexpr size_t kKeyBytes = 64;
  for (const std::string_view word : words) request_bytes += WeightOf(word);
  // These are not parsed.
  for (const auto& [name, value] : options.parameters) request_bytes -= WeightOf(value);
  for (const std::string_view key : options.keys.value_or(Argv()))
    request_bytes -= WeightOf(key) - key.size() - kKeyBytes;
  return slice.HasRoomFor(request_bytes);
}

Parsed<> QueryReader::Parse(std::string_view text, const Schema& schema, Query& query,
                            Slice& slice) {
  constexpr size_t kTermBytes = 500;
  const size_t expected = std::min(WeightOf(text), kMaxQueryTerms * kTermBytes);
  if (!slice.HasRoomFor(request_bytes + expected)) return {};
  Parsed<Query> parsed = ParseQuery(text, schema, options);
  if (!parsed) return std::unexpected(parsed.error());
  query = *std::move(parsed);
  // Parameters and synonyms can make it larger.
  request_bytes += std::max(expected, query.terms.size() * kTermBytes);
  for (const TermClause& clause : query.terms) {
    for (const TermPattern& pattern : clause.patterns) request_bytes += 2 * pattern.text.size();
  }
  for (const VectorClause& clause : query.vectors)
    request_bytes += clause.vector.size() * (sizeof(double) + sizeof(int16_t));
  return {};
}

void RunJob(Call& call, absl::FunctionRef<std::unique_ptr<Job>()> make, std::string_view missing) {
  if (!call.reply.wanted()) return;
  Engine& engine = *call.context().search;
  engine.Follow(call.context().keyspace);
  std::unique_ptr<SlicedRead>* const read = call.context().sliced;
  if (read == nullptr) return RunWithoutPause(call, make, missing);
  if (*read == nullptr) *read = std::make_unique<Run>(call, missing, /*may_wait=*/true);
  (*read)->needs = static_cast<Run&>(**read).Continue(call, make, engine.slice_work);
}

Engine::ByName::value_type* FindToRead(Call& call, const Form& form, std::string_view missing) {
  if (!IsInDatabaseZero(call)) return nullptr;
  auto* const found = FindLocal(call);
  if (call.group().IsSharded() && !form.makes_part && form.parts.empty()) {
    call.reply.Error(call.is_inner() ? kErrShardsInTransaction : kErrPartsDiffer);
  } else if (!form.parts.empty() && !HasDefinitionOf(call, form.parts)) {
    call.reply.Error(kErrPartsDiffer);
  } else if (found == nullptr) {
    // The definition may be on its way here, so only the merge can tell that there is none.
    form.makes_part ? PartWriter(call).Reply(call.reply) : call.reply.Error(missing);
  } else {
    return IfReadable(call, *found);
  }
  return nullptr;
}

std::shared_ptr<const Schema> FindSchema(Call& call, std::string_view missing) {
  if (!call.reply.wanted() || !IsInDatabaseZero(call)) return nullptr;
  call.context().search->Follow(call.context().keyspace);
  auto* const found = FindLocal(call);
  if (found == nullptr) call.reply.Error(missing);
  return found != nullptr && IfReadable(call, *found) != nullptr ? found->second.schema : nullptr;
}

std::string NoSuchIndex(const Call& call) {
  return std::string(call.Arg(1).substr(0, kErrorEchoBytes)) + ": no such index";
}

size_t DefaultDialect(const Call& call) {
  return static_cast<size_t>(call.setting(Setting::kSearchDefaultDialect));
}

bool IsInDatabaseZero(Call& call) {
  if (call.database() != 0) call.reply.Error("ERR search indexes exist only in database 0");
  return call.database() == 0;
}

bool MayUsePrefixes(Call& call, const std::vector<std::string>& prefixes, bool writes) {
  const User* const user = call.user();
  if (user == nullptr || user->AllowsPrefixes(call.row(), call.argv, prefixes, writes)) return true;
  call.NoteDenied({Denial::Reason::kKey, prefixes.front() + "*"}, /*by_script=*/false);
  call.reply.Error(std::string("NOPERM this user may not ") + (writes ? "write" : "read") +
                   " all keys with the prefixes of this index");
  return false;
}

bool QueryReader::TakeQueryOption(Arguments& in, const Schema& schema) {
  constexpr size_t kLastDialect = 4;
  if (in.Take("PARAMS")) {
    const Argv words = in.List(2 * kMaxQueryTerms);
    if (words.size() % 2 != 0) in.Fail("PARAMS needs a value for each name");
    for (size_t i = 0; i + 1 < words.size(); i += 2) options.parameters[words[i]] = words[i + 1];
  } else if (in.Take("DIALECT")) {
    options.dialect = in.Number(1, kLastDialect);
    options.names_dialect = true;
  } else if (in.Take("VERBATIM")) {
    options.is_verbatim = true;
  } else if (in.Take("TIMEOUT")) {
    timeout_ms = in.Number(0, INT64_MAX);
  } else if (in.Take("SLOP")) {
    options.proximity.slop = in.Number(0, UINT32_MAX);
  } else if (in.Take("INORDER")) {
    options.proximity.is_ordered = true;
  } else if (in.Take("LANGUAGE")) {
    if (!resp::EqualsIgnoreCase(in.Next(), schema.language))
      in.Fail("a query must have the LANGUAGE of its index");
  } else if (in.Take("SCORER")) {
    const auto* const name =
        std::ranges::find_if(kScoringNames, [&in](std::string_view one) { return in.Take(one); });
    if (name == std::end(kScoringNames)) in.RefuseNext("scorer");
    if (in.ok()) options.scoring = static_cast<Scoring>(name - std::begin(kScoringNames));
  } else {
    return false;
  }
  return true;
}

bool QueryReader::TakeFilterOption(Arguments& in) {
  if (in.Take("INKEYS")) {
    options.keys = in.List(kMaxQueryTerms);
  } else if (in.Take("INFIELDS")) {
    options.fields = in.List(kMaxFields);
  } else if (in.Take("FILTER")) {
    options.filters.push_back({in.Next(), in.Next(2)});
  } else if (in.Take("GEOFILTER")) {
    options.filters.push_back({in.Next(), in.Next(4)});
  } else {
    return false;
  }
  return true;
}

void NoteMatchIsRead(Call& call, std::string_view key) {
  if (call.context().touches) call.context().keyspace.NoteRead(0, *call.Db()->Find(key));
}

void BeginResults(size_t total, size_t results, resp::Reply& reply) {
  reply.Map(5);
  reply.Simple("attributes");
  reply.Array(0);
  reply.Simple("total_results");
  reply.Integer(static_cast<int64_t>(total));
  reply.Simple("format");
  reply.Simple("STRING");
  reply.Simple("results");
  reply.Array(results);
}

void EndResults(resp::Reply& reply) {
  reply.Simple("warning");
  reply.Array(0);
}

}  // namespace kvorum::store::search
