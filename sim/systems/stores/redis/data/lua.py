"""Amend fakeredis's Lua interpreter: seeded random numbers, Redis's JSON, limits, and refusal of missing names."""

import json
from random import Random
from typing import Any, NoReturn

from sim.core.errors import DsimError
from sim.engine.processes.unsupported import end_run

NEEDED_MODULES = ("debug",)
"""fakeredis leaves these in its sandbox. The setup below uses and then removes them."""
MOST_INSTRUCTIONS, MOST_BYTES = 100_000_000, 2**28

_SETUP = """
local uniform, seed, quote, refuse, stop, most_instructions, most_bytes = ...
local sethook, floor, error = debug.sethook, math.floor, error
debug = nil

function math.random(low, high)
  if low == nil then return uniform() end
  if high == nil then low, high = 1, low end
  if low > high then error("bad argument to 'random' (interval is empty)") end
  return floor(uniform() * (high - low + 1)) + low
end
math.randomseed = seed
function os.clock() return 0 end
function redis.replicate_commands() return true end

getmetatable(_G).__index = function(globals, name)
  if name == "cmsgpack" or name == "struct" then refuse(name) end
  if name ~= "debug" then  -- lupa itself looks for that one
    error("Script attempted to access nonexistent global variable '" .. tostring(name) .. "'", 2)
  end
end
setmetatable(redis, {__index = function(_, name) refuse("redis." .. tostring(name)) end})

local function encode(value, depth)
  local kind = type(value)
  if value == nil or value == cjson.null then return "null" end
  if kind == "boolean" then return tostring(value) end
  if kind == "string" then return quote(value) end
  if kind == "number" and value - value == 0 then return string.format("%.14g", value) end
  if kind ~= "table" or depth > 1000 then error("Cannot serialise " .. kind) end
  local length, parts = 0, {}
  for key in pairs(value) do
    local is_index = type(key) == "number" and key >= 1 and key == floor(key)
    length = length and is_index and math.max(length, key)
  end
  if length and length > 0 then
    for index = 1, length do parts[index] = encode(value[index], depth + 1) end
    return "[" .. table.concat(parts, ",") .. "]"
  end
  for key, item in pairs(value) do parts[#parts + 1] = quote(tostring(key)) .. ":" .. encode(item, depth + 1) end
  return "{" .. table.concat(parts, ",") .. "}"
end
function cjson.encode(value) return encode(value, 0) end

local decode, raw_pcall = cjson.decode, pcall
function cjson.decode(text)
  local is_valid, value = raw_pcall(decode, type(text) == "number" and tostring(text) or text)
  if not is_valid then error("cjson.decode: not valid JSON", 2) end
  return value
end
setmetatable(cjson, {__index = function(_, name) refuse("cjson." .. tostring(name)) end})

local CHECK_EVERY, instructions, exceeded = 1000, 0, nil
local function check_limits(added_bytes)
  if instructions > most_instructions then exceeded = "instructions" end
  if 1024 * collectgarbage("count") + added_bytes > most_bytes then exceeded = "memory" end
  if exceeded then
    sethook()
    stop(exceeded)
  end
end
local function count_instructions()
  instructions = instructions + CHECK_EVERY
  check_limits(0)
end
local repeated = string.rep
function string.rep(text, count)
  check_limits(#tostring(text) * count)
  return repeated(text, count)
end

local function after_protected_call(has_succeeded, ...)
  if exceeded then stop(exceeded) end  -- so that a script cannot keep itself alive
  if not has_succeeded and type((...)) == "userdata" then return false, tostring((...)) end  -- a Python exception
  return has_succeeded, ...
end
for name, protected_call in pairs({pcall = pcall, xpcall = xpcall}) do
  _G[name] = function(...) return after_protected_call(protected_call(...)) end
end

return function()
  instructions = 0
  sethook(count_instructions, "", CHECK_EVERY)
end
"""


class Interpreter:
    """The Lua state of one server. `runtime` is lupa's, which is an optional dependency without types."""

    def __init__(self, runtime: Any, generator: Random) -> None:
        self.compile = runtime.compile
        self.before_script = runtime.execute(
            _SETUP, generator.random, generator.seed, _quote, _refuse, _stop, MOST_INSTRUCTIONS, MOST_BYTES
        )
        """Restarts the count of instructions."""

    def syntax_error(self, script: bytes) -> str | None:
        from lupa.lua51 import LuaSyntaxError

        try:
            self.compile(script, name="@user_script", mode="t")
        except LuaSyntaxError as error:
            return str(error)
        return None


def _quote(data: bytes) -> bytes:
    """Return a JSON string as cjson writes it: with escaped slashes, and other bytes than ASCII as they are."""
    return json.dumps(data.decode("latin-1"), ensure_ascii=False).replace("/", "\\/").encode("latin-1")


def _refuse(name: bytes) -> NoReturn:
    advice = "scripts have Lua's own libraries, cjson and bit"
    end_run(DsimError(f"a Lua script uses {name.decode(errors='replace'):.40}, which is not supported; {advice}"))


def _stop(limit: bytes) -> NoReturn:
    if limit == b"memory":
        end_run(
            DsimError(f"a Lua script takes more than dsim's limit of {MOST_BYTES >> 20} MiB; let it hold less data")
        )
    end_run(DsimError(f"a Lua script has not ended after {MOST_INSTRUCTIONS:,} instructions; look for an endless loop"))
