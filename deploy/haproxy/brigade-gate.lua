-- Holds writes and chooses the upstream for brigade-gate.cfg. haproxy-switch sends the commands.
--
-- After a reload, several HAProxy workers serve requests, so the state is kept in three files:
--
--   upstream  "old" or "new".
--   hold      The kind of requests that must wait, and the period of the hold.
--   ticket    The next upstream. It is created when a hold of all writes starts.
--
-- The switch renames the ticket to "upstream", which saves and applies it in one step. Every write
-- deletes the ticket before it reads the upstream. Only one of the two can succeed, so either the
-- write goes to the new server, or the switch fails. Safety depends on no clock and no timeout.
--
-- HAProxy discourages file access because it blocks. These files are a few bytes in the page cache,
-- and flushing them to disk is left to haproxy-switch.

-- The path is inside HAProxy's chroot, which is /var/lib/haproxy on Debian.
local DIR = os.getenv("BRIGADE_GATE_DIR") or "/brigade-gate"
local UPSTREAM, HOLD, TICKET = DIR .. "/upstream", DIR .. "/hold", DIR .. "/ticket"
local URLS = os.getenv("BRIGADE_GATE_URLS")
local ENOENT = 2
local POLL_MS = 20

-- attempt describes the hold of all writes that this worker started, or is nil. It is only in
-- memory, so a switch fails after a restart or a reload.
local attempt = nil
local last_attempt_id = 0

-- untracked counts the requests that are admitted, but not yet counted in the stick table.
local untracked = { read = 0, upload = 0, write = 0 }

-- read returns the first line of a file, or nil if the file does not exist.
local function read(path)
  local file, message, code = io.open(path)
  if not file then
    assert(code == ENOENT, message)
    return nil
  end
  local line = file:read("l")
  file:close()
  return line or ""
end

local function replace(path, line)
  local file = assert(io.open(path .. ".tmp", "w"))
  file:write(line, "\n")
  assert(file:close())
  assert(os.rename(path .. ".tmp", path))
end

-- remove looks for the file first, so that requests still pass if the disk becomes read-only.
local function remove(path)
  if read(path) then
    local removed, message, code = os.remove(path)
    assert(removed or code == ENOENT, message)
  end
end

local function upstream()
  local name = read(UPSTREAM)
  if name ~= "old" and name ~= "new" then
    error(UPSTREAM .. " in HAProxy's chroot must contain old or new", 0)
  end
  return name
end

-- current_hold returns "uploads" or "writes" and the period in Unix seconds, or nil without a hold.
-- Checking the start keeps a clock that is set back from prolonging the hold.
local function current_hold()
  local level, from, to = (read(HOLD) or ""):match("^(%a+) (%d+) (%d+)$")
  local now = os.time()
  if level and tonumber(from) <= now and now < tonumber(to) then
    return level, from .. " " .. to
  end
  return nil
end

local function period_from_now(seconds)
  local now = os.time()
  return string.format("%d %d", now, now + tonumber(seconds))
end

-- Requests

local READ_METHODS = { GET = true, HEAD = true, OPTIONS = true }

local function has_parameter(query, name)
  return ("&" .. query .. "&"):find("&" .. name .. "[=&]") ~= nil
end

-- is_select reports whether a query is that of SelectObjectContent, a read that uses POST.
local function is_select(query)
  local also_writes = has_parameter(query, "uploadId") or has_parameter(query, "delete")
  return has_parameter(query, "select") and has_parameter(query, "select%-type") and not also_writes
end

-- kind_of returns "read", "upload" for the start of a multipart upload, or "write".
local function kind_of(method, query)
  if READ_METHODS[method] then
    return "read"
  elseif method == "POST" and has_parameter(query, "uploads") then
    return "upload"
  elseif method == "POST" and is_select(query) then
    return "read"
  end
  return "write"
end

local function must_wait(kind)
  if kind == "read" then
    return false
  end
  local level = current_hold()
  return level == "writes" or (level == "uploads" and kind == "upload")
end

-- If the client disconnects, HAProxy ends this action in msleep, and the request is not admitted.
core.register_action("brigade_admit", { "http-req" }, function(txn)
  local kind = kind_of(txn.sf:method(), txn.sf:query() or "")
  while must_wait(kind) do
    core.msleep(POLL_MS)
  end
  if kind ~= "read" then
    remove(TICKET)
  end
  txn:set_var("txn.brigade_kind", kind)
  untracked[kind] = untracked[kind] + 1
end)

core.register_action("brigade_route", { "http-req" }, function(txn)
  local kind = txn:get_var("txn.brigade_kind")
  if kind then
    untracked[kind] = untracked[kind] - 1
    txn:set_var("txn.brigade_upstream", upstream())
  end
end)

-- Commands. A worker runs one action or command at a time, until it sleeps or returns.

local function in_flight(kind)
  local entry = core.frontends.brigade.stktable:lookup(kind)
  return untracked[kind] + (entry and entry.conn_cur or 0)
end

local function require_switchable(target)
  if upstream() == target then
    error("the gate already points at the " .. target .. " server", 0)
  end
  if core.backends["brigade_" .. target]:get_stats().status ~= "UP" then
    error("HAProxy cannot reach the " .. target .. " server; check the backend brigade_" .. target, 0)
  end
end

local function cancel_attempt()
  attempt = nil
  remove(TICKET)
end

-- attempt_is_intact reports whether all writes have been held since the attempt started.
local function attempt_is_intact(target)
  return attempt ~= nil and current_hold() == "writes" and read(TICKET) == target
end

local commands = {}

function commands.status()
  return string.format("upstream=%s hold=%s", upstream(), current_hold() or "none")
end

-- check returns the URLs of the gate.
function commands.check(target)
  require_switchable(target)
  replace(DIR .. "/probe", "")
  remove(DIR .. "/probe")
  return URLS
end

function commands.hold_uploads(target, seconds)
  require_switchable(target)
  cancel_attempt()
  replace(HOLD, "uploads " .. period_from_now(seconds))
end

-- hold returns the ID of the attempt. It does not prolong a hold that has already started.
function commands.hold(target, seconds)
  require_switchable(target)
  if not attempt_is_intact(target) then
    cancel_attempt()
    local _, period = current_hold()
    replace(HOLD, "writes " .. (period or period_from_now(seconds)))
    replace(TICKET, target)
    last_attempt_id = last_attempt_id + 1
    attempt = { id = tostring(last_attempt_id), drained = false }
  end
  return attempt.id
end

-- drain waits until this worker has none of the requests in flight that a hold of the level stops.
function commands.drain(level)
  while true do
    local count = in_flight("upload") + (level == "writes" and in_flight("write") or 0)
    if current_hold() ~= level then
      error(string.format("the hold has ended; %s still in flight: %d", level, count), 0)
    end
    if count == 0 then
      return
    end
    core.msleep(POLL_MS)
  end
end

-- drained records that no worker has a write in flight, which allows the switch.
function commands.drained(target, id)
  if not attempt_is_intact(target) or attempt.id ~= id then
    error("the hold ended before the writes in flight did", 0)
  end
  attempt.drained = true
end

-- switch returns the upstream. The ticket is gone by then, so only a new hold can change the result.
function commands.switch(target)
  if attempt_is_intact(target) and attempt.drained then
    local renamed, message, code = os.rename(TICKET, UPSTREAM)
    assert(renamed or code == ENOENT, message)
  end
  cancel_attempt()
  return upstream()
end

function commands.release()
  cancel_attempt()
  remove(HOLD)
end

core.register_cli({ "brigade-gate" }, "brigade-gate : used by haproxy-switch", function(applet, _, name, ...)
  local ok, result = false, "unknown command"
  if commands[name] then
    ok, result = pcall(commands[name], ...)
  end
  applet:send((ok and "ok:" or "error:") .. (result or "") .. "\n")
end)
