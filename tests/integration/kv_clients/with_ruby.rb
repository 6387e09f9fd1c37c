# redis-rb with Sentinels: with_ruby.rb PORT...; prints a counter for each line that it reads.
require 'redis'

sentinels = ARGV.map { |port| { host: '127.0.0.1', port: port.to_i } }
redis = Redis.new(url: 'redis://mymaster', sentinels: sentinels, role: :master, timeout: 60)
$stdout.sync = true
$stdin.each_line { puts redis.multi { |all| all.incr('k') }.first }
