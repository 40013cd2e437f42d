-- Pods that start together take turns, because IF NOT EXISTS can fail in a race.
SELECT pg_advisory_lock(1);

CREATE TABLE IF NOT EXISTS purchase_order (id BIGINT PRIMARY KEY, paid BIGINT NOT NULL DEFAULT 0);
CREATE TABLE IF NOT EXISTS payment (
    id BIGINT GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    order_id BIGINT NOT NULL REFERENCES purchase_order,
    amount BIGINT NOT NULL
);
CREATE TABLE IF NOT EXISTS report (began TIMESTAMPTZ NOT NULL, total BIGINT NOT NULL, pod TEXT NOT NULL);

-- The greatest fencing token of each lock and each key.
CREATE TABLE IF NOT EXISTS fence (lock TEXT PRIMARY KEY, token BIGINT NOT NULL);

INSERT INTO purchase_order (id) SELECT generate_series(1, 100) ON CONFLICT DO NOTHING;

SELECT pg_advisory_unlock(1);
