// SPDX-License-Identifier: Apache-2.0
//
// The filters of CLIENT LIST and CLIENT KILL.
#include <sstream>

#include "tests/server/three_nodes.h"

namespace kvorum::server {
namespace {

class ClientFilters : public ThreeNodes {
 protected:
  ClientFilters() {
    old("CLIENT SETNAME old\nCLIENT SETINFO LIB-NAME lib\nCLIENT SETINFO LIB-VER 1\nSELECT 2");
    group.Advance(3'000'000);
    old("PING");
    listener("CLIENT SETNAME listener\nCLIENT CAPA other redirect\nSUBSCRIBE news");
    group.Advance(2'000'000);
    old("PING");
    admin("CLIENT SETNAME admin");
  }
  // The names of the listed clients.
  std::string Listed(const std::string& filters) {
    std::istringstream words(admin("CLIENT LIST " + filters));
    std::string names;
    for (std::string word; words >> word;) {
      if (word.starts_with("name=")) names += word.substr(5) + " ";
    }
    return names;
  }

  Client old = At(follower);
  Client listener = At(follower);
  Client admin = At(follower);
};

TEST_F(ClientFilters, EachSelectsItsClientsAndNotSelectsTheOthers) {
  const std::string id = std::to_string(old.socket.session->id);
  const std::string filters[] = {"NAME old",        "LIB-NAME lib",
                                 "LIB-VER 1",       "DB 2",
                                 "ID 999999 " + id, "ADDR " + old.socket.session->peer_address};
  for (const std::string& filter : filters) {
    EXPECT_EQ(Listed(filter), "old ") << filter;
    EXPECT_EQ(Listed("NOT-" + filter), "listener admin ") << filter;
  }
  for (const std::string filter : {"TYPE pubsub", "FLAGS P", "CAPA r"}) {
    EXPECT_EQ(Listed(filter), "listener ") << filter;
    EXPECT_EQ(Listed("NOT-" + filter + " SKIPME yes"), "old ") << filter;
  }
  EXPECT_EQ(Listed("IDLE 2"), "listener ");
  EXPECT_EQ(Listed("MAXAGE 5 USER default"), "old listener admin ");
  EXPECT_EQ(Listed("MAXAGE 6"), "");
  const std::string& address = admin.socket.session->peer_address;
  EXPECT_EQ(Listed("IP " + address.substr(0, address.rfind(':'))), "old listener admin ");
  EXPECT_EQ(Listed("IP " + address.substr(0, 3)), "");
}

TEST_F(ClientFilters, KillSparesTheCallerAndRefusesBadFilters) {
  EXPECT_EQ(admin("CLIENT KILL MAXAGE 0"), "-ERR maxage should be greater than 0\r\n");
  EXPECT_EQ(admin("CLIENT KILL IDLE x"), "-ERR idle is not an integer or out of range\r\n");
  EXPECT_EQ(admin("CLIENT KILL DB 16"), "-ERR DB number should be between 0 and 15\r\n");
  EXPECT_EQ(admin("CLIENT KILL FLAGS Q"), "-ERR Unknown flags found in the provided filter: Q\r\n");
  EXPECT_EQ(admin("CLIENT KILL NOT-USER none"), "-ERR No such user 'none'\r\n");
  EXPECT_EQ(admin("CLIENT KILL NOT-MAXAGE 1"), "-ERR syntax error\r\n");
  EXPECT_EQ(admin("CLIENT KILL MAXAGE 1 NOT-TYPE pubsub"), ":1\r\n");
  EXPECT_TRUE(old.socket.closed);
  EXPECT_FALSE(listener.socket.closed || admin.socket.closed);
}

}  // namespace
}  // namespace kvorum::server
