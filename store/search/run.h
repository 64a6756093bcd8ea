// SPDX-License-Identifier: Apache-2.0
//
// Drives a command that reads an index, slice by slice (store/command/sliced_read.h), and keeps the
// promise: the reply is what a plain scan of the keys would give in the last slice that used the
// index. No document in it had expired when the query began.
#pragma once

#include <absl/functional/function_ref.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "store/command/call.h"
#include "store/search/arguments.h"
#include "store/search/engine.h"
#include "store/search/parts.h"
#include "store/search/query.h"
#include "store/search/slice.h"

namespace kvorum::store::search {

// The part that differs between commands. It is made again if its index is replaced.
class Job {
 public:
  virtual ~Job() = default;
  // Parses the request. An error has no code. The slice may fail instead.
  virtual Parsed<> Prepare(Argv argv, const std::shared_ptr<const Schema>& schema,
                           Slice& slice) = 0;
  // Whether the next Advance needs an index without garbage.
  [[nodiscard]] virtual bool needs_exact_counts() const = 0;
  // The index is complete and current. True: the job has the present matches.
  virtual bool Advance(Index& index, Slice& slice) = 0;
  // Called in the slice in which Advance was true. True: the reply or the part was written. After
  // false, the job has left the index, and only Finish is called again.
  virtual bool Finish(Call& call, Slice& slice) = 0;
  // Takes the place of Advance and Finish. True: the reply was written.
  virtual bool Merge(Call& call, Argv parts, Slice& slice) = 0;
  [[nodiscard]] virtual bool has_left_index() const { return false; }
  [[nodiscard]] virtual size_t bytes() const = 0;

  // Parses the request's query, if there is memory for all its parsed arguments. As Prepare.
  Parsed<> ReserveAndParse(Argv argv, const Schema& schema, const QueryOptions& options,
                           Query& query, Slice& slice);

  bool makes_part = false;
  size_t timeout_ms = 0;     // 0: none
  size_t request_bytes = 0;  // an estimate, which bytes() does not include
};

// The handler of a command whose first argument names an index.
void RunJob(Call& call, absl::FunctionRef<std::unique_ptr<Job>()> make);

// The index that the first argument names, for a user who may read it. Null: the reply was written,
// which is the error `missing` if there is no such index.
[[nodiscard]] Engine::ByName::value_type* FindToRead(Call& call, const Form& form,
                                                     std::string_view missing);

// Both write the error if they return false.
[[nodiscard]] bool IsInDatabaseZero(Call& call);
[[nodiscard]] bool MayUsePrefixes(Call& call, const std::vector<std::string>& prefixes,
                                  bool writes);

// The options that FT.SEARCH and FT.AGGREGATE share. False: the next argument is none of them.
bool TakeQueryOption(Arguments& in, const Schema& schema, QueryOptions& options, Job& job);
// The match counts as a use of its key, for eviction.
void NoteMatchIsRead(Call& call, std::string_view key);

// The frame around the results in RESP3. The caller writes so many of them between the two calls.
void BeginResults(size_t total, size_t results, resp::Reply& reply);
void EndResults(resp::Reply& reply);
inline bool IsResp3(const resp::Reply& reply) { return reply.protocol() == resp::Protocol::kResp3; }

}  // namespace kvorum::store::search
