-- A sysbench workload that repeats one query.

sysbench.cmdline.options = {
  query = {"The statement", "SELECT 1"},
  connect = {"Open a connection for each query", false},
}

local driver, kept

function thread_init()
  driver = sysbench.sql.driver()
  if not sysbench.opt.connect then kept = driver:connect() end
end

function event()
  local connection = kept or driver:connect()
  connection:query(sysbench.opt.query)
  if not kept then connection:disconnect() end
end
