// SPDX-License-Identifier: Apache-2.0
//
// The events of keyspace notifications, with Redis's names and classes. A handler reports the same
// event as Redis (Call::Report).
#pragma once

#include "store/keyspace/change_feed.h"

namespace kvorum::store::events {

// Keys of any type.
inline constexpr KeyEvent kDel{"del", 'g'};
inline constexpr KeyEvent kExpire{"expire", 'g'};
inline constexpr KeyEvent kPersist{"persist", 'g'};
inline constexpr KeyEvent kRenameFrom{"rename_from", 'g'};
inline constexpr KeyEvent kRenameTo{"rename_to", 'g'};
inline constexpr KeyEvent kMoveFrom{"move_from", 'g'};
inline constexpr KeyEvent kMoveTo{"move_to", 'g'};
inline constexpr KeyEvent kCopyTo{"copy_to", 'g'};
inline constexpr KeyEvent kRestore{"restore", 'g'};
inline constexpr KeyEvent kExpired{"expired", 'x'};
inline constexpr KeyEvent kEvicted{"evicted", 'e'};
inline constexpr KeyEvent kNew{"new", 'n'};
inline constexpr KeyEvent kOverwritten{"overwritten", 'o'};
inline constexpr KeyEvent kTypeChanged{"type_changed", 'c'};
// For reads. The node that served the read tells it (store/command/read_feed.h).
inline constexpr KeyEvent kKeymiss{"keymiss", 'm'};

inline constexpr KeyEvent kSet{"set", '$'};
inline constexpr KeyEvent kSetrange{"setrange", '$'};
inline constexpr KeyEvent kAppend{"append", '$'};
inline constexpr KeyEvent kIncrby{"incrby", '$'};
inline constexpr KeyEvent kIncrbyfloat{"incrbyfloat", '$'};
inline constexpr KeyEvent kSetbit{"setbit", '$'};
inline constexpr KeyEvent kPfadd{"pfadd", '$'};

inline constexpr KeyEvent kLpush{"lpush", 'l'};
inline constexpr KeyEvent kRpush{"rpush", 'l'};
inline constexpr KeyEvent kLpop{"lpop", 'l'};
inline constexpr KeyEvent kRpop{"rpop", 'l'};
inline constexpr KeyEvent kLinsert{"linsert", 'l'};
inline constexpr KeyEvent kLset{"lset", 'l'};
inline constexpr KeyEvent kLrem{"lrem", 'l'};
inline constexpr KeyEvent kLtrim{"ltrim", 'l'};
inline constexpr KeyEvent kSortstore{"sortstore", 'l'};

inline constexpr KeyEvent kSadd{"sadd", 's'};
inline constexpr KeyEvent kSrem{"srem", 's'};
inline constexpr KeyEvent kSpop{"spop", 's'};
inline constexpr KeyEvent kSinterstore{"sinterstore", 's'};
inline constexpr KeyEvent kSunionstore{"sunionstore", 's'};
inline constexpr KeyEvent kSdiffstore{"sdiffstore", 's'};

inline constexpr KeyEvent kHset{"hset", 'h'};
inline constexpr KeyEvent kHincrby{"hincrby", 'h'};
inline constexpr KeyEvent kHincrbyfloat{"hincrbyfloat", 'h'};
inline constexpr KeyEvent kHdel{"hdel", 'h'};
inline constexpr KeyEvent kHexpire{"hexpire", 'h'};
inline constexpr KeyEvent kHexpired{"hexpired", 'h'};
inline constexpr KeyEvent kHpersist{"hpersist", 'h'};

inline constexpr KeyEvent kZadd{"zadd", 'z'};
inline constexpr KeyEvent kZincr{"zincr", 'z'};
inline constexpr KeyEvent kZrem{"zrem", 'z'};
inline constexpr KeyEvent kZremrangebyrank{"zremrangebyrank", 'z'};
inline constexpr KeyEvent kZremrangebyscore{"zremrangebyscore", 'z'};
inline constexpr KeyEvent kZremrangebylex{"zremrangebylex", 'z'};
inline constexpr KeyEvent kZpopmin{"zpopmin", 'z'};
inline constexpr KeyEvent kZpopmax{"zpopmax", 'z'};
inline constexpr KeyEvent kZrangestore{"zrangestore", 'z'};
inline constexpr KeyEvent kZunionstore{"zunionstore", 'z'};
inline constexpr KeyEvent kZinterstore{"zinterstore", 'z'};
inline constexpr KeyEvent kZdiffstore{"zdiffstore", 'z'};
inline constexpr KeyEvent kGeosearchstore{"geosearchstore", 'z'};
inline constexpr KeyEvent kGeoradiusstore{"georadiusstore", 'z'};

inline constexpr KeyEvent kXadd{"xadd", 't'};
inline constexpr KeyEvent kXdel{"xdel", 't'};
inline constexpr KeyEvent kXtrim{"xtrim", 't'};
inline constexpr KeyEvent kXsetid{"xsetid", 't'};
inline constexpr KeyEvent kXgroupCreate{"xgroup-create", 't'};
inline constexpr KeyEvent kXgroupCreateconsumer{"xgroup-createconsumer", 't'};
inline constexpr KeyEvent kXgroupDelconsumer{"xgroup-delconsumer", 't'};
inline constexpr KeyEvent kXgroupDestroy{"xgroup-destroy", 't'};
inline constexpr KeyEvent kXgroupSetid{"xgroup-setid", 't'};

// For capture rules only, whatever their classes.
inline constexpr KeyEvent kFlush{"flush", 'g'};
inline constexpr KeyEvent kSwapdb{"swapdb", 'g'};

}  // namespace kvorum::store::events
