// SPDX-License-Identifier: Apache-2.0
#include "server/tool/state.h"

#include <algorithm>

#include "resp/format.h"
#include "server/tool/remote.h"
#include "store/command/families.h"
#include "store/command/index.h"

namespace kvorum::server {
namespace {

std::vector<std::string> ReadFrom(store::Machine& machine, uint8_t database,
                                  std::initializer_list<std::string_view> argv) {
  std::string bytes;
  resp::Reply reply(&bytes, resp::Protocol::kResp2);
  machine.Read(*store::StoreIndex().FindFor(argv), argv, database, machine.log_time(), reply);
  return ValuesIn(bytes);
}

std::string WithoutFooter(const std::string& dump) {
  return std::string(
      store::WithoutRdbFooter(dump, store::kFeatureLevel).value_or(store::RdbPayload()).bytes);
}

}  // namespace

Status VisitKeys(store::Machine& machine, const std::string& pattern,
                 const std::function<Status(DumpedKey&)>& visit) {
  if (machine.import().hides_data())
    return {StatusCode::kInvalid, "this state has only a part of an import"};
  for (uint8_t database = 0; database < store::kDatabases; ++database) {
    std::string cursor = "0";
    do {
      const std::vector<std::string> found =
          ReadFrom(machine, database, {"scan", cursor, "match", pattern, "count", "1000"});
      cursor = found[0];
      for (const std::string& name : std::span(found).subspan(1)) {
        const std::string dump = WithoutFooter(ReadFrom(machine, database, {"dump", name})[0]);
        KV_CHECK(!dump.empty());
        const UnixMs deadline =
            resp::ParseInteger(ReadFrom(machine, database, {"pexpiretime", name})[0]).value_or(0);
        DumpedKey key{database, name, std::max<UnixMs>(deadline, 0),
                      static_cast<store::RdbType>(dump[0]), dump.substr(1)};
        if (Status status = visit(key); !status.ok()) return status;
      }
    } while (cursor != "0");
  }
  return Status::Ok();
}

std::string DumpFunctions(store::Machine& machine) {
  return WithoutFooter(ReadFrom(machine, 0, {"function", "dump"})[0]);
}

// store/hashes/rdb_hash.cc reads both forms.
void RewriteDeadlines(DumpedKey& key, UnixMs later, store::RdbType type) {
  std::vector<std::pair<std::string, UnixMs>> fields;  // name and value in RDB; -1: no deadline
  UnixMs first = INT64_MAX;
  std::string room;
  store::RdbReader in(key.value);
  for (uint64_t left = in.Length(); left > 0; --left) {
    auto& [bytes, deadline] = fields.emplace_back();
    store::PutRdbString(bytes, in.String(room));
    store::PutRdbString(bytes, in.String(room));
    deadline = in.raw().Fixed<UnixMs>();
    if (deadline < 0) continue;
    deadline += std::min(later, INT64_MAX - deadline);
    first = std::min(first, deadline);
  }
  key.type = first == INT64_MAX ? store::RdbType::kHash : type;
  key.value.clear();
  const bool of_redis = key.type == store::RdbType::kHashWithDeadlinesOfRedis;
  if (of_redis) PutFixed(key.value, first);
  store::PutRdbLength(key.value, fields.size());
  for (const auto& [bytes, deadline] : fields) {
    if (of_redis) store::PutRdbLength(key.value, deadline < 0 ? 0 : deadline - first + 1);
    key.value += bytes;
    if (key.type == store::RdbType::kHashWithDeadlines) PutFixed(key.value, deadline);
  }
}

}  // namespace kvorum::server
