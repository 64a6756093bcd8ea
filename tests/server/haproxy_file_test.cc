// SPDX-License-Identifier: Apache-2.0
#include "server/tool/haproxy_file.h"

#include <gtest/gtest.h>

#include "server/tool/node_files.h"

namespace kvorum::server {
namespace {

class HaproxyLines : public testing::Test {
 protected:
  static ListedNode Listed(const std::string& host, const ReplyFields& more = {}) {
    ListedNode node{ParseHost(host).value()};
    node.settings = more;
    node.settings.insert({{"proxy-port", "6479"}, {"metrics-port", "9101"}});
    return node;
  }
  [[nodiscard]] HaproxyUpdate Update(const std::string& servers,
                                     const std::vector<ListedNode>& members) const {
    return UpdatedHaproxyFile(head_ + servers, members, former_);
  }

  const std::string head_ = HaproxyFile(":6379", {}, /*proxy_protocol=*/false);
  const std::vector<NodeAddress> former_{ParseHost("a").value(), ParseHost("b").value()};
  const std::string a_ =
      "  server a 10.0.0.1:6479 port 9101 id 7 backup weight 5 check-ssl  # rack 1\n";
  const std::string b_ = "  server b b:6479 port 9101\n";
};

TEST_F(HaproxyLines, AVoterThatStaysKeepsItsLineAndANewOneGetsACopy) {
  const HaproxyUpdate update = Update(
      b_ + a_, {Listed("a"), Listed("c", {{"proxy-port", "7001"}, {"tls-proxy-port", "7"}})});
  EXPECT_EQ(update.head, head_);
  EXPECT_EQ(update.servers, a_ + "  server c c:7001 port 9101 weight 5 check-ssl\n");
  EXPECT_EQ(update.warnings, "");
}

TEST_F(HaproxyLines, LearnersAndNodesWithAnotherKindOfPortStayOut) {
  ListedNode learner = Listed("b");
  learner.votes = false;
  const HaproxyUpdate update = Update(
      a_ + b_, {Listed("a"), learner, Listed("c", {{"proxy-port", "0"}, {"tls-proxy-port", "7"}})});
  EXPECT_EQ(update.servers, a_);
  EXPECT_NE(update.warnings.find("leaves out c,"), std::string::npos);
}

TEST_F(HaproxyLines, OtherEditsKeepTheFileAsItIs) {
  for (const std::string edit : {"  log global\n", "  server other x:1\n", "  server a twice:1\n"})
    EXPECT_EQ(Update(a_ + edit, {Listed("a")}).head, "") << edit;
}

TEST_F(HaproxyLines, SettingsThatNeedAnOptionCauseAWarningAndNoChange) {
  const ReplyFields settings{{"metrics-tls", "yes"}, {"proxy-protocol-from", "192.0.2.0/24"}};
  const HaproxyUpdate update = Update(a_ + b_, {Listed("a", settings), Listed("b", settings)});
  EXPECT_EQ(update.servers, a_ + b_);
  EXPECT_NE(update.warnings.find("metrics-tls is set on b. Add 'check-ssl"), std::string::npos);
  EXPECT_NE(update.warnings.find("proxy-protocol-from is set on a, b."), std::string::npos);
}

}  // namespace
}  // namespace kvorum::server
