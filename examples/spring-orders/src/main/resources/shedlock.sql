SELECT pg_advisory_lock(1);

CREATE TABLE IF NOT EXISTS run (provider TEXT NOT NULL, began TIMESTAMPTZ NOT NULL, ended TIMESTAMPTZ, pod TEXT NOT NULL);

-- The locks of ShedLock's JDBC provider.
CREATE TABLE IF NOT EXISTS shedlock (
    name VARCHAR(64) PRIMARY KEY,
    lock_until TIMESTAMP NOT NULL,
    locked_at TIMESTAMP NOT NULL,
    locked_by VARCHAR(255) NOT NULL
);

SELECT pg_advisory_unlock(1);
