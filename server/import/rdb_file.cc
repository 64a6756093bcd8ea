// SPDX-License-Identifier: Apache-2.0
#include "server/import/rdb_file.h"

#include <algorithm>
#include <charconv>
#include <initializer_list>
#include <map>
#include <optional>

#include "base/crc64.h"
#include "resp/format.h"
#include "store/command/type_row.h"
#include "store/keyspace/import_state.h"
#include "store/rdb/rdb.h"

namespace kvorum::server {
namespace {

using store::RdbType;

// These bytes may stand in place of a type.
enum class Mark : uint8_t {
  kModuleValueOld = 6,
  kModuleValue = 7,
  kArray = 28,
  kFirstTemplateHash = 29,
  kLastTemplateHash = 32,
  kFirstWithoutKey = 240,
  kHashTemplate = 242,
  kSlotImport = 243,
  kSlotInfo = 244,
  kFunction = 245,
  kModuleData = 247,
  kIdle = 248,
  kFrequency = 249,
  kProperty = 250,
  kSizes = 251,
  kDeadlineMs = 252,
  kDeadlineSeconds = 253,
  kDatabase = 254,
  kEnd = 255,
};

constexpr size_t kMagicBytes = 9;
constexpr uint16_t kFirstVersionWithChecksum = 5;
constexpr uint16_t kFirstVersionWithTemplates = 15;
constexpr size_t kIdBytes = 16;
constexpr size_t kTimeBytes = 8;
constexpr size_t kMostCountedTypes = 16;

class RdbFile {
 public:
  RdbFile(SourceBytes& in, PieceWriter& out) : in_(in), out_(out) {}

  uint8_t Read() {
    in_.BeginRecord();
    const std::string_view magic = in_.Take(kMagicBytes);
    const size_t digits = magic.starts_with("REDIS") ? 5 : magic.starts_with("VALKEY") ? 6 : 0;
    if (digits != 0) std::from_chars(magic.data() + digits, magic.data() + magic.size(), version_);
    if (version_ == 0) in_.Fail("this is no RDB file");
    uint64_t checksum = 0;
    do {
      checksum = Crc64Jones(in_.record(), checksum);
      in_.BeginRecord();
    } while (ReadRecord() && in_.ok());
    if (!foreign_keys_.empty())
      in_.FailAt(first_foreign_place_, first_foreign_ + CountsOfForeignKeys());
    if (!in_.ok() || version_ < kFirstVersionWithChecksum) return stream_database_;
    checksum = Crc64Jones(in_.record(), checksum);
    const uint64_t written = Reader(in_.Take(sizeof(checksum))).U64();
    if (written != 0 && written != checksum)
      in_.Fail("the checksum is wrong");  // 0: rdbchecksum no
    return stream_database_;
  }

 private:
  // False: the end.
  bool ReadRecord() {
    const auto mark = static_cast<Mark>(in_.Byte());
    switch (mark) {
      case Mark::kEnd:
        return false;
      case Mark::kDatabase:
        selected_ = Length();
        break;
      case Mark::kDeadlineSeconds:
        deadline_ = UnixMs{Reader(in_.Take(4)).U32()} * 1000;
        break;
      case Mark::kDeadlineMs:
        deadline_ = Reader(in_.Take(kTimeBytes)).Fixed<UnixMs>();
        break;
      case Mark::kSlotInfo:
        SkipLengths(3);
        break;
      case Mark::kSizes:
        SkipLengths(2);
        break;
      case Mark::kIdle:
        SkipLengths(1);
        break;
      case Mark::kFrequency:
        in_.Byte();
        break;
      case Mark::kProperty:
        ReadProperty();
        break;
      case Mark::kModuleData:
        SkipModuleData();
        break;
      case Mark::kFunction:
        Add({"FUNCTION", "LOAD", String()});
        break;
      default:
        if (mark == Mark::kHashTemplate && MayHaveTemplates()) {
          in_.Fail(
              "the data has hash templates (compact hashes of Redis 8.10), which Kvorum cannot "
              "read");
          break;
        }
        if (mark == Mark::kSlotImport && version_ >= store::kRdbVersionOfValkey) {
          in_.Fail("Valkey was receiving slots when it saved this: finish its resharding first");
          break;
        }
        if (mark >= Mark::kFirstWithoutKey)
          in_.Fail("a record of the unknown kind " + std::to_string(static_cast<int>(mark)));
        ReadKey(static_cast<RdbType>(mark));
    }
    return true;
  }

  void ReadProperty() {
    const std::string name(String());
    const std::string_view value = String();
    if (name == "lua") Add({"SCRIPT", "LOAD", value});
    if (name == "redis-ver" || name == "valkey-ver") TellSourceKind(name == "valkey-ver", value);
    if (name == "repl-stream-db")
      stream_database_ = Database(resp::ParseUnsigned(value).value_or(0));
  }

  // Valkey 7.2 gives both versions.
  void TellSourceKind(bool is_valkey, std::string_view version) {
    using store::SourceKind;
    is_valkey_ |= is_valkey;
    const bool is_old = resp::ParseUnsigned(version.substr(0, version.find('.'))) < 8;
    const SourceKind kind = is_valkey_ ? SourceKind::kValkey
                            : is_old   ? SourceKind::kRedis7
                                       : SourceKind::kRedis8;
    if (out_.sink().has_modules())
      Add({store::kSourceKindStep, std::to_string(static_cast<int>(kind))});
  }

  void ReadKey(RdbType type) {
    key_ = String();
    const std::string deadline = deadline_ ? std::to_string(std::max<UnixMs>(*deadline_, 1)) : "0";
    const bool expires = std::exchange(deadline_, std::nullopt).has_value();
    const bool is_wanted = out_.sink().WantsKey(
        static_cast<uint8_t>(std::min<uint64_t>(selected_, store::kDatabases)), key_);
    if (is_wanted) database_ = Database(selected_);
    if (type == RdbType::kString && is_wanted) {
      const std::string_view value = String();
      return expires ? Add({"SET", key_, value, "PXAT", deadline}) : Add({"SET", key_, value});
    }
    const size_t from = in_.record().size();
    if (!store::MeansTheSameHere(type, version_) || !SkipValue(type))
      return PassForeignKey(static_cast<Mark>(type), is_wanted);
    const std::string_view value = in_.record().substr(from);
    // Old servers have written collections without elements. Redis leaves them out, too.
    if (!is_wanted || (value.size() == 1 && value[0] == 0)) return;
    room_.assign(1, static_cast<char>(type)).append(value);
    store::PutRdbFooter(room_, version_);
    Add({"RESTORE", key_, deadline, room_, "ABSTTL"});
  }

  // The reader goes on where it can, so that one error counts all such keys.
  void PassForeignKey(Mark type, bool is_wanted) {
    const bool is_off = type == Mark::kModuleValue && store::FindType(PeekModuleId()) != nullptr;
    const std::string name = NameOf(type);
    const std::string fault = "the key '" + store::PlainLine(key_) + "' is " + name +
                              ", which Kvorum does not have" +
                              (is_off ? " while builtin-modules is off" : "");
    if (is_wanted && in_.ok()) {
      if (foreign_keys_.empty()) {
        first_foreign_ = fault;
        first_foreign_place_ = in_.place();
      }
      if (foreign_keys_.size() < kMostCountedTypes || foreign_keys_.contains(name))
        ++foreign_keys_[name];
    }
    if (type == Mark::kModuleValue) return SkipModuleFields();
    IsArray(type) ? SkipArray() : in_.Fail(fault);
  }

  [[nodiscard]] std::string CountsOfForeignKeys() const {
    if (!in_.ok()) return "";
    std::string text;
    for (const auto& [name, count] : foreign_keys_)
      text += (text.empty() ? "; in all, " : ", ") + std::to_string(count) +
              (count == 1 ? " key is " : " keys are ") + name;
    return text;
  }

  // A count, an optional position for the next insert, and each element with its index and kind.
  void SkipArray() {
    constexpr std::string_view kElements = "stts";
    uint64_t left = Length();
    if (Length() != 0) Length();
    for (; left > 0 && in_.ok(); --left) {
      Length();
      const uint64_t kind = Length();
      if (kind >= kElements.size()) return in_.Fail("a malformed array");
      Skip(kElements.substr(kind, 1));
    }
  }

  [[nodiscard]] bool IsArray(Mark type) const {
    return type == Mark::kArray && version_ < store::kRdbVersionOfValkey;
  }

  [[nodiscard]] bool MayHaveTemplates() const {
    return version_ >= kFirstVersionWithTemplates && version_ < store::kRdbVersionOfValkey;
  }

  std::string NameOf(Mark type) {
    if (type >= Mark::kFirstTemplateHash && type <= Mark::kLastTemplateHash && MayHaveTemplates())
      return "a compact hash of Redis 8.10";
    if (IsArray(type)) return "an array";
    if (type != Mark::kModuleValue && type != Mark::kModuleValueOld)
      return "of type " + std::to_string(static_cast<int>(type));
    const store::ModuleId id(Length());
    const auto has_name = [&id](const store::TypeRow* row) {
      return std::ranges::count(row->rdb_modules, id.Name(), &store::ModuleId::Name) > 0;
    };
    const bool is_other_version =
        store::FindType(id) == nullptr && std::ranges::any_of(store::TypeRows(), has_name);
    return "of the module type " + id.Name() +
           (is_other_version ? " in version " + std::to_string(id.version()) : "");
  }

  store::ModuleId PeekModuleId() {
    constexpr size_t kLongestLengthBytes = 9;
    return store::ModuleId(store::RdbReader(in_.Peek(kLongestLengthBytes)).Length());
  }

  // False: an unknown type.
  bool SkipValue(RdbType type) {
    switch (type) {
      case RdbType::kModule:
        return SkipModuleValue();
      case RdbType::kHashListpackWithDeadlines:
        Skip("ts");
        return true;
      case RdbType::kString:
      case RdbType::kHashZipmap:
      case RdbType::kListZiplist:
      case RdbType::kSetIntset:
      case RdbType::kZsetZiplist:
      case RdbType::kHashZiplist:
      case RdbType::kHashListpack:
      case RdbType::kZsetListpack:
      case RdbType::kSetListpack:
        Skip("s");
        return true;
      case RdbType::kList:
      case RdbType::kSet:
      case RdbType::kListQuicklist:
        SkipEach("s");
        return true;
      case RdbType::kListQuicklist2:
        SkipEach("ls");
        return true;
      case RdbType::kZset:
        SkipEach("sd");
        return true;
      case RdbType::kZset2:
        SkipEach("st");
        return true;
      case RdbType::kHash:
        SkipEach("ss");
        return true;
      case RdbType::kHashWithDeadlines:
        SkipEach("sst");
        return true;
      case RdbType::kHashWithDeadlinesOfRedis:
        Skip("t");
        SkipEach("lss");
        return true;
      case RdbType::kStreamListpacks:
      case RdbType::kStreamListpacks2:
      case RdbType::kStreamListpacks3:
      case RdbType::kStreamWithProducers:
      case RdbType::kStreamWithReleased:
        SkipStream(type);
        return true;
    }
    return false;
  }

  bool SkipModuleValue() {
    if (!out_.sink().has_modules() || store::FindType(PeekModuleId()) == nullptr) return false;
    Length();
    SkipModuleFields();
    return true;
  }

  // store/streams/rdb_stream.cc says what the fields mean.
  void SkipStream(RdbType type) {
    const bool counts = type >= RdbType::kStreamListpacks2;
    SkipEach("ss");
    SkipLengths(counts ? 8 : 3);
    for (uint64_t groups = Length(); groups > 0 && in_.ok(); --groups) {
      Skip(counts ? "slll" : "sll");
      SkipEach("itl");
      for (uint64_t consumers = Length(); consumers > 0 && in_.ok(); --consumers) {
        Skip(type >= RdbType::kStreamListpacks3 ? "stt" : "st");
        SkipEach("i");
      }
      if (type >= RdbType::kStreamWithReleased) SkipEach("i");
    }
    if (type < RdbType::kStreamWithProducers) return;
    SkipLengths(2);
    for (uint64_t producers = Length(); producers > 0 && in_.ok(); --producers) {
      Skip("s");
      SkipEach("sll");
    }
    SkipLengths(2);
  }

  // Data of a module beside its keys. Redis 8 writes some even if nobody has used a module.
  void SkipModuleData() {
    out_.Warn("data of the module type " + store::ModuleId(Length()).Name() +
              " outside of keys, such as index definitions, are not imported");
    SkipModuleFields();
  }

  void SkipModuleFields() {
    constexpr std::string_view kFields = "llfts";  // by their number, from 1
    for (uint64_t kind = Length(); kind != 0; kind = Length()) {
      if (kind > kFields.size()) return in_.Fail("malformed data of a module");
      Skip(kFields.substr(kind - 1, 1));
    }
  }

  // A letter for each field: a length, a string, a time or other 8 bytes, a float, an id of a
  // stream, or a double as text.
  void Skip(std::string_view fields) {
    constexpr uint8_t kFirstWithoutDigits = 253;  // NaN and the infinities
    for (const char field : fields) {
      if (field == 'l') Length();
      if (field == 's') SkipString();
      if (field == 't') in_.Take(kTimeBytes);
      if (field == 'f') in_.Take(sizeof(float));
      if (field == 'i') in_.Take(kIdBytes);
      if (field != 'd') continue;
      const uint8_t size = in_.Byte();
      if (size < kFirstWithoutDigits) in_.Take(size);
    }
  }
  // A count, and so many times these fields.
  void SkipEach(std::string_view fields) {
    for (uint64_t left = Length(); left > 0 && in_.ok(); --left) Skip(fields);
  }
  void SkipLengths(int count) {
    for (; count > 0; --count) Length();
  }

  // The forms of lengths and strings are drawn in store/rdb/rdb.h.
  uint8_t NextByte() { return Reader(in_.Peek(1)).U8(); }
  uint64_t Length() {
    const uint8_t first = NextByte();
    store::RdbReader reader(in_.Take(first < 0x40 ? 1 : first < 0x80 ? 2 : first == 0x80 ? 5 : 9));
    const uint64_t length = reader.Length();
    if (!reader.ok()) in_.Fail("a malformed length");
    return length;
  }
  void SkipString() {
    const uint8_t first = NextByte();
    if (first < 0xC0 || first > 0xC3) return (void)in_.Take(Length());
    in_.Byte();
    if (first != 0xC3) return (void)in_.Take(1U << (first & 3));
    const uint64_t packed = Length();
    Length();
    in_.Take(packed);
  }
  // Valid until the next call.
  std::string_view String() {
    const size_t from = in_.record().size();
    SkipString();
    store::RdbReader reader(in_.record().substr(from));
    const std::string_view text = reader.String(room_);
    if (!reader.Done()) in_.Fail("a malformed string");
    return text;
  }

  uint8_t Database(uint64_t number) {
    if (number >= store::kDatabases)
      in_.Fail("database " + std::to_string(number) + " does not exist here");
    return static_cast<uint8_t>(number);
  }

  void Add(std::initializer_list<std::string_view> argv) {
    if (!in_.ok() || !foreign_keys_.empty()) return;
    step_.clear();
    store::AppendImportStep(step_, in_.place(), database_, argv);
    if (step_.size() > kMostRecordBytes) return in_.Fail("a value of more than 512 MiB");
    out_.Add(step_, in_.place(), database_);
  }

  SourceBytes& in_;
  PieceWriter& out_;
  uint16_t version_ = 0;
  bool is_valkey_ = false;
  uint64_t selected_ = 0;  // may not exist here
  uint8_t database_ = 0;
  uint8_t stream_database_ = 0;
  std::optional<UnixMs> deadline_;  // of the next key
  std::string key_;
  std::string room_;
  std::string step_;
  std::map<std::string, uint64_t> foreign_keys_;  // by NameOf
  std::string first_foreign_;
  uint64_t first_foreign_place_ = 0;
};

}  // namespace

bool BeginsWithRdb(SourceBytes& in) {
  const std::string_view magic = in.Peek(kMagicBytes);
  return magic.starts_with("REDIS") || magic.starts_with("VALKEY");
}

uint8_t ReadRdb(SourceBytes& in, PieceWriter& out) { return RdbFile(in, out).Read(); }

}  // namespace kvorum::server
