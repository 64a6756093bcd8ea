-- SPDX-License-Identifier: Apache-2.0
--
-- Without ARGV: the names of all library functions and operators. With a name: one line for each call
-- of it with edge values. A line must be the same on every CPU.
local nan = 0 / 0
local values = {
  0, -1 / math.huge, 1, -1, 3, 0.1, -5.3, 2 ^ 31, -2 ^ 31 - 1, 2 ^ 32 + 2, 2 ^ 53 + 2, 2 ^ 63,
  -2 ^ 63, 2 ^ 63 + 2048, 2 ^ 64, 1e300, -1e300, 5e-324, 1 / 0, -1 / 0, nan, -nan, 'nan', '1e30',
  'hello', '\255\128', true, {3, 1, 2},
}

local cases = {}
for name, code in pairs({
  add = 'a + b', subtract = 'a - b', multiply = 'a * b', divide = 'a / b', modulo = 'a % b',
  power = 'a ^ b', negate = '-a', concat = 'a .. b', less = 'a < b', at_most = 'a <= b',
  equal = 'a == b', index = '({[a] = 1})[b]', folded = '2 ^ 60 % 0.3 + 5.3 % 0.1 + a',
}) do
  cases['operator.' .. name] = loadstring('local a, b = ... return ' .. code)
end
for name, library in pairs({
  string = string, table = table, math = math, bit = bit, struct = struct, cmsgpack = cmsgpack,
}) do
  for field, value in pairs(library) do
    if type(value) == 'function' then cases[name .. '.' .. field] = value end
  end
end
for _, name in ipairs({'tonumber', 'tostring', 'select', 'unpack', 'error', 'next', 'rawget', 'type'}) do
  cases[name] = _G[name]
end
for _, format in ipairs({'c', 'd', 'i', 'o', 'u', 'x', 'X', 'e', 'E', '+10.2f', 'g', 'G', 'q', 's'}) do
  cases['string.format %' .. format] = function(a) return string.format('%' .. format, a) end
end
for _, format in ipairs({'b', 'B', 'h', 'i', 'I', 'l', 'L', 'i16', 'T', 'f', 'd'}) do
  cases['struct.pack ' .. format] = function(a)
    return struct.pack(format, a), struct.unpack(format, struct.pack(format, a))
  end
end
for _, name in ipairs({'sub', 'byte'}) do
  cases['string.' .. name .. ' of text'] = function(a, b) return string[name]('hello', a, b) end
end
cases['string.find from'] = function(a) return string.find('hello', 'l', a) end
cases['string.gsub at most'] = function(a) return string.gsub('hello', 'l', 'L', a) end
cases['table.concat range'] = function(a, b) return table.concat({1, nan, 3}, ',', a, b) end
cases['unpack range'] = function(a, b) return unpack({1, 2, 3}, a, b) end
cases['cmsgpack.unpack_limit of text'] = function(a, b) return cmsgpack.unpack_limit('\1\2', a, b) end
cases['math.random'] = function(...) math.randomseed(1) return math.random(...) end
cases['math.randomseed'] = function(a) math.randomseed(a) return math.random() end
cases['cjson.encode'] = function(a, b) return cjson.encode({a, b}) end
cases['cjson.decode'] = function(a) return cjson.decode(a) end
cases['redis.call'] = function(a) return redis.call('ECHO', a) end
cases['redis.sha1hex'] = redis.sha1hex
-- These two would exhaust the script's limits with some counts.
cases['string.rep'] = function(a) return string.rep(a, 2) end
cases['table.insert'] = function(a) local t = {1} table.insert(t, a) return #t end

if #ARGV == 0 then
  local names = {}
  for name in pairs(cases) do names[#names + 1] = name end
  table.sort(names)
  return names
end

local function show(...)
  local words = {}
  for i = 1, select('#', ...) do
    local value = select(i, ...)
    if type(value) == 'number' then
      value = string.format('%.17g/%s', value, value) .. struct.pack('d', value)
    end
    words[i] = string.gsub(tostring(value), '[^ -~]', function(c) return '\\' .. string.byte(c) end)
  end
  return table.concat(words, ' ')
end

local lines = {}
for _, a in ipairs(values) do
  lines[#lines + 1] = show(a, '=>', pcall(cases[ARGV[1]], a))
  for _, b in ipairs(values) do
    lines[#lines + 1] = show(a, b, '=>', pcall(cases[ARGV[1]], a, b))
  end
end
return lines
