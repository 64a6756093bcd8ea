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

// Reads the queries of a request, and their options.
class QueryReader {
 public:
  // False: the next argument is none of the options that all queries have.
  bool TakeQueryOption(Arguments& in, const Schema& schema);
  // The same for those with which FT.SEARCH narrows its query.
  bool TakeFilterOption(Arguments& in);
  // Counts the parsed arguments of the request, which are those behind the query. False: the slice
  // has failed.
  bool Reserve(Argv words, Slice& slice);
  // Parses a query if there is memory for it. An error has no code. The slice may fail instead.
  Parsed<> Parse(std::string_view text, const Schema& schema, Query& query, Slice& slice);

  QueryOptions options;      // it points into the request, which may move after the first slice
  size_t timeout_ms = 0;     // 0: none
  size_t request_bytes = 0;  // an estimate
};

// The part that differs between commands. It is made again if its index is replaced.
class Job : public QueryReader {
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
  // Without request_bytes.
  [[nodiscard]] virtual size_t bytes() const = 0;

  bool makes_part = false;
};

// The handler of a command whose first argument names an index. `missing` takes the place of
// NoSuchIndex, and must be a constant.
void RunJob(Call& call, absl::FunctionRef<std::unique_ptr<Job>()> make,
            std::string_view missing = {});

// As FindToRead, for a command that needs only the definition, which each shard has.
[[nodiscard]] std::shared_ptr<const Schema> FindSchema(Call& call, std::string_view missing);
// The error of a query about a missing index. Programs compare it.
[[nodiscard]] std::string NoSuchIndex(const Call& call);
[[nodiscard]] size_t DefaultDialect(const Call& call);
// The index that the first argument names, for a user who may read it. Null: the reply was written,
// which is the error `missing` if there is no such index.
[[nodiscard]] Engine::ByName::value_type* FindToRead(Call& call, const Form& form,
                                                     std::string_view missing);

// Both write the error if they return false.
[[nodiscard]] bool IsInDatabaseZero(Call& call);
[[nodiscard]] bool MayUsePrefixes(Call& call, const std::vector<std::string>& prefixes,
                                  bool writes);

// The match counts as a use of its key, for eviction.
void NoteMatchIsRead(Call& call, std::string_view key);

// The frame around the results in RESP3. The caller writes so many of them between the two calls.
void BeginResults(size_t total, size_t results, resp::Reply& reply);
void EndResults(resp::Reply& reply);
// Clients expect a simple string, but that cannot hold a line break.
inline void ReplyText(std::string_view text, resp::Reply& reply) {
  text.find_first_of("\r\n") == std::string_view::npos ? reply.Simple(text) : reply.Bulk(text);
}
inline bool IsResp3(const resp::Reply& reply) { return reply.protocol() == resp::Protocol::kResp3; }

}  // namespace kvorum::store::search
