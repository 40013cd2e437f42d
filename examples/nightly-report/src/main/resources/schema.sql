-- Pods that start together take turns, because IF NOT EXISTS can fail in a race.
SELECT pg_advisory_lock(1);

CREATE TABLE IF NOT EXISTS sale (at TIMESTAMPTZ NOT NULL DEFAULT now(), amount NUMERIC NOT NULL);
CREATE TABLE IF NOT EXISTS report (due TIMESTAMPTZ PRIMARY KEY, total NUMERIC NOT NULL, pod TEXT);

-- The greatest fencing token of each lock.
CREATE TABLE IF NOT EXISTS fence (lock TEXT PRIMARY KEY, token BIGINT NOT NULL);

SELECT pg_advisory_unlock(1);
