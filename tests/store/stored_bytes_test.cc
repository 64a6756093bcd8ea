// SPDX-License-Identifier: Apache-2.0
//
// The bytes of release 0.7.0 for each type must stay the same. The checksums were recorded before
// the types got their rows.
#include "base/crc32c.h"
#include "store/command/opcode.h"
#include "store/keys/rdb_writer.h"
#include "tests/store/fixture.h"

namespace kvorum::store {
namespace {

constexpr std::string_view kFillEachType = R"(
local call = redis.call
for _, count in ipairs({3, 9000}) do
  for i = 1, count do
    local element = i % 3 == 0 and i or i .. string.rep('x', 50)
    call('RPUSH', 'list' .. count, element)
    call('SADD', 'set' .. count, element)
    call('ZADD', 'zset' .. count, i % 7 / 4, element)
    call('HSET', 'hash' .. count, i, element)
    call('HSET', 'expiring' .. count, i, element)
    if i % 3 > 0 then call('HPEXPIRE', 'expiring' .. count, 1e6 - i * 7 % 100, 'FIELDS', 1, i) end
    call('XADD', 'stream' .. count, i .. '-1', 'field', element)
  end
  call('SET', 'string' .. count, string.rep('7', count), 'PX', 1e6)
  call('XGROUP', 'CREATE', 'stream' .. count, 'group', 0)
  call('XREADGROUP', 'GROUP', 'group', 'reader', 'COUNT', count - 1, 'STREAMS', 'stream' .. count, '>')
end)";

class StoredBytes : public testing::Test {
 protected:
  StoredBytes() { store_.Run({"EVAL", std::string(kFillEachType), "0"}); }

  uint32_t ChecksumOfFile(RdbForm form) {
    RdbWriter writer(form);
    std::string file;
    store_.machine().ForEachRecord([&](uint8_t database, const Record& record) {
      writer.Write(database, record);
      while (writer.HasMore()) file += writer.Take();
    });
    writer.Finish(store_.machine().functions());
    return Crc32c(0, file + writer.Take());
  }

  Store store_{{}, 12};
};

TEST_F(StoredBytes, OfDumps) {
  std::string dumps;
  for (const std::string name : {"string", "list", "set", "zset", "hash", "expiring", "stream"})
    dumps.append(store_.Bytes({"DUMP", name + "3"})).append(store_.Bytes({"DUMP", name + "9000"}));
  EXPECT_GT(dumps.size(), 2'000'000U);
  EXPECT_EQ(Crc32c(0, dumps), 41498595U);
}

TEST_F(StoredBytes, OfRdbFiles) {
  EXPECT_EQ(ChecksumOfFile(RdbForm::kCommon), 856819225U);
  EXPECT_EQ(ChecksumOfFile(RdbForm::kRedis), 4266957600U);
  EXPECT_EQ(ChecksumOfFile(RdbForm::kValkey), 2351078194U);
}

TEST_F(StoredBytes, OfASnapshotWithItsSections) {
  store_.Configure("maxmemory", "1gb");
  store_.RunLine("SCRIPT LOAD return");
  store_.Run({"FUNCTION", "LOAD", "#!lua name=a\nredis.register_function('a', function() end)"});
  store_.RunLine("XCAPTURE {a}events PREFIX {a}");
  store_.Log(Opcode::kAclSetuser, {"acl", "setuser", "allchannels", "app", "on", "+get"});
  store_.Log(Opcode::kFileEdits, {"file-edits", "1", "maxmemory", "0", "=2gb"});
  store_.Log(Opcode::kKeepStream, {"keep-stream", "0123456789012345678901234567890123456789"});
  store_.Log(Opcode::kShortOfMemory, {"short-of-memory", "1"});
  store_.ApplyGroup({Branch(), 1, Index(1), SlotSet(), NodeId(), {{NodeId(1), "a"}}});
  EXPECT_EQ(Crc32c(0, TakeSnapshot(store_.machine(), 1 << 16)), 3140360043U);
  EXPECT_EQ(store_.machine().Digest(), 11633515721350079938U);
}

}  // namespace
}  // namespace kvorum::store
