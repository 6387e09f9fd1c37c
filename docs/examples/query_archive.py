"""Counts the records of an archive by hour: query_archive.py TABLE_URL. Needs deltalake, pyarrow and duckdb."""

import sys

import duckdb
from deltalake import DeltaTable

orders = DeltaTable(sys.argv[1]).to_pyarrow_dataset()
print(duckdb.sql("""
    SELECT date_trunc('hour', time::TIMESTAMP) AS hour, count(*) AS records, max(lsn) AS last_lsn
    FROM orders WHERE decode(payload) LIKE '%7%' GROUP BY hour ORDER BY hour""").fetchall())
