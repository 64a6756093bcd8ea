// SPDX-License-Identifier: Apache-2.0
//
// Sorted sets in RDB: members and scores in turn. A score is a double of eight bytes. In packed and
// old forms it is a text:
//
//   length 1, digits | FD nan | FE infinity | FF -infinity
#include <cmath>
#include <limits>
#include <optional>

#include "resp/format.h"
#include "store/rdb/packed_entries.h"
#include "store/rdb/rdb.h"
#include "store/zsets/zset_type.h"
#include "store/zsets/zset_value.h"

namespace kvorum::store {

namespace {

bool Add(std::string_view member, std::optional<double> score, ZsetValue& zset) {
  return score.has_value() && !std::isnan(*score) && zset.Set(member, *score);
}

bool AddPacked(PackedEntries::Format format, std::string_view bytes, ZsetValue& zset) {
  PackedEntries entries(format, bytes);
  std::string_view score;
  for (std::string_view member; entries.Next(member);) {
    if (!entries.Next(score) || !Add(member, resp::ParseDouble(score), zset)) return false;
  }
  return entries.Done();
}

std::optional<double> TextScore(Reader& in) {
  constexpr double kInfinity = std::numeric_limits<double>::infinity();
  const uint8_t length = in.U8();
  switch (length) {
    case 0xFD:
      return std::nullopt;
    case 0xFE:
      return kInfinity;
    case 0xFF:
      return -kInfinity;
    default:
      return resp::ParseDouble(in.Take(length));
  }
}

// Begins with the highest score, as Redis does: a reader then puts each member before the others.
class ZsetRdbWriter final : public RdbValueWriter {
 public:
  explicit ZsetRdbWriter(const ZsetValue& zset) : zset_(zset), left_(zset.size()) {}

  [[nodiscard]] RdbType type() const override { return RdbType::kZset2; }
  bool Next(size_t budget, std::string& out) override {
    const size_t begin = out.size();
    if (left_ == zset_.size()) PutRdbLength(out, left_);
    for (auto at = zset_.At(left_); left_ > 0;) {
      at.Previous();
      --left_;
      PutRdbString(out, ZsetValue::NameOf(*at));
      PutFixed(out, ScoreOf(*at));
      if (out.size() - begin >= budget) break;
    }
    return left_ > 0;
  }

 private:
  const ZsetValue& zset_;
  size_t left_;
};

}  // namespace

std::unique_ptr<RdbValueWriter> WriteZsetRdb(const Collection& zset,
                                             const RdbPurpose& /*purpose*/) {
  return std::make_unique<ZsetRdbWriter>(static_cast<const ZsetValue&>(zset));
}

bool LoadRdb(RdbType type, RdbReader& in, ZsetValue& zset) {
  using Format = PackedEntries::Format;
  std::string room;
  if (type == RdbType::kZsetListpack) return AddPacked(Format::kListpack, in.String(room), zset);
  if (type == RdbType::kZsetZiplist) return AddPacked(Format::kZiplist, in.String(room), zset);
  if (type != RdbType::kZset && type != RdbType::kZset2) return false;
  for (uint64_t left = in.Length(); left > 0; --left) {
    const std::string_view member = in.String(room);
    const std::optional<double> score =
        type == RdbType::kZset ? TextScore(in.raw()) : in.raw().Fixed<double>();
    if (!in.ok() || !Add(member, score, zset)) return false;
  }
  return in.ok();
}

}  // namespace kvorum::store
