// SPDX-License-Identifier: Apache-2.0
#include "server/config/secrets.h"

#include <string>
#include <vector>

#include "tests/server/config_fixture.h"

namespace kvorum::server {
namespace {

class Secrets : public ConfigLoad {};

TEST_F(Secrets, ComeFromFiles) {
  const std::string password = Write("password", "a b\r\n");
  const std::string secret = Write("secret", "0123456789abcdef\nfedcba9876543210\n");
  EXPECT_EQ(Load({"--requirepass-file", password, "--cluster-secret-file", secret}, {}), "ok");
  EXPECT_EQ(config_.requirepass, "a b");
  EXPECT_EQ(config_.cluster_secrets, (Arguments{"0123456789abcdef", "fedcba9876543210"}));
  // As containers mount them.
  EXPECT_EQ(
      Load({}, {"KVORUM_REQUIREPASS_FILE=" + password, "KVORUM_CLUSTER_SECRET_FILE=" + secret}),
      "ok");
  EXPECT_EQ(config_.requirepass, "a b");
  EXPECT_EQ(config_.cluster_secrets.size(), 2U);
  EXPECT_EQ(Load({}, {"KVORUM_REQUIREPASS_FILE=" + password, "KVORUM_REQUIREPASS=x"}), "ok");
  EXPECT_EQ(config_.requirepass, "a b") << "the file wins, in any order";
}

// Without the password, the server would be open.
TEST_F(Secrets, AFileMustHaveOne) {
  EXPECT_EQ(Load({"--requirepass-file", Write("empty", "\n")}),
            "--requirepass-file: 'requirepass-file empty': is empty");
  EXPECT_EQ(Load({"--requirepass-file", (folder_ / "missing").string()}),
            "--requirepass-file: 'requirepass-file missing': cannot be read");
  EXPECT_EQ(Load({"--requirepass-file", folder_.string() + "/."}),
            "--requirepass-file: 'requirepass-file .': cannot be read");
  EXPECT_EQ(Load({"--cluster-secret-file", Write("short", "abc")}),
            "--cluster-secret-file: 'cluster-secret-file short': a secret has 16 to 256 bytes: "
            "openssl rand -hex 32");
}

TEST_F(Secrets, LikelyMistakesGetAWarning) {
  const auto warns = [&](const Arguments& arguments, std::string_view cause) {
    EXPECT_EQ(Load(arguments), "ok");
    const std::vector<std::string> warnings = CredentialWarnings(config_);
    return warnings.size() == 1 && warnings[0].find(cause) != std::string::npos;
  };
  EXPECT_TRUE(warns({"--requirepass-file", Write("p", "pw \r\n")}, "trailing blanks"));
  EXPECT_EQ(config_.requirepass, "pw ");
  EXPECT_TRUE(warns({"--requirepass-file", Write("p", "\xEF\xBB\xBFpw")}, "byte order mark"));
  EXPECT_TRUE(warns({"--requirepass-file", Write("p", "pw"), "--requirepass", "x"}, "overrides"));
  EXPECT_TRUE(warns({"--aclfile", Write("users.acl", "")}, "users.acl is empty"));
  EXPECT_FALSE(warns({"--requirepass-file", Write("p", "p w\r\n")}, ""));
}

TEST_F(Secrets, DisappearFromTheArguments) {
  Arguments arguments{"a.conf",
                      "--port",
                      "7000",
                      "--requirepass",
                      "one",
                      "--bind",
                      "127.0.0.1",
                      "--CLUSTER-SECRET",
                      "two",
                      "three",
                      "--dir=/x",
                      "--requirepass=four",
                      "--masterauth 5",
                      "--requirepass",
                      "",
                      "--nosuch",
                      "6",
                      "--"};
  std::vector<char*> pointers;
  for (std::string& argument : arguments) pointers.push_back(argument.data());
  HideSecrets(pointers);
  EXPECT_EQ(arguments,
            (Arguments{"a.conf", "--port", "7000", "--requirepass", "***", "--bind", "127.0.0.1",
                       "--CLUSTER-SECRET", "***", "*****", "--dir=/x", "--requirepass=****",
                       "--masterauth *", "--requirepass", "", "--nosuch", "6", "--"}));
}

}  // namespace
}  // namespace kvorum::server
