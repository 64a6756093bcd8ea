# SPDX-License-Identifier: Apache-2.0
"""A call of every write command, for the loads with idle waiters. Each changes the key `q`, in any order."""

FIELD = "HSET q f 1"
LIST = "RPUSH q a b c"
SORTED = "ZADD q 1 a 2 b 3 c"
PLACES = "GEOADD g 1 1 a"
ONE_FIELD = "FIELDS 1 f"

WRITES = {
    "any key": (
        "EXPIRE q 3600", "PEXPIRE q 3600000", "EXPIREAT q 1800000000", "PEXPIREAT q 1800000000000",
        "EXPIRE q 3600;PERSIST q"),
    "an awaited stream": (
        "XDEL q 1-1", "XDELEX q IDS 1 1-2", "XTRIM q MAXLEN 1", "XSETID q 1-4 ENTRIESADDED 9",
        "XCFGSET q IDMP-DURATION 50", "XGROUP CREATECONSUMER q g other", "XGROUP DELCONSUMER q g gone",
        "XGROUP CREATE q i $;XGROUP SETID q i 0;XGROUP DESTROY q i", "XREADGROUP GROUP h c COUNT 1 STREAMS q >",
        "XACK q h 1-1", "XACKDEL q h IDS 1 1-3", "XNACK q h SILENT IDS 1 1-4", "XCLAIM q h d 0 1-4",
        "XAUTOCLAIM q h d 0 0", "XADD other * f v"),
    "stream": ("XADD q 1-1 f v;XIDMPRECORD q producer message 1-1",),
    "string": (
        "SET q 1", "SETNX q 1", "SETEX q 99 1", "PSETEX q 99000 1", "GETSET q 1", "MSET q 1", "MSETNX q 1",
        "MSETEX 1 q 1 EX 99", "APPEND q 1", "SETRANGE q 0 1", "INCR q", "INCRBY q 2", "INCRBYFLOAT q 2", "INCREX q",
        "DECR q", "DECRBY q 2", "SETBIT q 1 1", "BITFIELD q SET u8 0 1", "SET s 1;BITOP NOT q s", "PFADD q a",
        "PFADD p a;PFMERGE q p", "SET q 1;GETEX q EX 99", "SET q 1;GETDEL q", "SET q 1;DELEX q", "SET q 1;DELIFEQ q 1",
        "SET q 1;UNLINK q", "SET q 1;DEL q",
        "SET s 1;RENAME s q", "SET s 1;RENAMENX s q", "SET s 1;COPY s q", "SET q 1;MOVE q 1"),
    "hash": (
        "HMSET q f 1", "HSETNX q f 1", "HINCRBY q f 1", "HINCRBYFLOAT q f 1", f"HSETEX q EX 99 {ONE_FIELD} 1",
        f"{FIELD};HDEL q f", f"{FIELD};HGETDEL q {ONE_FIELD}", f"{FIELD};HGETEX q EX 99 {ONE_FIELD}",
        f"{FIELD};HEXPIRE q 99 {ONE_FIELD};HPEXPIRE q 99000 {ONE_FIELD};HPERSIST q {ONE_FIELD}",
        f"{FIELD};HEXPIREAT q 1800000000 {ONE_FIELD};HPEXPIREAT q 1800000000000 {ONE_FIELD}"),
    "set": (
        "SADD q a b c;SREM q a;SPOP q", "SADD t a;SMOVE t q a",
        "SADD t a;SUNIONSTORE q t;SINTERSTORE q t;SDIFFSTORE q t"),
    "list": (
        "LPUSH q a;LPUSHX q b;RPUSHX q c;LINSERT q BEFORE a d;LSET q 0 e;LREM q 1 a;LTRIM q 0 1",
        f"{LIST};LPOP q;RPOP q;LMPOP 1 q LEFT", f"{LIST};BLPOP q 1;BRPOP q 1;BLMPOP 1 1 q LEFT",
        f"{LIST};RPOPLPUSH q q;BRPOPLPUSH q q 1;LMOVE q q LEFT RIGHT;BLMOVE q q LEFT RIGHT 1",
        f"{LIST};SORT q ALPHA STORE q"),
    "JSON": (
        "JSON.SET q $ [2];JSON.NUMINCRBY q $[0] 1;JSON.NUMMULTBY q $[0] 2;JSON.NUMPOWBY q $[0] 2;JSON.CLEAR q",
        "JSON.MSET q $ [true];JSON.TOGGLE q $[0];JSON.MERGE q $[0] 1;JSON.DEL q $[0];JSON.FORGET q",
        "JSON.SET q $ [];JSON.ARRAPPEND q $ 1 2;JSON.ARRINSERT q $ 0 3;JSON.ARRPOP q;JSON.ARRTRIM q $ 0 0",
        """JSON.SET q $ '"a"';JSON.STRAPPEND q $ '"b"'"""),
    "Bloom filter": ("BF.RESERVE q 0.1 9;BF.ADD q a;BF.MADD q b;BF.INSERT q ITEMS c",),
    "sorted set": (
        f"{SORTED};ZINCRBY q 1 a;ZREM q a", f"{SORTED};ZPOPMIN q;ZPOPMAX q;ZMPOP 1 q MIN",
        f"{SORTED};BZPOPMIN q 1;BZPOPMAX q 1;BZMPOP 1 1 q MIN",
        f"{SORTED};ZREMRANGEBYRANK q 0 0;ZREMRANGEBYSCORE q 2 2;ZREMRANGEBYLEX q - +",
        f"{SORTED};ZUNIONSTORE q 1 q;ZINTERSTORE q 1 q;ZDIFFSTORE q 1 q;ZRANGESTORE q q 0 1",
        f"{PLACES};GEORADIUS g 1 1 9 km STORE q;GEORADIUSBYMEMBER g a 9 km STORE q",
        f"{PLACES};GEOSEARCHSTORE q g FROMMEMBER a BYRADIUS 9 km"),
}

# These replace whole values or databases, which may bring the waiters anything, or they change no key.
NOT_DRAWN = {"FLUSHALL", "FLUSHDB", "SWAPDB", "MIGRATE", "RESTORE", "RESTORE-ASKING", "XCAPTURE", "XUNCAPTURE",
             "BF.LOADCHUNK", "FUNCTION DELETE", "FUNCTION FLUSH", "FUNCTION LOAD", "FUNCTION RESTORE",
             "FT.ALIASADD", "FT.ALIASDEL", "FT.ALIASUPDATE", "FT.ALTER", "FT.CREATE", "FT.DROPINDEX", "FT.SYNUPDATE"}
