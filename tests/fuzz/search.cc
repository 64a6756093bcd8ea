// SPDX-License-Identifier: Apache-2.0
//
// The parsers of search. The first byte chooses a command, and line breaks separate its further
// arguments. Each request gets one whole reply, and an index that is built again gives the same.
#include <algorithm>
#include <string>
#include <vector>

#include "base/check.h"
#include "resp/reply_reader.h"
#include "store/command/families.h"
#include "store/machine.h"
#include "store/search/engine.h"
#include "tests/fuzz/fuzz.h"

namespace kvorum::fuzz {
namespace {

using Request = std::vector<std::string_view>;

Request Joined(Request request, std::string_view more, char separator) {
  for (size_t end = 0; end != std::string_view::npos; more.remove_prefix(end + 1)) {
    end = more.find(separator);
    request.push_back(more.substr(0, end));
  }
  return request;
}

class Searcher final : private store::ReplySink {
 public:
  Searcher() {
    machine_.Apply(Index(1), store::EncodeFeatureRaise(store::kFeatureLevel, 1), nullptr);
    for (const std::string_view line :
         {"FT.CREATE|h|PREFIX|1|h|SCHEMA|t|TEXT|INDEXEMPTY|c|TAG|INDEXMISSING|n|NUMERIC|g|GEO|v|"
          "VECTOR|FLAT|6|TYPE|INT8|DIM|2|DISTANCE_METRIC|COSINE",
          "FT.CREATE|j|ON|JSON|PREFIX|1|j|SCHEMA|$.t|AS|t|TEXT|$..c|AS|c|TAG|$.n|AS|n|NUMERIC|$.v|"
          "AS|v|VECTOR|FLAT|6|TYPE|FLOAT16|DIM|1|DISTANCE_METRIC|IP",
          "HSET|h1|t|red apples run|c|a,b|n|1|g|1,2|v|ab", "HSET|h2|t|Ärger red red|n|-inf|v|zA",
          "FT.SYNUPDATE|h|g|red|apple pie", "HSET|h3|t||c|b",
          R"(JSON.SET|j1|$|{"t":["red","pear"],"c":true,"n":[1,2],"v":[0.5]})",
          R"(JSON.SET|j2|$|{"t":null,"o":{"c":["a"]},"n":3})"})
      KV_CHECK(!Run(Joined({}, line, '|')).starts_with('-'));
  }

  std::string Run(const Request& argv) {
    bytes_.clear();
    const store::CommandRow* const row = store::StoreIndex().Resolve(argv, reply_);
    if (row != nullptr && row->route == store::Route::kRead) {
      machine_.Read(*row, argv, 0, 1, reply_);
    } else if (row != nullptr) {
      store::EnvelopeWriter writer;
      writer.Add(row->opcode, 0, nullptr, argv);
      machine_.Apply(machine_.applied() + 1, writer.Finish(1, 1), this);
    }
    resp::ReplyScanner scanner;
    KV_CHECK(scanner.Scan(bytes_) == resp::ReplyScanner::State::kComplete &&
             scanner.length() == bytes_.size());
    return bytes_;
  }

  void Ask(const Request& argv) {
    const std::string reply = Run(argv);
    if (reply.starts_with('-') || !machine_.search().cursors().empty())
      return machine_.search().cursors().clear();
    machine_.search().RebuildAll();
    KV_CHECK(Run(argv) == reply);
  }

 private:
  resp::Reply* Begin(uint32_t /*command*/, const store::Origin* /*origin*/) override {
    return &reply_;
  }
  void End(uint32_t /*command*/) override {}

  store::Machine machine_;
  std::string bytes_;
  resp::Reply reply_{&bytes_};
};

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  static Searcher searcher;
  if (size == 0) return 0;
  const std::string_view input = View(data, size).substr(1);
  const std::string_view index = data[0] % 2 == 0 ? "h" : "j";
  const auto with_input = [input](Request request) {
    return Joined(std::move(request), input, '\n');
  };
  switch (data[0] / 2 % 10) {
    case 0:
      for (const std::string_view dialect : {"1", "3"})
        searcher.Ask(
            {"FT.SEARCH", index, input, "PARAMS", "4", "q", "ab", "k", "2", "DIALECT", dialect});
      break;
    case 1:
      searcher.Ask(with_input({"FT.SEARCH", index}));
      break;
    case 2:
      searcher.Ask({"FT.AGGREGATE", index, "*", "APPLY", input, "AS", "x", "SORTBY", "1", "@x",
                    "FILTER", input});
      break;
    case 3:
      searcher.Ask(with_input({"FT.AGGREGATE", index}));
      break;
    case 4:
      if (searcher.Run(with_input({"FT.CREATE", "x"})).starts_with('-')) break;
      searcher.Ask({"FT.SEARCH", "x", "~red"});
      searcher.Run({"FT.INFO", "x"});
      searcher.Run({"FT.DROPINDEX", "x"});
      break;
    case 6:
      searcher.Ask(with_input({"FT.HYBRID", index}));
      searcher.Ask(with_input({"FT.HYBRID", index, "SEARCH", "red", "VSIM", "@v", "ab"}));
      break;
    case 7:
      for (const std::string_view name : {"FT.SPELLCHECK", "FT.EXPLAIN"})
        searcher.Ask(with_input({name, index}));
      break;
    case 8:
      searcher.Run({"HSET", "h9", "t", input});
      searcher.Ask({"FT.SEARCH", "h", "~*e* ~$p", "SUMMARIZE", "LEN", "2", "HIGHLIGHT", "SCORER",
                    "TFIDF", "WITHSCORES", "PARAMS", "2", "p", input});
      searcher.Run({"DEL", "h9"});
      break;
    case 9:
      searcher.Run({"FT.CREATE", "x", "SCHEMA", "t", "TEXT"});
      searcher.Run(with_input({"FT.SYNUPDATE", "x", "g", "red"}));
      searcher.Ask({"FT.SEARCH", "x", "red"});
      searcher.Run({"FT.SYNDUMP", "x"});
      searcher.Run({"FT.DROPINDEX", "x"});
      break;
    default:
      searcher.Run(index == "h" ? with_input({"HSET", "h9"})
                                : Request{"JSON.SET", "j9", "$", input});
      searcher.Ask({"FT.SEARCH", index, "~*e* ~%red%", "SORTBY", "n", "DIALECT", "2"});
      searcher.Run({"DEL", "h9", "j9"});
  }
  return 0;
}

}  // namespace kvorum::fuzz
