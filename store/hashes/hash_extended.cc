// SPDX-License-Identifier: Apache-2.0
//
// Commands that read or write fields of a hash and also do something else to them: HGETEX, HSETEX,
// HGETDEL, as in Valkey 9.1.
#include "store/command/call.h"
#include "store/command/expiry_time.h"
#include "store/command/opcode.h"
#include "store/hashes/fields_clause.h"
#include "store/hashes/hash_type.h"
#include "store/hashes/hash_value.h"
#include "store/keyspace/key_events.h"

namespace kvorum::store {

namespace {

// For a reply with fields that the command removes. A repeated name counts each time.
bool ReserveValues(Call& call, const HashValue& hash, Argv names) {
  uint64_t bytes = 0;
  for (const std::string_view name : names) {
    if (const auto field = hash.Find(name, call.now())) bytes += field->value.size();
  }
  return call.ReserveReply(bytes, names.size());
}

// ---- HGETEX -------------------------------------------------------------------------------------

struct HgetexOptions : ExpiryOptions {
  std::optional<UnixMs> deadline;
  Argv names;
};

bool ParseHgetex(Argv argv, FeatureLevel level, UnixMs now, resp::Reply& reply,
                 HgetexOptions& hgetex) {
  const OptionsAndFields parts(argv, 2, 1, level);
  Options options(parts.options, 0);
  while (options.Next()) {
    if (options.Is("persist")) {
      hgetex.TakePersist(options);
    } else if (!hgetex.TakeExpiry(options)) {
      options.Syntax();
    }
  }
  if (hgetex.expiry.has_value()) hgetex.expiry->zero = true;
  return options.Finish(reply) && TakeFields(parts.head, parts.at, 1, reply, hgetex.names) &&
         hgetex.Finish(options, "hgetex", now, reply, hgetex.deadline);
}

bool CheckHgetex(Argv argv, FeatureLevel level, resp::Reply& error) {
  HgetexOptions hgetex;
  return ParseHgetex(argv, level, 0, error, hgetex);
}

void Hgetex(Call& call) {
  HgetexOptions hgetex;
  if (!ParseHgetex(call.argv, call.feature_level(), call.log_time(), call.reply, hgetex)) return;
  if ((hgetex.deadline || hgetex.persist) && !ReserveFieldCopies(call, hgetex.names)) return;
  Edited<HashValue> hash;
  if (!call.Edit(call.Arg(1), hash)) return;
  const bool at_once = hgetex.deadline.has_value() && *hgetex.deadline <= call.now();
  if (hash && (at_once || call.OwesReply()) && !ReserveValues(call, *hash, hgetex.names)) return;
  bool changed = false;
  call.reply.Array(hgetex.names.size());
  for (const std::string_view name : hgetex.names) {
    const auto field = hash ? hash->Find(name, call.now()) : std::nullopt;
    ReplyValue(call.reply, field);
    if (!field.has_value()) continue;
    if (at_once) {
      hash->Remove(name, call.now());
      call.stats().expired_fields.Add();
    } else if (hgetex.deadline.has_value() || (hgetex.persist && field->deadline.has_value())) {
      hash->Set({name, field->value, hgetex.deadline}, call.now());
    } else {
      continue;
    }
    changed = true;
  }
  if (!changed) return;
  call.Report(at_once          ? events::kHexpired
              : hgetex.persist ? events::kHpersist
                               : events::kHexpire,
              call.Arg(1));
}

// ---- HSETEX -------------------------------------------------------------------------------------

struct HsetexOptions : ExpiryOptions {
  bool nx = false;  // about the key
  bool xx = false;
  bool fnx = false;  // about all fields
  bool fxx = false;
  std::optional<UnixMs> deadline;
  Argv pairs;

  bool Take(Options& options, std::string_view word, bool& wanted, bool opposite) {
    if (!options.Is(word)) return false;
    if (opposite) options.Syntax();
    wanted = true;
    return true;
  }
};

bool ParseHsetex(Argv argv, FeatureLevel level, UnixMs now, resp::Reply& reply,
                 HsetexOptions& hsetex) {
  const OptionsAndFields parts(argv, 2, 2, level);
  Options options(parts.options, 0);
  while (options.Next()) {
    if (hsetex.Take(options, "nx", hsetex.nx, hsetex.xx) ||
        hsetex.Take(options, "xx", hsetex.xx, hsetex.nx) ||
        hsetex.Take(options, "fnx", hsetex.fnx, hsetex.fxx) ||
        hsetex.Take(options, "fxx", hsetex.fxx, hsetex.fnx)) {
      continue;
    }
    if (options.Is("keepttl")) {
      hsetex.TakeKeepTtl(options);
    } else if (!hsetex.TakeExpiry(options)) {
      options.Syntax();
    }
  }
  if (hsetex.expiry.has_value()) hsetex.expiry->zero = true;
  return options.Finish(reply) && TakeFields(parts.head, parts.at, 2, reply, hsetex.pairs) &&
         hsetex.Finish(options, "hsetex", now, reply, hsetex.deadline);
}

bool CheckHsetex(Argv argv, FeatureLevel level, resp::Reply& error) {
  HsetexOptions hsetex;
  return ParseHsetex(argv, level, 0, error, hsetex);
}

// Whether the conditions on key and fields are met. `hash` is null when there is no such key.
bool Allows(const HsetexOptions& hsetex, const HashValue* hash, UnixMs now) {
  if ((hsetex.nx && hash != nullptr) || (hsetex.xx && hash == nullptr)) return false;
  if (!hsetex.fnx && !hsetex.fxx) return true;
  for (size_t i = 0; i < hsetex.pairs.size(); i += 2) {
    const bool there = hash != nullptr && hash->Find(hsetex.pairs[i], now).has_value();
    if (there != hsetex.fxx) return false;
  }
  return true;
}

void SetFields(Call& call, const HsetexOptions& hsetex, bool at_once, HashValue& hash) {
  for (size_t i = 0; i < hsetex.pairs.size(); i += 2) {
    HashField field{hsetex.pairs[i], hsetex.pairs[i + 1], at_once ? std::nullopt : hsetex.deadline};
    if (hsetex.keep_ttl) {
      if (const auto old = hash.Find(field.name, call.now())) field.deadline = old->deadline;
    }
    hash.Set(field, call.now());
  }
  call.Report(events::kHset, call.Arg(1));
  if (hsetex.deadline.has_value()) call.Report(events::kHexpire, call.Arg(1));
}

void Hsetex(Call& call) {
  HsetexOptions hsetex;
  if (!ParseHsetex(call.argv, call.feature_level(), call.log_time(), call.reply, hsetex)) return;
  Edited<HashValue> hash;
  if (!call.Edit(call.Arg(1), hash)) return;
  if (!Allows(hsetex, hash ? &*hash : nullptr, call.now())) return call.reply.Integer(0);
  call.reply.Integer(1);
  const bool at_once = hsetex.deadline.has_value() && *hsetex.deadline <= call.now();
  // Before kNewCommandsLevel, fields that expire at once caused no events of their own.
  if (!at_once || call.feature_level() >= kNewCommandsLevel) {
    if (hash || call.EditOrCreate(call.Arg(1), hash)) SetFields(call, hsetex, at_once, *hash);
  }
  if (!at_once) return;
  size_t removed = 0;
  for (size_t i = 0; hash && i < hsetex.pairs.size(); i += 2) {
    removed += hash->Remove(hsetex.pairs[i], call.now()) ? 1 : 0;
  }
  call.stats().expired_fields.Add(removed);
  if (removed > 0) call.Report(events::kHexpired, call.Arg(1));
}

// ---- HGETDEL ------------------------------------------------------------------------------------

void Hgetdel(Call& call) {
  Argv names;
  if (!TakeOnlyFields(call.argv, call.reply, names)) return;
  Edited<HashValue> hash;
  if (!call.Edit(call.Arg(1), hash) || (hash && !ReserveValues(call, *hash, names))) return;
  bool removed = false;
  call.reply.Array(names.size());
  for (const std::string_view name : names) {
    ReplyValue(call.reply, hash ? hash->Find(name, call.now()) : std::nullopt);
    removed |= hash && hash->Remove(name, call.now());
  }
  if (removed) call.Report(events::kHdel, call.Arg(1));
}

constexpr CommandRow kRows[] = {
    {.name = "hgetex",
     .opcode = Opcode::kHgetex,
     .arity = -5,
     .route = Route::kWrite,
     .effect = Effect::kFields,
     .flags = kFlagWrite | kFlagFast,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyAccess | kKeyUpdate},
     .docs = {"Reads hash fields, and can set or remove their TTL.", "8.0.0", "hash",
              "O(log N) per argument, for a value with N elements."},
     .syntax = "key [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT "
               "unix-time-milliseconds | PERSIST] FIELDS numfields field [field ...]",
     .handler = Hgetex,
     .check = CheckHgetex},
    {.name = "hsetex",
     .opcode = Opcode::kHsetex,
     .arity = -6,
     .route = Route::kWrite,
     .effect = Effect::kFields,
     .flags = kFlagWrite | kFlagDenyOom | kFlagFast,
     .keys = {1, 1, 1},
     .docs = {"Writes hash fields with a TTL, optionally only if all or none exist.", "8.0.0",
              "hash", "O(log N) per argument, for a value with N elements."},
     .syntax = "key [NX | XX] [FNX | FXX] [EX seconds | PX milliseconds | EXAT "
               "unix-time-seconds | PXAT unix-time-milliseconds | KEEPTTL] FIELDS numfields "
               "field value [field value ...]",
     .handler = Hsetex,
     .check = CheckHsetex},
    {.name = "hgetdel",
     .opcode = Opcode::kHgetdel,
     .arity = -5,
     .route = Route::kWrite,
     .effect = Effect::kFields,
     .flags = kFlagWrite | kFlagFast,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyAccess | kKeyDelete},
     .docs = {"Reads hash fields and deletes them.", "8.0.0", "hash",
              "O(log N) per argument, for a value with N elements."},
     .syntax = "key FIELDS numfields field [field ...]",
     .handler = Hgetdel,
     .check = CheckOnlyFields},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> HashExtendedCommands() { return kRows; }

}  // namespace kvorum::store
