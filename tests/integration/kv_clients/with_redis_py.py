"""redis-py with Sentinels: with_redis_py.py PORT...; prints a counter for each line that it reads."""

import sys

import redis
import redis.sentinel

sentinels: list[tuple[str, int]] = [("127.0.0.1", int(port)) for port in sys.argv[1:]]
master = redis.sentinel.Sentinel(sentinels).master_for("mymaster")
for _ in sys.stdin:
    for _attempt in range(100):
        try:
            with master.lock("lock", timeout=60):
                counted = master.incr("k")
            print(counted, flush=True)
            break
        except redis.ConnectionError:  # its end was not seen yet; nothing was done
            pass
