// SPDX-License-Identifier: Apache-2.0
#include "server/config/config_change.h"

#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "tests/server/config_fixture.h"

namespace kvorum::server {
namespace {

class ConfigChange : public ConfigLoad {
 protected:
  std::string Set(std::string_view name, std::string_view value) {
    std::string why;
    const std::pair<std::string_view, std::string_view> pair{name, value};
    return ConfigSet(config_, {&pair, 1}, &why) ? "ok" : why;
  }
  std::string Rewrite() {
    const Status status = ConfigRewrite(config_, {});
    return status.ok() ? "ok" : status.message();
  }
  std::string Text(const std::string& name = "a.conf") {
    std::stringstream text;
    text << std::ifstream(folder_ / name).rdbuf();
    return text.str();
  }
};

TEST_F(ConfigChange, RewriteKeepsTheRestOfTheFile) {
  ASSERT_EQ(LoadFile("# mine\nport 7001\n\n  TIMEOUT 5 \n# requirepass x\nsave 60 1\nsave 300 1\n"),
            "ok");
  EXPECT_EQ(Rewrite(), "ok");
  EXPECT_EQ(Set("timeout", "9"), "ok");
  EXPECT_EQ(Set("save", "900 1 60 5"), "ok");
  EXPECT_EQ(Set("requirepass", "a \"b\"\n"), "ok");
  EXPECT_EQ(Rewrite(), "ok");
  EXPECT_EQ(Text(),
            "# mine\nport 7001\n\ntimeout 9\n# requirepass x\nsave 900 1 60 5\n\n"
            "# Written by CONFIG REWRITE\nrequirepass \"a \\\"b\\\"\\x0a\"\n");
  EXPECT_EQ(Set("requirepass", ""), "ok");
  EXPECT_EQ(Set("slowlog-max-len", "7"), "ok");
  EXPECT_EQ(Rewrite(), "ok");
  EXPECT_EQ(Load({(folder_ / "a.conf").string()}), "ok");
  EXPECT_EQ(config_.requirepass, "");
  EXPECT_EQ(config_.slowlog_max_len, 7U);
  EXPECT_EQ(FindDirective("save")->get(config_), "900 1 60 5");
}

TEST_F(ConfigChange, RewriteKeepsTheFilesOwnForm) {
  ASSERT_EQ(LoadFile("\xEF\xBB\xBFport 7001\r\ntimeout 5\r\n"), "ok");
  std::filesystem::permissions(folder_ / "a.conf", std::filesystem::perms(0640));
  std::filesystem::create_symlink("a.conf", folder_ / "link.conf");
  ASSERT_EQ(Load({(folder_ / "link.conf").string()}), "ok");
  EXPECT_EQ(Set("timeout", "9"), "ok");
  EXPECT_EQ(Rewrite(), "ok");
  EXPECT_EQ(Text(), "\xEF\xBB\xBFport 7001\r\ntimeout 9\r\n");
  EXPECT_EQ(std::filesystem::status(folder_ / "a.conf").permissions(),
            std::filesystem::perms(0640));
  EXPECT_TRUE(std::filesystem::is_symlink(folder_ / "link.conf"));
}

// An included file, an option or a variable has the last word at the next start.
TEST_F(ConfigChange, RewriteNeverPromisesTooMuch) {
  Write("b.conf", "timeout 1\n");
  ASSERT_EQ(LoadFile("timeout 5\ninclude b.conf\nport 7001\n"), "ok");
  EXPECT_EQ(Set("timeout", "9"), "ok");
  EXPECT_EQ(Rewrite(), "ok");
  EXPECT_EQ(Text(), "include b.conf\nport 7001\n\n# Written by CONFIG REWRITE\ntimeout 9\n");

  const std::string file = Write("a.conf", "port 7001\n");
  const std::string refusal =
      "Rewriting config file: the next start would not have the new 'timeout': the command line, "
      "the environment or an included file sets it, too";
  ASSERT_EQ(Load({file, "--timeout", "4"}), "ok");
  EXPECT_EQ(Set("timeout", "9"), "ok");
  EXPECT_EQ(Rewrite(), refusal);
  ASSERT_EQ(Load({file}, {"KVORUM_TIMEOUT=4"}), "ok");
  EXPECT_EQ(Set("timeout", "9"), "ok");
  EXPECT_EQ(Rewrite(), refusal);
  EXPECT_EQ(Text(), "port 7001\n");
  EXPECT_FALSE(std::filesystem::exists(folder_ / "a.conf.rewrite"));

  ASSERT_EQ(Load({"--timeout", "4"}), "ok");
  EXPECT_EQ(Rewrite(), "The server is running without a config file");
}

TEST_F(ConfigChange, RewriteLeavesThePasswordInItsFile) {
  const std::string text = "requirepass-file " + Write("password", "first\n") + "\n";
  ASSERT_EQ(LoadFile(text), "ok");
  EXPECT_EQ(Set("requirepass", "second"), "ok");
  EXPECT_NE(Rewrite().find("write it into " + config_.requirepass_file), std::string::npos);
  Write("password", "second\n");
  EXPECT_EQ(Rewrite(), "ok");
  EXPECT_EQ(Text(), text);
}

TEST_F(ConfigChange, SetRefusesWhatThisServerCannotHave) {
  ASSERT_EQ(Load({}), "ok");
  EXPECT_EQ(Set("appendonly", "yes"), "ok");
  EXPECT_EQ(Set("appendonly", "no"),
            "CONFIG SET failed (possibly related to argument 'appendonly') - every write always "
            "goes to the Raft log on disk");
  EXPECT_EQ(Set("loglevel", "nothing"),
            "CONFIG SET failed (possibly related to argument 'loglevel') - warnings are always "
            "written");
  EXPECT_EQ(config_.loglevel, "notice");
}

}  // namespace
}  // namespace kvorum::server
