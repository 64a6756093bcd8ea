// SPDX-License-Identifier: Apache-2.0
//
// The cases of file edits that the model test does not draw, and what the server log says.
#include <gtest/gtest.h>

#include "base/coding.h"
#include "base/crc32c.h"
#include "server/config/baseline.h"
#include "server/config/limits.h"
#include "tests/server/file_cluster.h"

namespace kvorum::server {
namespace {

const Values kFirst{{"user shop", "first"}, {"maxmemory", "100000000"}};
const Values kSecond{{"user shop", "second"}, {"maxmemory", "200000000"}};

// Leaves what release 0.4.0 would have written.
void DowngradeBaseline(FileCluster& cluster) {
  disk::MemoryFiles& files = cluster.world().at(1).files();
  const Baseline baseline = Baseline::Decode(files.Contents(kBaselineFile)).value();
  std::string text;
  for (const auto& [key, value] : baseline.lines) {
    if (store::FindSetting(key) != nullptr) text.append(key).append(" ").append(value).append("\n");
  }
  ASSERT_TRUE(disk::ReplaceFile(files, "", kBaselineFile, text).ok());
}

TEST(FileEdit, IsLoggedByNameAndSkippedElsewhere) {
  FileCluster cluster({}, kFirst);
  cluster.Write(1, kSecond);
  cluster.Restart(1);
  EXPECT_TRUE(cluster.HasLogged(1, "applied an edit of this node's configuration: user shop is"));
  EXPECT_TRUE(cluster.HasLogged(1, "configuration: maxmemory is '200000000'"));
  cluster.Set(1, "user shop", "third");
  cluster.Write(2, kSecond);
  cluster.Restart(2);
  EXPECT_TRUE(cluster.Has("user shop", "third"));
  EXPECT_TRUE(cluster.HasLogged(2, "user shop is skipped: it was already applied through node 1"));
}

TEST(FileEdit, BackAppliesThroughANodeThatNeverStartedWithTheOtherValue) {
  FileCluster cluster({}, kFirst);
  cluster.WriteAll(kSecond);
  cluster.Restart(1);
  cluster.WriteAll(kFirst);
  cluster.Restart(2);
  EXPECT_TRUE(cluster.Has("user shop", "first") && cluster.Has("maxmemory", "100000000"));
}

TEST(FileEdit, OfAGeneratedLineAppliesEvenIfItRestoresTheOldValue) {
  FileCluster cluster({.nodes = 1}, kFirst);
  cluster.Set(1, "maxmemory", "300000000");
  cluster.Rewrite(1);
  cluster.EditLine(1, "maxmemory", "100000000");
  cluster.Restart(1);
  EXPECT_TRUE(cluster.Has("maxmemory", "100000000"));
}

TEST(FileEdit, ALateTemplateDoesNotUndoAnEditOfTheRewrittenFile) {
  FileCluster cluster({}, kFirst);
  cluster.Write(1, kSecond);
  cluster.Restart(1);
  cluster.Set(2, "user shop", "third");
  cluster.Rewrite(2);
  cluster.EditLine(2, "user shop", "fourth");
  cluster.Restart(2);
  cluster.Write(2, kSecond);
  cluster.Restart(2);
  EXPECT_TRUE(cluster.Has("user shop", "fourth"));
}

TEST(FileEdit, ACopyOfAnotherNodesRewriteIsNone) {
  FileCluster cluster({}, kFirst);
  for (const auto& [key, value] : kSecond) cluster.Set(1, key, value);
  cluster.Rewrite(1);
  cluster.CopyConfig(1, 2);
  cluster.EditLine(2, "user rescue", "pw");
  cluster.Set(1, "user shop", "third");
  cluster.Set(1, "maxmemory", "300000000");
  cluster.Restart(2);
  EXPECT_TRUE(cluster.Has("user shop", "third") && cluster.Has("maxmemory", "300000000"));
  EXPECT_TRUE(cluster.Has("user rescue", "pw"));
  cluster.EditLine(2, "maxmemory", "400000000");
  cluster.Restart(2);
  EXPECT_TRUE(cluster.Has("maxmemory", "400000000"));
}

TEST(FileEdit, ATemplateThatAdoptsOneGeneratedValueDeletesNoUser) {
  for (const bool acl_file : {false, true}) {
    FileCluster cluster({.nodes = 1, .acl_file = acl_file}, kFirst);
    for (const auto& [key, value] : kSecond) cluster.Set(1, key, value);
    cluster.Set(1, "user made", "pw");
    cluster.Rewrite(1);
    cluster.Write(1, kSecond);
    cluster.Restart(1);
    EXPECT_TRUE(cluster.Has("user made", "pw"));
    EXPECT_TRUE(cluster.HasLogged(1, "user made keeps its state in the cluster"));
  }
}

TEST(FileEdit, TheTemplateIsRecognizedAfterManyRewritesAndStrippedComments) {
  FileCluster cluster({.nodes = 1}, kFirst);
  for (size_t i = 0; i < kMaxRewritesPerFile + 3; ++i) {
    cluster.Set(1, "user u" + std::to_string(i), "pw");
    cluster.Rewrite(1);
  }
  cluster.EditLine(1, "#", "");
  cluster.Restart(1);
  cluster.Write(1, kFirst);
  cluster.Restart(1);
  for (size_t i = 0; i < kMaxRewritesPerFile + 3; ++i)
    EXPECT_TRUE(cluster.Has("user u" + std::to_string(i), "pw")) << i;
}

TEST(FileEdit, ThatACommandHasMadeTooEndsWithARewrite) {
  FileCluster cluster({.nodes = 1}, kFirst);
  cluster.Write(1, kSecond);
  for (const auto& [key, value] : kSecond) cluster.Set(1, key, value);
  cluster.Rewrite(1);
  cluster.Set(1, "user shop", "third");
  cluster.Set(1, "maxmemory", "300000000");
  cluster.Restart(1);
  EXPECT_TRUE(cluster.Has("user shop", "third") && cluster.Has("maxmemory", "300000000"));
}

TEST(FileEdit, AclLoadCountsForAllNodes) {
  for (const bool sharded : {false, true}) {
    FileCluster cluster({.sharded = sharded, .acl_file = true}, {{"user old", "pw"}});
    cluster.Write(1, {{"user shop", "second"}});
    EXPECT_EQ(cluster.Ask(1, "ACL LOAD"), "+OK\r\n");
    cluster.Set(1, "user shop", "third");
    cluster.Set(1, "user old", "again");
    cluster.WriteAll({{"user shop", "second"}});
    for (const uint64_t id : {1, 2}) cluster.Restart(id);
    EXPECT_TRUE(cluster.Has("user shop", "third") && cluster.Has("user old", "again"));
  }
}

TEST(FileEdit, AppliesOnceAlthoughAShardIsDown) {
  FileCluster cluster({.nodes = 2, .sharded = true}, kFirst);
  cluster.Stop(1);
  cluster.Write(2, kSecond);
  cluster.EditLine(2, "user rescue", "pw");
  cluster.Restart(2);
  cluster.world().Advance(6'000'000);
  EXPECT_TRUE(cluster.Has("user shop", "second") && cluster.Has("user rescue", "pw"));
  cluster.Ask(2, "ACL SETUSER shop resetpass >third");
  cluster.Write(1, kSecond);
  cluster.Start(1);
  cluster.world().Advance(2'000'000);
  EXPECT_TRUE(cluster.Has("user shop", "third") && cluster.Has("maxmemory", "200000000"));
}

TEST(FileEdit, ANodeWithoutALeaderKnowsTheEditsInItsLog) {
  FileCluster cluster({}, kFirst);
  cluster.Write(1, kSecond);
  cluster.Restart(1);
  cluster.world().Cut({NodeId(2)});
  cluster.world().Advance(2'000'000);
  cluster.Restart(2);
  EXPECT_EQ(cluster.Ask(2, "AUTH shop second"), "+OK\r\n");
  EXPECT_TRUE(cluster.Ask(2, "AUTH shop first").starts_with("-WRONGPASS"));
}

TEST(FileEdit, ARestoredNodeOnlyAddsAUserThatNoFileHad) {
  FileCluster cluster({}, kFirst);
  cluster.Set(1, "user shop", "");
  cluster.Set(1, "user made", "pw");
  for (const uint64_t id : {1, 2, 3}) cluster.Rewrite(id);
  const std::string backup = cluster.BackUp();
  cluster.WriteAll(kSecond);
  cluster.EditLine(2, "user rescue", "pw");
  cluster.Restore(backup);
  EXPECT_TRUE(cluster.Has("user made", "pw") && cluster.Has("user rescue", "pw"));
  EXPECT_TRUE(cluster.Has("user shop", "") && cluster.Has("maxmemory", "100000000"));
}

TEST(FileEdit, AFileThatAnOlderReleaseHasRewrittenMayBePutBack) {
  for (int variant = 0; variant < 4; ++variant) {
    FileCluster cluster({.nodes = 1, .acl_file = variant % 2 == 1}, kFirst);
    const Values changes{{"user made", "pw"}, {"user shop", "new"}, {"hll-sparse-max-bytes", "9"}};
    for (const auto& [key, value] : changes) cluster.Set(1, key, value);
    cluster.Rewrite(1);
    cluster.EditLine(1, "# CONFIG REWRITE revision", "");
    DowngradeBaseline(cluster);
    const bool upgrades_first = variant >= 2;
    if (upgrades_first) cluster.Restart(1);
    cluster.Write(1, kFirst);
    cluster.Restart(1);
    for (const auto& [key, value] : changes) {
      EXPECT_TRUE(cluster.Has(key, value)) << variant << key;
      EXPECT_TRUE(cluster.HasLogged(1, key + (upgrades_first ? " keeps" : " is not applied")));
    }
  }
}

TEST(FileEdit, AppliesAtAnUpgradeIfTheFileStillHasGeneratedLines) {
  FileCluster cluster({.nodes = 1}, kFirst);
  cluster.Set(1, "user made", "pw");
  cluster.Rewrite(1);
  DowngradeBaseline(cluster);
  cluster.EditLine(1, "user shop", "");
  cluster.Restart(1);
  EXPECT_TRUE(cluster.Has("user shop", "") && cluster.Has("user made", "pw"));
}

// At the minimum level, @timeseries is dropped as @json is in the data of older releases.
TEST(FileEdit, AUserGainsDroppedCategoriesUnlessACommandHasChangedIt) {
  FileCluster cluster({.level = store::kMinimumLevel}, {});
  for (const uint64_t id : {1, 2, 3}) {
    cluster.EditLine(id, "maxclients",
                     "100\nuser same on nopass +@all -@timeseries -@json\nuser changed on nopass "
                     "+@all -@array\nuser revoked on nopass +get +@json");
    cluster.Restart(id);
  }
  const auto list = [&cluster] { return cluster.Ask(2, "ACL LIST"); };
  EXPECT_TRUE(list().contains("+@all -@json\r\n")) << list();
  EXPECT_EQ(cluster.Ask(1, "ACL SETUSER changed off"), "+OK\r\n");
  EXPECT_EQ(cluster.Ask(1, "ACL SETUSER revoked -@all +get"), "+OK\r\n");
  for (const uint64_t id : {1, 2, 3}) cluster.Ask(id, "CONFIG SET feature-level-max 0");
  cluster.world().Advance(3'000'000);
  EXPECT_TRUE(list().contains("+@all -@timeseries -@json\r\n")) << list();
  EXPECT_TRUE(list().contains("user changed off") && !list().contains("@array")) << list();
  EXPECT_TRUE(cluster.HasLogged(3, "user changed differs from its line"));
  EXPECT_EQ(cluster.Ask(1, "ACL SETUSER same off"), "+OK\r\n");
  for (const uint64_t id : {1, 2, 3}) cluster.Restart(id);
  EXPECT_TRUE(list().contains("user same off")) << list();
  EXPECT_FALSE(list().contains("+@json")) << list();
}

TEST(FileEdit, ALineFromAclListInATemplateIsHandwritten) {
  FileCluster cluster({.nodes = 1}, kFirst);
  cluster.Set(1, "user pasted", "pw");
  cluster.Rewrite(1);
  for (const char* const line : {"#", "user default"}) cluster.EditLine(1, line, "");
  cluster.Restore(cluster.BackUp());
  cluster.Write(1, kFirst);
  cluster.Restart(1);
  EXPECT_TRUE(cluster.Has("user pasted", ""));
}

TEST(FileEdit, AChangeThatTheTemplateHasAdoptedCanBeTakenOutAgain) {
  for (const bool acl_file : {false, true}) {
    FileCluster cluster({.nodes = 1, .acl_file = acl_file}, kFirst);
    Values adopted = kSecond;
    adopted["user made"] = "pw";
    for (const auto& [key, value] : adopted) cluster.Set(1, key, value);
    cluster.Rewrite(1);
    for (const Values& values : {adopted, kFirst}) {
      cluster.Write(1, values);
      cluster.Restart(1);
    }
    EXPECT_TRUE(cluster.Has("user made", ""));
    for (const auto& [key, value] : kFirst) EXPECT_TRUE(cluster.Has(key, value)) << key;
  }
}

TEST(FileEdit, BackAppliesAfterARestoreWithCurrentFiles) {
  FileCluster cluster({}, kFirst);
  cluster.WriteAll(kSecond);
  cluster.Restart(1);
  for (const auto& [key, value] : kFirst) cluster.Set(1, key, value);
  cluster.WriteAll(kFirst);
  cluster.Restore(cluster.BackUp());
  cluster.WriteAll(kSecond);
  cluster.Restart(2);
  for (const auto& [key, value] : kSecond) EXPECT_TRUE(cluster.Has(key, value)) << key;
}

TEST(FileEdit, ARewriteDoesNotSaveARevokedPassword) {
  FileCluster cluster({}, {{"requirepass", "first"}});
  cluster.Set(1, "requirepass", "revoked");
  cluster.Set(2, "requirepass", "current");
  cluster.Rewrite(1);
  EXPECT_EQ(cluster.ConfigText(1).find("revoked"), std::string::npos);
}

TEST(FileEdit, ACorruptBaselineChangesNothing) {
  FileCluster cluster({.nodes = 1}, kFirst);
  cluster.world().at(1).files().Corrupt(kBaselineFile, 50);
  cluster.Write(1, {});
  cluster.Restart(1);
  EXPECT_TRUE(cluster.Has("user shop", "first") && cluster.Has("maxmemory", "100000000"));
  EXPECT_TRUE(cluster.HasLogged(1, "settings is corrupt"));
}

TEST(FileEdit, ARewriteThatCannotBeRecordedLeavesTheFile) {
  FileCluster cluster({.nodes = 1}, kFirst);
  cluster.Set(1, "user made", "pw");
  const std::string before = cluster.ConfigText(1);
  cluster.world().at(1).files().FailNth(disk::Operation::kRename, 1, disk::FaultKind::kIoError);
  EXPECT_TRUE(cluster.Ask(1, "CONFIG REWRITE").starts_with("-ERR Rewriting config file"));
  EXPECT_EQ(cluster.ConfigText(1), before);
}

TEST(FileEdit, ANodeWithoutUserLinesDoesNotAnnounceThem) {
  OneNode one;
  one.group().Advance(100'000);
  EXPECT_EQ(one.Send(one.Connect(), "ACL SETUSER shop\r\n"), "+OK\r\n");
  one.group().Advance(100'000);
  for (const std::string& line : one.node().logged())
    EXPECT_EQ(line.find("now replicated"), std::string::npos);
}

TEST(BaselineFormat, GoldenBytes) {
  using std::string_literals::operator""s;
  const Baseline baseline{Baseline::Origin::kCompared,
                          {{"maxmemory", "50%"}},
                          {{"k", 5}},
                          {{true, {2}, {{"m", {std::nullopt, 3}}, {"n", {"v", 4}}}, {"i"}}}};
  const std::string bytes = baseline.Encode();
  EXPECT_EQ(bytes.substr(0, bytes.size() - 4),
            "baseline v1\n\0\1\11maxmemory\00350%\1\1k\5"
            "\1\1\1\2\0\0\0\0\0\0\0\2\1m\3\0\1n\4\1\1v\1\1i"s);
  EXPECT_TRUE(Baseline::Decode(bytes) == baseline);
  std::string released = "maxmemory -50\n" + bytes.substr(0, bytes.size() - 4);
  PutU32(released, Crc32c(0, released));
  EXPECT_TRUE(Baseline::Decode(released) == baseline);
  for (size_t i = 0; i < bytes.size(); ++i) {
    std::string corrupt = bytes;
    corrupt[i] ^= 1;
    EXPECT_FALSE(Baseline::Decode(corrupt) || Baseline::DecodeSettingsOnly(corrupt)) << i;
  }
}

}  // namespace
}  // namespace kvorum::server
