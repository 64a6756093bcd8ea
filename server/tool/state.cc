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
    return {StatusCode::kInvalid, "this state contains an unfinished import"};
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

void RewriteDeadlines(DumpedKey& key, UnixMs later) {
  std::string value;
  std::string room;
  store::RdbReader in(key.value);
  const uint64_t fields = in.Length();
  store::PutRdbLength(value, fields);
  for (uint64_t i = 0; i < fields; ++i) {
    store::PutRdbString(value, in.String(room));
    store::PutRdbString(value, in.String(room));
    const auto deadline = in.raw().Fixed<UnixMs>();  // -1: none
    PutFixed(value, deadline < 0 ? deadline : deadline + std::min(later, INT64_MAX - deadline));
  }
  key.value = std::move(value);
}

}  // namespace kvorum::server
