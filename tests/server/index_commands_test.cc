// SPDX-License-Identifier: Apache-2.0
#include "server/tool/index_commands.h"

#include <sstream>

#include "tests/server/three_nodes.h"

namespace kvorum::server {
namespace {

using IndexCommands = ThreeNodes;

TEST_F(IndexCommands, ThePrintedCommandDefinesTheIndexThatInfoDescribes) {
  const Client client = At(leader);
  for (
      const std::string definition :
      {R"(PREFIX 2 "a b\"\n" c LANGUAGE german STOPWORDS 1 und SCHEMA t AS w TEXT WEIGHT 2 NOSTEM SORTABLE UNF )"
       "c TAG SEPARATOR ' ' CASESENSITIVE INDEXEMPTY n NUMERIC NOINDEX g GEO",
       "ON JSON SCORE 0.5 SCHEMA $.c[*] AS c TAG $.v AS v VECTOR FLAT 6 TYPE INT8 DIM 2 "
       "DISTANCE_METRIC IP INDEXMISSING"}) {
    ASSERT_EQ(client("FT.CREATE i " + definition), "+OK\r\n");
    const std::string info = client("FT.INFO i");
    std::ostringstream printed;
    PrintIndexCommands(printed, "FT.DROPINDEX i", {CommandOfInfo("i", resp::ReplyView(info))});
    EXPECT_EQ(client(printed.str() + "FT.INFO i\nFT.DROPINDEX i"),
              "+OK\r\n+OK\r\n" + info + "+OK\r\n");
  }
}

}  // namespace
}  // namespace kvorum::server
